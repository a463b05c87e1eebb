//! The records of the audit in words.
//!
//! The audit of a run has a record of every decision, hand-over, end, answer and piece of evidence, in the order of the
//! log. The items of a step are named by their hosts.

use std::collections::BTreeMap;

use proto::v1::ListTasksRequest;
use serde_json::Value;

use crate::{Api, Client, Result, view};

/// Tasks per page.
const PAGE: u32 = 500;
/// The most tasks whose hosts are looked up. Further tasks are shown by number.
const TASKS_NAMED: usize = 20_000;
/// Hosts in one line.
const HOSTS_SHOWN: usize = 3;

/// The host of each task, by step and item.
pub type Places = BTreeMap<(String, u64), String>;

crate::view! {
    /// A record in words.
    pub struct Entry(record: &view::AuditRecord, detail: Value, places: &Places) {
        sequence: u64, at_ms: u64,
        /// A person by name, the leader and nodes by their function.
        who: String = record.actor.strip_prefix("operator/").unwrap_or(&record.actor).to_owned(),
        step: String = detail["step"].as_str().unwrap_or_default().to_owned(),
        verb: String,
        what: String = describe_event(&record.verb, &detail, places),
        hosts: Vec<String> = hosts(&detail, places), detail: Value = detail,
    }
}

/// The hosts of a run's first tasks.
///
/// # Errors
/// A call failed.
pub async fn places(client: &mut Client, run_id: &str) -> Result<Places> {
    let mut places = Places::new();
    let mut after = 0;
    loop {
        let request = ListTasksRequest {
            run_id: run_id.to_owned(),
            step: String::new(),
            after,
            limit: PAGE,
        };
        let page = client.call(Api::list_tasks, &request).await?;
        for task in page.tasks.iter().map(view::Task::new) {
            let place = match task.agent_id.as_str() {
                "" => task.item_text(),
                agent => agent.to_owned(),
            };
            if !place.is_empty() {
                places.insert((task.step, u64::from(task.item)), place);
            }
        }
        if page.next_after <= after || places.len() >= TASKS_NAMED {
            return Ok(places);
        }
        after = page.next_after;
    }
}

/// The first hosts that a record concerns, as far as they are known.
fn hosts(detail: &Value, places: &Places) -> Vec<String> {
    let step = detail["step"].as_str().unwrap_or_default();
    let name = |item: u64| {
        let known = places.get(&(step.to_owned(), item)).cloned();
        known.unwrap_or_else(|| item.to_string())
    };
    ranges(detail)
        .into_iter()
        .flat_map(|(first, last)| first..=last)
        .take(HOSTS_SHOWN)
        .map(name)
        .collect()
}

/// The items that a record is about, as inclusive ranges.
fn ranges(detail: &Value) -> Vec<(u64, u64)> {
    let range = |range: &Value| Some((range[0].as_u64()?, range[1].as_u64()?));
    match (&detail["items"], detail["item"].as_u64()) {
        (Value::Array(all), _) => all
            .iter()
            .filter_map(range)
            .filter(|(first, last)| first <= last)
            .collect(),
        (_, Some(item)) => vec![(item, item)],
        _ => Vec::new(),
    }
}

/// What happened, in words. A verb that this version does not know is shown as it is, with its detail.
fn describe_event(verb: &str, detail: &Value, places: &Places) -> String {
    let total: u64 = ranges(detail)
        .iter()
        .map(|(first, last)| (last - first).saturating_add(1))
        .fold(0, u64::saturating_add);
    let shown = hosts(detail, places);
    describe(verb, detail, &first_of(&shown, total)).unwrap_or_else(|| format!("{verb} {detail}"))
}

/// A record of any run or of none in words, with the hosts that it names itself.
pub fn in_words(record: &view::AuditRecord) -> String {
    let detail = record.detail.value();
    let hosts = first_of(
        &record.hosts[..record.hosts.len().min(HOSTS_SHOWN)],
        record.hosts_total.into(),
    );
    let on = if hosts.is_empty() {
        "the coordinator"
    } else {
        &hosts
    };
    let plain = |value: &Value| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
    match (describe(&record.verb, &detail, on), &detail) {
        (Some(words), _) => match detail["step"].as_str() {
            Some(step) => format!("{step}: {words}"),
            None => words,
        },
        (None, Value::Object(fields)) => {
            let fields = fields.iter().filter(|(_, value)| !value.is_null());
            Vec::from_iter(fields.map(|(name, value)| format!("{name}: {}", plain(value)))).join(", ")
        }
        (None, _) => record.detail.text.clone(),
    }
}

fn first_of(shown: &[String], total: u64) -> String {
    match total.saturating_sub(shown.len() as u64) {
        0 => shown.join(", "),
        more => format!("{} and {more} more", shown.join(", ")),
    }
}

/// `on` names where it happened. None: there are no words for the verb.
fn describe(verb: &str, detail: &Value, on: &str) -> Option<String> {
    let text = |name: &str| match &detail[name] {
        Value::String(text) => text.clone(),
        Value::Null => String::new(),
        value => value.to_string(),
    };
    let because = |name: &str| match text(name) {
        why if why.is_empty() => String::new(),
        why => format!(": {why}"),
    };
    let attempt = match detail["attempt"].as_u64() {
        None | Some(0 | 1) => String::new(),
        Some(n) => format!(" (attempt {n})"),
    };
    let approval = text("approval");
    Some(match verb {
        "run.start" => {
            let parent = &detail["parent"];
            let of = match (parent["run"].as_str(), parent["step"].as_str()) {
                (Some(run), Some(step)) => format!(" for step {step} of run {run}"),
                _ => String::new(),
            };
            format!("started {} v{}{of}", text("playbook"), text("version"))
        }
        "run.cancel" => format!("cancelled the run{}", because("reason")),
        "run.pause" => format!("paused the run{}", because("reason")),
        "run.resume" => "resumed the run".to_owned(),
        "run.retry" => "retried the tasks that did not succeed".to_owned(),
        "run.rollback" => format!("rolled the run back{}", because("reason")),
        "run.undo" => undone(detail),
        "run.timeout" => "the run took longer than its limit".to_owned(),
        "run.end" => {
            let rollback = match text("rollback").as_str() {
                "" | "succeeded" => String::new(),
                "nothing" => ", with nothing to roll back".to_owned(),
                "incomplete" => ", its rollback is incomplete".to_owned(),
                word => format!(", its rollback {word}"),
            };
            format!("the run ended: {}{rollback}{}", text("status"), because("reason"))
        }
        "step.end" => format!("the step ended: {}{}", text("status"), because("reason")),
        "task.gate" => format!("{on}: held back until people approve"),
        "task.release" => format!("{on}: approved"),
        "task.assign" => format!("{on}: handed out{attempt}"),
        "task.start" => format!("{on}: begun{attempt}"),
        "task.stop" => format!("{on}: told to stop{attempt}{}", because("reason")),
        "task.retry" => format!("{on}: to be tried again{attempt}{}", because("code")),
        "task.probe" => format!("{on}: outcome unknown, probing{attempt}{}", because("code")),
        "task.end" => format!("{on}: {}{attempt}{}", text("status"), because("code")),
        "task.run" => format!(
            "{on}: began run {}, {} v{}{attempt}",
            text("run"),
            text("playbook"),
            text("version")
        ),
        "task.late" => format!(
            "{on}: reported {} after the task had ended{attempt}",
            text("said")
        ),
        "task.settle" => format!("{on}: settled as {}{}", text("as"), because("reason")),
        "approval.ask" => format!("approval {approval} asked of {}", names(&detail["roles"])),
        "approval.escalate" => format!("approval {approval} asked of {} too", names(&detail["roles"])),
        "approval.approve" => format!("approved {approval}{}", because("reason")),
        "approval.go_ahead" => format!("let the other stages go ahead of signatures{}", because("reason")),
        "approval.deny" => format!("denied {approval}{}", because("reason")),
        "approval.answer" => format!("answered {approval}{}", because("reason")),
        "approval.void" => {
            let of = match &detail["operators"] {
                Value::Array(all) if !all.is_empty() => names(&detail["operators"]),
                _ => text("operator"),
            };
            let what = match of.as_str() {
                "" => " has changed".to_owned(),
                people => format!(": answers by {people} no longer count"),
            };
            format!("approval {approval}{what}{}", because("why"))
        }
        "approval.adopt" => format!("adopted approval {approval}{}", because("reason")),
        "approval.withdraw" => format!("withdrew approval {approval}{}", because("reason")),
        "run.break_glass" => format!(
            "broke the glass, to be reviewed as approval {approval}{}",
            because("reason")
        ),
        "approval.end" => format!("approval {approval} ended: {}", text("status")),
        "evidence.delete" => format!("{} deleted: {}", text("sha256"), text("reason")),
        "evidence.custody" => format!("{} kept from {}: {}", text("sha256"), text("agent"), text("path")),
        "refused" => format!("was refused {}{}", text("verb"), because("why")),
        _ => return None,
    })
}

/// What a rollback is about to do, and what it leaves.
fn undone(detail: &Value) -> String {
    let steps = detail["steps"].as_array().map(Vec::as_slice).unwrap_or_default();
    let steps: Vec<_> = steps
        .iter()
        .map(|step| {
            let (about, tasks) = (step["about"].as_str().unwrap_or_default(), &step["tasks"]);
            match tasks.as_u64() {
                // An entry without tasks only sends a notification.
                Some(0) | None => format!("a notification about {about} is due"),
                Some(1) => format!("{about} is to be undone"),
                Some(tasks) => format!("{about} is to be undone, {tasks} tasks"),
            }
        })
        .collect();
    let done = match steps.is_empty() {
        true => "nothing is to be undone".to_owned(),
        false => steps.join("; "),
    };
    match names(&detail["not_undone"]) {
        left if left.is_empty() => done,
        left => format!("{done}; nothing undoes {left}"),
    }
}

fn names(list: &Value) -> String {
    let names = list.as_array().map(Vec::as_slice).unwrap_or_default();
    let names: Vec<_> = names.iter().filter_map(Value::as_str).collect();
    names.join(", ")
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn records_are_said_in_words_and_hosts_by_their_names() {
        let places: Places = (0..4)
            .map(|item| (("cut".to_owned(), item), format!("web-{item}")))
            .collect();
        let say = |verb: &str, detail: Value| describe_event(verb, &detail, &places);
        assert_eq!(
            say(
                "task.end",
                json!({"step": "cut", "items": [[0, 1], [3, 3]], "attempt": 2, "status": "failed", "code": "busy"})
            ),
            "web-0, web-1, web-3: failed (attempt 2): busy"
        );
        assert_eq!(
            say(
                "task.assign",
                json!({"step": "cut", "items": [[2, 9999]], "attempt": 1})
            ),
            "web-2, web-3, 4 and 9995 more: handed out"
        );
        assert_eq!(
            say(
                "approval.ask",
                json!({"approval": 3, "roles": ["lead", "ciso"], "step": "cut"})
            ),
            "approval 3 asked of lead, ciso"
        );
        assert_eq!(
            say(
                "task.probe",
                json!({"step": "cut", "items": [[0, 0]], "attempt": 1, "code": "answer_lost"})
            ),
            "web-0: outcome unknown, probing: answer_lost"
        );
        let steps = json!([
            {"step": "notify-cut", "about": "cut", "tasks": 0},
            {"step": "undo-cut", "about": "cut", "tasks": 3}, {"step": "undo-block", "about": "block", "tasks": 1},
        ]);
        assert_eq!(
            say("run.undo", json!({"steps": steps, "not_undone": ["wipe"]})),
            "a notification about cut is due; cut is to be undone, 3 tasks; block is to be undone; nothing undoes wipe"
        );
        assert_eq!(
            say("run.undo", json!({"steps": [], "not_undone": []})),
            "nothing is to be undone"
        );
        assert_eq!(
            say(
                "approval.void",
                json!({"approval": 3, "operators": ["ann", "ben"], "binding": "ab", "why": "the labels of a1 have changed"})
            ),
            "approval 3: answers by ann, ben no longer count: the labels of a1 have changed"
        );
        assert_eq!(
            say(
                "run.end",
                json!({"status": "succeeded", "reason": "", "rollback": "failed"})
            ),
            "the run ended: succeeded, its rollback failed"
        );
        assert_eq!(say("run.new", json!({"a": 1})), "run.new {\"a\":1}");
    }

    #[test]
    fn a_detail_that_is_not_as_expected_is_no_harm() {
        let none = Places::new();
        for detail in [
            Value::Null,
            json!({"items": [[5, 1], [0, u64::MAX], "x", [1]], "attempt": "x"}),
            json!({"items": 7, "item": -1}),
        ] {
            for verb in ["task.end", "evidence.custody", "approval.ask", "run.start"] {
                assert!(!describe_event(verb, &detail, &none).is_empty());
            }
        }
    }
}

//! `approval list|show|approve|deny|withdraw|answer|watch`: shows and answers approval requests.

use std::time::Duration;

use client::{Api, Client, request_id, view};
use proto::v1::{
    AnswerApprovalRequest, GetApprovalRequest, ListApprovalsRequest, WatchApprovalsRequest,
    WithdrawApprovalRequest,
};
use serde_json::{Map, Value};
use tokio::time::{Instant, sleep};

use super::signing;
use crate::{
    args::{AnswerArgs, Approval},
    compat,
    error::{CliError, Result},
    exit_codes,
    output::{Format, Output, clean, column, moment, plural},
};

/// Approvals per page.
const PAGE: u32 = 200;
/// How long a watch looks for a node that answers.
const PATIENCE: Duration = Duration::from_secs(120);

const PAUSE: Duration = Duration::from_millis(300);

client::view! {
    /// A change that waits for approvers.
    struct Waiting(id: u64) { done: bool = false, approval_id: u64 = id }
}

/// A request with the digest of its tasks, which this command has computed.
#[derive(serde::Serialize)]
struct Shown<'a> {
    #[serde(flatten)]
    approval: &'a view::Approval,
    digest: Option<String>,
}

enum Verdict {
    /// With the digest of the tasks that the person has read.
    Approve(Option<String>),
    Deny,
    /// With the fields of the form.
    Answer(Vec<String>),
}

pub async fn run(out: Output, client: &mut Client, command: Approval) -> Result<u8> {
    match command {
        Approval::List { all, run, limit } => list(out, client, all, &run, limit).await?,
        Approval::Show { id } => {
            let approval = whole(client, id).await?;
            let digest = signing::digest(&approval, client.identity());
            let to_sign = digest.as_ref().map_or(String::new(), |digest| {
                let demand = plural(approval.signatures, "signature");
                format!("Its hosts demand {demand}. To sign only what you have read here, approve with\n  --digest {digest}\n")
            });
            out.one(
                &(in_words(&approval) + &to_sign),
                &Shown {
                    approval: &approval,
                    digest,
                },
            )?;
        }
        Approval::Approve { say, digest } => send_verdict(out, client, say, Verdict::Approve(digest)).await?,
        Approval::Deny(say) => send_verdict(out, client, say, Verdict::Deny).await?,
        Approval::Answer { say, set } => send_verdict(out, client, say, Verdict::Answer(set)).await?,
        Approval::Withdraw { id, reason } => withdraw(out, client, id, reason.unwrap_or_default()).await?,
        Approval::Watch => watch(out, client).await?,
    }
    Ok(exit_codes::OK)
}

/// Passes an error on. If it means that a change waits for approvers, programs first get the approval's id as JSON.
pub(crate) fn report_waiting(out: Output, mut error: CliError) -> Result<u8> {
    if let Some(id) = error.approval_id {
        out.one("", &Waiting::new(id))?;
        error.hint = Some(format!(
            "not done yet: the change is applied once the approvers have run `cordon approval approve \
             {id} --reason ...`; `cordon user grant NAME approver` appoints an approver, and `cordon policy sign` \
             asks for fewer"
        ));
    }
    Err(error)
}

/// Fetches an approval with one page of its tasks, starting at `from_item`.
async fn get(client: &mut Client, id: u64, from_item: u32) -> Result<view::Approval> {
    let request = GetApprovalRequest { id, from_item };
    Ok(view::Approval::new(
        &client.call(Api::get_approval, &request).await?,
    ))
}

/// Fetches an approval with all of its tasks, because approvers must see everything that they approve.
async fn whole(client: &mut Client, id: u64) -> Result<view::Approval> {
    let mut approval = get(client, id, 0).await?;
    while let Some(last) = approval.tasks.last().map(|task| task.item)
        && approval.tasks.len() < approval.tasks_total as usize
    {
        let more = get(client, id, last.saturating_add(1)).await?;
        if more.binding != approval.binding {
            let message = format!("approval {id} changed while it was being read");
            return Err(CliError::new(exit_codes::REFUSED, message).with_hint("run the command again"));
        }
        if more.tasks.is_empty() || compat::repeats_tasks(&more, last) {
            break;
        }
        approval.tasks.extend(more.tasks);
    }
    Ok(approval)
}

async fn list(out: Output, client: &mut Client, all: bool, run_id: &str, limit: u32) -> Result<()> {
    let mut approvals = Vec::new();
    let mut before_id = 0;
    while (approvals.len() as u32) < limit {
        let request = ListApprovalsRequest {
            limit: PAGE.min(limit - approvals.len() as u32),
            before_id,
            all,
            run_id: run_id.to_owned(),
        };
        let page = client.call(Api::list_approvals, &request).await?;
        approvals.extend(page.approvals.iter().map(view::Approval::new));
        if page.next_before_id == 0 {
            break;
        }
        before_id = page.next_before_id;
    }
    let columns = [
        column::name("id"),
        column::status("status"),
        column::id("run"),
        column::text("step").extra(),
        column::text("for"),
        column::text("asks"),
        column::text("missing"),
        column::text("left"),
    ];
    out.list(&approvals, columns, |approval| {
        [
            approval.id.to_string(),
            approval.status.clone(),
            approval.run_id.clone(),
            approval.step.clone(),
            describe_subject(approval),
            asks(approval),
            format!("{} of {}", approval.missing, approval.quorum),
            format!("{}{}", left(approval), paused(approval)),
        ]
    })
}

/// Answers a request. The answer is bound to the request as it was read, and is refused if that has changed.
async fn send_verdict(out: Output, client: &mut Client, say: AnswerArgs, verdict: Verdict) -> Result<()> {
    let mut asked = get(client, say.id, 0).await?;
    let (verdict, output_json, signature) = match verdict {
        Verdict::Approve(seen) => {
            if asked.signatures > 0 {
                asked = whole(client, say.id).await?;
            }
            let signature = signing::sign(&asked, client.identity(), seen.as_deref())?;
            ("approve", String::new(), signature)
        }
        Verdict::Deny => ("deny", String::new(), None),
        Verdict::Answer(set) => ("answer", filled_in(&asked, &set)?.to_string(), None),
    };
    let request = AnswerApprovalRequest {
        id: say.id,
        binding: say.binding.unwrap_or(asked.binding),
        verdict: verdict.to_owned(),
        reason: say.reason,
        output_json,
        signature,
        request_id: request_id(),
    };
    let approval = view::Approval::new(&client.call(Api::answer_approval, &request).await?);
    let text = match (approval.status.as_str(), approval.missing) {
        ("waiting", 1) => format!("Noted. One more must answer approval {}.\n", approval.id),
        ("waiting", missing) => format!("Noted. {missing} more must answer approval {}.\n", approval.id),
        (status, _) => format!(
            "Approval {} is {}: {}.\n",
            approval.id,
            clean(status),
            clean(&describe_subject(&approval))
        ),
    };
    if verdict == "approve" {
        signing::warn_if_unsigned(&approval, client.identity());
    }
    out.one(&text, &approval)
}

async fn withdraw(out: Output, client: &mut Client, id: u64, reason: String) -> Result<()> {
    let request = WithdrawApprovalRequest {
        id,
        reason,
        request_id: request_id(),
    };
    let approval = view::Approval::new(&client.call(Api::withdraw_approval, &request).await?);
    let subject = clean(&describe_subject(&approval));
    out.one(
        &format!("Approval {id} is withdrawn, and this is not done: {subject}.\n"),
        &approval,
    )
}

/// Parses the given form fields. A value is JSON if its type needs that. A list may be given item by item.
fn filled_in(asked: &view::Approval, set: &[String]) -> Result<Value> {
    let mut fields: Map<String, Value> = Map::new();
    for text in set {
        let (name, value) = text
            .split_once('=')
            .filter(|(name, _)| !name.is_empty())
            .ok_or_else(|| {
                CliError::new(
                    exit_codes::USAGE,
                    format!("`--set` must be NAME=VALUE, not `{text}`"),
                )
            })?;
        let kind = asked.form.iter().find(|field| field.name == name);
        let kind = kind.map_or("", |field| field.r#type.as_str());
        let item_kind = kind.trim_start_matches("list<").trim_end_matches('>');
        if ["ip", "cidr", "url", "email", "host"].contains(&item_kind) && values::refang(value) != value {
            super::warn(&[format!("field {name} is refanged to {}", values::refang(value))]);
        }
        let inner = kind.strip_prefix("list<").and_then(|rest| rest.strip_suffix('>'));
        let value = match inner {
            // An IPv6 address in brackets is not a list.
            Some(inner) if !value.starts_with('[') || values::parse(values::Kind::Cidr, value).is_ok() => {
                let element = typed(name, inner, value)?;
                match fields.remove(name) {
                    Some(Value::Array(mut all)) => {
                        all.push(element);
                        Value::Array(all)
                    }
                    _ => Value::Array(vec![element]),
                }
            }
            _ => typed(name, kind, value)?,
        };
        if fields.insert(name.to_owned(), value).is_some() {
            let what = format!("`--set {name}` is given twice");
            return Err(CliError::new(exit_codes::USAGE, what));
        }
    }
    Ok(Value::Object(fields))
}

fn typed(name: &str, kind: &str, text: &str) -> Result<Value> {
    let is_json = matches!(kind, "int" | "float" | "bool" | "json")
        || kind.starts_with("list<")
        || kind.starts_with("map<");
    match is_json.then(|| values::json::parse(text)) {
        Some(Ok(value)) => Ok(value),
        Some(Err(error)) if error.is_data() => Err(CliError::invalid(format!("field `{name}`: {error}"))),
        _ => Ok(text.into()),
    }
}

/// Streams pending requests until it is stopped, and reconnects if a node fails.
async fn watch(mut out: Output, client: &mut Client) -> Result<()> {
    if out.format == Format::Csv {
        return Err(
            CliError::new(exit_codes::USAGE, "`approval watch` cannot print CSV")
                .with_hint("use `-o jsonl`, or `cordon approval list -o csv`"),
        );
    }
    // The stream never ends, so it cannot be one JSON document.
    if out.format == Format::Json {
        out.format = Format::Jsonl;
    }
    let mut give_up = Instant::now() + PATIENCE;
    loop {
        let broken = match client.open(Api::watch_approvals, WatchApprovalsRequest {}).await {
            Err(error) => error,
            Ok(mut stream) => loop {
                let approval = match client.receive(&mut stream).await {
                    Ok(approval) => view::Approval::new(&approval),
                    Err(error) => break error,
                };
                give_up = Instant::now() + PATIENCE;
                out.one(&(clean(&line_of_run(&approval)) + "\n"), &approval)?;
            },
        };
        if broken.kind != client::ErrorKind::Unavailable || Instant::now() >= give_up {
            return Err(broken.into());
        }
        client.move_on();
        sleep(PAUSE).await;
    }
}

/// An approval in a line. Not escaped yet.
pub fn line(approval: &view::Approval) -> String {
    let subject = match is_change(approval) {
        true => format!("a change by {}", approval.requester),
        false => format!("step {}", approval.step),
    };
    match approval.status.as_str() {
        "waiting" if !approval.sentence.is_empty() => {
            format!("approval {}  {}", approval.id, approval.sentence)
        }
        "waiting" => format!(
            "approval {}  {subject} waits: {}; {}, {} left{}",
            approval.id,
            describe_subject(approval),
            missing(approval),
            left(approval),
            paused(approval)
        ),
        status => format!("approval {}  {subject}: {status}", approval.id),
    }
}

/// Like `line`, for a list that covers several runs.
pub(crate) fn line_of_run(approval: &view::Approval) -> String {
    if is_change(approval) {
        return line(approval);
    }
    format!(
        "{}  ({} v{}, run {})",
        line(approval),
        approval.playbook,
        approval.version,
        approval.run_id
    )
}

/// A short description of the approval's subject.
fn describe_subject(approval: &view::Approval) -> String {
    match approval.kind.as_str() {
        "change" => approval.text.clone(),
        "review" => format!("review: {} {}", approval.requester, approval.text),
        "question" => match approval.text.as_str() {
            "" => "a question".to_owned(),
            text => values::first_chars(text, 60).to_owned(),
        },
        _ => format!("{} ({}) {}", approval.action, approval.impact, tasks(approval)),
    }
}

fn tasks(approval: &view::Approval) -> String {
    match (approval.tasks_total, approval.on_hosts) {
        (1, true) => "on 1 host".into(),
        (many, true) => format!("on {many} hosts"),
        (1, false) => "once".into(),
        (many, false) => format!("{many} times"),
    }
}

/// The time left to answer. Empty if the request has ended, or has no deadline.
fn left(approval: &view::Approval) -> String {
    if approval.status != "waiting" || is_review(approval) {
        return String::new();
    }
    let clock_ms = match approval.paused_at_ms {
        0 => approval.now_ms,
        since => since,
    };
    let seconds = approval.expires_at_ms.saturating_sub(clock_ms) / 1_000;
    match (seconds / 3_600, seconds / 60 % 60, seconds % 60) {
        (0, 0, seconds) => format!("{seconds}s"),
        (0, minutes, seconds) => format!("{minutes}m {seconds}s"),
        (hours, minutes, _) => format!("{hours}h {minutes}m"),
    }
}

/// The suffix for the time left while the deadline is paused.
fn paused(approval: &view::Approval) -> &'static str {
    match approval.paused_at_ms {
        0 => "",
        _ => " (paused)",
    }
}

/// Everything that an approver must know, in words, escaped.
fn in_words(approval: &view::Approval) -> String {
    let mut text = String::new();
    let mut say = |line: String| {
        text.push_str(&clean(&line));
        text.push('\n');
    };
    if !approval.sentence.is_empty() {
        say(approval.sentence.clone());
        say(String::new());
    }
    match is_change(approval) {
        true => change(approval, &mut say),
        false => step(approval, &mut say),
    }
    say(String::new());
    if approval.status == "waiting" {
        who_must_answer(approval, &mut say);
    }
    if !approval.note.is_empty() {
        say(format!("Note: {}.", approval.note));
    }
    for answer in &approval.answers {
        let verb = match (answer.yes, approval.kind.as_str()) {
            (false, _) => "said no",
            (true, "question") => "answered",
            (true, _) if answer.signed => "approved and signed",
            (true, _) => "approved",
        };
        say(format!(
            "{}  {} ({}) {verb}: {}",
            moment(answer.at_ms),
            answer.operator_id,
            answer.role,
            answer.reason
        ));
    }
    if approval.status != "waiting" {
        say(format!("{}  {}", moment(approval.ended_at_ms), approval.status));
        return text;
    }
    if is_review(approval) {
        let id = approval.id;
        say(format!(
            "`cordon approval approve {id} --reason ...` accepts it, and `deny` records an objection. Neither undoes it."
        ));
        return text;
    }
    let then = match approval.on_expiry.as_str() {
        "escalate" => "others are asked as well",
        _ if approval.kind == "question" => "the step fails",
        _ => "it is not done",
    };
    let until = match approval.paused_at_ms {
        0 => format!("(until {})", moment(approval.expires_at_ms)),
        _ => "after the paused run resumes".to_owned(),
    };
    say(format!(
        "{} more must answer; {} left {until}, then {then}.",
        approval.missing,
        left(approval)
    ));
    say(format!("Bound to {}", approval.binding));
    text
}

/// A change of labels, the policy or a document belongs to no step. Nor does a review.
fn is_change(approval: &view::Approval) -> bool {
    approval.kind == "change" || is_review(approval)
}

fn is_review(approval: &view::Approval) -> bool {
    approval.kind == "review"
}

fn change(approval: &view::Approval, say: &mut impl FnMut(String)) {
    if is_review(approval) {
        let view::Approval {
            id, status, run_id, ..
        } = approval;
        say(format!(
            "Approval {id} ({status}) reviews what was done without approval"
        ));
        if !run_id.is_empty() {
            say(format!("`cordon run show {run_id}` shows what the run did."));
        }
        return;
    }
    say(format!(
        "Approval {} ({}) for a change that {} asked for",
        approval.id, approval.status, approval.requester
    ));
    say(String::new());
    say(approval.text.clone());
    for line in approval.document_text.lines() {
        say(format!("  | {line}"));
    }
}

fn step(approval: &view::Approval, say: &mut impl FnMut(String)) {
    say(format!(
        "Approval {} ({}) for step {} of {} v{}",
        approval.id, approval.status, approval.step, approval.playbook, approval.version
    ));
    say(format!(
        "Run {}, started by {}",
        approval.run_id, approval.requester
    ));
    if !approval.plan_sha256.is_empty() {
        say(format!("Plan {}", approval.plan_sha256));
    }
    say(String::new());
    if approval.kind == "question" {
        question(approval, say);
    } else {
        effect(approval, say);
    }
}

fn who_must_answer(approval: &view::Approval, say: &mut impl FnMut(String)) {
    let people = |quorum: u32, roles: &[String]| match quorum {
        1 => format!("One person with the role {}", roles.join(" or ")),
        many => format!("{many} different people with the role {}", roles.join(" or ")),
    };
    let but = match (approval.not_requester, compat::barred(approval)) {
        (false, _) => String::new(),
        (true, _) if is_change(approval) => format!(", but not {}, who asked for it", approval.requester),

        (true, barred) if barred == approval.requester => format!(", but not {barred}, who started the run"),
        (true, barred) => format!(", but not {barred}, who asked for the rollback"),
    };
    if approval.needs.is_empty() {
        say(format!(
            "{} must answer{but}.",
            people(approval.quorum, &approval.roles)
        ));
    }
    for need in &approval.needs {
        say(format!(
            "{} must answer for the {} ({} missing){but}.",
            people(need.quorum, &need.roles),
            need.source,
            need.missing
        ));
    }
    if !approval.publishers.is_empty() {
        let publishers = approval.publishers.join(", ");
        say(format!(
            "Whoever published a playbook of this run may not answer either: {publishers}."
        ));
    }
    if approval.needs.len() > 1 {
        say("A person whose roles fit both counts for both.".to_owned());
    }
}

/// Whose answers are still needed.
fn missing(approval: &view::Approval) -> String {
    let open = approval.needs.iter().filter(|need| need.missing > 0);
    let open: Vec<String> = open
        .map(|need| {
            format!(
                "{} more of {} ({})",
                need.missing,
                need.roles.join(" or "),
                need.source
            )
        })
        .collect();
    match open.is_empty() {
        true => format!("{} more of {}", approval.missing, approval.roles.join(" or ")),
        false => open.join(" and "),
    }
}

/// The roles that are asked, for a table's cell.
fn asks(approval: &view::Approval) -> String {
    let needs = approval
        .needs
        .iter()
        .map(|need| format!("{} ({})", need.roles.join(" or "), need.source));
    match approval.needs.is_empty() {
        true => approval.roles.join(" or "),
        false => needs.collect::<Vec<_>>().join(" and "),
    }
}

fn effect(approval: &view::Approval, say: &mut impl FnMut(String)) {
    let done = match approval.status.as_str() {
        "waiting" => "is done if it is approved",
        "approved" => "was approved",
        _ => "is not done",
    };
    say(format!(
        "{} ({}) {} {done}:",
        approval.action,
        approval.impact,
        tasks(approval)
    ));
    let mut before: Option<&str> = None;
    for task in &approval.tasks {
        let mut labels: Vec<String> = task
            .labels
            .iter()
            .map(|(name, value)| format!("{name}={value}"))
            .collect();
        labels.sort();
        let place = match (task.agent_id.as_str(), task.online) {
            ("", _) => "the coordinator".to_owned(),
            (agent, true) => agent.to_owned(),
            (agent, false) => format!("{agent} (offline)"),
        };
        let item = match task.item_value.text.as_str() {
            "" => String::new(),
            item => format!("  for {item}"),
        };
        say(format!("  on {place}{item}  {}", labels.join(" "))
            .trim_end()
            .to_owned());
        // Hosts often share parameters, so they are printed only when they change.
        if before != Some(&task.parameters.text) {
            for (name, value) in task.parameters.value().as_object().into_iter().flatten() {
                say(format!("     with {name}: {value}"));
            }
            before = Some(&task.parameters.text);
        } else {
            say("     with the same".to_owned());
        }
    }
    let more = approval.tasks_total as usize - approval.tasks.len().min(approval.tasks_total as usize);
    if more > 0 {
        say(format!("  and {more} more, which this coordinator does not list"));
    }
}

fn question(approval: &view::Approval, say: &mut impl FnMut(String)) {
    if !approval.text.is_empty() {
        say(approval.text.clone());
    }
    let given = approval.output.value();
    for field in &approval.form {
        let value = match (given.get(&field.name), field.default.text.as_str()) {
            (Some(value), _) => format!("= {value}"),
            (None, "") => "must be given".to_owned(),
            (None, default) => format!("= {default} by default"),
        };
        say(format!("  {} ({}) {value}", field.name, field.r#type));
    }
}

#[cfg(test)]
mod tests {
    use proto::v1;

    use super::*;

    fn gate() -> view::Approval {
        let task = |item: u32, agent: &str, mode: &str| v1::ApprovalTask {
            item,
            agent_id: agent.into(),
            parameters_json: format!(r#"{{"mode":"{mode}"}}"#),
            online: item == 0,
            labels: [("criticality".to_owned(), "critical".to_owned())].into(),
            ..v1::ApprovalTask::default()
        };
        view::Approval::new(&v1::Approval {
            id: 3,
            kind: "gate".into(),
            status: "waiting".into(),
            run_id: "r1".into(),
            playbook: "contain".into(),
            version: 2,
            requester: "ada".into(),
            step: "cut".into(),
            action: "host.isolate".into(),
            impact: "contain".into(),
            binding: "beef".into(),
            roles: vec!["commander".into(), "ciso".into()],
            quorum: 2,
            missing: 1,
            not_requester: true,
            created_at_ms: 1_700_000_000_000,
            now_ms: 1_700_000_060_000,
            expires_at_ms: 1_700_000_600_000,
            on_expiry: "reject".into(),
            note: "a host is critical".into(),
            answers: vec![v1::ApprovalAnswer {
                operator_id: "bob".into(),
                role: "commander".into(),
                yes: true,
                reason: "seen\x1b[2J it".into(),
                at_ms: 1_700_000_030_000,
                signed: false,
            }],
            tasks_total: 4,
            on_hosts: true,
            tasks: vec![
                task(0, "db-1", "network"),
                task(1, "db-2", "network"),
                task(2, "db-3", "\u{202e}x"),
            ],
            ..v1::Approval::default()
        })
    }

    #[test]
    fn whoever_asked_for_the_rollback_is_named_as_barred() {
        let undo = view::Approval {
            barred: "bob".into(),
            ..gate()
        };
        let text = in_words(&undo);
        assert!(
            text.contains("must answer, but not bob, who asked for the rollback."),
            "{text}"
        );
    }

    #[test]
    fn the_time_that_is_left_stands_still_while_the_run_is_paused() {
        let paused = view::Approval {
            paused_at_ms: 1_700_000_030_000,
            ..gate()
        };
        let text = in_words(&paused);
        assert!(
            text.contains("; 9m 30s left after the paused run resumes, then it is not done."),
            "{text}"
        );
        assert!(line(&paused).ends_with("9m 30s left (paused)"));
    }

    #[test]
    fn an_approver_reads_what_will_happen_where() {
        assert_eq!(
            in_words(&gate()),
            "\
Approval 3 (waiting) for step cut of contain v2
Run r1, started by ada

host.isolate (contain) on 4 hosts is done if it is approved:
  on db-1  criticality=critical
     with mode: \"network\"
  on db-2 (offline)  criticality=critical
     with the same
  on db-3 (offline)  criticality=critical
     with mode: \"\\u{202e}x\"
  and 1 more, which this coordinator does not list

2 different people with the role commander or ciso must answer, but not ada, who started the run.
Note: a host is critical.
2023-11-14T22:13:50Z  bob (commander) approved: seen\\u{1b}[2J it
1 more must answer; 9m 0s left (until 2023-11-14T22:23:20Z), then it is not done.
Bound to beef
"
        );
    }

    #[test]
    fn a_question_says_what_must_be_given() {
        let field = |name: &str, kind: &str, default: &str| v1::FormField {
            name: name.into(),
            r#type: kind.into(),
            default_json: default.into(),
        };
        let asked = view::Approval::new(&v1::Approval {
            kind: "question".into(),
            status: "waiting".into(),
            text: "Which backup?".into(),
            form: vec![
                field("hosts", "list<host>", r#"["db-1"]"#),
                field("point", "timestamp", ""),
                field("tries", "int", "1"),
            ],
            quorum: 1,
            ..v1::Approval::default()
        });
        let text = in_words(&asked);
        assert!(text.contains("Which backup?\n  hosts (list<host>) = [\"db-1\"] by default\n  point (timestamp) must be given\n"), "{text}");
        let set = |all: &[&str]| filled_in(&asked, &all.iter().map(|s| (*s).to_owned()).collect::<Vec<_>>());
        assert_eq!(
            set(&["hosts=a", "hosts=b", "point=2026-01-01T00:00:00Z", "tries=2"]).unwrap(),
            serde_json::json!({"hosts": ["a", "b"], "point": "2026-01-01T00:00:00Z", "tries": 2})
        );
        assert_eq!(
            set(&["hosts=[\"a\"]"]).unwrap(),
            serde_json::json!({"hosts": ["a"]})
        );
        for wrong in [&["point"][..], &["point=1", "point=2"]] {
            assert_eq!(set(wrong).unwrap_err().exit_code, exit_codes::USAGE);
        }
    }
}

//! `playbook plan`: what a run would do.

use std::{
    borrow::Borrow,
    collections::{BTreeSet, HashMap},
};

use client::{Api, Client, view};
use playbook::{Loops, YaraRules};
use proto::v1::PlanRunRequest;
use serde_json::Value;

use super::inputs::Inputs;
use super::playbook::{Checked, check};
use super::watch::left_out_text;
use crate::{
    args::PlanArgs,
    error::Result,
    exit_codes,
    output::{Format, Output, clean, plural},
};

/// The most hosts listed by name. `-o json` has all.
const NAMED_MAX: usize = 20;

/// A parameter value with more characters is shown only once, however many steps use it.
const SHOWN_AGAIN_MAX: usize = 200;

/// A playbook that compiles, and its inputs.
pub struct Request {
    pub yaml: String,
    pub inputs_json: String,
    /// The summaries of the files that inputs were read from.
    pub notes: Vec<String>,
    /// The reason to contain without approval.
    pub break_glass: Option<String>,
    /// The incident that the run starts in; empty: none.
    pub incident_id: String,
    loops: Loops,
}

client::view! {
    struct WithNotes(plan: view::Plan, notes: Vec<String>) {
        #[serde(flatten)] plan: view::Plan = plan,
        input_notes: Vec<String> = notes,
    }
}

pub async fn plan(out: Output, client: &mut Client, args: &PlanArgs) -> Result<u8> {
    let request = prepare(client, args, false).await?;
    let plan = fetch(client, &request).await?;
    if out.format == Format::Table {
        super::lists::show(&request.notes);
    }
    let text = request.in_words(out, &plan);
    out.one(&text, &WithNotes::new(plan, request.notes))?;
    Ok(exit_codes::OK)
}

/// Reads the playbook and its inputs, and stores the evidence that the inputs name. `is_confirmed`: the run will start
/// without a question.
///
/// # Errors
/// All problems of the playbook; invalid inputs.
pub async fn prepare(client: &mut Client, args: &PlanArgs, is_confirmed: bool) -> Result<Request> {
    let yaml = super::published::text(client, &args.playbook).await?;
    let checked = check(&args.playbook, &yaml)?;
    let mut inputs = Inputs::read(args, &checked.manifest)?;
    super::hosts::set_input(
        client,
        &args.chosen,
        is_confirmed,
        &checked.manifest,
        &mut inputs.values,
    )
    .await?;
    Request::new(client, yaml, checked, inputs).await
}

/// The playbook and its inputs as JSON, like [`prepare`], but nothing is stored in the cluster. The list has the
/// submissions under which [`prepare`] would store files.
///
/// # Errors
/// All problems of the playbook; invalid inputs.
pub async fn read_only(client: &mut Client, args: &PlanArgs) -> Result<(String, String, Vec<String>)> {
    let yaml = super::published::text(client, &args.playbook).await?;
    let manifest = check(&args.playbook, &yaml)?.manifest;
    let mut inputs = Inputs::read(args, &manifest)?;
    super::hosts::set_input(client, &args.chosen, false, &manifest, &mut inputs.values).await?;
    let inputs_json = inputs.to_json(&yaml)?;
    Ok((yaml, inputs_json, inputs.into_submissions(&manifest)?))
}

impl Request {
    /// Checks the size of the inputs, and stores the evidence that they name.
    pub(super) async fn new(
        client: &mut Client,
        yaml: String,
        checked: Checked,
        mut inputs: Inputs,
    ) -> Result<Request> {
        for name in YaraRules::inputs(&checked.manifest) {
            inputs.move_long_rules(name)?;
        }
        let inputs_json = inputs.to_json(&yaml)?;
        let notes = std::mem::take(&mut inputs.notes);
        inputs.upload(client).await?;
        Ok(Request {
            yaml,
            inputs_json,
            notes,
            break_glass: None,
            incident_id: String::new(),
            loops: checked.loops,
        })
    }

    /// The plan as escaped text, with the playbook's own names of steps. It ends in the plan's hash.
    pub fn in_words(&self, out: Output, plan: &view::Plan) -> String {
        in_words(out, &as_written(plan, &self.loops))
    }
}

/// The same plan with each loop once, and not in each of its rounds.
fn as_written(plan: &view::Plan, loops: &Loops) -> view::Plan {
    let mut plan = plan.clone();
    plan.steps.retain(|step| loops.is_shown(&step.name));
    for step in &mut plan.steps {
        let Some(unrolled) = loops.find(&step.name) else {
            continue;
        };
        step.name = unrolled.whole_name();
        match loops.get(&step.name) {
            Some(declared) => {
                step.kind = format!("up to {} rounds", declared.rounds_max);
                step.when.clone_from(&declared.condition);
                step.parameters.text.clear();
            }
            None => {
                step.when = loops.text(std::mem::take(&mut step.when));
                step.parameters.text = loops.text(std::mem::take(&mut step.parameters.text));
                if let Some(each) = &mut step.each {
                    each.of.text = loops.text(std::mem::take(&mut each.of.text));
                }
            }
        }
    }
    let mut warnings = Vec::new();
    for warning in plan.warnings {
        let warning = loops.text(warning);
        if !warnings.contains(&warning) {
            warnings.push(warning);
        }
    }
    plan.warnings = warnings;
    plan
}

/// Asks the cluster what a run would do now.
///
/// # Errors
/// The cluster refuses the run.
pub async fn fetch(client: &mut Client, request: &Request) -> Result<view::Plan> {
    let request = PlanRunRequest {
        playbook_yaml: request.yaml.clone(),
        inputs_json: request.inputs_json.clone(),
        break_glass: request.break_glass.clone(),
    };
    Ok(view::Plan::new(&client.call(Api::plan_run, &request).await?))
}

fn in_words(out: Output, plan: &view::Plan) -> String {
    let mut text = clean(&format!(
        "Plan of {} v{}: {} of {} hosts",
        plan.playbook, plan.version, plan.hosts_total, plan.fleet
    ));
    text.push_str("\n\n");
    if !plan.targets.is_empty() {
        text.push_str(&targets(out, plan));
        text.push('\n');
    }
    text.push_str(&steps(out, plan));
    let mut say = |line: String| {
        text.push_str(&clean(&line));
        text.push('\n');
    };
    parameters(plan, &mut say);
    people(plan, &mut say);
    policy(plan, &mut say);
    undo(plan, &mut say);
    for step in plan.steps.iter().filter(|step| !step.left_out.is_empty()) {
        say(String::new());
        say(format!("{}:{}", step.name, left_out_text(&step.left_out)));
    }
    for (what, hosts) in [("Offline", &plan.offline), ("Critical", &plan.critical)] {
        if !hosts.is_empty() {
            say(String::new());
            say(format!("{what}: {}", named(hosts)));
        }
    }
    if !plan.warnings.is_empty() {
        say(String::new());
    }
    for warning in &plan.warnings {
        say(format!("warning: {warning}"));
    }
    say(String::new());
    say(format!("Plan {}", plan.plan_sha256));
    text
}

fn targets(out: Output, plan: &view::Plan) -> String {
    out.wrapped(
        &plan.targets,
        ["targets", "hosts", "offline", "critical", "which"],
        |set| {
            let ids: BTreeSet<&String> = set.agent_ids.iter().collect();
            let count = |among: &[String]| match among.iter().filter(|id| ids.contains(id)).count() {
                0 => String::new(),
                many => many.to_string(),
            };
            [
                set.name.clone(),
                set.agent_ids.len().to_string(),
                count(&plan.offline),
                count(&plan.critical),
                named(&set.agent_ids),
            ]
        },
    )
}

fn steps(out: Output, plan: &view::Plan) -> String {
    let columns = ["step", "does", "on", "impact", "waits for", "undone by"];
    out.wrapped(&plan.steps, columns, |step| {
        let name = match step.finally {
            true => format!("{} (finally)", step.name),
            false => step.name.clone(),
        };
        let does = match (step.kind.as_str(), step.action.as_str()) {
            ("do" | "notify", action) => action.to_owned(),
            (kind, "") => kind.to_owned(),
            (kind, action) => format!("{kind} {action}"),
        };
        let undo = match step.undo.as_str() {
            "compensate" | "inverse" => step.undo_action.clone(),
            "runs" => "rollback of its runs".to_owned(),
            "impossible" => "cannot be undone".to_owned(),
            _ => String::new(),
        };
        [
            name,
            does,
            place(step),
            step.impact.clone(),
            gate_in_brief(step),
            undo,
        ]
    })
}

fn place(step: &view::PlannedStep) -> String {
    match (step.target_set.as_str(), step.runs_on.as_str(), step.tasks) {
        ("", place, _) => place.to_owned(),
        (set, _, Some(tasks)) => format!("{set}: {}", plural(tasks, "host")),
        (set, _, None) => format!("some of {set}"),
    }
}

fn gate_in_brief(step: &view::PlannedStep) -> String {
    let who = |gate: &view::PlannedGate| format!("{} of {}", gate.quorum, gate.roles.join(" or "));
    let own = step.gate.as_ref().filter(|gate| gate.waits != Some(0));
    match (own, &step.policy_gate) {
        (Some(own), Some(policy)) => format!("{}, who may also be the {} (policy)", who(own), who(policy)),
        (Some(own), None) => who(own),
        (None, Some(policy)) => format!("{} (policy)", who(policy)),
        (None, None) if step.gate.is_some() => "nobody at present".to_owned(),
        (None, None) => String::new(),
    }
}

fn parameters(plan: &view::Plan, say: &mut impl FnMut(String)) {
    // The step with which each long value was first shown.
    let mut long: HashMap<String, &str> = HashMap::new();
    for step in &plan.steps {
        let with = step.parameters.value();
        let with: Vec<_> = with.as_object().into_iter().flatten().collect();
        if with.is_empty() && step.when.is_empty() && step.each.is_none() {
            continue;
        }
        say(String::new());
        say(format!("{}:", step.name));
        if let Some(each) = &step.each {
            let list = match each.of.value() {
                Value::String(written) => written,
                items => items.to_string(),
            };
            say(format!("  for each {} of {list}", each.name));
        }
        if !step.when.is_empty() {
            say(format!("  only when {}", step.when));
        }
        for (name, value) in with {
            let value = value.to_string();
            match long.get(&value) {
                Some(before) => say(format!("  {name}: the same as in {before}")),
                None => {
                    say(format!("  {name}: {value}"));
                    if value.len() > SHOWN_AGAIN_MAX {
                        long.insert(value, &step.name);
                    }
                }
            }
        }
    }
}

fn people(plan: &view::Plan, say: &mut impl FnMut(String)) {
    for step in &plan.steps {
        let Some(gate) = &step.gate else { continue };
        if gate.waits == Some(0) && step.policy_gate.is_some() {
            continue;
        }
        say(String::new());
        if gate.waits == Some(0) {
            let which = match gate.when.as_str() {
                "" => String::new(),
                when => format!(" (only where {when})"),
            };
            say(format!("{}: no approval is needed at present{which}.", step.name));
            continue;
        }
        let tasks = match (gate.waits, gate.of) {
            _ if gate.question => "asks people".to_owned(),
            // The exact number is known only during the run.
            (Some(waits), _) if !step.when.is_empty() => format!("up to {} may wait", plural(waits, "task")),
            (Some(waits), Some(of)) => format!("{waits} of {of} tasks would wait"),
            _ => "some of its tasks may wait".to_owned(),
        };
        let which = match gate.when.as_str() {
            "" => String::new(),
            when => format!(" (those for which {when})"),
        };
        say(format!("{}: {tasks}{which}.", step.name));
        let (who, but) = who_and_but(gate);
        let then = match gate.on_expiry.as_str() {
            "escalate" => format!("{} are asked as well", gate.escalate_to.join(" and ")),
            _ if gate.question => "the step fails".to_owned(),
            _ => "they are not done".to_owned(),
        };
        say(format!(
            "  {who} with the role {} must answer within {}{but}; then {then}.",
            gate.roles.join(" or "),
            catalogue::format_duration(gate.expires_ms)
        ));
        if !gate.why.is_empty() {
            say(format!("  Stricter than the playbook requires: {}.", gate.why));
        }
        let can = who_can(gate);
        let later = match gate.people_later.is_empty() {
            true => String::new(),
            false => format!("; later also {}", gate.people_later.join(", ")),
        };
        say(format!("  Who can: {can}{later}."));
    }
}

fn policy(plan: &view::Plan, say: &mut impl FnMut(String)) {
    for step in &plan.steps {
        let Some(gate) = &step.policy_gate else { continue };
        let tasks = match gate.waits {
            Some(waits) => format!("holds back {}", plural(waits, "task")),
            None => "may hold back its tasks".to_owned(),
        };
        say(String::new());
        say(format!(
            "{}: the cluster's policy {tasks}: {}.",
            step.name, gate.why
        ));
        let (who, but) = who_and_but(gate);
        say(format!(
            "  {who} with the role {} must approve within {}{but}.",
            gate.roles.join(" or "),
            catalogue::format_duration(gate.expires_ms)
        ));
        say(format!("  Who can: {}.", who_can(gate)));
    }
}

/// How many people must answer, and the clause that excludes the requester.
fn who_and_but(gate: &view::PlannedGate) -> (String, &'static str) {
    let who = match gate.quorum {
        1 => "One person".to_owned(),
        many => format!("{many} different people"),
    };
    (
        who,
        if gate.not_requester {
            ", excluding the requester"
        } else {
            ""
        },
    )
}

fn who_can(gate: &view::PlannedGate) -> String {
    match gate.people.is_empty() {
        true => "nobody".to_owned(),
        false => gate.people.join(", "),
    }
}

fn undo(plan: &view::Plan, say: &mut impl FnMut(String)) {
    let never: Vec<String> = plan
        .steps
        .iter()
        .filter(|step| step.undo == "impossible")
        .map(|step| format!("{} ({})", step.name, step.action))
        .collect();
    if !never.is_empty() {
        say(String::new());
        say(format!("Cannot be undone: {}", never.join(", ")));
    }
}

/// The first names, and the number of the others.
pub(super) fn named(ids: &[impl Borrow<str>]) -> String {
    let first = ids[..ids.len().min(NAMED_MAX)].join(", ");
    match ids.len().saturating_sub(NAMED_MAX) {
        0 => first,
        more => format!("{first} and {more} more"),
    }
}

#[cfg(test)]
mod tests;

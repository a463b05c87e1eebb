//! A plan in words, and how a person confirms it. Each paragraph that is said begins with an empty line.

use std::collections::{BTreeSet, HashMap};

use client::{
    view,
    words::{json, plural},
};
use playbook::Loops;
use serde_json::Value;

/// The names of the [`step_cells`].
pub const STEP_COLUMNS: [&str; 6] = ["step", "does", "on", "impact", "waits for", "undone by"];
/// A parameter value with more characters is shown only once, however many steps use it.
const SHOWN_AGAIN_MAX: usize = 200;
/// The most routes of one step that are said.
const ROUTES_SHOWN_MAX: usize = 10;

/// Whether it changes anything.
pub fn changes(plan: &view::Plan) -> bool {
    let is_change = |step: &view::PlannedStep| !["", "observe", "collect"].contains(&step.impact.as_str());
    plan.steps.iter().any(is_change)
}

/// Whether a job must be confirmed. Reading a file of one host is as routine as listing its processes.
pub fn is_grave(plan: &view::Plan) -> bool {
    changes(plan) || (!plan.above_observe.is_empty() && plan.hosts_total > 1)
}

/// The question that confirms a run, and its answer. The number of hosts must be typed, so that nobody approves a whole
/// fleet by habit.
pub fn confirmation(plan: &view::Plan) -> (String, String) {
    let what = plan.above_observe.join(", ");
    let grave = plan.steps.iter().filter(|step| step.impact != "observe");
    let begun: BTreeSet<&str> = grave
        .filter_map(|step| Some(step.starts.as_ref()?.playbook.as_str()))
        .collect();
    let begun: Vec<&str> = begun.into_iter().collect();
    let others = format!("hosts that are chosen when {} begins", begun.join(" or "));
    let mut actions = plan
        .steps
        .iter()
        .filter_map(|step| catalogue::find(&step.action).filter(|_| step.target_set.is_empty()));
    let has_devices = actions.any(|action| action.device_parameter().is_some());
    let (answer, places) = match plan.touched.len() {
        0 if begun.is_empty() && has_devices => (
            "yes".to_owned(),
            "on the devices that it names.\nType yes".to_owned(),
        ),
        0 if begun.is_empty()
            && plan
                .steps
                .iter()
                .any(|step| catalogue::custom::is_name_of_one(&step.action)) =>
        {
            ("yes".to_owned(), "in another system.\nType yes".to_owned())
        }
        0 if begun.is_empty() => ("yes".to_owned(), "on no host.\nType yes".to_owned()),
        0 => ("yes".to_owned(), format!("on {others}.\nType yes")),
        touched => {
            let more = if begun.is_empty() {
                String::new()
            } else {
                format!(", and on {others}")
            };
            let places = format!(
                "on {touched} of {} hosts{more}.\nType the number of hosts",
                plan.fleet
            );
            (touched.to_string(), places)
        }
    };
    let question = format!("This run does more than observe ({what}) {places} to go on");
    (question, answer)
}

/// The same plan with each loop once, and not in each of its rounds.
pub fn as_written(plan: &view::Plan, loops: &Loops) -> view::Plan {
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
    for mut warning in plan.warnings.0 {
        warning.text = loops.text(warning.text);
        if let Some(unrolled) = warning.step.as_deref().and_then(|step| loops.find(step)) {
            warning.step = Some(unrolled.whole_name());
        }
        if !warnings.contains(&warning) {
            warnings.push(warning);
        }
    }
    plan.warnings = view::Warnings(warnings);
    plan
}

/// A step as a row of a table.
pub fn step_cells(step: &view::PlannedStep) -> [String; 6] {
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
}

fn place(step: &view::PlannedStep) -> String {
    match (step.target_set.as_str(), step.runs_on.as_str(), step.tasks) {
        ("", place, _) => place.to_owned(),
        (set, _, Some(tasks)) if routed(step).count() > 0 => {
            format!(
                "{set}: {}, {} by EDR",
                plural(tasks, "host"),
                routed(step).count()
            )
        }
        (set, _, Some(tasks)) => format!("{set}: {}", plural(tasks, "host")),
        (set, _, None) => format!("some of {set}"),
    }
}

fn routed(step: &view::PlannedStep) -> impl Iterator<Item = &view::PlannedRoute> {
    step.routes.iter().filter(|route| route.problem.is_empty())
}

/// Says which hosts an EDR is asked about in place of their agents, and with what parameters.
pub fn routes(plan: &view::Plan, say: &mut impl FnMut(String)) {
    for step in plan.steps.iter().filter(|step| routed(step).count() > 0) {
        say(String::new());
        say(format!("{}, by EDR and not by agent:", step.name));
        for route in routed(step).take(ROUTES_SHOWN_MAX) {
            let with = json(&route.parameters.text);
            say(format!("  {} via {}: {with}", route.agent_id, route.connection));
        }
        if let more @ 1.. = routed(step).skip(ROUTES_SHOWN_MAX).count() {
            say(format!("  and {more} more, which `-o json` lists"));
        }
    }
}

/// Refuses the plan of a job if all its hosts need an EDR that cannot be asked. Other hosts must not wait for that.
///
/// # Errors
/// What is missing, and how to set it up.
pub fn check_routes(plan: &view::Plan) -> client::Result<()> {
    let is_stuck =
        |step: &&view::PlannedStep| step.routes.len() == plan.hosts_total && routed(step).count() == 0;
    let stuck = plan
        .steps
        .iter()
        .find(is_stuck)
        .and_then(|step| step.routes.first());
    stuck.map_or(Ok(()), |route| {
        Err(client::Error {
            kind: client::ErrorKind::Refused,
            ..crate::bare_invalid(&route.problem)
        })
    })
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

/// Says each step's items, condition and parameters.
pub fn parameters(plan: &view::Plan, say: &mut impl FnMut(String)) {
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
                items => json(&items),
            };
            say(format!("  for each {} of {list}", each.name));
        }
        if !step.when.is_empty() {
            say(format!("  only when {}", step.when));
        }
        for (name, value) in with {
            let value = match step.verbatim.contains(name) {
                true => json(value) + " (plain text, sent as it is)",
                false => json(value),
            };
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

/// Says who must answer the playbook's own gates and questions.
pub fn people(plan: &view::Plan, say: &mut impl FnMut(String)) {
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

/// Says whose approval the cluster's policy demands.
pub fn policy(plan: &view::Plan, say: &mut impl FnMut(String)) {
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

/// Says what cannot be undone.
pub fn undo(plan: &view::Plan, say: &mut impl FnMut(String)) {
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

//! One step of a plan: its action, hosts, impact, gates and undo.

use std::collections::BTreeSet;

use catalogue::custom::Custom;
use catalogue::{Impact, RunsOn};
use expr::canonical::canonical_json;
use expr::eval::{Scope, as_written};
use playbook::manifest::{FanOut, Kind, Manifest, Step, impact_of};
use serde_json::{Value, json};

use super::child::worst;
use super::cluster_view::ClusterView;
use super::gate::{PlannedGate, Tasks, of_gate, of_question, ungated};
use super::left_out::HostExclusions;
use super::parameters::{self, SHOWN_BYTES_MAX};
use super::routes::PlannedRoute;
use crate::command::StepMetadata;
use crate::explain::LeftOut;
use crate::id::AgentId;
use crate::plan_hash::set_of;
use crate::state::runs::NOTIFY;

/// A step, before it runs.
#[derive(Clone, Debug, PartialEq)]
pub struct PlannedStep {
    /// Its name.
    pub name: String,
    /// Whether the step is part of `finally`.
    pub is_finally: bool,
    /// Its action, if that is a custom one.
    pub custom_action: Option<Custom>,
    /// The kind of step, as in playbooks.
    pub kind: &'static str,
    /// The action, or the playbook's name for a `playbook` step. Empty for steps that only compute, ask or wait.
    pub action: String,
    /// The worst-case impact. None: the step has no action, or starts an unknown playbook.
    pub impact: Option<Impact>,
    /// Where the action runs. None: the step has no action.
    pub runs_on: Option<RunsOn>,
    /// The target set's name. Empty if the step runs on no host.
    pub set: String,
    /// How many tasks there are at most; None: only the run can tell.
    pub tasks: Option<usize>,
    /// Whether the step is known to have nothing to do: it is skipped, or has no item or no host. It gets no warning.
    pub is_idle: bool,
    /// The items, for a `foreach` step.
    pub each: Option<PlannedItems>,
    /// The condition of the step or its tasks, as written.
    pub when: Option<String>,
    /// An object: values where they are known, `${...}` where only the run knows them.
    pub parameters: Value,
    /// The parameters in which `${` is plain text.
    pub verbatim: Vec<String>,
    /// Its hosts that need an EDR, sorted.
    pub routes: Vec<PlannedRoute>,
    /// The approval that it needs.
    pub gate: Option<PlannedGate>,
    /// The approval that the cluster's policy requires, with or without a gate.
    pub policy_gate: Option<PlannedGate>,
    /// It starts a playbook whose steps the policy may hold back.
    pub policy_below: bool,
    /// The affected part of the fleet, if two people should approve but roles are off and the step has no gate.
    pub ungated: Option<String>,
    /// How it is undone.
    pub undo: Undo,
    /// The child run, for a `playbook` step.
    pub starts: Option<Starts>,
    /// The hosts of its set that it will skip.
    pub left_out: Vec<LeftOut>,
}

/// The items of a `foreach`.
#[derive(Clone, Debug, PartialEq)]
pub struct PlannedItems {
    /// The name of the item variable.
    pub name: String,
    /// The items, where inputs and constants are enough for them; `${...}` where only the run knows them, or they are long.
    pub list: Value,
}

/// A preview of the child run that a step starts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Starts {
    /// The name of the playbook.
    pub playbook: String,
    /// The version as written. None: the newest.
    pub version: Option<u32>,
    /// The version that would start now, if one exists.
    pub found: Option<u32>,
    /// Whether the step waits for the child run and takes its outcome.
    pub wait: bool,
}

/// How a step is undone.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Undo {
    /// It changes nothing that would have to be taken back.
    Needless,
    /// By the playbook's `compensate`.
    Compensate(String),
    /// By the action's inverse.
    Inverse(String),
    /// By rolling back its child runs.
    Runs,
    /// It cannot be undone.
    Impossible,
}

impl Undo {
    /// The action.
    pub fn action(&self) -> Option<&str> {
        match self {
            Undo::Compensate(action) | Undo::Inverse(action) => Some(action),
            Undo::Needless | Undo::Runs | Undo::Impossible => None,
        }
    }

    /// The name in the operators' API.
    pub fn as_str(&self) -> &'static str {
        match self {
            Undo::Needless => "needless",
            Undo::Compensate(_) => "compensate",
            Undo::Inverse(_) => "inverse",
            Undo::Runs => "runs",
            Undo::Impossible => "impossible",
        }
    }
}

impl PlannedStep {
    /// Its action, built in or custom.
    pub fn declared_action(&self) -> Option<&'static catalogue::Action> {
        catalogue::custom::or_built_in(self.custom_action, &self.action)
    }

    /// Whether the step may do more than observe.
    pub fn is_grave(&self) -> bool {
        // A playbook that is not published yet may do anything.
        self.impact
            .map_or(self.starts.is_some(), |impact| impact > Impact::Observe)
    }

    /// Appends the step's warnings for the operator.
    pub(super) fn warnings(&self, to: &mut Vec<String>) {
        let name = &self.name;
        if let Some(starts) = self.starts.as_ref().filter(|_| self.is_grave()) {
            let wait = if starts.wait {
                "and waits for it"
            } else {
                "and does not wait for it"
            };
            let rest = match (starts.found, starts.version) {
                (None, _) => "there is no such version yet, and its tasks fail with no_such_playbook unless it is published before"
                    .to_owned(),
                (Some(found), None) => format!(
                    "version {found}, whatever is published later; its hosts and steps are not in this plan"
                ),
                (Some(_), Some(_)) => "its hosts and steps are not in this plan".to_owned(),
            };
            to.push(format!(
                "step {name} starts the playbook {} {wait}: {rest}",
                self.action
            ));
        }
        if let Some(action) = self.declared_action() {
            if action.device_parameter().is_some()
                && action.impact > Impact::Collect
                && self.runs_on == Some(RunsOn::Coordinator)
            {
                let what = match action.acts_on_resource() {
                    true => "resources: the policy counts each as a host, so it may wait for approval",
                    false => {
                        "hosts over a connection: they are not in this plan, but scopes and the policy apply"
                    }
                };
                to.push(format!("step {name} changes {what}"));
            }
            if action.name == "backup.restore"
                && self.runs_on == Some(RunsOn::Agent)
                && self.parameters.get("snapshots").is_none()
            {
                to.push(format!(
                    "step {name} does not name its snapshots, so approvers cannot see their age: pass `snapshots` from `backup.plan`"
                ));
            }
            if action.is_opt_in() {
                to.push(format!(
                    "step {name}: {} runs only on hosts whose own policy allows it",
                    action.name
                ));
            }
        }
        to.extend(self.gate.as_ref().and_then(|gate| gate.warning(name)));
        to.extend(
            self.policy_gate
                .as_ref()
                .and_then(|gate| super::policy::warning(gate, name)),
        );
        to.extend(
            self.policy_below
                .then(|| format!("step {name}: steps of that playbook may wait for approvers")),
        );
        if let Some(hosts) = &self.ungated {
            to.push(format!(
                "step {name}: {} ({}) runs on {hosts} without approval: add a `gate` to the step to require two approvers",
                self.action,
                self.impact.map_or("unknown", Impact::as_str)
            ));
        }
    }
}

/// Plans one step. `hosts` is its target set.
pub(super) fn of(
    manifest: &Manifest,
    number: u16,
    hosts: &[AgentId],
    ways: &HostExclusions<'_>,
    scope: &Scope<'_>,
    cluster_view: &ClusterView,
    requester: &str,
) -> PlannedStep {
    let is_finally = usize::from(number) >= manifest.steps.len();
    let declared = manifest
        .step(number)
        .expect("the caller counts the manifest's steps");
    let (impact, undo) = impact_and_undo(declared);
    let items = items(&declared.over, scope);
    let may_act_on = ways.may_act_on(number, hosts);
    let tasks = Tasks {
        hosts,
        may_act_on: &may_act_on,
        is_ruled_out: ways.is_ruled_out(number),
        items: items.as_deref(),
    };
    let (parameters, verbatim) = parameters::show(declared, scope);
    let mut step = PlannedStep {
        name: declared.name.clone(),
        is_finally,
        kind: declared.kind.name(),
        action: String::new(),
        impact,
        runs_on: None,
        set: set_of(declared).unwrap_or_default().to_owned(),
        tasks: None,
        is_idle: tasks.may_act(&declared.over) == Some(0) || is_skipped(declared, scope),
        each: each(&declared.over, items.as_deref()),
        when: condition(declared),
        parameters,
        verbatim,
        routes: Vec::new(),
        gate: None,
        policy_gate: None,
        policy_below: false,
        custom_action: declared.custom_action(),
        ungated: None,
        undo,
        starts: None,
        left_out: ways.left_out(number),
    };
    match &declared.kind {
        Kind::Do { action, with } => {
            step.action.clone_from(action);
            step.runs_on = declared.action_named(action).map(|known| {
                match known.is_call(with.contains_key(catalogue::CONNECTION)) {
                    true => RunsOn::Coordinator,
                    false => RunsOn::Agent,
                }
            });
            step.tasks = tasks.count(&declared.over);
            step.ungated = impact
                .filter(|_| declared.gate.is_none() && cluster_view.policy.is_none())
                .and_then(|impact| ungated(impact, &may_act_on, cluster_view));
            step.gate = declared.gate.as_ref().zip(impact).map(|(gate, impact)| {
                of_gate(declared, gate, impact, &tasks, scope, cluster_view, requester)
            });
        }
        Kind::Notify { to, .. } => {
            step.action = NOTIFY.to_owned();
            step.runs_on = Some(RunsOn::Coordinator);
            step.tasks = tasks.count(&declared.over).map(|items| items * to.len());
        }
        Kind::Ask {
            roles, expires_ms, ..
        } => {
            step.gate = Some(of_question(roles, *expires_ms, cluster_view));
        }
        Kind::Playbook {
            name, version, wait, ..
        } => {
            step.action = match version {
                Some(version) => format!("{name} v{version}"),
                None => format!("{name}, the newest version"),
            };
            let found = cluster_view.playbook(manifest, name, *version);
            step.starts = Some(Starts {
                playbook: name.clone(),
                version: *version,
                found: found.as_ref().map(|found| found.version),
                wait: *wait,
            });
            let worst = found.as_ref().map(|found| worst(found));
            step.impact = worst;
            step.tasks = tasks.count(&declared.over);
            step.gate = declared.gate.as_ref().map(|gate| {
                let impact = worst.unwrap_or(Impact::Configure);
                of_gate(declared, gate, impact, &tasks, scope, cluster_view, requester)
            });
        }
        Kind::Decide { .. } | Kind::Score { .. } | Kind::WaitEvent { .. } => {}
    }
    step
}

/// Whether the step's `when` is known to be false before the run.
fn is_skipped(step: &Step, scope: &Scope<'_>) -> bool {
    let when = step.when.as_ref().filter(|when| scope.knows(when));
    when.is_some_and(|when| scope.test(when) == Ok(false))
}

/// A step's condition as written, after the one that its narrowed target set amounts to.
fn condition(declared: &Step) -> Option<String> {
    let narrowed = declared.narrowing.as_ref();
    let narrowed = narrowed.map(|set| format!("the host is in {} ({})", set.name, set.hosts));
    match (narrowed, declared.when.as_ref().map(as_written)) {
        (Some(narrowed), Some(when)) => Some(format!("{narrowed}, and {when}")),
        (narrowed, when) => narrowed.or(when),
    }
}

/// The properties of each step that are part of the plan's hash.
pub(super) fn metadata(manifest: &Manifest, cluster_view: &ClusterView) -> Vec<StepMetadata> {
    let of_step = |declared: &Step| {
        let mut metadata = StepMetadata::of(declared);
        if let Kind::Playbook { name, version, .. } = &declared.kind
            && let Some(found) = cluster_view.playbook(manifest, name, *version)
        {
            (metadata.impact, metadata.starts) = (worst(&found), Some(found.version));
        }
        metadata
    };
    manifest
        .steps
        .iter()
        .chain(&manifest.finally)
        .map(of_step)
        .collect()
}

/// The worst impact of a step and its undo, from this build's catalogue.
fn impact_and_undo(declared: &Step) -> (Option<Impact>, Undo) {
    match &declared.kind {
        Kind::Do { action, with } => {
            let known = declared.action_named(action);
            // An action that this build does not know has the highest impact.
            let impact = known.map_or(Impact::Configure, |known| impact_of(known, with));
            let inverse = known.and_then(|known| known.inverse);
            (Some(impact), undo(declared, impact, inverse))
        }
        Kind::Notify { .. } => (Some(Impact::Observe), Undo::Needless),
        Kind::Playbook { .. } => (None, Undo::Runs),
        Kind::Decide { .. } | Kind::Score { .. } | Kind::Ask { .. } | Kind::WaitEvent { .. } => {
            (None, Undo::Needless)
        }
    }
}

impl StepMetadata {
    /// Looks up a step in this build's catalogue.
    pub fn of(declared: &Step) -> StepMetadata {
        let (impact, undo) = impact_and_undo(declared);
        StepMetadata {
            impact: match declared.kind {
                // The child playbook is not available here, so assume the highest impact.
                Kind::Playbook { .. } => Impact::Configure,
                _ => impact.unwrap_or(Impact::Observe),
            },
            undo: undo.action().map(str::to_owned),
            starts: None,
        }
    }
}

fn undo(declared: &Step, impact: Impact, inverse: Option<&str>) -> Undo {
    match (&declared.compensate, inverse) {
        (Some(compensate), _) => Undo::Compensate(compensate.action.clone()),
        (None, Some(inverse)) => Undo::Inverse(inverse.to_owned()),
        (None, None) if impact <= Impact::Collect => Undo::Needless,
        (None, None) => Undo::Impossible,
    }
}

/// The items of a `foreach`, where inputs and constants are enough to tell.
fn items(over: &FanOut, scope: &Scope<'_>) -> Option<Vec<Value>> {
    let FanOut::ForEach { list, distinct, .. } = over else {
        return None;
    };
    let known = scope.knows(list).then(|| scope.eval(list));
    let Some(Ok(Value::Array(mut items))) = known else {
        return None;
    };
    if *distinct {
        let mut seen = BTreeSet::new();
        items.retain(|item| seen.insert(canonical_json(item)));
    }
    Some(items)
}

fn each(over: &FanOut, items: Option<&[Value]>) -> Option<PlannedItems> {
    let FanOut::ForEach { list, name, .. } = over else {
        return None;
    };
    let items = items.map(|items| json!(items));
    let short = items.filter(|items| canonical_json(items).len() <= SHOWN_BYTES_MAX);
    Some(PlannedItems {
        name: name.clone(),
        list: short.unwrap_or_else(|| json!(format!("${{{}}}", as_written(list)))),
    })
}

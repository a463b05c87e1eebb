//! Scopes, for everything that a run touches besides its targets.
//!
//! The rule has two sides. A step acts for one person, and changes and reads only what that person's [`View`] has
//! ([`State::view_of_step`]). And a person sees a run only if the view has everything that the run touched
//! ([`View::has_reach_of`]). The catalogue says what each action touches ([`Reach`]).

use std::collections::BTreeMap;

use catalogue::measure::DEVICE_LABEL;
use catalogue::{CONNECTION, Reach, can_name_evidence, evidence_named_in};
use playbook::manifest::{Kind, Step};
use serde_json::Value;

use super::check::{View, WHOLE_FLEET};
use crate::access::{ConnectionRule, Scope};
use crate::codes::{NOT_ALLOWED, OUT_OF_SCOPE};
use crate::command::TaskError;
use crate::id::{AgentId, Digest, RunId};
use crate::level::ROUTES_LEVEL;
use crate::names::HostNames;
use crate::sources::parsed;
use crate::state::runs::task_lifecycle::error;
use crate::state::{Agent, Assignment, AuditRecord, Run, State, StepStatus};

impl State {
    /// The scope that applies to a run and its children. Triggers belong to the cluster, so their runs have none.
    pub(crate) fn scope_below(&self, run: RunId) -> &Scope {
        match self.runs.get(&run) {
            Some(run) if !self.is_unattended(run) => self.scope_of(&run.requester),
            _ => &WHOLE_FLEET,
        }
    }

    /// The person whose scope limits what a run may see. None if the run has no such limit.
    pub fn scoped_requester(&self, run: RunId) -> Option<&str> {
        let run = self.runs.get(&run)?;
        (!self.scope_below(run.id).is_whole_fleet()).then_some(run.requester.as_str())
    }

    /// What a step may change and read. It acts for the run's requester, but an undo acts for the person who asked
    /// for it or tried it again.
    pub fn view_of_step<'a>(&'a self, run: &'a Run, step: u16) -> View<'a> {
        let is_retried_undo = run.undoes(step).is_some() && run.steps[usize::from(step)].retried_at.is_some();
        let operator = match self.access.retried_by.get(&self.runs.root_of(run.id)) {
            Some(person) if is_retried_undo => person.as_str(),
            _ => run.asked_by(step),
        };
        let scope = match operator == run.requester {
            true => self.scope_below(run.id),
            false => self.scope_of(operator),
        };
        View {
            state: self,
            operator,
            scope,
        }
    }

    /// Why the person behind a call may not make it, if so.
    pub(crate) fn refusal_of_call(&self, call: &Assignment) -> Option<TaskError> {
        let view = self.view_of_step(self.runs.get(&call.key.task.run)?, call.key.task.step);
        let denied = view.denied_connections();
        if view.is_whole_fleet() && denied.is_empty() {
            return None;
        }
        let parameters = parsed(&call.parameters);
        if let Some(why) = parameters[CONNECTION].as_str().and_then(|name| denied.get(name)) {
            return Some(error(NOT_ALLOWED, why));
        }
        let action = call.declared_action()?;
        let name = &action.device_in(&parameters)?;
        let View { operator, scope, .. } = view;
        (!view.has_device(name)).then(|| {
            if action.acts_on_resource() {
                let why = format!("{operator} has a scope ({scope}), and no scope includes {name}: ask somebody without a scope");
                return error(OUT_OF_SCOPE, why);
            }
            let why = format!(
                "{name:?} is not certainly a host within the scope of {operator} ({scope}): use the agent's id or \
                 its label device_uid, or ask somebody without a scope"
            );
            error(OUT_OF_SCOPE, why)
        })
    }
}

impl View<'_> {
    /// Whether a name from another system certainly means a host within the scope. A host without an agent is in none.
    pub fn has_device(&self, name: &str) -> bool {
        if self.is_whole_fleet() {
            return true;
        }
        let agents = self.state.agents.iter();
        let is_labelled = |agent: &Agent| {
            let label = agent.labels.get(DEVICE_LABEL);
            self.state.feature_level() >= ROUTES_LEVEL
                && label.is_some_and(|label| label.eq_ignore_ascii_case(name))
        };
        let bearers: Vec<_> = agents
            .filter(|agent| is_labelled(agent) || HostNames::of(agent).bears(name))
            .collect();
        // A host that chose its own id could have taken the name of any device.
        bearers.iter().all(|agent| self.scope.covers(&agent.labels))
            && bearers.iter().any(|agent| {
                !agent.unconfirmed && (is_labelled(agent) || HostNames::of(agent).is_certainly(name))
            })
    }

    /// Whether the person may read events that this host sent. Events from elsewhere may be about any host.
    pub fn has_events_of(&self, sender: Option<&AgentId>) -> bool {
        self.is_whole_fleet() || sender.is_some_and(|host| self.has_host(host))
    }

    /// A problem of a trigger or a hook, as the person may read it. Its text and its hints may name any host.
    pub fn show_problem(&self, problem: &str) -> String {
        match self.is_whole_fleet() || problem.is_empty() {
            true => problem.to_owned(),
            false => "not shown to people with a scope".to_owned(),
        }
    }

    /// The detail of an audit record, as the person may read it. A refusal lists the hosts that its names stood for.
    pub fn show_detail(&self, record: &AuditRecord) -> String {
        if self.is_whole_fleet() || record.verb != "refused" {
            return record.detail.clone();
        }
        let mut detail = parsed(&record.detail);
        if let Some(Value::Array(hosts)) = detail.get_mut("hosts") {
            hosts.retain(|host| {
                host.as_str()
                    .and_then(|id| id.parse().ok())
                    .is_some_and(|id| self.has_host(&id))
            });
        }
        detail.to_string()
    }

    /// The connections that the person may not use, each with the reason.
    pub fn denied_connections(&self) -> BTreeMap<String, String> {
        let (operator, roles) = (self.operator, &self.state.roles);
        let denial = |(name, rule): (&String, &ConnectionRule)| {
            let has_role = rule.roles.is_empty() || rule.roles.iter().any(|role| roles.holds(operator, role));
            let held = match (has_role, rule.admits(self.scope)) {
                (true, true) => return None,
                (true, false) => format!("the scope {}", self.scope),
                (false, _) => roles.in_words(operator),
            };
            let why = format!("connection {name} is restricted ({rule}), and {operator} has {held}");
            Some((name.clone(), why))
        };
        let rules = self.state.policy().map(|policy| &policy.guards.connections);
        rules.into_iter().flatten().filter_map(denial).collect()
    }

    /// Whether all that a run touches besides its targets and children is within the scope.
    pub(super) fn has_reach_of(&self, run: &Run) -> bool {
        // Stored logs hold answers to older runs, which were judged by their targets alone.
        let Some(at_start) = &run.scope else { return true };
        let is_confined =
            self.scope.includes(at_start) && self.scope.includes(self.state.scope_below(run.id));
        // The notes on hosts that were left out name them.
        is_confined
            || (run.left_out.is_empty() && (0..run.steps.len() as u16).all(|step| self.has_step(run, step)))
    }

    fn has_step(&self, run: &Run, step: u16) -> bool {
        let (declared, state) = (run.declared(step), &run.steps[usize::from(step)]);
        if state.status == StepStatus::Skipped {
            return true;
        }
        if reads_any_host(declared) || !self.has_files_of_calls(run, step) {
            return false;
        }
        let reach = match &declared.kind {
            Kind::Do { action, .. } if state.has_calls() => reach_of(declared, action),
            _ => None,
        };
        let Some(reach @ (Reach::Device(parameter) | Reach::Evidence(parameter))) = reach else {
            return true;
        };
        let is_within = |with: Value| match reach {
            Reach::Device(_) => run
                .action(step)
                .and_then(|action| action.device_in(&with))
                .is_some_and(|name| self.has_device(&name)),
            _ => with[parameter]
                .as_str()
                .and_then(|name| name.parse().ok())
                .is_some_and(|sha256| self.has_file(&sha256)),
        };
        let items = (0..state.tasks.len() as u32).filter(|&item| state.is_call_at(item));
        // A routed task without its own parameters ended before it named a device.
        let has_named = |item: &u32| state.is_call() || run.task(step, *item).parameters.is_some();
        let items = Vec::from_iter(items.filter(has_named));
        // A trimmed run no longer says what its tasks named.
        !run.trimmed && run.parameters_of(step, &items).all(is_within)
    }

    /// Whether each file that the calls of a step name is within the scope, or is the run's own. An answer may describe
    /// the file that was sent.
    fn has_files_of_calls(&self, run: &Run, step: u16) -> bool {
        let state = &run.steps[usize::from(step)];
        let (Kind::Do { with, .. }, Some(action)) = (&run.declared(step).kind, run.action(step)) else {
            return true;
        };
        let schema = action.parameters_schema();
        let names_files = with
            .keys()
            .any(|name| can_name_evidence(&schema["properties"][name]));
        // Older playbooks cannot send files, and stored logs hold answers that were given without this rule.
        if !(run.manifest().needs_level_6() && state.is_call() && names_files) {
            return true;
        }
        let is_within = |name: &str| {
            name.parse().is_ok_and(|sha256| {
                self.has_file(&sha256)
                    || self
                        .state
                        .custody(&sha256)
                        .any(|record| record.task.run == run.id)
            })
        };
        let items = Vec::from_iter(0..state.tasks.len() as u32);
        !run.trimmed
            && run
                .parameters_of(step, &items)
                .all(|with| evidence_named_in(schema, &with).into_iter().all(is_within))
    }

    /// Whether a file came from a host within the scope, or from the person.
    pub(super) fn has_file(&self, sha256: &Digest) -> bool {
        self.state.hosts_of_file(sha256).any(|host| self.has_host(host)) || self.has_submission_of(sha256)
    }
}

/// Whether the results of a step may be about any host.
fn reads_any_host(step: &Step) -> bool {
    let reads = match &step.kind {
        Kind::Do { action, .. } => reach_of(step, action) == Some(Reach::Fleet),
        Kind::WaitEvent { .. } => true,
        _ => false,
    };
    reads
        || step
            .probe
            .iter()
            .any(|probe| reach_of(step, &probe.action).is_some())
}

fn reach_of(step: &Step, action: &str) -> Option<Reach> {
    step.action_named(action)?.reach()
}

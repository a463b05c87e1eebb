//! Who may see an incident and its alerts.

use std::collections::BTreeMap;

use triage::{GroupId, Inventory};

use super::{EntryFacts, Incident};
use crate::access::Scope;
use crate::command::incidents::IncidentId;
use crate::error::Refusal;
use crate::id::RunId;
use crate::names::{HostNames, Names};
use crate::state::fleet::enrolment::not_found;
use crate::state::{Agent, State};

/// The cluster's hosts and scopes, for reading alerts.
struct Fleet<'a> {
    state: &'a State,
    names: Names<'a>,
    /// The scopes that people have, by their text.
    scopes: BTreeMap<String, &'a Scope>,
}

impl State {
    /// An incident, or the one that took it in, for a person. All its runs, hosts and alerts must be within the person's
    /// scope. Without any, it may be about any host, so the person must have opened it. None stands for the cluster itself.
    ///
    /// # Errors
    /// It does not exist or is outside the scope. A person with a scope cannot tell which.
    pub fn incident_for(&self, person: Option<&str>, id: IncidentId) -> Result<&Incident, Refusal> {
        self.visible_incident(person, id, false)
    }

    /// As [`State::incident_for`], but a run that joined by itself takes the incident away from nobody. The person may
    /// list and change it. To show its content, call [`State::hide_foreign_runs`] first.
    ///
    /// # Errors
    /// It does not exist or is outside the scope.
    pub fn incident_in_queue_of(&self, person: Option<&str>, id: IncidentId) -> Result<&Incident, Refusal> {
        self.visible_incident(person, id, true)
    }

    /// Takes the triggered runs outside a person's scope out of an incident, with all that they may have written. This
    /// is for clones that are only read.
    pub fn hide_foreign_runs(&mut self, person: &str, id: IncidentId) {
        let Ok(incident) = self.incident_in_queue_of(Some(person), id) else {
            return;
        };
        let (mut incident, view) = (incident.clone(), self.view_of(person));
        let is_foreign = |run: RunId| view.check_run(run).is_err();
        // A detached run is still among these, and what it wrote is still there.
        if !incident.triggered.iter().copied().any(is_foreign) {
            return;
        }
        let is_foreign_author = |by: &str| {
            by.strip_prefix("run/")
                .is_some_and(|run| run.parse().is_ok_and(is_foreign))
        };
        if let Some(closure) = &mut incident.closure
            && is_foreign_author(&closure.by)
        {
            closure.reason.clear();
        }
        if incident
            .attack
            .story
            .as_ref()
            .is_some_and(|story| is_foreign(story.run))
        {
            incident.attack = super::Attack::default();
            incident.timeline.retain(|entry| !entry.facts().quotes_story);
        }
        incident.attack.proposal.take_if(|(run, _)| is_foreign(*run));
        let hidden = incident.runs.extract_if(.., |run| is_foreign(*run)).count();
        incident.hide_changes_by(is_foreign_author);
        incident
            .evidence
            .retain(|sha256| view.check_evidence(sha256).is_ok());
        if incident.opener.is_none() {
            (incident.description, incident.finding) = (String::new(), None);
        }
        let text = format!("runs outside your scope, which are not shown: {hidden}");
        incident
            .timeline
            .push(self.new_entry("triage".to_owned(), text, EntryFacts::default()));
        self.incidents.put(incident);
    }

    /// Whether an alert about these agents is within a scope. An alert without an agent may be about any host.
    pub fn scope_has_agents(&self, scope: &Scope, agents: &[String]) -> bool {
        let is_covered = |id: &String| {
            self.agent_with_id(id)
                .is_some_and(|agent| scope.covers(&agent.labels))
        };
        scope.is_whole_fleet() || (!agents.is_empty() && agents.iter().all(is_covered))
    }

    /// What triage needs to read alerts.
    pub fn inventory(&self) -> impl Inventory {
        Fleet {
            state: self,
            names: Names::new(
                self.agents()
                    .filter(|agent| agent.revoked.is_none())
                    .map(HostNames::of),
            ),
            scopes: self
                .people_with_scopes()
                .map(|(_, scope)| (scope.to_string(), scope))
                .collect(),
        }
    }

    pub(super) fn agent_with_id(&self, id: &str) -> Option<&Agent> {
        self.agent(&id.parse().ok()?)
    }

    fn visible_incident(
        &self,
        person: Option<&str>,
        id: IncidentId,
        skips_triggered: bool,
    ) -> Result<&Incident, Refusal> {
        let incident = self.incidents.get(self.incidents.resolve(id));
        match person.map(|person| self.view_of(person)) {
            Some(view) if !view.is_whole_fleet() => incident
                .filter(|incident| {
                    let is_own = |run: &RunId| !incident.triggered.contains(run);
                    let is_bounded = incident.runs.iter().any(is_own)
                        || !incident.hosts.is_empty()
                        || incident.alerts.is_some();
                    (is_bounded || incident.opener.as_deref() == person)
                        && incident.hosts.iter().all(|host| view.has_host(host))
                        && incident
                            .rows()
                            .iter()
                            .all(|row| self.scope_has_agents(view.scope(), &row.agents))
                        && incident
                            .runs
                            .iter()
                            .all(|run| (skips_triggered && !is_own(run)) || view.check_run(*run).is_ok())
                })
                .ok_or_else(|| view.deny(format!("incident {id}"), None).into()),
            _ => incident.ok_or_else(|| not_found("incident", &id.to_string())),
        }
    }
}

impl Incident {
    /// Hides the entries, tasks and observables of some authors.
    fn hide_changes_by(&mut self, is_foreign: impl Fn(&str) -> bool) {
        let foreign = self.timeline.iter().filter(|entry| is_foreign(&entry.by));
        // An observable has no author, so all of them go.
        if foreign.clone().any(|entry| entry.facts().adds_observables) {
            self.observables.clear();
        }
        // A task from below feature level 5 has no author, so any foreign change of tasks may have added it.
        let has_changed_tasks = foreign.clone().any(|entry| entry.facts().quotes_tasks);
        let mut has_hidden_tasks = false;
        for task in &mut self.tasks {
            if task.added_by.as_deref().map_or(has_changed_tasks, &is_foreign) {
                "a task from a run outside your scope".clone_into(&mut task.text);
                has_hidden_tasks = true;
            }
        }
        for entry in &mut self.timeline {
            let facts = entry.facts();
            let may_quote_hidden_task =
                has_hidden_tasks && facts.quotes_tasks && !facts.quotes_only_own_tasks;
            let text = if is_foreign(&entry.by) {
                "a change by a run outside your scope"
            } else if may_quote_hidden_task {
                "a change of a task that may be from a run outside your scope"
            } else {
                continue;
            };
            (entry.text, entry.facts) = (text.to_owned(), Some(EntryFacts::default()));
        }
    }
}

impl Inventory for Fleet<'_> {
    fn agent(&self, name: &str) -> Option<String> {
        self.names.get(name).map(ToString::to_string)
    }

    fn is_critical(&self, agent: &str) -> bool {
        self.state
            .agent_with_id(agent)
            .is_some_and(|agent| crate::two_people::is_critical(&agent.labels))
    }

    fn takes_workloads(&self) -> bool {
        self.state.feature_level() >= crate::level::CONTAINERS_LEVEL
    }

    fn audience(&self, agents: &[String]) -> String {
        let covering = self
            .scopes
            .iter()
            .filter(|(_, scope)| self.state.scope_has_agents(scope, agents));
        Vec::from_iter(covering.map(|(text, _)| text.as_str())).join(";")
    }

    fn group_of_run(&self, run: &str) -> Option<GroupId> {
        let line = self.state.line_of(run.parse().ok()?);
        let mut incidents = line.into_iter().flat_map(|run| self.state.incidents.of_run(run));
        incidents.find_map(|incident| Some(incident.alerts.as_ref()?.group.id))
    }
}

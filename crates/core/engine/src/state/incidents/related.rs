//! The hosts of an incident, and the runs that touched them without belonging to it.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use playbook::manifest::{FanOut, TargetSource};

use super::Incident;
use crate::id::AgentId;
use crate::limits::INCIDENT_LOOKBACK_HOURS;
use crate::plan_hash::set_of;
use crate::state::{Run, State, TaskStatus};
use crate::time::Timestamp;

impl Run {
    fn is_trace(&self) -> bool {
        (0..self.manifest().step_count()).any(|step| self.kind(step).1 == Some(catalogue::trace::FOLLOW))
    }

    /// Its targets, perhaps more than once. A selected set from which all steps pick their hosts only limits where the
    /// run may go, so only the picked hosts count.
    pub fn involved_hosts(&self) -> Vec<&AgentId> {
        let (manifest, mut involved) = (self.manifest(), Vec::new());
        for (name, hosts) in self.targets.iter() {
            let steps =
                (0..manifest.step_count()).filter(|step| set_of(self.declared(*step)) == Some(name.as_str()));
            let picks = |step| {
                let step = self.declared(step);
                step.picks_tasks() || matches!(step.over, FanOut::ForEach { .. })
            };
            let is_selected = manifest
                .targets
                .get(name)
                .is_some_and(|set| matches!(set.source, TargetSource::Select(_)));
            // A trimmed run no longer knows its tasks.
            if is_selected && !self.trimmed && steps.clone().all(picks) {
                let tasks = steps.flat_map(|step| self.tasks(step, 0));
                involved.extend(
                    tasks
                        .filter(|view| view.task.status != TaskStatus::Skipped)
                        .filter_map(|view| view.agent),
                );
            } else {
                involved.extend(hosts);
            }
        }
        involved
    }
}

impl Incident {
    /// The hosts that it is about, whatever its runs touched.
    pub fn named_hosts(&self) -> &BTreeSet<AgentId> {
        &self.hosts
    }

    /// When a run must have started to be related to this incident.
    pub fn period_of_related_runs(&self) -> RangeInclusive<Timestamp> {
        let from_ms = self
            .opened_at
            .0
            .saturating_sub(INCIDENT_LOOKBACK_HOURS * 3_600_000);
        Timestamp(from_ms)
            ..=self
                .closure
                .as_ref()
                .map_or(Timestamp(u64::MAX), |closure| closure.at)
    }
}

impl State {
    /// The hosts that the incident, its alerts or its story name, and those that its runs involve. A trace, and a run
    /// that its own event has triggered, may ask the whole fleet and do not count.
    pub fn hosts_of_incident<'a>(&'a self, incident: &'a Incident) -> BTreeSet<&'a AgentId> {
        let runs = self
            .with_descendants(&incident.runs)
            .into_iter()
            .filter(|run| triage::incident_of_event(&run.event).is_none() && !run.is_trace());
        let targets = runs.flat_map(Run::involved_hosts);
        let alerted = incident
            .rows()
            .iter()
            .flat_map(|row| &row.agents)
            .filter_map(|id| self.agent_with_id(id));
        targets
            .chain(&incident.hosts)
            .chain(incident.attack.hosts())
            .chain(alerted.map(|agent| &agent.id))
            .collect()
    }

    /// The other runs that `reader` may see and that had one of the incident's hosts as a target, the newest first.
    /// They started while it was open, or shortly before: people often act first, and open an incident then.
    pub fn runs_related_to(&self, incident: &Incident, reader: Option<&str>) -> Vec<&Run> {
        let hosts = self.hosts_of_incident(incident);
        let members = self.ids_with_descendants(&incident.runs);
        let period = incident.period_of_related_runs();
        self.runs_newest_first()
            .filter(|run| period.contains(&run.created_at))
            .filter(|run| !members.contains(&run.id) && triage::incident_of_event(&run.event).is_none())
            .filter(|run| run.involved_hosts().iter().any(|host| hosts.contains(host)))
            .filter(|run| reader.is_none_or(|reader| self.view_of(reader).has_run(run)))
            .collect()
    }
}

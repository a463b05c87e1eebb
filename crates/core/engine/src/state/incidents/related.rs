//! The hosts of an incident, and the runs that touched them without belonging to it.

use std::collections::BTreeSet;

use super::Incident;
use crate::id::AgentId;
use crate::limits::INCIDENT_LOOKBACK_HOURS;
use crate::state::{Run, State};

impl State {
    /// The hosts that the incident names, and the targets of its runs.
    pub fn hosts_of_incident<'a>(&'a self, incident: &'a Incident) -> BTreeSet<&'a AgentId> {
        let runs = self.with_descendants(&incident.runs).into_iter();
        let targets = runs.flat_map(|run| run.targets.values().flatten());
        targets.chain(&incident.hosts).collect()
    }

    /// The other runs that `reader` may see and that had one of the incident's hosts as a target, the newest first.
    /// They started while it was open, or shortly before: people often act first, and open an incident then.
    pub fn runs_related_to(&self, incident: &Incident, reader: Option<&str>) -> Vec<&Run> {
        let hosts = self.hosts_of_incident(incident);
        let members = self.ids_with_descendants(&incident.runs);
        let from_ms = incident
            .opened_at
            .0
            .saturating_sub(INCIDENT_LOOKBACK_HOURS * 3_600_000);
        let closed_at = incident.closure.as_ref().map(|closure| closure.at);
        self.runs_newest_first()
            .filter(|run| run.created_at.0 >= from_ms && closed_at.is_none_or(|at| run.created_at <= at))
            .filter(|run| !members.contains(&run.id))
            .filter(|run| run.targets.values().flatten().any(|host| hosts.contains(host)))
            .filter(|run| reader.is_none_or(|reader| self.view_of(reader).has_run(run)))
            .collect()
    }
}

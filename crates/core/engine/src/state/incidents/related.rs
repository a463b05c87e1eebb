//! The hosts of an incident, and the runs that touched them without belonging to it.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use super::Incident;
use crate::id::AgentId;
use crate::limits::INCIDENT_LOOKBACK_HOURS;
use crate::state::{Run, State};
use crate::time::Timestamp;

impl Incident {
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
        let period = incident.period_of_related_runs();
        self.runs_newest_first()
            .filter(|run| period.contains(&run.created_at))
            .filter(|run| !members.contains(&run.id))
            .filter(|run| run.targets.values().flatten().any(|host| hosts.contains(host)))
            .filter(|run| reader.is_none_or(|reader| self.view_of(reader).has_run(run)))
            .collect()
    }
}

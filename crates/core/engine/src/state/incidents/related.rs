//! The hosts of an incident, and the runs that touched them without belonging to it.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use catalogue::findings::{HostVerdict, JUDGE, Judged};
use catalogue::measure::Kind;
use catalogue::{CONTAIN_PROPOSE, CONTAIN_VERIFY, CONTAIN_WATCH, Impact, TRACE_FOLLOW};
use playbook::manifest::{FanOut, TargetSource};

use super::Incident;
use crate::id::AgentId;
use crate::limits::INCIDENT_LOOKBACK_HOURS;
use crate::plan_hash::set_of;
use crate::state::{Run, State, TaskStatus};
use crate::time::Timestamp;

impl Run {
    /// Whether it asks the fleet in order to tell an incident's story, or to keep that story up to date.
    pub fn is_inquiry(&self) -> bool {
        [&TRACE_FOLLOW, &CONTAIN_PROPOSE, &CONTAIN_WATCH]
            .iter()
            .any(|action| self.step_with(action.name).is_some())
    }

    /// The result of its check of hosts. A long list of findings is cut.
    pub fn judged(&self) -> Option<Judged> {
        serde_json::from_str(self.tasks(self.step_with(JUDGE)?, 0).next()?.output()?).ok()
    }

    pub(super) fn step_with(&self, action: &str) -> Option<u16> {
        (0..self.manifest().step_count()).find(|step| self.kind(*step).1 == Some(action))
    }

    /// The hosts on which it has found an intruder.
    fn found_hosts(&self) -> Vec<String> {
        let judged = self
            .judged()
            .and_then(|judged| judged.hosts)
            .into_iter()
            .flatten();
        let judged = judged
            .filter(|one| one.verdict <= HostVerdict::Suspicious)
            .map(|one| one.host);
        let hunted = self
            .outputs
            .iter()
            .filter_map(|outputs| outputs["found_on"].as_array())
            .flatten();
        judged
            .chain(hunted.filter_map(|host| host.as_str().map(str::to_owned)))
            .collect()
    }

    /// The hosts that it was to change. A block, and the containment of a whole intrusion, also protect other hosts.
    fn changed_hosts(&self) -> impl Iterator<Item = &AgentId> {
        let protects = self.step_with(CONTAIN_VERIFY.name).is_some();
        let changes = move |step: &u16| {
            let action = self.kind(*step).1.and_then(catalogue::find).filter(|_| !protects);
            action.is_some_and(|action| {
                action.impact >= Impact::Contain
                    && !matches!(Kind::of_action(action.name), Some((Kind::Block, _)))
            })
        };
        self.hosts_with_tasks((0..self.manifest().step_count()).filter(changes))
    }

    /// The hosts that have a task in these steps which was not skipped, perhaps more than once.
    pub(crate) fn hosts_with_tasks(
        &self,
        steps: impl Iterator<Item = u16>,
    ) -> impl Iterator<Item = &AgentId> {
        steps
            .flat_map(|step| self.tasks(step, 0))
            .filter(|view| view.task.status != TaskStatus::Skipped)
            .filter_map(|view| view.agent)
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
                involved.extend(self.hosts_with_tasks(steps));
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
    /// The affected hosts: those that the incident names, and those where its runs have found or changed something. A
    /// host that was only asked does not count, unless no host is known and a run was about that host alone.
    pub fn hosts_of_incident<'a>(&'a self, incident: &'a Incident) -> BTreeSet<&'a AgentId> {
        let (mut hosts, runs) = (
            self.hosts_named_by(incident),
            self.with_descendants(&incident.runs),
        );
        for run in &runs {
            hosts.extend(run.changed_hosts());
            hosts.extend(
                run.found_hosts()
                    .iter()
                    .filter_map(|id| Some(&self.agent_with_id(id)?.id)),
            );
        }
        if hosts.is_empty() {
            for run in runs.iter().filter(|run| !run.is_inquiry()) {
                let involved = BTreeSet::from_iter(run.involved_hosts());
                // A playbook that opens an incident has found something on its targets.
                if involved.len() == 1 || run.step_with(catalogue::INCIDENT_OPEN.name).is_some() {
                    hosts.extend(involved);
                }
            }
        }
        hosts
    }

    /// The hosts that the incident names, and those that its runs involve. An inquiry, and a run that its own event has
    /// triggered, may ask the whole fleet and do not count.
    pub fn hosts_touched_by<'a>(&'a self, incident: &'a Incident) -> BTreeSet<&'a AgentId> {
        let runs = self.with_descendants(&incident.runs).into_iter();
        let runs = runs.filter(|run| triage::incident_of_event(&run.event).is_none() && !run.is_inquiry());
        runs.flat_map(Run::involved_hosts)
            .chain(self.hosts_named_by(incident))
            .collect()
    }

    /// The hosts that its opener, its alerts and its story name.
    fn hosts_named_by<'a>(&'a self, incident: &'a Incident) -> BTreeSet<&'a AgentId> {
        let alerted = incident.rows().iter().flat_map(|row| &row.agents);
        let alerted = alerted.filter_map(|id| Some(&self.agent_with_id(id)?.id));
        let added = incident.attack.added_steps().map(|(_, step, _)| &step.host);
        alerted
            .chain(&incident.hosts)
            .chain(incident.attack.hosts())
            .chain(added)
            .collect()
    }

    /// The other runs that `reader` may see and that had one of the incident's hosts as a target, the newest first.
    /// They started while it was open, or shortly before: people often act first, and open an incident then.
    pub fn runs_related_to(&self, incident: &Incident, reader: Option<&str>) -> Vec<&Run> {
        let hosts = self.hosts_of_incident(incident);
        let members = self.ids_with_descendants(&incident.runs);
        let period = incident.period_of_related_runs();
        self.runs_newest_first()
            .filter(|run| period.contains(&run.created_at) && !run.is_inquiry())
            .filter(|run| !members.contains(&run.id) && triage::incident_of_event(&run.event).is_none())
            .filter(|run| run.involved_hosts().iter().any(|host| hosts.contains(host)))
            .filter(|run| reader.is_none_or(|reader| self.view_of(reader).has_run(run)))
            .collect()
    }
}

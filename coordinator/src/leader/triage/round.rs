//! Turns the next stored alerts into one decision.

use std::ops::ControlFlow;

use engine::command::triage::{POSITIONS_PER_BLOCK, TriageDecision};
use engine::id::RunId;
use engine::{State, Timestamp};
use triage::{Alert, GroupId, Triage};

use crate::actions::triage::alert_of;
use crate::events::alerts::AlertReader;

/// A round ends at this many changed rows, so that its decision fits into one entry of the log.
const CHANGED_ROWS_MAX: usize = 100;
const ALERTS_MAX: usize = 50_000;
/// The newest runs that may still join the incident of their alert.
const RUNS_MAX: usize = 2_000;
/// How often the position is recorded while no incident changes.
const RECORD_EVERY_MS: u64 = 600_000;

/// What the leader knows beyond the state.
#[derive(Clone)]
pub(super) struct Progress {
    pub triage: Triage,
    /// Of the next alert.
    pub position: u64,
    /// The revision whose incidents `triage` has.
    revision: Option<u64>,
    /// The state's time in the last round, and at the last decision.
    looked_at: Timestamp,
    decided_at: Timestamp,
}

impl Progress {
    pub fn rebuild(reader: &AlertReader) -> Result<Progress, eventstore::Error> {
        let position = reader.state.triage().position;
        Ok(Progress {
            triage: reader.replay(position)?,
            position,
            revision: None,
            looked_at: Timestamp(0),
            decided_at: reader.state.now(),
        })
    }

    /// None: the cluster need not hear of this round.
    pub fn advance(&mut self, reader: &AlertReader) -> Result<Option<TriageDecision>, eventstore::Error> {
        let (state, recorded) = (&reader.state, reader.state.triage());
        if self.revision.replace(recorded.revision) != Some(recorded.revision) {
            let open = state
                .incidents()
                .open()
                .filter_map(|incident| incident.alerts.as_ref());
            self.triage
                .set_incidents(open.map(|alerts| (&*alerts.group, &alerts.assessment)));
            self.triage.threshold = recorded.settings.threshold;
        }
        let mut decision = TriageDecision::default();
        let (start, mut count) = (
            std::mem::replace(&mut self.position, state.next_alert_position()),
            0,
        );
        reader.oldest_first(start, &mut |stored| {
            if count == ALERTS_MAX || self.triage.changed_rows() >= CHANGED_ROWS_MAX {
                self.position = stored.alert.position;
                return ControlFlow::Break(());
            }
            count += 1;
            if let Some(mute) = stored.muting.hidden_by {
                *decision.muted.entry(mute).or_default() += 1;
            } else {
                self.triage.add(&stored.alert);
            }
            ControlFlow::Continue(())
        })?;
        let passed = reader
            .gaps
            .iter()
            .filter(|gap| gap.last < self.position / POSITIONS_PER_BLOCK);
        decision.missed_blocks = passed
            .map(|gap| gap.last + 1 - gap.first.max(start / POSITIONS_PER_BLOCK))
            .sum();
        decision.changes = self.triage.take_changes();
        let looked_at = std::mem::replace(&mut self.looked_at, state.now());
        decision.runs = self.runs_to_join(
            state,
            if decision.changes.is_empty() {
                looked_at
            } else {
                Timestamp(0)
            },
        );
        let is_overdue =
            self.position > recorded.position && self.decided_at.plus_ms(RECORD_EVERY_MS) < state.now();
        if decision == TriageDecision::default() && !is_overdue && recorded.stalled.is_none() {
            return Ok(None);
        }
        (self.revision, self.decided_at) = (Some(recorded.revision + 1), state.now());
        Ok(Some(TriageDecision {
            revision: recorded.revision,
            position: self.position,
            ..decision
        }))
    }

    fn runs_to_join(&self, state: &State, since: Timestamp) -> Vec<(RunId, GroupId)> {
        let (incidents, inventory) = (state.incidents(), std::cell::LazyCell::new(|| state.inventory()));
        let recent = state
            .runs_newest_first()
            .take(RUNS_MAX)
            .filter(|run| run.created_at >= since);
        let free = recent.filter(|run| {
            incidents
                .of_run(run.id)
                .all(|one| !one.triggered.contains(&run.id))
        });
        let mut joining = Vec::from_iter(free.filter_map(|run| {
            let (event, time_ms) = alert_of(run)?;
            let group = self
                .triage
                .incident_of(&Alert::read(event, time_ms, &*inventory)?)?;
            let known = incidents.with_group(group).and_then(|id| incidents.get(id));
            known
                .is_none_or(|one| one.has_room_to_join() && !one.triggered.contains(&run.id))
                .then_some((run.id, group))
        }));
        joining.reverse();
        joining
    }
}

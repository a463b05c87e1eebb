//! Reads the stored alerts in the order of their arrival.

use std::collections::BTreeMap;
use std::ops::{ControlFlow, RangeInclusive};
use std::sync::Arc;

use engine::command::incidents::IncidentId;
use engine::command::triage::POSITIONS_PER_BLOCK;
use engine::state::incidents::Muting;
use engine::{State, Timestamp};
use eventstore::{Error, Gap, Store};
use serde_json::Value;
use tokio_util::sync::CancellationToken;
use triage::{Alert, Row, Rule, Triage};

use super::search::REPAIR_WAIT;
use super::{Events, head_of};
use crate::error::ApiError;

/// One day more than triage remembers, so that the groups of the last day get their old scores back.
pub(crate) const REPLAY_MS: u64 = triage::MEMORY_MS + 86_400_000;
/// The segments that a replay reads: about four million alerts. It bounds the pause after a change of leader.
const REPLAY_RANGES_MAX: usize = 256;

/// The alerts that a state has accepted. Its methods wait for the disk.
pub(crate) struct AlertReader {
    pub state: State,
    /// The blocks that no coordinator has, the newest first.
    pub gaps: Vec<Gap>,
    store: Arc<Store>,
    /// Alerts that arrived earlier are passed over.
    since_ms: u64,
    cancelled: CancellationToken,
}

pub(crate) struct StoredAlert<'a> {
    pub alert: Alert,
    pub json: &'a str,
    pub muting: Muting,
    pub arrived_at: Timestamp,
}

/// Finds the incident of a stored alert.
pub(crate) struct Membership<'a>(BTreeMap<&'a Rule, Vec<(&'a Row, IncidentId)>>);

type Visit<'a> = &'a mut dyn FnMut(StoredAlert<'_>) -> ControlFlow<()>;

impl Events {
    /// Fetches what this node lacks, and then calls `read` on another thread. Dropping the future ends the read.
    pub(crate) async fn read_alerts<T: Send + 'static>(
        &self,
        state: Box<State>,
        (since_ms, first_block): (u64, u64),
        read: impl FnOnce(&AlertReader) -> Result<T, Error> + Send + 'static,
    ) -> Result<T, ApiError> {
        let head = head_of(&state);
        let gaps = || {
            Vec::from_iter(
                self.store()
                    .missing(head, since_ms)
                    .into_iter()
                    .filter(|gap| gap.last >= first_block),
            )
        };
        if !gaps().is_empty() {
            // The state shows a block just before the store has it. A second read waits for that.
            self.control.query(|_| ()).await?;
            let repaired = tokio::time::timeout(REPAIR_WAIT, self.repair(head, since_ms)).await;
            tracing::debug!(?repaired, "asked for the events that triage lacks");
        }
        let (gaps, store, cancelled) = (gaps(), self.store().clone(), CancellationToken::new());
        let _cancel_on_drop = cancelled.clone().drop_guard();
        let done = self.with_store(move |_| {
            read(&AlertReader {
                state: *state,
                gaps,
                store,
                since_ms,
                cancelled,
            })
        });
        done.await.map_err(|error| ApiError::Internal(error.to_string()))
    }

    /// As [`Events::read_alerts`], in turn with the other searches of people.
    pub(crate) async fn search_alerts<T: Send + 'static>(
        &self,
        state: Box<State>,
        since_ms: u64,
        read: impl FnOnce(&AlertReader) -> Result<T, Error> + Send + 'static,
    ) -> Result<T, ApiError> {
        let _permit = self.searching.acquire().await;
        Box::pin(self.read_alerts(state, (since_ms, 0), read)).await
    }
}

impl AlertReader {
    /// Visits the alerts from this position on.
    pub fn oldest_first(&self, position: u64, visit: Visit<'_>) -> Result<(), Error> {
        self.scan(&self.ranges(position), position, false, visit)
    }

    pub fn newest_first(&self, visit: Visit<'_>) -> Result<(), Error> {
        self.scan(&self.ranges(0), 0, true, visit)
    }

    /// Visits the alerts of those blocks that are still stored. The ranges must be in ascending order.
    pub fn newest_first_in(
        &self,
        blocks: impl Iterator<Item = RangeInclusive<u64>>,
        visit: Visit<'_>,
    ) -> Result<(), Error> {
        let stored = blocks.flat_map(|blocks| self.store.ranges(&blocks, &triage::CLASSES, self.since_ms));
        self.scan(&Vec::from_iter(stored), 0, true, visit)
    }

    /// Rebuilds the habits and the groups below the threshold, as they were before the alert at `end`.
    pub fn replay(&self, end: u64) -> Result<Triage, Error> {
        let (mut triage, members) = (
            Triage::new(self.state.triage().settings.threshold),
            Membership::of(&self.state),
        );
        let ranges = self.ranges(0);
        self.scan(
            &ranges[ranges.len().saturating_sub(REPLAY_RANGES_MAX)..],
            0,
            false,
            &mut |stored| {
                if stored.alert.position >= end {
                    return ControlFlow::Break(());
                }
                if members.incident_of(&stored).is_some() {
                    triage.learn(&stored.alert);
                } else if stored.muting.hidden_by.is_none() && stored.alert.severity < triage::CRITICAL {
                    // A critical alert without an incident came while triage was off. Its next repeat must be new.
                    triage.add(&stored.alert);
                }
                ControlFlow::Continue(())
            },
        )?;
        Ok(triage)
    }

    /// Why some alerts cannot be read.
    pub fn incomplete(&self) -> Option<String> {
        let until = Timestamp(self.gaps.first()?.newest_ms);
        Some(format!(
            "alerts up to {until} are missing: they are beyond the limits under [events] in coordinator.toml, or no coordinator that answers has them"
        ))
    }

    fn ranges(&self, position: u64) -> Vec<RangeInclusive<u64>> {
        let blocks = position / POSITIONS_PER_BLOCK..=self.state.last_event_block().number;
        self.store.ranges(&blocks, &triage::CLASSES, self.since_ms)
    }

    fn scan(
        &self,
        ranges: &[RangeInclusive<u64>],
        first: u64,
        is_reversed: bool,
        visit: Visit<'_>,
    ) -> Result<(), Error> {
        let inventory = std::cell::LazyCell::new(|| self.state.inventory());
        let cleanups = std::cell::LazyCell::new(|| self.state.incidents().cleanups());
        let order = |length: usize| (0..length).map(move |at| if is_reversed { length - 1 - at } else { at });
        for range in order(ranges.len()).map(|at| &ranges[at]) {
            let records = self.store.records(range)?;
            for record in order(records.len())
                .map(|at| &records[at])
                .filter(|one| one.at_ms >= self.since_ms)
            {
                if self.cancelled.is_cancelled() {
                    return Err(Error::Cancelled);
                }
                let flow = record.with_events(|sender, events| {
                    let senders = self.state.people_behind(sender);
                    let mut alerts = order(events.len()).filter_map(|at| {
                        let (event, position) =
                            (&events[at], record.number * POSITIONS_PER_BLOCK + at as u64);
                        if position < first || !triage::CLASSES.contains(&event.class) {
                            return None;
                        }
                        // Intake has parsed this text before.
                        let value: Value = serde_json::from_str(event.json).ok()?;
                        let mut alert = Alert::read(&value, event.time_ms.min(record.at_ms), &*inventory)?;
                        (alert.position, alert.senders) = (position, senders.clone());
                        cleanups.apply(&mut alert, Timestamp(record.at_ms));
                        Some(StoredAlert {
                            muting: self.state.apply_mutes(&mut alert, Timestamp(record.at_ms)),
                            alert,
                            json: event.json,
                            arrived_at: Timestamp(record.at_ms),
                        })
                    });
                    alerts.try_for_each(&mut *visit)
                })?;
                if flow.is_break() {
                    return Ok(());
                }
            }
        }
        Ok(())
    }
}

impl Membership<'_> {
    pub fn of(state: &State) -> Membership<'_> {
        let mut rows = BTreeMap::<_, Vec<_>>::new();
        for incident in state.incidents().before(IncidentId(u64::MAX)) {
            for row in incident.rows() {
                rows.entry(&row.rule).or_default().push((row, incident.id));
            }
        }
        Membership(rows)
    }

    pub fn incident_of(&self, stored: &StoredAlert<'_>) -> Option<IncidentId> {
        let rows = self
            .0
            .get(&stored.alert.rule)
            .filter(|_| stored.muting.hidden_by.is_none())?;
        rows.iter()
            .find(|(row, _)| row.has(&stored.alert))
            .map(|(_, id)| *id)
    }
}

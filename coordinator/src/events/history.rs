//! Reads stored events in the order of their times, for a backtest.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Instant;

use engine::Timestamp;
use eventstore::{Filter, Query};

use super::search::REPAIR_WAIT;
use super::{Events, head_of};
use crate::error::ApiError;

/// The events that are kept, and their bytes. The classes share both equally.
pub(crate) const HISTORY_EVENTS_MAX: usize = 200_000;
pub(crate) const HISTORY_BYTES_MAX: usize = 128 << 20;

/// Decides by an event's JSON whether it is kept.
pub(crate) type IsWanted = Arc<dyn Fn(&str) -> bool + Send + Sync>;

/// The wanted events of a time.
#[derive(Default)]
pub(crate) struct History {
    /// Each event's time and JSON, the oldest first.
    pub events: Vec<(u64, String)>,
    /// The events that were looked at.
    pub searched: u64,
    /// Set if there were too many. `events` then begins at this time.
    pub cut_at: Option<Timestamp>,
    /// The store lacks some events up to this time.
    pub missing_until: Option<Timestamp>,
}

impl Events {
    /// Sees every event of these OCSF classes that was acknowledged before the call. None: the deadline has passed.
    pub(crate) async fn history(
        &self,
        classes: BTreeSet<u64>,
        since_ms: u64,
        is_wanted: IsWanted,
        deadline: Instant,
    ) -> Result<Option<History>, ApiError> {
        let head = self.control.query(head_of).await?;
        // The state shows a block just before the store has it. A second read waits for that.
        self.control.query(|_| ()).await?;
        let repaired = tokio::time::timeout(REPAIR_WAIT, self.repair(head, since_ms)).await;
        tracing::debug!(?repaired, "asked for the events that a backtest lacks");
        let permit = self.searching.clone().acquire_owned().await;
        let history = self.with_store(move |store| {
            let _permit = permit;
            let mut history = History::default();
            for &class in &classes {
                let found = store.search(&Query {
                    class,
                    since_ms,
                    head,
                    hosts: None,
                    filter: Filter::All(Vec::new()),
                    matches: &*is_wanted,
                    limit: HISTORY_EVENTS_MAX / classes.len(),
                    bytes_max: HISTORY_BYTES_MAX / classes.len(),
                    is_cancelled: &|| Instant::now() >= deadline,
                })?;
                let oldest = found.events.last().map(|(at_ms, _)| Timestamp(*at_ms));
                history.cut_at = history.cut_at.max(oldest.filter(|_| found.has_more));
                history.missing_until = history.missing_until.max(found.missing_until_ms.map(Timestamp));
                history.searched += found.searched;
                history.events.extend(found.events.into_iter().rev());
            }
            let first_ms = history.cut_at.unwrap_or_default().0;
            history.events.retain(|(at_ms, _)| *at_ms >= first_ms);
            history.events.sort_by_key(|(at_ms, _)| *at_ms);
            Ok(history)
        });
        match history.await {
            Ok(history) => Ok(Some(history)),
            Err(eventstore::Error::Cancelled) => Ok(None),
            Err(error) => Err(ApiError::Internal(error.to_string())),
        }
    }
}

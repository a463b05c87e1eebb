//! Writes, trims and verifies this node's store, and fills its gaps from peers.

use std::time::Duration;

use eventstore::{Gap, Head, Record, Retention};
use futures::StreamExt;
use futures::stream::FuturesUnordered;
use tokio::time::sleep;

use super::search::REPAIR_WAIT;
use super::{Events, head_of};
use crate::config::STORE_BYTES_MIN;
use crate::error::ApiError;

const WRITE_EVERY: Duration = Duration::from_millis(500);
const REPAIR_EVERY: Duration = Duration::from_secs(2);
/// How often one segment's checksums are verified.
const VERIFY_EVERY: Duration = Duration::from_secs(10);
const FAILURE_PAUSE: Duration = Duration::from_secs(10);
/// How long a peer has before the next one is asked too.
const NEXT_PEER_AFTER: Duration = Duration::from_millis(300);

impl Events {
    /// Runs for as long as the node does.
    pub(crate) async fn run_upkeep(self) {
        tokio::join!(self.keep_written(), self.keep_verified(), self.keep_complete());
    }

    async fn keep_written(&self) {
        loop {
            sleep(WRITE_EVERY).await;
            let (events, now) = (self.clone(), self.control.raft().now());
            let written =
                self.with_store(move |store| store.trim(events.retention()).and(store.write_due(now.0)));
            if let Err(error) = written.await {
                tracing::warn!(%error, "cannot write events to disk; they stay in memory");
                sleep(FAILURE_PAUSE).await;
            }
        }
    }

    async fn keep_verified(&self) {
        let mut position = 0;
        loop {
            sleep(VERIFY_EVERY).await;
            let verified = self
                .with_store(move |store| Ok((store.verify_next(&mut position), position)))
                .await;
            let verified = verified.and_then(|(result, next)| {
                position = next;
                result
            });
            if let Err(error) = verified {
                tracing::info!(%error, "a segment of events failed its verification");
            }
        }
    }

    async fn keep_complete(&self) {
        loop {
            let head = self.control.local(head_of);
            sleep(REPAIR_EVERY).await;
            if let Err(error) = self.repair(head, 0).await {
                tracing::info!(%error, "events of a peer were not stored");
                sleep(FAILURE_PAUSE).await;
            }
        }
    }

    /// Fills the gaps that may hold events from `since_ms` on, the newest first, as far as peers have the blocks.
    pub(super) async fn repair(&self, head: Head, since_ms: u64) -> Result<(), eventstore::Error> {
        let (mut below, mut has_fetched) = (u64::MAX, false);
        loop {
            let events = self.clone();
            let gaps = self
                .with_store(move |store| Ok(store.gaps(head, events.retention())))
                .await?;
            let Some(gap) = gaps
                .into_iter()
                .find(|gap| gap.last < below && gap.newest_ms >= since_ms)
            else {
                break;
            };
            let Some(records) = self.fetch(gap).await else {
                below = gap.first;
                continue;
            };
            has_fetched = true;
            self.with_store(|store| {
                records.into_iter().try_for_each(|record| store.append(record))?;
                store.write_due(0)
            })
            .await?;
        }
        // This node's log does not have these blocks, so a restart would lose them.
        if has_fetched {
            self.with_store(eventstore::Store::write_all).await?;
        }
        Ok(())
    }

    /// Fills the gaps up to a state that was just read, for a backup. Returns which events the store should have.
    pub(crate) async fn complete_for(&self, state: &engine::State) -> Result<Retention, ApiError> {
        // The state shows a block just before the store has it. A second read waits for that.
        self.control.query(|_| ()).await?;
        let repaired = tokio::time::timeout(REPAIR_WAIT, self.repair(head_of(state), 0)).await;
        tracing::debug!(?repaired, "asked for the events that a backup lacks");
        let events = self.clone();
        let retention = self.with_store(move |_| Ok(events.retention())).await;
        retention.map_err(|error| ApiError::Internal(error.to_string()))
    }

    /// Some blocks of a gap, from the first peer that has any.
    async fn fetch(&self, gap: Gap) -> Option<Vec<Record>> {
        let peers = self.control.peers();
        let mut answers = FuturesUnordered::new();
        for (turn, node) in (0..).zip(peers.others()) {
            answers.push(async move {
                sleep(NEXT_PEER_AFTER * turn).await;
                let bytes = peers
                    .fetch_blocks(node, gap.first, gap.last)
                    .await
                    .map_err(|error| error.to_string())?;
                self.with_store(move |_| Record::decode_all(&bytes))
                    .await
                    .map_err(|error| error.to_string())
            });
        }
        while let Some(answer) = answers.next().await {
            match answer {
                Ok(mut records) => {
                    records.retain(|record| (gap.first..=gap.last).contains(&record.number));
                    if !records.is_empty() {
                        return Some(records);
                    }
                }
                Err(error) => tracing::debug!(error, "a peer sent no events"),
            }
        }
        None
    }

    /// What the store may keep now. It waits for the disk.
    fn retention(&self) -> Retention {
        let config = self.config.borrow().clone();
        let limits = config.events;
        // Without a leader this node has only its own clock, and a wrong clock must not delete events.
        let has_leader = self.control.raft().role().borrow().leader.is_some();
        let now = if has_leader {
            self.control.raft().now()
        } else {
            self.control.local(engine::State::now)
        };
        let now = self.control.local(|state| state.trusted_time(now));
        let free_percent = crate::storage::free_percent(&config.data);
        let is_disk_low = free_percent.is_ok_and(|free| !config.disk.has_room_for_evidence(free));
        let mut frozen = self.frozen_bytes.lock();
        *frozen =
            is_disk_low.then(|| frozen.unwrap_or_else(|| self.store().size_bytes().max(STORE_BYTES_MIN)));
        let size_bytes_max = frozen.unwrap_or(u64::MAX).min(limits.size_bytes_max);
        Retention {
            since_ms: now.0.saturating_sub(limits.retention_days * 86_400_000),
            size_bytes_max,
        }
    }
}

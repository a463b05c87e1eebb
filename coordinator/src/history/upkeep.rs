//! The background work of the archive: on every node, and on the leader.

use std::time::Duration;

use engine::command::ArchiveCommand;
use engine::{Actor, Command, Envelope, Reply, State, Timestamp};
use tokio::time::{Instant, sleep};

use super::{History, with_store};
use crate::error::ApiError;

/// The pause between two rounds of work.
const EVERY: Duration = Duration::from_secs(1);
/// A round that found nothing to move rests this many times as long as it took.
const REST_FACTOR: u32 = 50;
/// How often the checksums of one batch are verified.
const VERIFY_EVERY: Duration = Duration::from_secs(2);
/// How often the others are asked again for batches that nobody had.
const ASK_AGAIN_EVERY: Duration = Duration::from_secs(60);
/// A legal hold that was on its way when a batch expired still keeps its subject.
const DELETION_DELAY: Duration = Duration::from_secs(15);
const FAILURE_PAUSE: Duration = Duration::from_secs(10);

impl History {
    /// Runs for as long as the node does.
    pub async fn run_upkeep(self) {
        tokio::join!(self.keep_stored(), self.keep_trimmed(), self.keep_verified());
    }

    /// Runs for as long as the node leads.
    pub async fn keep_state_small(&self) {
        let mut pause = EVERY;
        loop {
            sleep(pause).await;
            let began = Instant::now();
            pause = match self.propose_next().await {
                Ok(true) => Duration::ZERO,
                Ok(false) => (began.elapsed() * REST_FACTOR).clamp(EVERY, FAILURE_PAUSE),
                Err(error) => {
                    tracing::info!(%error, "history has not moved to the archive");
                    FAILURE_PAUSE
                }
            };
        }
    }

    /// Returns whether a command was carried out.
    async fn propose_next(&self) -> Result<bool, ApiError> {
        let (state, raft) = (self.control.local(State::clone), self.control.raft());
        // A time that ran ahead is set back later, and nothing comes back from the archive. So nothing ages meanwhile.
        let now = match raft.status().clock_disagreement_ms {
            Some(_) => Timestamp(0),
            None => raft.now().min(raft.wall()),
        };
        let command = with_store(&self.control, move |store| {
            // The next batch waits for the last one, so that batches do not pile up in memory.
            store.flush()?;
            if !store.has_room() {
                return Err(archive::Error::NoRoom);
            }
            if let (Some(retention_ms), None) = (state.retention().archive_ms, state.emergency_stop()) {
                let before = Timestamp(now.0.saturating_sub(retention_ms));
                if let Some(until) = store.newest_to_expire(state.archive().expired, before)? {
                    return Ok(Some(ArchiveCommand::Expire(until)));
                }
            }
            Ok(engine::archive::select(&state, now).map(ArchiveCommand::Move))
        });
        let Some(command) = command.await? else {
            return Ok(false);
        };
        let envelope = Envelope {
            request: None,
            actor: Actor::Leader,
            command: Command::Archive(Box::new(command)),
        };
        match self.control.submit(envelope).await?.1 {
            Reply::Refused(engine::Refusal::Stale) => Ok(false),
            Reply::Refused(refusal) => Err(refusal.into()),
            _ => Ok(true),
        }
    }

    async fn keep_stored(&self) {
        let mut asked_at = Instant::now();
        loop {
            // A batch of this state has arrived from the log by the end of the pause, if it ever does.
            let last = self.control.local(|state| state.archive().last);
            sleep(EVERY).await;
            if asked_at.elapsed() >= ASK_AGAIN_EVERY {
                asked_at = Instant::now();
                self.lost.lock().clear();
            }
            if last > 0
                && let Err(error) = self.store_round(last).await
            {
                tracing::warn!(%error, "cannot write the archive");
                sleep(FAILURE_PAUSE).await;
            }
        }
    }

    async fn store_round(&self, last: u64) -> Result<(), ApiError> {
        self.repair(last).await?;
        with_store(&self.control, archive::Store::flush).await
    }

    /// Deletes what has expired. Reads have not shown it since the expiry was committed.
    async fn keep_trimmed(&self) {
        loop {
            let expired = self.control.local(|state| state.archive().expired);
            sleep(DELETION_DELAY).await;
            if expired > 0
                && let Err(error) = self.delete_until(expired).await
            {
                tracing::warn!(%error, "cannot delete expired runs and incidents from the archive now");
            }
        }
    }

    async fn delete_until(&self, expired: u64) -> Result<(), ApiError> {
        let state = self.current().await?;
        with_store(&self.control, move |store| store.delete_expired(expired, &state)).await
    }

    /// Reads all batches in turn. The store notes those that are damaged.
    async fn keep_verified(&self) {
        // A node that restarts often must not read only the first ones.
        let mut turn = u64::from(rand::random::<u32>());
        loop {
            sleep(VERIFY_EVERY).await;
            turn += 1;
            let Some(number) = turn.checked_rem(self.control.local(|state| state.archive().last)) else {
                continue;
            };
            if let Err(error) = with_store(&self.control, move |store| store.export(number + 1)).await {
                tracing::warn!(%error, "cannot verify the archive");
                sleep(FAILURE_PAUSE).await;
            }
        }
    }

    /// Fetches the missing batches up to `last`, until one cannot be decided because a member does not answer.
    pub(super) async fn repair(&self, last: u64) -> Result<(), ApiError> {
        let _turn = self.repairing.lock().await;
        let mut peers = self.control.peers().others();
        'batches: for number in self.control.raft().archive().missing(last) {
            if self.lost.lock().contains(&number) {
                continue;
            }
            let mut have_all_answered = true;
            for at in 0..peers.len() {
                match self.control.peers().fetch_batch(peers[at], number).await {
                    Ok(bytes) if bytes.is_empty() => {}
                    Ok(bytes) => {
                        let store =
                            move |store: &archive::Store| store.import(number, &bytes).and(store.flush());
                        with_store(&self.control, store).await?;
                        // The next batch is asked of the same member first.
                        peers.swap(0, at);
                        continue 'batches;
                    }
                    Err(error) => {
                        tracing::debug!(number, %error, "a peer sent no batch of the archive");
                        have_all_answered = false;
                    }
                }
            }
            if !have_all_answered {
                break;
            }
            self.lost.lock().insert(number);
        }
        Ok(())
    }
}

//! Records access denials in the audit without letting a caller flood it.
//!
//! The first refusal per caller and RPC is recorded at once. Repeats are counted and recorded once a minute.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use engine::command::{AccessCommand, RefusedCall};
use engine::id::{AgentId, RequestId};
use engine::{Actor, Command, Envelope, Reply};
use parking_lot::Mutex;
use tokio::sync::Notify;

use crate::control::Control;

/// The least time between two records of one caller and call.
const REPEATS_EVERY: Duration = Duration::from_secs(60);
/// How often counted repeats are looked at, and a failed commit is tried again.
const LOOK_EVERY: Duration = Duration::from_secs(1);
/// Pairs of caller and call that are counted at once. Further ones go to this node's log.
const PAIRS_MAX: usize = 1_024;
/// The maximum number of hosts in one record.
const HOSTS_MAX: usize = 8;
/// The maximum length of a reason, in characters.
const REASON_MAX: usize = 300;

#[derive(Default)]
pub(super) struct Refusals {
    by_caller_and_call: Mutex<BTreeMap<(String, String), Tally>>,
    added: Notify,
}

#[derive(Default)]
struct Tally {
    /// Refusals since the last record.
    count: u32,
    why: String,
    hosts: BTreeSet<AgentId>,
    recorded_at: Option<Instant>,
}

impl Refusals {
    pub fn add(&self, caller: &str, call: &str, why: &str, host: Option<&AgentId>) {
        let key = (caller.to_owned(), call.to_owned());
        let mut tallies = self.by_caller_and_call.lock();
        if tallies.len() >= PAIRS_MAX && !tallies.contains_key(&key) {
            tracing::warn!(caller, call, "too many refusals to audit this one");
            return;
        }
        let tally = tallies.entry(key).or_default();
        tally.count = tally.count.saturating_add(1);
        tally.why = values::first_chars(why, REASON_MAX).to_owned();
        tally
            .hosts
            .extend(host.filter(|_| tally.hosts.len() < HOSTS_MAX).cloned());
        self.added.notify_one();
    }

    /// Commits what is due, for as long as the node runs.
    pub async fn record(&self, control: &Control) {
        loop {
            let due = self.take_due(Instant::now());
            if !due.is_empty() {
                let envelope = Envelope {
                    request: Some(RequestId(uuid::Uuid::now_v7())),
                    actor: Actor::Node(control.node()),
                    command: Command::Access(Box::new(AccessCommand::Refused(due))),
                };
                commit(control, envelope).await;
            }
            tokio::select! {
                () = self.added.notified() => {}
                () = tokio::time::sleep(LOOK_EVERY) => {}
            }
        }
    }

    fn take_due(&self, now: Instant) -> Vec<RefusedCall> {
        let mut due = Vec::new();
        self.by_caller_and_call.lock().retain(|(caller, call), tally| {
            if tally.recorded_at.is_some_and(|at| now < at + REPEATS_EVERY) {
                return true;
            }
            if tally.count == 0 {
                return false;
            }
            let Tally {
                count, why, hosts, ..
            } = std::mem::take(tally);
            tally.recorded_at = Some(now);
            due.push(RefusedCall {
                caller: caller.clone(),
                call: call.clone(),
                why,
                hosts,
                count,
            });
            true
        });
        due
    }
}

/// Retries until the entry commits, even without a leader. Further refusals are counted meanwhile.
async fn commit(control: &Control, envelope: Envelope) {
    loop {
        match control.submit(envelope.clone()).await {
            Ok((_, Reply::Refused(why))) => return tracing::warn!(%why, "refusals were not audited"),
            Ok(_) => return,
            Err(error) => tracing::debug!(%error, "refusals are not audited yet"),
        }
        tokio::time::sleep(LOOK_EVERY).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn counts(refusals: &Refusals, now: Instant) -> Vec<u32> {
        refusals
            .take_due(now)
            .iter()
            .map(|refused| refused.count)
            .collect()
    }

    #[test]
    fn the_first_refusal_is_due_at_once_and_repeats_after_a_minute() {
        let (refusals, start) = (Refusals::default(), Instant::now());
        let refuse = || refusals.add("operator/viewer", "StartRun", "no", None);
        refuse();
        assert_eq!(counts(&refusals, start), [1]);
        (0..500).for_each(|_| refuse());
        assert!(counts(&refusals, start + REPEATS_EVERY / 2).is_empty());
        assert_eq!(counts(&refusals, start + REPEATS_EVERY), [500]);
        assert!(counts(&refusals, start + REPEATS_EVERY * 2).is_empty());
        assert!(refusals.by_caller_and_call.lock().is_empty());
    }

    #[test]
    fn at_the_limit_only_known_callers_are_counted() {
        let refusals = Refusals::default();
        for n in (0..=PAIRS_MAX).chain([0]) {
            refusals.add(&format!("operator/p{n}"), "StartRun", "no", None);
        }
        let counts = counts(&refusals, Instant::now());
        assert_eq!((counts.len(), counts[0]), (PAIRS_MAX, 2));
    }
}

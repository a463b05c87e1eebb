//! The host status reported to the cluster: the current isolation and any problems.
//!
//! Any part of the agent can update it. The session sends the whole status after each change.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use proto::v1;

/// The status of this host. Clones share it.
#[derive(Clone, Debug, Default)]
pub struct HostStatus(Arc<Mutex<Observed>>);

#[derive(Debug, Default)]
struct Observed {
    /// Grows with every change.
    version: u64,
    isolation: Option<Isolation>,
    /// How many signatures the host demands.
    signatures: u32,
    /// By code.
    problems: BTreeMap<&'static str, String>,
}

/// An isolation that is in force.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Isolation {
    /// When its lease ends.
    pub until: Instant,
    /// Descriptions of the destinations that stay reachable.
    pub allowed: Vec<String>,
    /// The runs that ordered the isolation.
    pub runs: Vec<String>,
}

impl HostStatus {
    /// Reports the isolation that is in force; None when the host is free.
    pub(crate) fn set_isolation(&self, isolation: Option<Isolation>) {
        let mut observed = self.lock();
        if !is_same(&observed.isolation, &isolation) {
            observed.isolation = isolation;
            observed.version += 1;
        }
    }

    /// Reports how many signatures the host demands, so that the cluster asks people for them.
    pub(crate) fn set_signatures(&self, signatures: u32) {
        let mut observed = self.lock();
        observed.version += u64::from(observed.signatures != signatures);
        observed.signatures = signatures;
    }

    /// Reports that something is wrong, until [`HostStatus::clear`]. The code is stable, `[a-z_]+`.
    pub fn raise(&self, code: &'static str, message: impl Into<String>) {
        let mut observed = self.lock();
        let message = message.into();
        if observed.problems.get(code) != Some(&message) {
            observed.problems.insert(code, message);
            observed.version += 1;
        }
    }

    /// Reports that a problem has ended.
    pub fn clear(&self, code: &'static str) {
        let mut observed = self.lock();
        if observed.problems.remove(code).is_some() {
            observed.version += 1;
        }
    }

    /// Grows with every change.
    pub fn version(&self) -> u64 {
        self.lock().version
    }

    /// The whole status as it is sent.
    pub fn to_wire(&self) -> v1::HostStatus {
        let observed = self.lock();
        v1::HostStatus {
            signatures: observed.signatures,
            isolation: observed.isolation.as_ref().map(|isolation| v1::Isolation {
                left_ms: millis(isolation.until.saturating_duration_since(Instant::now())),
                allowed: isolation.allowed.clone(),
                run_ids: isolation.runs.clone(),
            }),
            problems: observed
                .problems
                .iter()
                .map(|(code, message)| v1::Problem {
                    code: (*code).to_owned(),
                    message: message.clone(),
                })
                .collect(),
        }
    }

    fn lock(&self) -> MutexGuard<'_, Observed> {
        // Every change is a single assignment: a panic leaves nothing half done.
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Compares isolations. The lease end is remeasured often, so differences under two seconds are ignored.
fn is_same(before: &Option<Isolation>, now: &Option<Isolation>) -> bool {
    match (before, now) {
        (Some(before), Some(now)) => {
            let later = now.until.saturating_duration_since(before.until);
            let earlier = before.until.saturating_duration_since(now.until);
            let is_same_end = later.max(earlier) < Duration::from_secs(2);
            is_same_end && before.allowed == now.allowed && before.runs == now.runs
        }
        (None, None) => true,
        _ => false,
    }
}

fn millis(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}

//! The host status reported to the cluster: the current isolation, other measures, and any problems.
//!
//! Any part of the agent can update it. The session sends the whole status after each change.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use catalogue::measure::{INVERSE_BYTES_MAX, Kind, REPORTED_MAX, RUNS_MAX};
use proto::v1;
use tokio::sync::Notify;

/// The status of this host. Clones share it.
#[derive(Clone, Debug, Default)]
pub struct HostStatus(Arc<Mutex<Observed>>);

#[derive(Debug, Default)]
struct Observed {
    /// Grows with every change.
    version: u64,
    isolation: Option<Isolation>,
    /// Those that are reported, and the number of the others. None: they are not known.
    measures: Option<(Vec<Measure>, usize)>,
    /// A task may have changed the measures.
    changed: Arc<Notify>,
    /// How many signatures the host demands.
    signatures: u32,
    accepts_passkeys: bool,
    containers: Vec<v1::Container>,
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

/// Something that runs have blocked, disabled or removed on this host.
#[derive(Clone, Debug)]
pub struct Measure {
    /// What was done.
    pub kind: Kind,
    /// To what: see [`Kind::subjects`].
    pub subject: String,
    /// The runs that ordered it.
    pub runs: BTreeSet<String>,
    /// When it ends by itself.
    pub until: Option<Instant>,
    /// False: somebody has reversed it on the host.
    pub is_in_force: bool,
    /// The parameters of the action that ends it.
    pub inverse: serde_json::Value,
}

impl HostStatus {
    /// Reports the measures, the most important first. If the list is not complete, the cluster calls the others unknown.
    pub(crate) fn set_measures(&self, measures: Option<Vec<Measure>>, is_complete: bool) {
        let measures = measures.map(|mut all| {
            let left_out = all
                .len()
                .saturating_sub(REPORTED_MAX)
                .max(usize::from(!is_complete));
            all.truncate(REPORTED_MAX);
            (all, left_out)
        });
        let mut observed = self.lock();
        let is_same = match (&observed.measures, &measures) {
            (Some((before, count_before)), Some((now, count))) => {
                (before.len(), count_before) == (now.len(), count)
                    && before.iter().zip(now).all(|(before, now)| before.is_same(now))
            }
            (before, now) => before.is_none() && now.is_none(),
        };
        if !is_same {
            observed.measures = measures;
            observed.version += 1;
        }
    }

    /// Reports the running containers. A restart among them may have undone a measure.
    #[cfg(target_os = "linux")]
    pub(crate) fn set_containers(&self, containers: Vec<v1::Container>) {
        let mut observed = self.lock();
        if observed.containers != containers {
            observed.containers = containers;
            observed.version += 1;
            observed.changed.notify_one();
        }
    }

    /// Asks for the measures to be observed again.
    pub(crate) fn note_change(&self) {
        self.lock().changed.notify_one();
    }

    /// Waits for [`HostStatus::note_change`].
    pub(crate) async fn host_was_changed(&self) {
        let changed = self.lock().changed.clone();
        changed.notified().await;
    }

    /// Whether this problem is raised.
    pub(crate) fn has_problem(&self, code: &str) -> bool {
        self.lock().problems.contains_key(code)
    }

    /// Reports the isolation that is in force; None when the host is free.
    pub(crate) fn set_isolation(&self, isolation: Option<Isolation>) {
        let mut observed = self.lock();
        if !is_same(&observed.isolation, &isolation) {
            observed.isolation = isolation;
            observed.version += 1;
        }
    }

    /// Reports how many signatures the host demands, so that the cluster asks people for them.
    pub(crate) fn set_signatures(&self, signatures: u32, accepts_passkeys: bool) {
        let mut observed = self.lock();
        let has_changed = observed.signatures != signatures || observed.accepts_passkeys != accepts_passkeys;
        observed.version += u64::from(has_changed);
        (observed.signatures, observed.accepts_passkeys) = (signatures, accepts_passkeys);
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
            accepts_passkeys: observed.accepts_passkeys,
            containers: observed.containers.clone(),
            measures: observed
                .measures
                .as_ref()
                .map(|(measures, left_out)| v1::Measures {
                    measures: measures.iter().map(Measure::to_wire).collect(),
                    left_out: *left_out as u32,
                }),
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

impl Measure {
    fn is_same(&self, other: &Measure) -> bool {
        (self.kind, &self.subject, &self.runs, self.is_in_force)
            == (other.kind, &other.subject, &other.runs, other.is_in_force)
            && self.inverse == other.inverse
            && self
                .until
                .zip(other.until)
                .is_none_or(|(own, other)| is_same_end(own, other))
    }

    fn to_wire(&self) -> v1::Measure {
        let is_needed = self.kind.parameters_in(&self.subject).is_none();
        let inverse = is_needed.then(|| self.inverse.to_string());
        v1::Measure {
            inverse_json: inverse
                .filter(|text| text.len() <= INVERSE_BYTES_MAX)
                .unwrap_or_default(),
            kind: self.kind.as_str().to_owned(),
            subject: self.subject.clone(),
            run_ids: self.runs.iter().rev().take(RUNS_MAX).cloned().collect(),
            left_ms: self
                .until
                .map(|until| millis(until.saturating_duration_since(Instant::now()))),
            in_force: self.is_in_force,
        }
    }
}

fn is_same(before: &Option<Isolation>, now: &Option<Isolation>) -> bool {
    match (before, now) {
        (Some(before), Some(now)) => {
            is_same_end(before.until, now.until) && before.allowed == now.allowed && before.runs == now.runs
        }
        (None, None) => true,
        _ => false,
    }
}

/// The end of a lease is measured often, so differences under two seconds are ignored.
fn is_same_end(one: Instant, other: Instant) -> bool {
    one.max(other) - one.min(other) < Duration::from_secs(2)
}

fn millis(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}

//! The counters and histograms of this process. `monitor` serves them, beside gauges that it reads when asked.
//!
//! Each thing is counted by one member only, so every metric here can be summed over the members. No label takes its
//! values from hosts, people or events.

use std::collections::BTreeSet;
use std::sync::LazyLock;
use std::time::Duration;

use connect::CallOutcome;
use parking_lot::Mutex;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::metrics::histogram::Histogram;
use prometheus_client::registry::{Metric, Registry};

/// The different playbooks, actions or connections that get series of their own.
pub(crate) const LABEL_VALUES_MAX: usize = 500;
/// Stands for all further ones. No name begins like this.
const OTHER: &str = "_other";

/// Bucket bounds in seconds: for disks, for calls, and for runs and waits.
const DISK_BOUNDS: [f64; 11] = [0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 5.0];
const CALL_BOUNDS: [f64; 9] = [0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 10.0, 30.0, 120.0];
const RUN_BOUNDS: [f64; 12] = [
    0.1, 0.5, 1.0, 5.0, 15.0, 60.0, 300.0, 900.0, 1_800.0, 3_600.0, 14_400.0, 86_400.0,
];

/// Like the log, the metrics belong to the process.
pub(crate) static METRICS: LazyLock<Metrics> = LazyLock::new(Metrics::new);

pub(crate) struct Metrics {
    pub registry: Registry,
    pub playbooks: Names,
    pub actions: Names,
    connections: Names,
    pub commit: Histogram,
    pub log_sync: Histogram,
    pub runs_ended: Labelled<Counter, 2>,
    pub run_duration: Labelled<Histogram, 1>,
    pub steps_ended: Labelled<Counter, 2>,
    pub step_duration: Labelled<Histogram, 1>,
    pub last_failure: Labelled<Gauge, 2>,
    pub host_wait: Histogram,
    pub approval_wait: Labelled<Histogram, 2>,
    calls: Labelled<Counter, 2>,
    call_duration: Labelled<Histogram, 1>,
    pub events: Labelled<Counter, 1>,
    pub trigger_matches: Labelled<Counter, 1>,
    pub hook_requests: Labelled<Counter, 1>,
    pub spans: Labelled<Counter, 1>,
}

/// A metric with `N` labels.
pub(crate) struct Labelled<M, const N: usize> {
    labels: [&'static str; N],
    family: Family<[(&'static str, String); N], M>,
}

/// The values of a label whose values people choose.
#[derive(Default)]
pub(crate) struct Names(Mutex<BTreeSet<String>>);

/// Registers metrics. Counters get the suffix `_total` from the library.
struct Builder(Registry);

impl Metrics {
    fn new() -> Metrics {
        let mut all = Builder(Registry::with_prefix("cordon"));
        let (for_calls, for_runs) = (|| Histogram::new(CALL_BOUNDS), || Histogram::new(RUN_BOUNDS));
        Metrics {
            commit: all.histogram(
                "raft_commit_seconds",
                "Time from a proposal until the leader has applied it",
                &DISK_BOUNDS,
            ),
            log_sync: all.histogram(
                "raft_log_sync_seconds",
                "Time to make a write to the log durable",
                &DISK_BOUNDS,
            ),
            runs_ended: all.labelled(
                "runs_ended",
                "Runs that ended",
                ["playbook", "outcome"],
                Counter::default,
            ),
            run_duration: all.labelled(
                "run_duration_seconds",
                "Time from the start of a run to its end",
                ["playbook"],
                for_runs,
            ),
            steps_ended: all.labelled(
                "steps_ended",
                "Steps that ended",
                ["playbook", "outcome"],
                Counter::default,
            ),
            step_duration: all.labelled(
                "step_duration_seconds",
                "Time from the start of a step to its end",
                ["action"],
                for_runs,
            ),
            last_failure: all.labelled(
                "playbook_last_failure_timestamp_seconds",
                "When a run last failed, a rollback was left incomplete, or a step ended unknown",
                ["playbook", "outcome"],
                Gauge::default,
            ),
            host_wait: all.histogram(
                "host_wait_seconds",
                "Time that a task waited until its host began it, or until it expired",
                &RUN_BOUNDS,
            ),
            approval_wait: all.labelled(
                "approval_wait_seconds",
                "Time that a request waited for people",
                ["kind", "outcome"],
                for_runs,
            ),
            calls: all.labelled(
                "calls",
                "Calls to other systems",
                ["connection", "outcome"],
                Counter::default,
            ),
            call_duration: all.labelled(
                "call_duration_seconds",
                "Time of a call to another system",
                ["connection"],
                for_calls,
            ),
            events: all.counter(
                "events",
                "Events that this member has accepted",
                "source",
                &["operator", "hook", "host", "mailbox", "cluster"],
            ),
            trigger_matches: all.counter(
                "trigger_matches",
                "Matches of triggers among those events",
                "outcome",
                &["fired", "deduplicated"],
            ),
            hook_requests: all.counter(
                "hook_requests",
                "Requests to the listener for hooks",
                "outcome",
                &["accepted", "refused", "throttled", "failed"],
            ),
            spans: all.counter("spans", "Spans of traces", "outcome", &["sent", "dropped"]),
            registry: all.0,
            playbooks: Names::default(),
            actions: Names::default(),
            connections: Names::default(),
        }
    }

    /// Shows a connection's counters before its first call. Prometheus cannot see the increase of a new series.
    pub fn announce_connection(&self, name: &str) {
        for outcome in CallOutcome::ALL {
            self.calls.with([self.connections.label(name), outcome.as_str()]);
        }
    }
}

/// The [`connect::Meter`] of this process.
pub(crate) fn count_call(connection: &str, outcome: CallOutcome, duration: Duration) {
    let connection = METRICS.connections.label(connection);
    METRICS.calls.with([connection, outcome.as_str()]).inc();
    let durations = METRICS.call_duration.with([connection]);
    durations.observe(duration.as_secs_f64());
}

impl<M: Clone, const N: usize> Labelled<M, N> {
    /// The series with these values of the labels. A new one begins at zero.
    pub fn with(&self, values: [&str; N]) -> M {
        let labels = std::array::from_fn(|at| (self.labels[at], values[at].to_owned()));
        self.family.get_or_create_owned(&labels)
    }
}

impl Names {
    /// The label's value for a name. The names that came first keep theirs.
    pub fn label<'a>(&self, name: &'a str) -> &'a str {
        let mut known = self.0.lock();
        match known.contains(name) || (known.len() < LABEL_VALUES_MAX && known.insert(name.to_owned())) {
            true => name,
            false => OTHER,
        }
    }
}

impl Builder {
    fn histogram(&mut self, name: &str, help: &str, bounds: &[f64]) -> Histogram {
        let histogram = Histogram::new(bounds.iter().copied());
        self.0.register(name, help, histogram.clone());
        histogram
    }

    /// A counter with one label, whose values are all known.
    fn counter(
        &mut self,
        name: &str,
        help: &str,
        label: &'static str,
        values: &[&str],
    ) -> Labelled<Counter, 1> {
        let counter = self.labelled(name, help, [label], Counter::default);
        for &value in values {
            counter.with([value]);
        }
        counter
    }

    fn labelled<M, const N: usize>(
        &mut self,
        name: &str,
        help: &str,
        labels: [&'static str; N],
        new: fn() -> M,
    ) -> Labelled<M, N>
    where
        Family<[(&'static str, String); N], M>: Metric,
    {
        let family = Family::new_with_constructor(new);
        self.0.register(name, help, family.clone());
        Labelled { labels, family }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_beyond_the_limit_share_one_label() {
        let names = Names::default();
        for number in 0..LABEL_VALUES_MAX {
            let name = format!("playbook-{number}");
            assert_eq!(names.label(&name), name);
        }
        assert_eq!(names.label("one-more"), OTHER);
        assert_eq!(names.label("playbook-7"), "playbook-7");
    }
}

//! Tests of connections: on request, and by the leader daily, so that a dead token is not found during an incident.
//!
//! The results are not replicated. They speak of one coordinator's files and routes, so each leader makes its own.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use connect::http::heartbeat;
use connect::{CallError, Connections, backup, codes};
use engine::Timestamp;
use futures::stream::{self, StreamExt as _};
use parking_lot::Mutex;
use tokio::time::{Instant, sleep, timeout};

use super::Context;

/// How long the test of a connection may take.
const PREFLIGHT_MAX: Duration = Duration::from_secs(25);
/// The time until a working connection is tested again.
const AFTER_SUCCESS: Duration = Duration::from_secs(86_400);
/// The same after a failure, so that `status` soon forgets an outage that is over.
const AFTER_FAILURE: Duration = Duration::from_secs(300);
/// The same after a refused login. Frequent tries would lock the account.
const AFTER_REFUSED_LOGIN: Duration = Duration::from_secs(3_600);
/// How often the leader looks for tests that are due.
const LOOK_EVERY: Duration = Duration::from_secs(60);
const TESTS_AT_ONCE: usize = 8;

/// The last result for each connection, while this node leads. A clone shares them.
#[derive(Clone, Default)]
pub(crate) struct ConnectionTests(Arc<Mutex<Option<BTreeMap<String, Tested>>>>);

/// A connection that failed its last test. The message is left out, because everybody may see this.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Failing {
    pub name: String,
    pub code: String,
    pub tested_at: Timestamp,
}

struct Tested {
    failure: Option<Failing>,
    due_at: Instant,
}

/// Forgets the results when a term ends.
struct Term<'a>(&'a ConnectionTests);

/// Tests one connection, and returns what was verified.
pub(crate) async fn test(context: &Context, name: &str) -> Result<String, CallError> {
    let result = preflight(&context.connections(), name).await;
    note(context, name, result.as_ref().err());
    result
}

/// Like [`test()`], without keeping the outcome. The connection need not be in force.
pub(crate) async fn preflight(connections: &Connections, name: &str) -> Result<String, CallError> {
    let preflight = async { connections.get(name)?.preflight().await };
    let silent = |_| {
        Err(CallError::lost(
            format!("no answer within {PREFLIGHT_MAX:?}"),
            true,
        ))
    };
    timeout(PREFLIGHT_MAX, preflight).await.unwrap_or_else(silent)
}

/// Keeps the outcome of a connection's test.
pub(crate) fn note(context: &Context, name: &str, error: Option<&CallError>) {
    let failure = error.map(|error| Failing {
        name: name.to_owned(),
        code: error.code.clone(),
        tested_at: context.control.raft().now(),
    });
    context.connection_tests.record(name, failure, Instant::now());
}

/// Tests all connections at the start of a term and after a reload, and each again when it is due. Never returns.
pub(crate) async fn test_regularly(context: &Context) {
    let tests = &context.connection_tests;
    let _term = tests.begin_term();
    let mut config = context.config.clone();
    // The calls that an earlier leader left go first.
    let delay_ms = config.borrow().leader.test_connections_after_ms;
    sleep(Duration::from_millis(delay_ms)).await;
    loop {
        let names: Vec<String> = config
            .borrow_and_update()
            .connections
            .names()
            .map(str::to_owned)
            .collect();
        // The test of a heartbeat is a beat, which only `leader::heartbeat` may send by itself.
        // The test of a place for backups must not hide that the last backup has failed.
        let tested_by_use = [heartbeat::KIND, backup::KIND]
            .map(|kind| config.borrow().connections.of_kind(kind))
            .concat();
        let mut due = tests.due(names, Instant::now());
        due.retain(|name| !tested_by_use.contains(name));
        stream::iter(due)
            .for_each_concurrent(TESTS_AT_ONCE, |name| async move {
                if let Err(error) = test(context, &name).await {
                    tracing::warn!(connection = name, code = error.code, %error, "a connection fails its test");
                }
            })
            .await;
        tokio::select! {
            () = sleep(LOOK_EVERY) => {}
            Ok(()) = config.changed() => tests.make_all_due(Instant::now()),
        }
    }
}

impl ConnectionTests {
    /// The connections that failed their last test. None does on a node that does not lead.
    pub fn failing(&self) -> Vec<Failing> {
        let results = self.0.lock();
        let all = results.iter().flat_map(BTreeMap::values);
        all.filter_map(|tested| tested.failure.clone()).collect()
    }

    fn begin_term(&self) -> Term<'_> {
        *self.0.lock() = Some(BTreeMap::new());
        Term(self)
    }

    fn record(&self, name: &str, failure: Option<Failing>, now: Instant) {
        let pause = match &failure {
            None => AFTER_SUCCESS,
            Some(failure) if failure.code == codes::UNAUTHORIZED => AFTER_REFUSED_LOGIN,
            Some(_) => AFTER_FAILURE,
        };
        if let Some(results) = &mut *self.0.lock() {
            results.insert(
                name.to_owned(),
                Tested {
                    failure,
                    due_at: now + pause,
                },
            );
        }
    }

    /// Forgets the connections that are not among these, and returns those to test now.
    fn due(&self, mut names: Vec<String>, now: Instant) -> Vec<String> {
        if let Some(results) = &mut *self.0.lock() {
            results.retain(|name, _| names.contains(name));
            names.retain(|name| results.get(name).is_none_or(|tested| tested.due_at <= now));
        }
        names
    }

    fn make_all_due(&self, now: Instant) {
        for tested in self.0.lock().iter_mut().flat_map(BTreeMap::values_mut) {
            tested.due_at = now;
        }
    }
}

impl Drop for Term<'_> {
    fn drop(&mut self) {
        *self.0.0.lock() = None;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_connection_is_due_daily_or_sooner_after_a_failure_and_only_within_a_term() {
        let (tests, start) = (ConnectionTests::default(), Instant::now());
        let term = tests.begin_term();
        let names = || ["down", "expired", "good"].map(str::to_owned).to_vec();
        assert_eq!(tests.due(names(), start), names());
        for (name, code) in [
            ("down", Some("unreachable")),
            ("expired", Some("unauthorized")),
            ("good", None),
        ] {
            let failure = code.map(|code| Failing {
                name: name.into(),
                code: code.into(),
                tested_at: Timestamp(1),
            });
            tests.record(name, failure, start);
        }
        for (minutes, count) in [(4, 0), (5, 1), (59, 1), (60, 2), (1_439, 2), (1_440, 3)] {
            let now = start + Duration::from_secs(minutes * 60);
            assert_eq!(tests.due(names(), now), names()[..count], "{minutes}");
        }
        assert_eq!(tests.failing().len(), 2);
        tests.due(names().split_off(1), start);
        assert_eq!(tests.failing().len(), 1);
        drop(term);
        assert_eq!(tests.failing(), []);
    }
}

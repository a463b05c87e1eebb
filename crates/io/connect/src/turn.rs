//! A caller's standing with the limits of connections, and what its calls learn about them.
//!
//! This crate counts requests, and turns a call back at a limit. The queue is the caller's.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;

use crate::{CallError, codes};

/// The pause after a server has throttled a call without saying for how long.
const PAUSE_DEFAULT: Duration = Duration::from_secs(2);

tokio::task_local! {
    static CURRENT: Arc<CallTurn>;
}

/// How the calls of one piece of work are admitted.
#[derive(Debug, Default)]
pub struct Turn {
    /// Containment or a page. It may use the reserve of a rate limit, and exceed a daily quota.
    pub is_urgent: bool,
    /// The caller has a queue, so a call is turned back at once and does not spend its timeout on waiting.
    pub has_queue: bool,
    /// The connections that take no call of this caller now, each with the rest of its pause.
    pub closed: BTreeMap<String, Duration>,
    /// What other coordinators have counted against daily quotas.
    pub used: BTreeMap<String, DailyUse>,
    /// Filled in by the calls.
    pub report: Mutex<TurnReport>,
}

/// What the calls of a [`Turn`] have met.
#[derive(Clone, Debug, Default)]
pub struct TurnReport {
    /// The limit with the longest pause, among those that turned a call back before it had an effect.
    pub throttle: Option<Throttle>,
    /// A request was sent.
    pub has_sent: bool,
    /// A call has succeeded, or may have had an effect.
    pub has_done_work: bool,
    /// The new counts of the daily quotas that were used.
    pub used: BTreeMap<String, DailyUse>,
}

/// A limit that has turned a call back.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Throttle {
    pub connection: String,
    pub limit: Limit,
    /// The time until the connection takes a call again.
    pub pause: Duration,
    /// The reason, for people.
    pub message: String,
}

/// The kinds of limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Limit {
    /// `calls_per_minute`. Calls that are `spacing` apart stay within it.
    Rate { spacing: Duration },
    /// `calls_per_day`.
    DailyQuota,
    /// The server has asked for a pause.
    Server,
    /// The connection is in [`Turn::closed`].
    Closed,
}

/// The requests that a connection has sent in one day. A later count compares greater.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct DailyUse {
    /// Days since 1970, in UTC.
    pub day: u64,
    pub requests: u32,
}

/// The turn of one call. It reaches the rate limiter as a task-local value, so that no connector has to pass it on.
#[derive(Default)]
pub(crate) struct CallTurn {
    pub turn: Arc<Turn>,
    connection: String,
    /// The limit of Cordon's own that has refused the last request, if any.
    own_limit: Mutex<Option<Limit>>,
}

impl CallTurn {
    /// The turn of the call that is being made. Outside of a call it is an ordinary one.
    pub fn current() -> Arc<CallTurn> {
        CURRENT.try_with(Arc::clone).unwrap_or_default()
    }

    pub fn known_use(&self) -> DailyUse {
        self.turn.used.get(&self.connection).copied().unwrap_or_default()
    }

    pub fn note_refusal(&self, limit: Limit) {
        *self.own_limit.lock() = Some(limit);
    }

    pub fn note_request(&self, used: Option<DailyUse>) {
        *self.own_limit.lock() = None;
        let mut report = self.turn.report.lock();
        report.has_sent = true;
        report
            .used
            .extend(used.map(|used| (self.connection.clone(), used)));
    }
}

impl Turn {
    /// Makes a call unless its connection is closed, and records how it ended.
    pub(crate) async fn take<T>(
        self: &Arc<Turn>,
        connection: &str,
        call: impl Future<Output = Result<T, CallError>>,
    ) -> Result<T, CallError> {
        if let Some(pause) = self.closed.get(connection) {
            let message =
                format!("the connection {connection} has reached a limit, and earlier calls go first");
            let error = CallError::failed(codes::RATE_LIMITED, message)
                .with_retry_after(*pause)
                .inconclusive();
            self.note_failure(connection, &error, Some(Limit::Closed));
            return Err(error);
        }
        let current = Arc::new(CallTurn {
            turn: self.clone(),
            connection: connection.to_owned(),
            own_limit: Mutex::default(),
        });
        let result = CURRENT.scope(current.clone(), call).await;
        match &result {
            Ok(_) => self.report.lock().has_done_work = true,
            Err(error) => self.note_failure(connection, error, *current.own_limit.lock()),
        }
        result
    }

    fn note_failure(&self, connection: &str, error: &CallError, own_limit: Option<Limit>) {
        let mut report = self.report.lock();
        if error.effect_unknown {
            report.has_done_work = true;
            return;
        }
        let pause = match (error.code.as_str(), error.retry_after) {
            (codes::RATE_LIMITED | codes::UNAVAILABLE, Some(pause)) => pause,
            (codes::RATE_LIMITED, None) => PAUSE_DEFAULT,
            _ => return,
        };
        if report.throttle.as_ref().is_none_or(|known| known.pause < pause) {
            report.throttle = Some(Throttle {
                connection: connection.to_owned(),
                limit: own_limit.unwrap_or(Limit::Server),
                pause,
                message: error.message.clone(),
            });
        }
    }
}

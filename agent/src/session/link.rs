//! The connection's state: coordinator selection, backoff and liveness.
//!
//! A round tries each coordinator once. The backoff lies between rounds, and stays short, so that a host is back within
//! seconds of its cluster. Only an agent that the cluster has turned away waits longer.
//!
//! When a whole fleet returns, an agent may stand in a coordinator's queue for longer than its timeout. If all gave up and
//! queued again, the coordinators would only shake hands with agents that have left. So a try after a timeout waits longer.

use super::jitter::Jitter;

/// The allowed ranges for the intervals that a coordinator requests.
const HEARTBEAT_MS: (u64, u64) = (200, 600_000);
const LEASE_MS: (u64, u64) = (1_000, 3_600_000);
/// How many connect timeouts a try waits longer, after one timeout and after several. The time is drawn from the range, so
/// that the agents in a queue do not all give up together.
const PATIENCE: [(u64, u64); 2] = [(1, 5), (4, 19)];

/// Connection timeouts and delays. The defaults suit a fleet; a simulation may use shorter ones.
#[derive(Clone, Debug)]
pub struct LinkTimes {
    /// The connect timeout, covering TCP, TLS and HTTP/2.
    pub connect_ms_max: u64,
    /// The connect timeout when returning to the coordinator of a broken session. It is short, because that coordinator
    /// may be dead.
    pub return_ms_max: u64,
    /// The timeout from Hello to Welcome.
    pub greeting_ms_max: u64,
    /// The maximum random delay after an established session ends. It keeps a dead node's agents from all reconnecting
    /// at once.
    pub spread_ms: u64,
    /// The maximum random delay between two tries of a round.
    pub next_ms_max: u64,
    /// The first backoff. It doubles with each further round or refusal, and half of it is jitter.
    pub backoff_ms_min: u64,
    /// The longest backoff between rounds. The time that a round took counts towards it.
    pub backoff_ms_max: u64,
    /// The longest backoff after a refusal. Coordinators throttle an address with many refusals, which other hosts may
    /// share.
    pub refused_ms_max: u64,
    /// A session shorter than this counts as a failure.
    pub proven_ms: u64,
    /// If a session breaks after lasting this long, the same coordinator is tried first.
    pub settled_ms: u64,
}

impl Default for LinkTimes {
    fn default() -> Self {
        LinkTimes {
            connect_ms_max: 6_000,
            return_ms_max: 2_000,
            greeting_ms_max: 10_000,
            spread_ms: 1_000,
            next_ms_max: 100,
            backoff_ms_min: 500,
            backoff_ms_max: 2_000,
            refused_ms_max: 30_000,
            proven_ms: 1_000,
            settled_ms: 10_000,
        }
    }
}

/// The current connection and the reconnection state.
#[derive(Debug)]
pub struct Link {
    times: LinkTimes,
    /// Indices of the coordinators, in this agent's own order.
    order: Vec<usize>,
    cursor: usize,
    connection: u64,
    /// The failed tries since the last good session, without refusals.
    failures: u32,
    refusals: u32,
    round_began_ms: u64,
    try_began_ms: u64,
    /// What is added to the timeouts of a try, because an earlier one since the last session ran out of time.
    patience_ms: u64,
    /// A session broke here, and its coordinator is tried once more before the others.
    returning: bool,
    phase: Phase,
}

#[derive(Clone, Debug)]
enum Phase {
    Waiting { until_ms: u64 },
    Connecting { deadline_ms: u64 },
    Greeting { deadline_ms: u64 },
    Live(Live),
    Closed,
}

#[derive(Clone, Debug)]
struct Live {
    since_ms: u64,
    heard_ms: u64,
    lease_ms: u64,
    heartbeat_ms: u64,
    next_heartbeat_ms: u64,
    sequence: u64,
    message_bytes_max: usize,
}

/// Why there is no session.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Loss {
    /// The coordinator did not answer, or cannot serve now.
    Failed,
    /// The cluster does not accept this agent.
    Refused,
    /// The coordinator ended the session, and wants the next one itself.
    Dismissed,
}

/// An action triggered by a timer.
#[derive(Debug, PartialEq, Eq)]
pub enum TimerAction {
    /// Open this connection to this coordinator.
    Connect {
        /// The new connection's id.
        connection: u64,
        /// Index into the list.
        endpoint: usize,
    },
    /// The connection timed out and must be dropped.
    Silent {
        /// A description of the timeout.
        reason: String,
    },
    /// Send a heartbeat.
    Heartbeat {
        /// From 1.
        sequence: u64,
    },
}

impl Link {
    /// Orders `endpoints` coordinators randomly, with `first` at the front. The first try is delayed randomly by up to
    /// `spread_ms`, so that hosts started together do not connect together.
    pub fn new(
        endpoints: usize,
        first: Option<usize>,
        times: LinkTimes,
        now_ms: u64,
        jitter: &mut Jitter,
    ) -> Link {
        let mut order = jitter.shuffled(endpoints);
        if let Some(at) = order.iter().position(|endpoint| Some(*endpoint) == first) {
            order.swap(0, at);
        }
        Link {
            order,
            cursor: 0,
            connection: 0,
            failures: 0,
            refusals: 0,
            round_began_ms: now_ms,
            try_began_ms: now_ms,
            patience_ms: 0,
            returning: false,
            phase: Phase::Waiting {
                until_ms: now_ms + jitter.between(0, times.spread_ms / 4),
            },
            times,
        }
    }

    /// Adds the new coordinators of a list that now has `endpoints`. They are tried last.
    pub(crate) fn grow(&mut self, endpoints: usize) {
        self.order.extend(self.order.len()..endpoints);
    }

    /// The id of the current connection.
    pub fn connection(&self) -> u64 {
        self.connection
    }

    /// The index of the current coordinator.
    pub fn endpoint(&self) -> usize {
        self.order.get(self.cursor).copied().unwrap_or(0)
    }

    /// The coordinators that the current try may connect to, the preferred one first.
    pub(crate) fn candidates(&self) -> Vec<usize> {
        let count = if self.returning { 1 } else { self.order.len() };
        let from_cursor = self.order.iter().cycle().skip(self.cursor);
        from_cursor.take(count).copied().collect()
    }

    /// Records which of the candidates has answered.
    pub(crate) fn reached(&mut self, endpoint: usize) {
        if let Some(at) = self.order.iter().position(|known| *known == endpoint) {
            self.cursor = at;
        }
    }

    /// Whether Welcome has been received.
    pub fn is_live(&self) -> bool {
        matches!(self.phase, Phase::Live(_))
    }

    /// A connection exists or is being made.
    pub fn is_open(&self) -> bool {
        matches!(
            self.phase,
            Phase::Connecting { .. } | Phase::Greeting { .. } | Phase::Live(_)
        )
    }

    /// The byte budget for reports in one message, with a margin below the coordinator's limit.
    pub(crate) fn reports_bytes_max(&self) -> usize {
        match &self.phase {
            Phase::Live(live) => live.message_bytes_max.saturating_mul(3) / 4,
            _ => 0,
        }
    }

    /// Handles an opened stream. Returns false if no connection was pending.
    pub fn connected(&mut self, now_ms: u64) -> bool {
        let Phase::Connecting { .. } = self.phase else {
            return false;
        };
        self.phase = Phase::Greeting {
            deadline_ms: now_ms + self.times.greeting_ms_max + self.patience_ms,
        };
        true
    }

    /// Handles Welcome. Returns true if it starts the session; a later Welcome only updates the timing.
    pub(crate) fn handle_welcome(
        &mut self,
        now_ms: u64,
        heartbeat_ms: u64,
        lease_ms: u64,
        message_bytes_max: u64,
        jitter: &mut Jitter,
    ) -> bool {
        let heartbeat_ms = heartbeat_ms.clamp(HEARTBEAT_MS.0, HEARTBEAT_MS.1);
        let lease_ms = lease_ms.clamp(LEASE_MS.0, LEASE_MS.1);
        let message_bytes_max = message_bytes_max.clamp(128 * 1024, 4 * 1024 * 1024) as usize;
        (self.returning, self.patience_ms) = (false, 0);
        match &mut self.phase {
            Phase::Greeting { .. } => {
                self.phase = Phase::Live(Live {
                    since_ms: now_ms,
                    heard_ms: now_ms,
                    lease_ms,
                    heartbeat_ms,
                    next_heartbeat_ms: now_ms + jitter.between(heartbeat_ms / 2, heartbeat_ms),
                    sequence: 0,
                    message_bytes_max,
                });
                true
            }
            Phase::Live(live) => {
                live.lease_ms = lease_ms;
                live.heartbeat_ms = heartbeat_ms;
                live.message_bytes_max = message_bytes_max;
                false
            }
            _ => false,
        }
    }

    /// Records that a message arrived, which renews the lease.
    pub fn renew_lease(&mut self, now_ms: u64) {
        if let Phase::Live(live) = &mut self.phase {
            live.heard_ms = now_ms;
        }
    }

    fn has_lasted(&self, now_ms: u64, at_least_ms: u64) -> bool {
        match &self.phase {
            Phase::Live(live) => now_ms.saturating_sub(live.since_ms) >= at_least_ms,
            _ => false,
        }
    }

    /// Handles a broken or failed connection, and returns the retry delay in ms. After a settled session, the same
    /// coordinator gets one quick retry, because it may hold a partial upload.
    pub fn broken(&mut self, now_ms: u64, jitter: &mut Jitter) -> u64 {
        if !self.has_lasted(now_ms, self.times.settled_ms) {
            return self.lost(now_ms, Loss::Failed, jitter);
        }
        (self.failures, self.refusals) = (0, 0);
        self.returning = true;
        self.wait(now_ms, jitter.between(0, self.times.spread_ms / 4))
    }

    /// Handles a lost or abandoned connection, and returns the retry delay in ms.
    pub fn lost(&mut self, now_ms: u64, loss: Loss, jitter: &mut Jitter) -> u64 {
        // A failed return to the previous coordinator does not count towards the backoff.
        let returned = std::mem::take(&mut self.returning);
        let pause_ms = if returned || self.has_lasted(now_ms, self.times.proven_ms) {
            (self.failures, self.refusals) = (0, 0);
            jitter.between(0, self.times.spread_ms)
        } else if loss == Loss::Failed {
            self.failures = self.failures.saturating_add(1);
            // The driver gives up a little before the deadline. A host that cannot be reached at all fails sooner.
            if now_ms.saturating_sub(self.try_began_ms) >= self.connect_ms_max() * 7 / 8 {
                let (least, most) = PATIENCE[usize::from(self.patience_ms > 0)];
                self.patience_ms = jitter.between(
                    least * self.times.connect_ms_max,
                    most * self.times.connect_ms_max,
                );
            }
            let next_ms = jitter.between(self.times.next_ms_max / 2, self.times.next_ms_max);
            match self.is_between_rounds() {
                false => next_ms,
                true => {
                    let rounds = self.failures / self.round_length();
                    let backoff_ms = self.backoff_ms(rounds, self.times.backoff_ms_max, jitter);
                    let took_ms = now_ms.saturating_sub(self.round_began_ms);
                    backoff_ms.saturating_sub(took_ms).max(next_ms)
                }
            }
        } else {
            self.refusals = self.refusals.saturating_add(1);
            self.backoff_ms(self.refusals, self.times.refused_ms_max, jitter)
        };
        if loss != Loss::Dismissed && !self.order.is_empty() {
            self.cursor = (self.cursor + 1) % self.order.len();
        }
        self.wait(now_ms, pause_ms)
    }

    /// The connect timeout of the current try.
    pub(crate) fn connect_ms_max(&self) -> u64 {
        self.times.connect_ms_max + self.patience_ms
    }

    fn round_length(&self) -> u32 {
        self.order.len().max(1) as u32
    }

    fn is_between_rounds(&self) -> bool {
        self.failures.is_multiple_of(self.round_length())
    }

    fn backoff_ms(&self, times: u32, max_ms: u64, jitter: &mut Jitter) -> u64 {
        let doublings = times.saturating_sub(1).min(16);
        let whole = self
            .times
            .backoff_ms_min
            .saturating_mul(1 << doublings)
            .min(max_ms);
        jitter.between(whole / 2, whole)
    }

    fn wait(&mut self, now_ms: u64, pause_ms: u64) -> u64 {
        self.phase = Phase::Waiting {
            until_ms: now_ms + pause_ms,
        };
        pause_ms
    }

    /// No connection from now on.
    pub fn close(&mut self) {
        self.phase = Phase::Closed;
    }

    /// Returns the next due action. Call it until it returns `None`.
    pub fn due(&mut self, now_ms: u64) -> Option<TimerAction> {
        match &mut self.phase {
            Phase::Waiting { until_ms } if *until_ms <= now_ms && !self.order.is_empty() => {
                self.connection += 1;
                self.try_began_ms = now_ms;
                if self.is_between_rounds() {
                    self.round_began_ms = now_ms;
                }
                let within_ms = match self.returning {
                    true => self.times.return_ms_max.min(self.times.connect_ms_max),
                    false => self.connect_ms_max(),
                };
                self.phase = Phase::Connecting {
                    deadline_ms: now_ms + within_ms,
                };
                Some(TimerAction::Connect {
                    connection: self.connection,
                    endpoint: self.endpoint(),
                })
            }
            Phase::Connecting { deadline_ms } if *deadline_ms <= now_ms => Some(TimerAction::Silent {
                reason: "no connection in time".to_owned(),
            }),
            Phase::Greeting { deadline_ms } if *deadline_ms <= now_ms => Some(TimerAction::Silent {
                reason: "no welcome in time".to_owned(),
            }),
            Phase::Live(live) if live.heard_ms + live.lease_ms <= now_ms => Some(TimerAction::Silent {
                reason: format!("no message from the coordinator for {} ms", live.lease_ms),
            }),
            Phase::Live(live) if live.next_heartbeat_ms <= now_ms => {
                live.next_heartbeat_ms = now_ms + live.heartbeat_ms;
                live.sequence += 1;
                Some(TimerAction::Heartbeat {
                    sequence: live.sequence,
                })
            }
            _ => None,
        }
    }

    /// The time at which [`Link::due`] next returns an action, unless another event comes first.
    pub fn next_deadline_ms(&self) -> Option<u64> {
        match &self.phase {
            Phase::Waiting { until_ms } => (!self.order.is_empty()).then_some(*until_ms),
            Phase::Connecting { deadline_ms } | Phase::Greeting { deadline_ms } => Some(*deadline_ms),
            Phase::Live(live) => Some(live.next_heartbeat_ms.min(live.heard_ms + live.lease_ms)),
            Phase::Closed => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_try_after_a_timeout_waits_longer_until_a_session_begins() {
        let (mut jitter, mut now_ms) = (Jitter::new(1), 1_000);
        let mut link = Link::new(3, None, LinkTimes::default(), 0, &mut jitter);
        for (took_ms, next_limit_ms) in [
            (10, 6_000..=6_000),
            (5_400, 12_000..=36_000),
            (5_000, 12_000..=36_000),
            (36_000, 30_000..=120_000),
        ] {
            assert!(matches!(link.due(now_ms), Some(TimerAction::Connect { .. })));
            now_ms += took_ms + link.lost(now_ms + took_ms, Loss::Failed, &mut jitter);
            assert!(
                next_limit_ms.contains(&link.connect_ms_max()),
                "after {took_ms} ms"
            );
        }
        assert!(link.due(now_ms).is_some() && link.connected(now_ms));
        link.handle_welcome(now_ms, 1_000, 3_000, 0, &mut jitter);
        assert_eq!(link.connect_ms_max(), 6_000);
    }
}

//! The simulated hosts of a case, and the systems that the leader calls. Fakes supply their results.

use std::collections::{BTreeMap, BTreeSet};

use engine::Assignment;
use engine::command::{Outcome, OutcomeStatus, TaskError};
use engine::id::{AgentId, AttemptKey};

use crate::suite::FakeOutcome;

/// The present state of the hosts.
pub(crate) struct Fleet {
    hosts: BTreeMap<AgentId, Live>,
}

/// The present state of a host.
#[derive(Default)]
struct Live {
    online: bool,
    /// Attempts that it has begun, and whose end it has not reported.
    at_work: BTreeMap<AttemptKey, RunningAttempt>,
    /// The number of its sessions.
    sessions: u64,
}

/// A running attempt.
struct RunningAttempt {
    /// The result that it reports at its end. None: it never reports.
    ends: Option<Outcome>,
    /// The result that it reports when it is stopped. None: it reports nothing.
    stops: Option<Outcome>,
    /// Whether it has ended and could not report yet.
    over: bool,
}

impl Fleet {
    /// All hosts, offline.
    pub fn new<'a>(hosts: impl Iterator<Item = &'a AgentId>) -> Fleet {
        Fleet {
            hosts: hosts.map(|host| (host.clone(), Live::default())).collect(),
        }
    }

    pub fn is_online(&self, host: &AgentId) -> bool {
        self.hosts.get(host).is_some_and(|live| live.online)
    }

    /// Changes whether a host is online, and returns the number of its session.
    pub(crate) fn set_online(&mut self, host: &AgentId, online: bool) -> u64 {
        let Some(live) = self.hosts.get_mut(host) else {
            return 0;
        };
        live.online = online;
        live.sessions += u64::from(online);
        live.sessions
    }

    /// The attempts that a host reports as running.
    pub fn running(&self, host: &AgentId) -> Vec<AttemptKey> {
        self.hosts
            .get(host)
            .map(|live| live.at_work.keys().copied().collect())
            .unwrap_or_default()
    }

    /// Begins an attempt.
    pub fn begin(&mut self, host: &AgentId, task: &Assignment, ends: &FakeOutcome) {
        if let Some(live) = self.hosts.get_mut(host) {
            live.at_work.insert(task.key, on_host(ends));
        }
    }

    /// Keeps only the `wanted` attempts.
    pub fn retain_attempts(&mut self, host: &AgentId, wanted: &BTreeSet<AttemptKey>) {
        if let Some(live) = self.hosts.get_mut(host) {
            live.at_work.retain(|key, _| wanted.contains(key));
        }
    }

    /// Ends an attempt, and returns what the host reports now. None: nothing, or not now.
    pub fn end(&mut self, host: &AgentId, key: &AttemptKey) -> Option<Outcome> {
        let live = self.hosts.get_mut(host)?;
        let work = live.at_work.get_mut(key).filter(|work| work.ends.is_some())?;
        if !live.online {
            work.over = true;
            return None;
        }
        live.at_work.remove(key)?.ends
    }

    /// Stops an attempt, and returns what the host reports.
    pub fn stop(&mut self, host: &AgentId, key: &AttemptKey) -> Option<Outcome> {
        let live = self.hosts.get_mut(host).filter(|live| live.online)?;
        live.at_work
            .get(key)
            .filter(|work| work.stops.is_some() && !work.over)?;
        live.at_work.remove(key)?.stops
    }

    /// What a returning host reports: the attempts that ended while it was away.
    pub fn overdue(&mut self, host: &AgentId) -> Vec<(AttemptKey, Outcome)> {
        let Some(live) = self.hosts.get_mut(host) else {
            return Vec::new();
        };
        let over: Vec<AttemptKey> = live
            .at_work
            .iter()
            .filter(|(_, work)| work.over)
            .map(|(key, _)| *key)
            .collect();
        over.into_iter()
            .filter_map(|key| Some((key, live.at_work.remove(&key)?.ends?)))
            .collect()
    }

    /// Whether it runs this attempt.
    pub fn has(&self, host: &AgentId, key: &AttemptKey) -> bool {
        self.hosts
            .get(host)
            .is_some_and(|live| live.at_work.contains_key(key))
    }
}

/// An attempt on a host. It stops on request, unless its fake is silent.
fn on_host(ends: &FakeOutcome) -> RunningAttempt {
    let stopped = Outcome {
        status: OutcomeStatus::Cancelled,
        output: serde_json::Value::Null,
        error: None,
    };
    RunningAttempt {
        ends: outcome(ends),
        stops: (!matches!(ends, FakeOutcome::Silent)).then_some(stopped),
        over: false,
    }
}

/// The result of a call for the leader. None: there is never an answer, and the leader gives up when the time is
/// over.
pub(crate) fn called(task: &Assignment, ends: &FakeOutcome) -> Option<Outcome> {
    match ends {
        FakeOutcome::Lost => Some(lost(task)),
        _ => outcome(ends),
    }
}

/// The result of a call without an answer, as a coordinator's connections report it.
fn lost(task: &Assignment) -> Outcome {
    let in_doubt = task.unanswered().status == OutcomeStatus::Unknown;
    let (status, code) = match in_doubt {
        true => (OutcomeStatus::Unknown, "answer_lost"),
        false => (OutcomeStatus::Failed, "unreachable"),
    };
    failed(status, code, "the answer was lost")
}

/// The reported result of an end. None: nothing is ever reported.
fn outcome(ends: &FakeOutcome) -> Option<Outcome> {
    match ends {
        FakeOutcome::Output(output) => Some(Outcome {
            status: OutcomeStatus::Succeeded,
            output: output.clone(),
            error: None,
        }),
        FakeOutcome::Error { code, message } => Some(failed(OutcomeStatus::Failed, code, message)),
        FakeOutcome::Lost => Some(failed(OutcomeStatus::Unknown, "lost", "the answer was lost")),
        FakeOutcome::Hangs | FakeOutcome::Silent => None,
    }
}

fn failed(status: OutcomeStatus, code: &str, message: &str) -> Outcome {
    Outcome {
        status,
        output: serde_json::Value::Null,
        error: Some(TaskError {
            code: code.to_owned(),
            message: message.to_owned(),
        }),
    }
}

//! Chooses what is traced next, so that neither a host nor the cluster is flooded with traces.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use catalogue::signal::{Level, Signal};

use super::{HOUR_MS, MINUTE_MS, Status};
use crate::command::notices::Subject;
use crate::id::AgentId;
use crate::state::State;
use crate::time::Timestamp;

/// The traces that are under way at once.
const CONCURRENT_MAX: usize = 4;
/// An older trace no longer counts among them, so that hosts which hang hold up no other.
const PATIENCE_MS: u64 = 2 * MINUTE_MS;
/// How long the signals of a host that is offline wait for it. Their trace then ends as unknown.
const ABSENCE_MS: u64 = 10 * MINUTE_MS;

/// What the signals of one level may use.
struct Budget {
    /// The traces of one host in an hour that begin at once.
    of_host: usize,
    /// The time between its further traces.
    pause_ms: u64,
    /// The traces of all hosts in an hour.
    of_cluster: usize,
}

impl Budget {
    fn of(level: Level) -> Budget {
        let (of_host, pause_ms, of_cluster) = match level {
            Level::Low => (3, 15 * MINUTE_MS, 60),
            Level::Medium => (6, 3 * MINUTE_MS, 120),
            Level::High => (12, MINUTE_MS, 240),
        };
        Budget {
            of_host,
            pause_ms,
            of_cluster,
        }
    }
}

impl State {
    /// The next trace that the budgets allow. The gravest signals go first, and hosts that have used their own budget last.
    pub fn next_to_follow(&self, now: Timestamp) -> Option<Subject> {
        let notices = self.notices();
        let running = Vec::from_iter(
            notices
                .all()
                .filter_map(|notice| Some((notice, notice.tracing?.1))),
        );
        let recent = running
            .iter()
            .filter(|(_, began)| began.plus_ms(PATIENCE_MS) > now);
        if !self.is_noticing() || recent.clone().count() >= CONCURRENT_MAX {
            return None;
        }
        let busy = BTreeSet::from_iter(running.iter().map(|(notice, _)| &notice.host));
        let under_way = recent.flat_map(|(notice, _)| &notice.signals);
        let under_way = BTreeSet::from_iter(under_way.map(|signal| signal.likeness));
        let mut spent = BTreeMap::<&AgentId, (usize, Timestamp)>::new();
        for (at, host) in notices.traces.iter().filter(|(at, _)| at.plus_ms(HOUR_MS) > now) {
            let (count, last) = spent.entry(host).or_insert((0, *at));
            (*count, *last) = (*count + 1, *at);
        }
        let spent_by_all: usize = spent.values().map(|(count, _)| count).sum();
        // An intruder's first steps must not use up the traces that the next ones need.
        let unexplained = notices
            .all()
            .filter(|notice| notice.status == Status::Unknown && notice.changed_at.plus_ms(HOUR_MS) > now);
        let unexplained = BTreeSet::from_iter(unexplained.map(|notice| &notice.host));
        let rank = |host: &AgentId, signals: &[Signal], since: Timestamp| {
            let level = signals.iter().map(|signal| signal.level).max()?;
            let budget = Budget::of(if unexplained.contains(host) {
                Level::High
            } else {
                level
            });
            let (count, last) = spent.get(host).copied().unwrap_or((0, now));
            let is_over = count >= budget.of_host;
            // Hosts that flood share the smallest budget, and leave the rest to the others.
            let of_cluster = Budget::of(if is_over { Level::Low } else { level }).of_cluster;
            let is_there = self.agent(host).is_some_and(|agent| agent.is_online());
            let is_allowed = spent_by_all < of_cluster
                && !(is_over && now < last.plus_ms(budget.pause_ms))
                && !busy.contains(host)
                && (is_there || since.plus_ms(ABSENCE_MS) <= now);
            is_allowed.then_some((is_over, Reverse(level), since))
        };
        // The trace of an equal signal may settle these too.
        let may_share = |signals: &[Signal]| {
            signals.iter().all(|signal| signal.level < Level::High)
                && signals.iter().any(|signal| under_way.contains(&signal.likeness))
        };
        let new = notices
            .waiting()
            .filter(|(_, waiting)| !may_share(&waiting.signals));
        let new =
            new.filter_map(|(host, waiting)| Some((rank(host, &waiting.signals, waiting.since)?, host)));
        if let Some((_, host)) = new.min() {
            return Some(Subject::Host(host.clone()));
        }
        let again = notices.all().filter_map(|notice| {
            let due = (notice.trace_again_at).filter(|at| *at <= now && notice.status == Status::Unknown)?;
            Some((rank(&notice.host, &notice.signals, due)?, notice.id))
        });
        again.min().map(|(_, id)| Subject::Notice(id))
    }
}

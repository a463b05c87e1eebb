//! Chooses what is traced next. Each host has a budget of its own, so none can use up the traces of another.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use catalogue::signal::{Level, Signal};

use super::conclusion::{TRACE_AGAIN_MS, has_open_doubt};
use super::{DAY_MS, HOUR_MS, MINUTE_MS, Notice, Status, Waiting, gravest_level};
use crate::command::notices::Subject;
use crate::id::AgentId;
use crate::state::State;
use crate::time::Timestamp;

/// The traces that are under way at once in a small fleet, and the hosts that earn one more.
const SLOTS_MIN: usize = 4;
const HOSTS_PER_SLOT: usize = 200;
/// An older trace no longer takes a slot, and signals that have waited this long are overdue.
const PATIENCE_MS: u64 = 30_000;
/// Overdue signals may use so many times the slots. Without a bound, a flood would overload every host.
const OVERDUE_SLOTS_FACTOR: usize = 4;
/// The traces in an hour that all hosts together may have beyond their own budgets, unless the fleet has more hosts.
const EXCESS_MIN: usize = 120;
/// How long the signals of a host that is offline wait for it. They then become an unread notice, which people can see.
const ABSENCE_MS: u64 = 10 * MINUTE_MS;

/// A host whose signals wait for a trace.
#[derive(Clone, Copy, Debug)]
pub struct Queued<'a> {
    pub host: &'a AgentId,
    pub signals: &'a [Signal],
    pub obstacle: Obstacle,
    /// Since when the signals wait, not counting the time before the host last came or left.
    pub since: Timestamp,
}

/// Why the signals of a host wait.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Obstacle {
    Offline,
    /// The host has used up its budget.
    OwnBudget,
    /// Cordon is busy, or may start no runs.
    Turn,
}

/// What one host may use for signals of one level.
struct Budget {
    /// The traces in an hour that begin at once.
    traces: usize,
    /// The time between its further traces.
    pause_ms: u64,
}

impl Budget {
    fn of(level: Level) -> Budget {
        let (traces, pause_ms) = match level {
            Level::Low => (3, 15 * MINUTE_MS),
            Level::Medium => (6, 3 * MINUTE_MS),
            Level::High => (12, MINUTE_MS),
        };
        Budget { traces, pause_ms }
    }
}

/// The traces of the last hour.
struct Usage<'a> {
    /// The number of each host's traces, and when its last one began.
    by_host: BTreeMap<&'a AgentId, (usize, Timestamp)>,
    /// The hosts with a new notice that is on the list or has a doubt. An intruder's first steps must not use up the traces that the next need.
    unexplained: BTreeSet<&'a AgentId>,
}

/// Signals that could be traced now.
struct Candidate<'a> {
    subject: Subject,
    host: &'a AgentId,
    signals: &'a [Signal],
    since: Timestamp,
    /// They have a verdict already.
    is_repeat: bool,
}

/// The classes of candidates, in the order in which they are served.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Class {
    /// These go by their rarity and not by their level, so that a stream of grave signals starves nobody.
    Overdue,
    WithinBudget,
    Repeat,
    OverBudget,
}

impl State {
    /// The next trace to begin. Within a class, the gravest signals go first, and then those of the rarest kind of work.
    pub fn next_to_follow(&self, now: Timestamp) -> Option<Subject> {
        if !self.is_noticing() || self.emergency_stop().is_some() {
            return None;
        }
        let notices = self.notices();
        let running = Vec::from_iter(notices.all().filter(|notice| notice.tracing.is_some()));
        let busy = BTreeSet::from_iter(running.iter().map(|notice| &notice.host));
        let is_recent = |notice: &Notice| {
            notice
                .tracing
                .is_some_and(|(_, at)| at.plus_ms(PATIENCE_MS) > now)
        };
        let recent = Vec::from_iter(running.into_iter().filter(|notice| is_recent(notice)));
        let under_way = recent.iter().flat_map(|notice| &notice.signals);
        let under_way = BTreeSet::from_iter(under_way.map(|signal| signal.likeness));

        let new = notices
            .waiting()
            .filter(|(_, waiting)| !may_share_verdict(waiting, &under_way, now));
        let new = new.filter_map(|(host, waiting)| self.new_candidate(host, waiting, now));
        let again = notices
            .all()
            .filter_map(|notice| self.repeated_candidate(notice, now));
        let candidates = Vec::from_iter(new.chain(again).filter(|one| !busy.contains(one.host)));
        if candidates.is_empty() {
            return None;
        }

        let (usage, crowds) = (self.usage(now), self.crowds(now));
        let slots = SLOTS_MIN + self.agents_total() / HOSTS_PER_SLOT;
        let has_room_for_excess = usage.excess() < EXCESS_MIN.max(self.agents_total());
        let rank = |candidate: &Candidate<'_>| {
            let (level, class) = (gravest_level(candidate.signals), usage.class_of(candidate, now));
            let may_begin = match class {
                Class::Overdue => recent.len() < slots * OVERDUE_SLOTS_FACTOR,
                Class::WithinBudget | Class::Repeat => recent.len() < slots,
                Class::OverBudget => {
                    let (_, last) = usage.by_host[candidate.host];
                    let has_paused = last.plus_ms(usage.budget(candidate.host, level).pause_ms) <= now;
                    has_paused && recent.len() < slots / 2 && (has_room_for_excess || level == Level::High)
                }
            };
            let crowd = candidate
                .signals
                .iter()
                .map(|signal| crowds.get(&kind_of_work(signal)).map_or(0, BTreeSet::len));
            let gravity = if class == Class::Overdue {
                Level::High
            } else {
                level
            };
            let order = (
                crowd.min(),
                Reverse(level),
                usage.traces_of(candidate.host),
                candidate.since,
            );
            may_begin.then_some((class, Reverse(gravity), order))
        };
        let ranked = candidates
            .iter()
            .filter_map(|candidate| Some((rank(candidate)?, candidate)));
        let (_, first) = ranked.min_by_key(|(rank, _)| *rank)?;
        Some(first.subject.clone())
    }

    /// The hosts whose signals no trace has taken yet.
    pub fn queued_hosts(&self, now: Timestamp) -> Vec<Queued<'_>> {
        let usage = self.usage(now);
        let queued = self.notices().waiting().filter_map(|(host, waiting)| {
            let agent = self.agent(host).filter(|agent| agent.revoked.is_none())?;
            let obstacle = if !agent.is_online() {
                Obstacle::Offline
            } else if usage.is_over(host, gravest_level(&waiting.signals)) {
                Obstacle::OwnBudget
            } else {
                Obstacle::Turn
            };
            let moved_at = agent.detached_at.max(agent.last_attached_at);
            Some(Queued {
                host,
                signals: &waiting.signals,
                obstacle,
                since: moved_at.map_or(waiting.since, |at| at.max(waiting.since)),
            })
        });
        queued.collect()
    }

    fn new_candidate<'a>(
        &self,
        host: &'a AgentId,
        waiting: &'a Waiting,
        now: Timestamp,
    ) -> Option<Candidate<'a>> {
        let is_online = self.agent(host).is_some_and(|agent| agent.is_online());
        (is_online || waiting.since.plus_ms(ABSENCE_MS) <= now).then(|| Candidate {
            subject: Subject::Host(host.clone()),
            host,
            signals: &waiting.signals,
            since: waiting.since,
            is_repeat: false,
        })
    }

    fn repeated_candidate<'a>(&self, notice: &'a Notice, now: Timestamp) -> Option<Candidate<'a>> {
        let since = self.trace_due_at(notice, now).filter(|at| *at <= now)?;
        Some(Candidate {
            subject: Subject::Notice(notice.id),
            host: &notice.host,
            signals: &notice.signals,
            since,
            is_repeat: notice.status != Status::Unread,
        })
    }

    /// When a notice is traced again. None: not at all, or not before a host is back.
    pub fn trace_due_at(&self, notice: &Notice, now: Timestamp) -> Option<Timestamp> {
        if !notice.status.may_be_traced_again() || notice.tracing.is_some() || notice.is_of_predecessor {
            return None;
        }
        let agent = self.agent(&notice.host).filter(|agent| agent.is_online())?;
        let is_unread = notice.status == Status::Unread && notice.failing.is_some();
        let came_back_at = agent
            .last_attached_at
            .filter(|at| is_unread && *at > notice.changed_at);
        let is_online = |host: &AgentId| self.agent(host).is_some_and(|agent| agent.is_online());
        let may_hear_more = notice.traces <= TRACE_AGAIN_MS.len()
            && notice.changed_at.plus_ms(DAY_MS) > now
            && notice.late_hosts.iter().any(is_online);
        let for_late_hosts = may_hear_more.then(|| notice.changed_at.plus_ms(TRACE_AGAIN_MS[0]));
        [notice.trace_again_at, came_back_at, for_late_hosts]
            .into_iter()
            .flatten()
            .min()
    }

    fn usage(&self, now: Timestamp) -> Usage<'_> {
        let (notices, mut by_host) = (self.notices(), BTreeMap::new());
        for (at, host) in notices.traces.iter().filter(|(at, _)| at.plus_ms(HOUR_MS) > now) {
            let (count, last) = by_host.entry(host).or_insert((0, *at));
            (*count, *last) = (*count + 1, *at);
        }
        let is_unexplained = |notice: &&Notice| {
            let has_doubt = notice.attributions.iter().any(has_open_doubt);
            (notice.status.is_listed() || has_doubt) && notice.changed_at.plus_ms(HOUR_MS) > now
        };
        let unexplained = notices
            .all()
            .filter(is_unexplained)
            .map(|notice| &notice.host)
            .collect();
        Usage { by_host, unexplained }
    }

    /// The hosts that have raised each kind of work in the last hour.
    fn crowds(&self, now: Timestamp) -> BTreeMap<KindOfWork<'_>, BTreeSet<&AgentId>> {
        let notices = self.notices();
        let waiting = notices.waiting().map(|(host, waiting)| (host, &waiting.signals));
        let traced = notices
            .all()
            .filter(|notice| notice.changed_at.plus_ms(HOUR_MS) > now);
        let mut crowds = BTreeMap::<_, BTreeSet<_>>::new();
        for (host, signals) in waiting.chain(traced.map(|notice| (&notice.host, &notice.signals))) {
            for signal in signals {
                crowds.entry(kind_of_work(signal)).or_default().insert(host);
            }
        }
        crowds
    }
}

impl Usage<'_> {
    fn traces_of(&self, host: &AgentId) -> usize {
        self.by_host.get(host).map_or(0, |(count, _)| *count)
    }

    fn budget(&self, host: &AgentId, level: Level) -> Budget {
        Budget::of(if self.unexplained.contains(host) {
            Level::High
        } else {
            level
        })
    }

    fn is_over(&self, host: &AgentId, level: Level) -> bool {
        self.traces_of(host) >= self.budget(host, level).traces
    }

    /// The traces beyond the hosts' own budgets.
    fn excess(&self) -> usize {
        let beyond = |host: &&AgentId| {
            self.traces_of(host)
                .saturating_sub(self.budget(host, Level::Medium).traces)
        };
        self.by_host.keys().map(beyond).sum()
    }

    fn class_of(&self, candidate: &Candidate<'_>, now: Timestamp) -> Class {
        if self.is_over(candidate.host, gravest_level(candidate.signals)) {
            Class::OverBudget
        } else if candidate.is_repeat {
            Class::Repeat
        } else if candidate.since.plus_ms(PATIENCE_MS) <= now {
            Class::Overdue
        } else {
            Class::WithinBudget
        }
    }
}

/// A rule and an account.
type KindOfWork<'a> = (&'a str, Option<&'a str>);

fn kind_of_work(signal: &Signal) -> KindOfWork<'_> {
    (&signal.rule, signal.account.as_deref())
}

/// Whether to wait for the traces of equal signals, which may settle these too.
fn may_share_verdict(waiting: &Waiting, under_way: &BTreeSet<u64>, now: Timestamp) -> bool {
    let is_under_way = |signal: &Signal| under_way.contains(&signal.likeness);
    if gravest_level(&waiting.signals) == Level::High {
        false
    } else if waiting.since.plus_ms(PATIENCE_MS) <= now {
        waiting.signals.iter().all(is_under_way)
    } else {
        waiting.signals.iter().any(is_under_way)
    }
}

//! Finds the hosts for which an outage has begun or ended.

use std::collections::{BTreeMap, BTreeSet};

use catalogue::signal::{Level, Signal};
use engine::command::notices::OutageKind;
use engine::id::AgentId;
use engine::state::notices::{Obstacle, Outage, Queued, Status};
use engine::{State, Timestamp};

use super::MINUTE_MS;
use crate::deadline;

/// How long a host with a high signal may be unreadable. A restart of its agent, or a quick reboot, fits into that.
const GRAVE_UNREAD_MS: u64 = 2 * MINUTE_MS;
/// The same, for lower signals.
const UNREAD_MS: u64 = 10 * MINUTE_MS;
/// How long signals within their budget may wait before Cordon counts as behind, and before it counts as on time again.
const BEHIND_MS: u64 = 3 * MINUTE_MS;
const ON_TIME_MS: u64 = MINUTE_MS;
/// How long the signals of a host may wait for its own budget.
const FLOODED_MS: u64 = 30 * MINUTE_MS;

/// What Cordon cannot see at one moment.
pub(super) struct Survey<'a> {
    pub state: &'a State,
    pub now: Timestamp,
    queued: Vec<Queued<'a>>,
    pub unread: BTreeMap<&'a AgentId, Unread<'a>>,
}

/// The signals of a host that cannot be traced.
pub(super) struct Unread<'a> {
    since: Timestamp,
    pub signals: Vec<&'a Signal>,
    /// Why its last trace has failed. None: none has begun.
    pub failure: Option<&'a str>,
}

impl<'a> Survey<'a> {
    pub fn new(state: &'a State, now: Timestamp) -> Survey<'a> {
        // Signals that wait while noticing is off are no outage. `cordon status` says that it is off.
        let queued = if state.is_noticing() {
            state.queued_hosts(now)
        } else {
            Vec::new()
        };
        let mut unread = BTreeMap::new();
        let mut add = |host, since: Timestamp, signals: &'a [Signal], failure: Option<&'a str>| {
            let known = unread.entry(host).or_insert(Unread {
                since,
                signals: Vec::new(),
                failure,
            });
            (known.since, known.failure) = (known.since.min(since), known.failure.or(failure));
            known.signals.extend(signals);
        };
        for offline in queued.iter().filter(|one| one.obstacle == Obstacle::Offline) {
            add(offline.host, offline.since, offline.signals, None);
        }
        for notice in state
            .notices()
            .all()
            .filter(|notice| notice.drill.is_none() && !notice.is_of_predecessor)
        {
            let Some(agent) = state.agent(&notice.host).filter(|agent| agent.revoked.is_none()) else {
                continue;
            };
            let failing_since = match notice.status {
                Status::Unread if notice.failing.is_some() => notice.failing.map(|failing| failing.since),
                Status::New => None,
                _ => continue,
            };
            let away_since = agent.detached_at.filter(|_| !agent.is_online());
            if let Some(since) = failing_since.into_iter().chain(away_since).min() {
                let failure = notice.traced.as_ref().map(|(_, summary)| summary.as_str());
                add(&notice.host, since, &notice.signals, failure);
            }
        }
        Survey {
            state,
            now,
            queued,
            unread,
        }
    }

    /// The hosts for which an outage has begun that nobody was told of.
    pub fn begun(&self, kind: OutageKind, told: &Outage) -> BTreeSet<&'a AgentId> {
        let mut hosts: BTreeSet<&AgentId> = match kind {
            OutageKind::GraveUnread => self.unread_for(GRAVE_UNREAD_MS, true).collect(),
            OutageKind::Unread => self.unread_for(UNREAD_MS, false).collect(),
            // This outage is Cordon's own, so a further host is no news.
            OutageKind::Behind if !told.hosts.is_empty() => BTreeSet::new(),
            OutageKind::Behind => self.waiting_for_cordon(BEHIND_MS).collect(),
            OutageKind::Flooded => self.queued_for(Obstacle::OwnBudget, FLOODED_MS).collect(),
            // The message about its signals says that the host is offline.
            OutageKind::Vanished => {
                let vanished = self.state.vanished_hosts(self.now).map(|host| &host.agent.id);
                let [grave, lower] = [OutageKind::GraveUnread, OutageKind::Unread]
                    .map(|kind| self.state.notices().outage(kind));
                vanished
                    .filter(|host| !grave.hosts.contains(*host) && !lower.hosts.contains(*host))
                    .collect()
            }
            OutageKind::Copied => {
                let copied = self.state.agents().filter(|agent| agent.has_copy_to_review());
                copied.map(|agent| &agent.id).collect()
            }
        };
        hosts.retain(|host| !told.hosts.contains(*host));
        hosts
    }

    /// The hosts for which an outage that was announced has ended.
    pub fn ended<'t>(&self, kind: OutageKind, told: &'t Outage) -> BTreeSet<&'t AgentId> {
        let hosts = told.hosts.iter();
        match kind {
            OutageKind::GraveUnread | OutageKind::Unread => {
                hosts.filter(|host| !self.unread.contains_key(host)).collect()
            }
            OutageKind::Behind
                if told.hosts.is_empty() || self.waiting_for_cordon(ON_TIME_MS).next().is_some() =>
            {
                BTreeSet::new()
            }
            OutageKind::Behind => hosts.collect(),
            OutageKind::Flooded => {
                let flooded = BTreeSet::from_iter(self.queued_for(Obstacle::OwnBudget, 0));
                hosts.filter(|host| !flooded.contains(host)).collect()
            }
            OutageKind::Vanished => hosts.filter(|host| !self.is_away(host)).collect(),
            OutageKind::Copied => hosts
                .filter(|host| {
                    !self
                        .state
                        .agent(host)
                        .is_some_and(|agent| agent.has_copy_to_review())
                })
                .collect(),
        }
    }

    /// Whether a host is offline, and still a part of the fleet.
    pub fn is_away(&self, host: &AgentId) -> bool {
        let agent = self.state.agent(host);
        agent.is_some_and(|agent| agent.revoked.is_none() && !agent.is_online())
    }

    fn unread_for(&self, ms: u64, is_grave: bool) -> impl Iterator<Item = &'a AgentId> {
        let has_high = |unread: &Unread<'_>| unread.signals.iter().any(|signal| signal.level == Level::High);
        let due = self.unread.iter().filter(move |(host, unread)| {
            // A host that is meant to come and go often leaves before a weak signal is traced.
            let has_left_as_planned =
                self.is_away(host) && self.state.agent(host).is_some_and(|agent| agent.may_retire());
            has_high(unread) == is_grave
                && unread.since.plus_ms(ms) <= self.now
                && (is_grave || !has_left_as_planned)
        });
        due.map(|(host, _)| *host)
    }

    fn queued_for(&self, obstacle: Obstacle, ms: u64) -> impl Iterator<Item = &'a AgentId> {
        let due = self
            .queued
            .iter()
            .filter(move |one| one.obstacle == obstacle && one.since.plus_ms(ms) <= self.now);
        due.map(|one| one.host)
    }

    /// The hosts whose signals have waited this long for their turn, and those of notices that have missed their deadline.
    fn waiting_for_cordon(&self, ms: u64) -> impl Iterator<Item = &'a AgentId> {
        let notices = self.state.notices().all();
        let overdue = notices.filter(|notice| deadline(notice).is_some_and(|at| at <= self.now));
        self.queued_for(Obstacle::Turn, ms)
            .chain(overdue.map(|notice| &notice.host))
    }
}

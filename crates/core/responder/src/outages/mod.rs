//! Tells a contact once when Cordon is blind or behind, and once when that has ended.
//!
//! `causes` finds the hosts that each kind of outage concerns, and `text` has the words. A message is sent first and
//! recorded afterwards, so a change of leader can repeat it, but not lose it.

mod causes;
mod text;

use std::collections::{BTreeMap, BTreeSet};

use engine::command::notices::{NoticeCommand, OutageKind, OutageNews};
use engine::id::AgentId;
use engine::level::RESPONDER_LEVEL;
use sha2::{Digest as _, Sha256};

use self::causes::Survey;
use crate::Step;
use crate::agenda::{Job, Progress, Topic};

/// In the order of their urgency.
const KINDS: [OutageKind; 6] = [
    OutageKind::GraveUnread,
    OutageKind::Unread,
    OutageKind::Behind,
    OutageKind::Flooded,
    OutageKind::Vanished,
    OutageKind::Copied,
];
const MINUTE_MS: u64 = 60_000;
/// A message waits this long, so that hosts which fail together share it.
const GATHER_MS: u64 = 20_000;
/// The pause after no contact has taken a message.
const RETRY_MS: u64 = 30_000;
/// The names of the hosts of one message must fit into an entry of the log.
const HOSTS_BYTES_MAX: usize = 700 << 10;

/// A message to one contact.
#[derive(Clone, Debug)]
pub struct Message {
    pub news: OutageNews,
    pub to: String,
    /// The same for all tries, also by other leaders.
    pub key: String,
    /// Whether it is worth waking somebody.
    pub is_urgent: bool,
    pub text: String,
}

#[derive(Debug, Default)]
pub(crate) struct Outages {
    by_kind: BTreeMap<OutageKind, Announcer>,
    last_number: u64,
}

/// What this leader is about to say of one kind of outage.
#[derive(Debug, Default)]
struct Announcer {
    /// Since when it has seen the beginning or the end for each host, by the monotonic clock.
    begun_ms: BTreeMap<AgentId, u64>,
    ended_ms: BTreeMap<AgentId, u64>,
    delivery: Option<Delivery>,
    paused_until_ms: u64,
}

#[derive(Debug)]
struct Delivery {
    news: OutageNews,
    /// One for each contact that was not tried yet, with the number of its job. Empty: it only needs its record.
    tries: Vec<(u64, Message)>,
}

/// How long things must last before they are worth a message.
struct Pace {
    begin_ms: u64,
    end_ms: u64,
    /// Between two messages.
    pause_ms: u64,
}

impl Pace {
    fn of(kind: OutageKind) -> Pace {
        let (begin_ms, end_ms, pause_ms) = match kind {
            OutageKind::GraveUnread => (GATHER_MS, GATHER_MS, MINUTE_MS),
            OutageKind::Unread | OutageKind::Vanished | OutageKind::Copied => {
                (GATHER_MS, GATHER_MS, 5 * MINUTE_MS)
            }
            OutageKind::Behind => (MINUTE_MS, 5 * MINUTE_MS, 5 * MINUTE_MS),
            OutageKind::Flooded => (GATHER_MS, 60 * MINUTE_MS, 30 * MINUTE_MS),
        };
        Pace {
            begin_ms,
            end_ms,
            pause_ms,
        }
    }
}

impl Outages {
    pub fn step(&mut self, step: &mut Step<'_>) {
        if !step.is_survey || step.state.feature_level() < RESPONDER_LEVEL {
            return;
        }
        let survey = Survey::new(step.state, step.now);
        for kind in KINDS {
            let announcer = self.by_kind.entry(kind).or_default();
            if announcer.delivery.is_none()
                && let Some(news) = announcer.due_news(step, &survey, kind)
            {
                announcer.delivery = delivery_of(step, &survey, news, &mut self.last_number);
            }
            announcer.deliver(step);
        }
    }
}

impl Announcer {
    fn due_news(&mut self, step: &Step<'_>, survey: &Survey<'_>, kind: OutageKind) -> Option<OutageNews> {
        let (told, pace, now_ms) = (
            step.state.notices().outage(kind),
            Pace::of(kind),
            step.monotonic_ms,
        );
        keep_times(&mut self.begun_ms, survey.begun(kind, &told), now_ms);
        keep_times(&mut self.ended_ms, survey.ended(kind, &told), now_ms);
        let is_too_soon = told
            .announced_at
            .is_some_and(|at| at.plus_ms(pace.pause_ms) > step.now);
        if is_too_soon || now_ms < self.paused_until_ms {
            return None;
        }
        let is_due =
            |times: &BTreeMap<_, u64>, wait_ms| times.values().any(|since_ms| since_ms + wait_ms <= now_ms);
        let (has_ended, hosts) = if is_due(&self.begun_ms, pace.begin_ms) {
            (false, Vec::from_iter(self.begun_ms.keys()))
        } else if is_due(&self.ended_ms, pace.end_ms) {
            let settled = self
                .ended_ms
                .iter()
                .filter(|(_, since_ms)| *since_ms + pace.end_ms <= now_ms + GATHER_MS);
            (true, settled.map(|(host, _)| host).collect())
        } else {
            return None;
        };
        let mut bytes = 0;
        let fitting = hosts.into_iter().take_while(|host| {
            bytes += host.as_str().len() + 2;
            bytes <= HOSTS_BYTES_MAX
        });
        Some(OutageNews {
            kind,
            number: told.messages,
            has_ended,
            hosts: fitting.cloned().collect(),
        })
    }

    fn deliver(&mut self, step: &mut Step<'_>) {
        let Some(Delivery { news, tries }) = &mut self.delivery else {
            return;
        };
        while let Some((number, message)) = tries.first() {
            match step
                .agenda
                .ensure(Topic::Message(*number), 0, || Job::Tell(message.clone()))
            {
                Progress::Pending => return,
                Progress::Done { .. } => tries.clear(),
                Progress::GivenUp(_) if tries.len() > 1 => drop(tries.remove(0)),
                Progress::GivenUp(_) => {
                    (self.delivery, self.paused_until_ms) = (None, step.monotonic_ms + RETRY_MS);
                    return;
                }
            }
        }
        if step.state.notices().outage(news.kind).messages == news.number {
            let command = NoticeCommand::Announced(news.clone());
            step.agenda.propose(Topic::Outage(news.kind), command.into());
        } else {
            self.delivery = None;
        }
    }
}

/// Leaves exactly these hosts in `times`. Those that were there keep their times.
fn keep_times(times: &mut BTreeMap<AgentId, u64>, hosts: BTreeSet<&AgentId>, now_ms: u64) {
    times.retain(|host, _| hosts.contains(host));
    for host in hosts {
        if !times.contains_key(host) {
            times.insert(host.clone(), now_ms);
        }
    }
}

/// None: there is nobody to tell, which `cordon status` names as a gap.
fn delivery_of(
    step: &Step<'_>,
    survey: &Survey<'_>,
    news: OutageNews,
    last_number: &mut u64,
) -> Option<Delivery> {
    let Some(text) = text::of(survey, &news) else {
        let tries = Vec::new();
        return Some(Delivery { news, tries });
    };
    let mut contacts = step.state.triage().settings.contacts.clone();
    if contacts.is_empty() {
        contacts = step.surroundings.approvers();
    }
    let is_urgent = news.kind == OutageKind::GraveUnread && !news.has_ended;
    if !is_urgent {
        // A pager gets it only if the team has nothing else that works.
        contacts.sort_by_key(|to| !step.surroundings.is_read_in_peace(to));
    }
    // Another leader may find further hosts, and its message must then not pass for a repeat.
    let digest = Sha256::digest(format!("{:?}/{}/{:?}", news.kind, news.has_ended, news.hosts));
    let key = format!(
        "outage-{}-{:x}",
        news.number,
        u64::from_be_bytes(std::array::from_fn(|at| digest[at]))
    );
    let tries = Vec::from_iter(contacts.into_iter().map(|to| {
        *last_number += 1;
        let message = Message {
            news: news.clone(),
            to,
            key: key.clone(),
            is_urgent,
            text: text.clone(),
        };
        (*last_number, message)
    }));
    (!tries.is_empty()).then_some(Delivery { news, tries })
}

//! What the hosts have answered, and what they must still be asked.
//!
//! Whoever reads rows first says which it needs. If no answer covers them, that becomes a question of the next round,
//! and the conclusions of this round are thrown away.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};

use catalogue::table::timeline::{Columns, EventKind, Record};
use catalogue::trace::Question;
use jiff::Timestamp;

use crate::host::Host;
use crate::{DAY, Lead, MINUTE};

/// A host's place in [`Fleet::hosts`].
pub(crate) type HostId = usize;

/// The most hosts that are asked for more than a search.
pub(crate) const EXAMINED_MAX: usize = 50;
/// The most questions to one host, and to all hosts in one round.
const QUESTIONS_OF_HOST_MAX: usize = 40;
const QUESTIONS_MAX: usize = 60;
/// The most addresses, names and keys that all hosts are searched for.
const TERMS_MAX: usize = 200;

/// What a host is asked for.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Topic {
    /// Everything of which a host has little, over the whole time of the trace.
    Past,
    /// The files, and the rows of which `Past` leaves out repeats.
    Files,
    /// Everything of which a host can have very much.
    Details,
    /// The programs and connections of one login session.
    Session(String),
    /// One file.
    Path(String),
    /// The files and the secrets of one container.
    Container(String),
}

/// What came of one question to one host.
#[derive(Clone)]
pub struct Answer {
    pub question: Question,
    /// The error's code, if the host has not answered.
    pub rows: Result<Vec<Record>, String>,
    /// The place and the code of each thing that it could not read.
    pub gaps: Vec<(String, String)>,
    /// When the cluster asked, and when it had the answer.
    pub period_ms: Option<(i64, i64)>,
}

/// A file in which the latest check of its host has found a sign of an intruder.
#[derive(Clone, Debug)]
pub struct Finding {
    pub host: String,
    pub path: String,
    /// Whether its severity is high.
    pub is_high: bool,
}

/// A file that one of Cordon's own measures has removed, changed or put back.
#[derive(Clone, Debug)]
pub struct Removal {
    pub host: String,
    pub path: String,
    /// When the measure's task began and ended, by the cluster's clock.
    pub period_ms: (i64, i64),
}

/// The hosts that a trace may ask, with their answers so far.
pub struct Fleet {
    pub(crate) hosts: Vec<Host>,
    pub(crate) since_ms: i64,
    pub(crate) now_ms: i64,
    /// The time of the first alert, or else `now_ms`.
    pub(crate) alerted_ms: i64,
    /// The addresses that the alerts name.
    pub(crate) suspects: BTreeSet<String>,
    /// The ids of the steps that people have marked as innocent.
    pub innocent: BTreeSet<String>,
    pub findings: Vec<Finding>,
    pub removals: Vec<Removal>,
    by_id: BTreeMap<String, HostId>,
    /// None: several hosts claim the address.
    by_address: BTreeMap<String, Option<HostId>>,
    /// The hosts that have rows. In a large fleet these are few.
    pub(crate) answering: Vec<HostId>,
    searched: BTreeSet<String>,
    needs: RefCell<BTreeSet<(HostId, Topic, i64, i64)>>,
    terms: RefCell<BTreeSet<String>>,
    /// The limits that were reached, in words.
    pub(crate) limits: RefCell<BTreeSet<String>>,
}

impl Fleet {
    /// The trace looks at the time from `since_ms` to `now_ms`. Both must be the same in each round.
    pub fn new(since_ms: i64, now_ms: i64) -> Fleet {
        Fleet {
            hosts: Vec::new(),
            since_ms,
            now_ms,
            alerted_ms: now_ms,
            suspects: BTreeSet::new(),
            innocent: BTreeSet::new(),
            findings: Vec::new(),
            removals: Vec::new(),
            by_id: BTreeMap::new(),
            by_address: BTreeMap::new(),
            answering: Vec::new(),
            searched: BTreeSet::new(),
            needs: RefCell::default(),
            terms: RefCell::default(),
            limits: RefCell::default(),
        }
    }

    pub fn add_host(&mut self, id: &str, addresses: impl IntoIterator<Item = String>) {
        self.by_id.insert(id.to_owned(), self.hosts.len());
        let mut host = Host::default();
        (host.id, host.addresses) = (id.to_owned(), addresses.into_iter().collect());
        self.hosts.push(host);
    }

    /// Takes the answers in the order of their questions. That of an unknown host is ignored.
    pub fn add_answer(&mut self, host: &str, answer: Answer) {
        let Some(host) = self.by_id.get(host).map(|id| &mut self.hosts[*id]) else {
            return;
        };
        let is_search = answer.question.host.is_none();
        if is_search {
            self.searched.extend(
                answer
                    .question
                    .equals
                    .get("mentions")
                    .into_iter()
                    .flatten()
                    .cloned(),
            );
        } else {
            host.asked.push(answer.question);
        }
        host.gaps.extend(answer.gaps);
        let rows = answer.rows.unwrap_or_else(|code| {
            host.failure.get_or_insert(code);
            Vec::new()
        });
        let mut rows: Vec<_> = rows.into_iter().map(Columns::from).collect();
        // A host chooses these numbers, and no sum of them may overflow.
        let is_sane = |time_ms: &i64| (0..100 * self.now_ms).contains(time_ms);
        rows.retain(|row| is_sane(&row.time_ms) && row.ended_ms.iter().all(is_sane));
        if let Some((clock, period_ms)) = rows
            .iter()
            .find(|row| row.kind == EventKind::Clock)
            .zip(answer.period_ms)
        {
            host.set_clock(clock, period_ms);
        }
        // The lines of a history only make sense together, so those of one answer count.
        if !is_search && rows.iter().any(|row| row.kind == EventKind::History) {
            host.rows.retain(|row| row.kind != EventKind::History);
        } else if !host.asked.is_empty() {
            rows.retain(|row| row.kind != EventKind::History);
        }
        host.rows.extend(rows);
    }

    pub(crate) fn prepare(&mut self, leads: &[Lead]) {
        self.alerted_ms = leads
            .iter()
            .filter_map(|lead| lead.time_ms)
            .min()
            .unwrap_or(self.now_ms);
        self.suspects = leads.iter().flat_map(|lead| lead.addresses.clone()).collect();
        self.answering = (0..self.hosts.len())
            .filter(|id| !self.hosts[*id].rows.is_empty())
            .collect();
        // A disk does not say which addresses its host had, but the files `/etc/hosts` may.
        let listed = (self.answering.iter().flat_map(|id| &self.hosts[*id].rows))
            .filter(|row| row.kind == EventKind::Address);
        let listed = BTreeSet::from_iter(
            listed.filter_map(|row| Some((row.text.clone(), row.remote_address.clone()?))),
        );
        for (id, host) in self.hosts.iter_mut().enumerate() {
            if host.addresses.is_empty() {
                let own = listed.iter().filter(|(name, _)| host.is_named(name));
                host.addresses = own.map(|(_, address)| address.clone()).collect();
            }
            for address in &host.addresses {
                let claimed = self.by_address.entry(address.clone());
                claimed.and_modify(|owner| *owner = None).or_insert(Some(id));
            }
            host.prepare();
        }
        self.restore_erased_logins();
        self.mark_innocent_rows();
    }

    pub(crate) fn with_id(&self, id: &str) -> Option<HostId> {
        self.by_id.get(id).copied()
    }

    /// The host that has this address, as `seen_by` sees it.
    pub(crate) fn with_address(&self, address: &str, seen_by: HostId) -> Option<HostId> {
        let is_own =
            matches!(address, "127.0.0.1" | "::1") || self.hosts[seen_by].addresses.contains(address);
        if is_own {
            Some(seen_by)
        } else {
            *self.by_address.get(address)?
        }
    }

    pub(crate) fn has_address(&self, address: &str) -> bool {
        self.by_address.contains_key(address)
    }

    /// Whether a word in a command on `seen_by` means the host `meant`.
    pub(crate) fn means(&self, word: &str, meant: HostId, seen_by: HostId) -> bool {
        let is_alias = |row: &Columns| {
            row.text == word
                && row
                    .remote_address
                    .iter()
                    .any(|one| self.hosts[meant].is_named(one))
        };
        self.hosts[meant].is_named(word)
            || self.hosts[seen_by]
                .all(EventKind::Address)
                .any(|(_, row)| is_alias(row))
    }

    /// The rows of one kind on all hosts.
    pub(crate) fn everywhere(
        &self,
        kind: EventKind,
    ) -> impl Iterator<Item = (HostId, usize, &Columns)> + Clone {
        (self.answering.iter())
            .flat_map(move |host| self.hosts[*host].all(kind).map(|(id, row)| (*host, id, row)))
    }

    /// The host, whose past is needed.
    pub(crate) fn examine(&self, host: HostId) -> &Host {
        self.need(host, Topic::Past, self.since_ms, self.now_ms);
        &self.hosts[host]
    }

    /// Says that the rows about a topic and a time are needed.
    pub(crate) fn need(&self, host: HostId, topic: Topic, from_ms: i64, to_ms: i64) {
        let (from_ms, to_ms) = (from_ms.max(self.since_ms), to_ms.min(self.now_ms));
        if from_ms <= to_ms {
            self.needs.borrow_mut().insert((host, topic, from_ms, to_ms));
        }
    }

    /// Says that the rows of all hosts that mention this are needed.
    pub(crate) fn search(&self, term: &str) {
        if !self.searched.contains(term) {
            self.terms.borrow_mut().insert(term.to_owned());
        }
    }

    /// The questions to single hosts. Only if there are none, the question to all hosts, which costs far more.
    pub(crate) fn open_questions(&self) -> (Vec<Question>, Option<Question>) {
        let mut examined =
            BTreeSet::from_iter((0..self.hosts.len()).filter(|id| !self.hosts[*id].asked.is_empty()));
        let mut open: Vec<(HostId, Topic, i64, i64)> = Vec::new();
        for (id, topic, from_ms, to_ms) in self.needs.take() {
            let (host, wanted) = (&self.hosts[id], self.question(id, &topic, from_ms, to_ms));
            let covers = |asked: &Question| {
                asked.equals == wanted.equals
                    && (topic == Topic::Past
                        || (time(&asked.changed_since) <= time(&wanted.changed_since)
                            && time(&asked.changed_before) >= time(&wanted.changed_before)))
            };
            if host.failure.is_some() || host.asked.iter().any(covers) {
                continue;
            }
            if host.asked.len() >= QUESTIONS_OF_HOST_MAX {
                self.reach_limit(format!("{} was asked {QUESTIONS_OF_HOST_MAX} times", host.id));
            } else if examined.len() >= EXAMINED_MAX && !examined.contains(&id) {
                self.reach_limit(format!("{EXAMINED_MAX} hosts were examined"));
            } else {
                examined.insert(id);
                // A walk over the disks costs the same for any time, so near times share a question.
                let margin_ms = if topic == Topic::Details {
                    MINUTE
                } else {
                    10 * MINUTE
                };
                match open
                    .last_mut()
                    .filter(|last| (last.0, &last.1) == (id, &topic) && from_ms <= last.3 + 6 * margin_ms)
                {
                    Some(last) => last.3 = last.3.max(to_ms + margin_ms),
                    None => open.push((id, topic, from_ms - margin_ms, to_ms + margin_ms)),
                }
            }
        }
        let questions = open.iter().take(QUESTIONS_MAX);
        let questions = Vec::from_iter(
            questions.map(|(id, topic, from_ms, to_ms)| self.question(*id, topic, *from_ms, *to_ms)),
        );
        let (mut terms, room) = (
            Vec::from_iter(self.terms.take()),
            TERMS_MAX.saturating_sub(self.searched.len()),
        );
        if terms.len() > room {
            terms.truncate(room);
            self.reach_limit(format!("{TERMS_MAX} addresses and keys were searched for"));
        }
        let search = (questions.is_empty() && !terms.is_empty() && !self.hosts.is_empty()).then(|| {
            let kinds = [
                EventKind::AuthorizedKey,
                EventKind::Connection,
                EventKind::FailedLogin,
                EventKind::History,
                EventKind::Job,
                EventKind::Login,
                EventKind::Process,
                EventKind::Request,
                EventKind::Sudo,
            ];
            Question {
                host: None,
                changed_since: moment(self.since_ms),
                changed_before: moment(self.now_ms + DAY),
                equals: BTreeMap::from([("kind".to_owned(), texts(&kinds)), ("mentions".to_owned(), terms)]),
            }
        });
        (questions, search)
    }

    pub(crate) fn reach_limit(&self, what: String) {
        self.limits.borrow_mut().insert(what);
    }

    fn question(&self, id: HostId, topic: &Topic, from_ms: i64, to_ms: i64) -> Question {
        let (kinds, more): (&[EventKind], _) = match topic {
            Topic::Past => (
                &[
                    EventKind::Account,
                    EventKind::Address,
                    EventKind::AuthorizedKey,
                    EventKind::Boot,
                    EventKind::Clock,
                    EventKind::History,
                    EventKind::Job,
                    EventKind::LogCleared,
                    EventKind::Login,
                    EventKind::Package,
                    EventKind::Process,
                    EventKind::Service,
                    EventKind::Source,
                    EventKind::Su,
                    EventKind::Sudo,
                ],
                None,
            ),
            Topic::Files => (
                &[
                    EventKind::FileChanged,
                    EventKind::FileCreated,
                    EventKind::Job,
                    EventKind::Login,
                    EventKind::SecretFile,
                    EventKind::Service,
                    EventKind::Sudo,
                ],
                None,
            ),
            Topic::Details => (
                &[
                    EventKind::Command,
                    EventKind::Connection,
                    EventKind::FailedLogin,
                    EventKind::Job,
                    EventKind::Login,
                    EventKind::Request,
                    EventKind::Sudo,
                ],
                None,
            ),
            Topic::Session(number) => (
                &[EventKind::Command, EventKind::Connection],
                Some(("session", number)),
            ),
            Topic::Path(path) => (
                &[EventKind::Command, EventKind::FileChanged, EventKind::FileCreated],
                Some(("path", path)),
            ),
            Topic::Container(name) => (
                &[
                    EventKind::FileChanged,
                    EventKind::FileCreated,
                    EventKind::SecretFile,
                ],
                Some(("container_name", name)),
            ),
        };
        let more = more.map(|(column, value)| (column.to_owned(), vec![value.clone()]));
        let host = &self.hosts[id];
        // The first answer tells how far the host's clock is off.
        let to_ms = if *topic == Topic::Past {
            to_ms + 366 * DAY
        } else {
            to_ms
        };
        Question {
            host: Some(host.id.clone()),
            changed_since: moment(from_ms + host.clock_offset_ms),
            changed_before: moment(to_ms + host.clock_offset_ms),
            equals: [("kind".to_owned(), texts(kinds))]
                .into_iter()
                .chain(more)
                .collect(),
        }
    }
}

fn time(text: &str) -> Option<Timestamp> {
    text.parse().ok()
}

fn texts(kinds: &[EventKind]) -> Vec<String> {
    kinds.iter().map(ToString::to_string).collect()
}

/// In RFC 3339. All such texts have the same length, so they sort as their times do.
pub(crate) fn moment(time_ms: i64) -> String {
    format!(
        "{:.3}",
        Timestamp::from_millisecond(time_ms.max(0)).unwrap_or(Timestamp::UNIX_EPOCH)
    )
}

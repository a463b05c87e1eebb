//! The first stage: the rows of all hosts, once each and on one clock, with what can be said about each by itself.
//!
//! | module | question |
//! |---|---|
//! | `host` | What has one host answered? |
//! | `record` | Which rows of the recorder, the logs and the disks are one event? |
//! | `fact` | What does one row say? |
//! | `shell`, `files` | What does a command line do, and what is a file for? |
//! | `signs` | Does a row speak for an intruder? |
//! | `habits` | Has the same happened before? |
//! | `containers` | Is it a part of a container's start? |

mod containers;
mod fact;
pub mod files;
mod habits;
mod host;
mod record;
pub mod shell;
mod signs;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use catalogue::table::timeline::{EventKind, Record};
use catalogue::trace::Cover;
use values::AddressKind;

pub use self::fact::{Fact, step_id};
pub use self::habits::Familiarity;
pub use self::host::{Host, HostId, Log};
pub use self::signs::{Harm, Sign};
use crate::{DAY, Fleet, Lead, SECOND};

/// The kinds of rows that say when a file was written.
pub const WRITES: [EventKind; 2] = [EventKind::FileChanged, EventKind::FileCreated];
/// The period that has every time.
pub const ALWAYS: RangeInclusive<i64> = i64::MIN..=i64::MAX;

pub struct Facts {
    /// In the order of their names.
    pub hosts: Vec<Host>,
    /// The oldest first. A fact's `id` is its place here.
    pub all: Vec<Fact>,
    pub since_ms: i64,
    pub now_ms: i64,
    /// The time of the first alert, or else `now_ms`.
    pub alerted_ms: i64,
    /// The addresses that the alerts name.
    pub alerted_addresses: BTreeSet<String>,
    /// Whether any lead is a signal. Most signals are innocent, unlike alerts.
    pub has_signals: bool,
    /// What all hosts were searched for.
    pub searched: BTreeSet<String>,
    /// The ids of the steps that people have marked as innocent.
    pub innocent: BTreeSet<String>,
    /// See [`Fleet::precedents`].
    pub precedents: Vec<(u64, Cover)>,
    /// See [`Fleet::is_judged_by_authority`].
    pub is_judged_by_authority: bool,
    /// See [`Fleet::is_disowned`].
    pub is_disowned: bool,
    /// None: several hosts claim the address.
    by_address: BTreeMap<String, Option<HostId>>,
    by_kind: BTreeMap<EventKind, BTreeMap<HostId, Vec<usize>>>,
    by_mention: BTreeMap<String, Vec<usize>>,
}

impl Facts {
    pub fn new(fleet: Fleet, leads: &[Lead]) -> Facts {
        let mut facts = Facts {
            hosts: Vec::new(),
            all: Vec::new(),
            since_ms: fleet.since_ms,
            now_ms: fleet.now_ms,
            alerted_ms: leads
                .iter()
                .filter_map(|lead| lead.time_ms)
                .min()
                .unwrap_or(fleet.now_ms),
            alerted_addresses: leads.iter().flat_map(|lead| lead.addresses.clone()).collect(),
            has_signals: leads.iter().any(|lead| lead.is_signal),
            searched: BTreeSet::new(),
            innocent: fleet.innocent,
            precedents: fleet.precedents,
            is_judged_by_authority: fleet.is_judged_by_authority,
            is_disowned: fleet.is_disowned,
            by_address: BTreeMap::new(),
            by_kind: BTreeMap::new(),
            by_mention: BTreeMap::new(),
        };
        let mut rows = Vec::new();
        let named_files = BTreeSet::from_iter(leads.iter().flat_map(Lead::paths));
        for (name, (addresses, answers)) in fleet.hosts {
            let searches = answers.iter().filter(|answer| answer.question.host.is_none());
            facts.searched.extend(
                searches
                    .filter_map(|answer| answer.question.equals.get("mentions"))
                    .flatten()
                    .cloned(),
            );
            let (mut host, own) = Host::read(name, addresses, answers, fleet.now_ms, &named_files);
            host.closed_ms = fleet.closed_ms.get(&host.name).copied();
            rows.extend(own.into_iter().map(|row| (facts.hosts.len(), row)));
            facts.hosts.push(host);
        }
        for finding in fleet.findings {
            if let Some(host) = facts.host_named(&finding.host) {
                *facts.hosts[host].findings.entry(finding.path).or_default() |= finding.is_high;
            }
        }
        for removal in fleet.removals {
            if let Some(host) = facts.host_named(&removal.host) {
                facts.hosts[host].removals.push(removal);
            }
        }
        rows.retain(|(host, row)| !facts.hosts[*host].is_own_measure(row));
        facts.index(rows);
        facts.assign_addresses();
        facts.mark_innocent();
        habits::note(&mut facts);
        signs::note(&mut facts);
        signs::note_tampering(&mut facts, leads);
        habits::note_recorded(&mut facts);
        containers::note_starts(&mut facts, leads);
        facts
    }

    pub fn host_named(&self, name: &str) -> Option<HostId> {
        self.hosts
            .binary_search_by(|host| host.name.as_str().cmp(name))
            .ok()
    }

    /// The host of the fleet that a login or a request came from, or that a connection went to.
    pub fn source_of(&self, fact: &Fact) -> Option<HostId> {
        self.host_at(fact.host, fact.peer.as_deref()?)
    }

    /// The host of the fleet that has an address, as seen from the host `from`.
    pub fn host_at(&self, from: HostId, address: &str) -> Option<HostId> {
        let is_own = matches!(address, "127.0.0.1" | "::1") || self.hosts[from].addresses.contains(address);
        if is_own {
            Some(from)
        } else {
            *self.by_address.get(address)?
        }
    }

    /// The row that says that the file of a fact holds a credential.
    pub fn secret_of(&self, fact: &Fact) -> Option<&Fact> {
        let is_read_at_each_login = files::lists_accounts(&fact.text) || files::is_host_key(&fact.text);
        self.on(fact.host, EventKind::SecretFile, ALWAYS)
            .find(|secret| !is_read_at_each_login && secret.event.path() == fact.host_path())
    }

    /// The further hosts whose addresses a lead names. An attack on one host may come from another.
    pub fn other_hosts(&self, lead: &Lead) -> impl Iterator<Item = HostId> {
        let named = lead
            .addresses
            .iter()
            .filter_map(|address| *self.by_address.get(address)?);
        named.filter(|host| lead.host.as_ref() != Some(&self.hosts[*host].name))
    }

    /// Whether a word is an address of the internet that no host of the fleet has.
    pub fn is_outside(&self, word: &str) -> bool {
        AddressKind::of_text(word).is_some_and(AddressKind::is_public) && !self.by_address.contains_key(word)
    }

    /// Whether a fact mentions a host, by its name, its address or a name from `/etc/hosts`.
    pub fn names_host(&self, fact: &Fact, host: HostId) -> bool {
        let host = &self.hosts[host];
        fact.mentions.iter().any(|word| {
            host.is_named(word)
                || self.hosts[fact.host]
                    .aliases
                    .get(word)
                    .is_some_and(|address| host.addresses.contains(address))
        })
    }

    /// The facts of one kind on one host, the oldest first.
    pub fn on(
        &self,
        host: HostId,
        kind: EventKind,
        period: RangeInclusive<i64>,
    ) -> impl DoubleEndedIterator<Item = &Fact> + Clone + use<'_> {
        let ids = self
            .by_kind
            .get(&kind)
            .and_then(|hosts| hosts.get(&host))
            .map_or(&[][..], Vec::as_slice);
        let ids = &ids[..ids.partition_point(|id| self.all[*id].time_ms <= *period.end())];
        let ids = &ids[ids.partition_point(|id| self.all[*id].time_ms < *period.start())..];
        ids.iter().map(|id| &self.all[*id])
    }

    /// As [`Facts::on`], for several kinds. Lines of a history that have no time are left out.
    pub fn timed(&self, host: HostId, kinds: &[EventKind], period: RangeInclusive<i64>) -> Vec<&Fact> {
        let found = kinds.iter().flat_map(|kind| self.on(host, *kind, period.clone()));
        let mut found = Vec::from_iter(found.filter(|fact| !fact.is_untimed()));
        found.sort();
        found
    }

    /// The facts of one kind on all hosts, host by host.
    pub fn everywhere(&self, kind: EventKind) -> impl Iterator<Item = &Fact> + Clone {
        self.by_kind
            .get(&kind)
            .into_iter()
            .flat_map(BTreeMap::values)
            .flatten()
            .map(|id| &self.all[*id])
    }

    /// The facts that name an address, a key, a host or a script, the oldest first.
    pub fn mentioning(&self, term: &str) -> impl DoubleEndedIterator<Item = &Fact> + Clone + use<'_> {
        self.by_mention
            .get(term)
            .into_iter()
            .flatten()
            .map(|id| &self.all[*id])
    }

    /// The logins that lasted at this time, the latest first.
    pub fn logins_at(&self, host: HostId, time_ms: i64) -> impl Iterator<Item = &Fact> + Clone {
        let earliest_ms = time_ms - self.hosts[host].longest_login_ms - SECOND;
        self.on(host, EventKind::Login, earliest_ms..=time_ms + SECOND)
            .rev()
            .filter(move |login| time_ms <= login.until_ms + SECOND)
    }

    /// When the host last started before a fact. Ids of processes and sessions count only since then.
    pub fn boot_ms(&self, fact: &Fact) -> i64 {
        self.on(fact.host, EventKind::Boot, i64::MIN..=fact.time_ms)
            .next_back()
            .map_or(i64::MIN, |boot| boot.time_ms)
    }

    fn index(&mut self, mut rows: Vec<(HostId, Record)>) {
        rows.sort_by_cached_key(|(_, row)| {
            (
                row.time_ms,
                row.recorded.is_some() && row.kind() != EventKind::Command,
                row.line,
                row.pid,
            )
        });
        let processes = rows.iter().filter(|(_, row)| row.kind() == EventKind::Process);
        let running = BTreeSet::from_iter(processes.map(|(host, row)| (*host, row.pid)));
        for (id, (host, row)) in rows.into_iter().enumerate() {
            let mut fact = Fact::new(id, host, row);
            fact.is_unconfirmed = self.hosts[host].is_unconfirmed(&fact);
            fact.until_ms = match (fact.kind, fact.event.ended_ms()) {
                (_, Some(ended_ms)) => ended_ms,
                (EventKind::Login | EventKind::Process, _) if running.contains(&(host, fact.pid)) => {
                    self.now_ms
                }
                // The record of its end may be lost, and then it must not seem to be there for weeks.
                (EventKind::Login, _) => self.now_ms.min(fact.time_ms + DAY),
                _ => fact.time_ms,
            }
            .max(fact.time_ms);
            if fact.kind == EventKind::Login {
                let longest_ms = &mut self.hosts[host].longest_login_ms;
                *longest_ms = (fact.until_ms - fact.time_ms).max(*longest_ms);
            }
            self.by_kind
                .entry(fact.kind)
                .or_default()
                .entry(host)
                .or_default()
                .push(id);
            for term in &fact.mentions {
                self.by_mention.entry(term.clone()).or_default().push(id);
            }
            self.all.push(fact);
        }
    }

    fn assign_addresses(&mut self) {
        // A disk does not say which addresses its host had, but the files `/etc/hosts` may.
        let listed = BTreeSet::from_iter(self.hosts.iter().flat_map(|host| host.aliases.clone()));
        for (id, host) in self.hosts.iter_mut().enumerate() {
            if host.addresses.is_empty() {
                let own = listed.iter().filter(|(name, _)| host.is_named(name));
                host.addresses = own.map(|(_, address)| address.clone()).collect();
            }
            for address in &host.addresses {
                self.by_address
                    .entry(address.clone())
                    .and_modify(|owner| *owner = None)
                    .or_insert(Some(id));
            }
        }
    }

    /// One step stands for all runs of a job, and a client's first request stands for that client.
    fn mark_innocent(&mut self) {
        let mut covered = Vec::new();
        for marked in self.all.iter().filter(|fact| {
            !self.innocent.is_empty() && self.innocent.contains(&fact.step_id(&self.hosts[fact.host]))
        }) {
            let alike = self
                .on(marked.host, marked.kind, ALWAYS)
                .filter(|other| (&other.user, &other.peer) == (&marked.user, &marked.peer));
            let is_first = alike.clone().next() == Some(marked);
            let alike = alike.filter(|other| match marked.kind {
                EventKind::Incoming | EventKind::Request => is_first || other.text == marked.text,
                EventKind::Job | EventKind::Service => other.text == marked.text,
                _ => *other == marked,
            });
            covered.extend(alike.map(|fact| fact.id));
        }
        for id in covered {
            self.all[id].is_marked_innocent = true;
        }
    }
}

//! Walks forward from the actors that are known to be the intruder. Whatever they have planted or taken starts a new search.

use std::collections::{BTreeMap, BTreeSet};

use catalogue::table::timeline::{Columns, EventKind};
use catalogue::trace::Certainty::{self, Inferred, Recorded};
use catalogue::trace::Exposure;

use crate::MINUTE;
use crate::actors::{Actor, Who};
use crate::classify::{is_code, is_odd_for_service, is_public};
use crate::fleet::{Fleet, HostId, Topic};
use crate::host::{mentions, names_file};
use crate::origin::{Chain, Origin};
use crate::signs::are_convincing;

/// The most sessions, jobs and clients of one intrusion.
const ACTORS_MAX: usize = 150;

/// All that one intruder has done.
#[derive(Clone, Default)]
pub(crate) struct Intrusion {
    /// Each with how sure it is that it belongs here.
    pub actors: BTreeMap<Actor, Certainty>,
    /// Each actor whose trail ends without an origin, with the host on which it ends.
    pub lost: BTreeMap<Actor, HostId>,
}

/// What leads from known actors to further ones.
#[derive(Default)]
struct Marks<'a> {
    /// Of the intruder, each with how sure that is.
    addresses: BTreeMap<&'a str, Certainty>,
    /// The fingerprints of the keys that the intruder has used, read or added.
    keys: BTreeSet<String>,
    /// The accounts that the intruder has created, changed or logged in to.
    accounts: BTreeSet<&'a str>,
}

impl<'a> Marks<'a> {
    fn add_addresses(&mut self, addresses: impl IntoIterator<Item = &'a str>, certainty: Certainty) {
        for address in addresses {
            let known = self.addresses.entry(address).or_insert(certainty);
            *known = certainty.max(*known);
        }
    }
}

impl Intrusion {
    pub fn add_actor(&mut self, actor: Actor, certainty: Certainty) {
        let known = self.actors.entry(actor).or_insert(certainty);
        *known = certainty.max(*known);
    }

    pub fn add(&mut self, chain: &Chain) {
        let mut weakest = Recorded;
        for (actor, link) in &chain.actors {
            weakest = weakest.min(*link);
            self.add_actor(actor.clone(), weakest);
        }
        self.lost
            .extend(chain.lost_on.map(|host| (chain.root().clone(), host)));
    }
}

impl Fleet {
    /// Adds all further actors of the same intruder, who is known to have `addresses`.
    pub(crate) fn spread(&self, intrusion: &mut Intrusion, addresses: &[String]) {
        intrusion.actors.retain(|actor, _| !self.is_innocent(actor));
        loop {
            let before = intrusion.actors.clone();
            before.keys().for_each(|actor| self.look_closer(actor));
            let marks = self.marks(intrusion, addresses);
            let mut found = self.returns(&marks);
            for (actor, certainty) in &before {
                let further = self
                    .hops(actor, intrusion)
                    .into_iter()
                    .chain(self.offspring(actor, &marks));
                found.extend(further.map(|(other, link)| (other, link.min(*certainty))));
                // An actor that behaves like an intruder needs no other proof.
                found.extend(are_convincing(&self.signs(actor)).then(|| (actor.clone(), Recorded)));
                // A later visit may show an earlier way in.
                let chain = self.chain(actor.clone(), *certainty);
                if !self.is_ordinary(&chain) {
                    intrusion.add(&chain);
                }
            }
            for (actor, certainty) in found {
                if intrusion.actors.len() >= ACTORS_MAX {
                    return self
                        .reach_limit(format!("{ACTORS_MAX} sessions, jobs and clients were followed"));
                }
                intrusion.add_actor(actor, certainty);
            }
            intrusion.actors.retain(|actor, _| !self.is_innocent(actor));
            if intrusion.actors == before {
                return;
            }
        }
    }

    /// When the first of the actors came.
    pub(crate) fn began_ms(&self, intrusion: &Intrusion) -> i64 {
        intrusion
            .actors
            .keys()
            .map(|actor| self.span(actor).0)
            .min()
            .unwrap_or(self.now_ms)
    }

    fn marks<'a>(&'a self, intrusion: &Intrusion, addresses: &'a [String]) -> Marks<'a> {
        let mut marks = Marks::default();
        for (actor, certainty) in &intrusion.actors {
            let host = &self.hosts[actor.host];
            match &actor.who {
                Who::Session(id) => {
                    let login = &host.rows[*id];
                    let address = login.remote_address.as_deref();
                    marks.add_addresses(address.filter(|_| !self.is_usual(actor.host, *id)), *certainty);
                    marks.accounts.extend(login.user.as_deref());
                }
                Who::Client(address) => {
                    let mut known = host
                        .all(EventKind::Request)
                        .filter_map(|(_, row)| row.remote_address.as_deref());
                    marks.add_addresses(known.find(|one| one == address && is_public(one)), *certainty);
                }
                Who::Job(_) | Who::Service(_) => {}
            }
            for row in self.deeds(actor).into_iter().map(|id| &host.rows[id]) {
                marks.add_addresses(mentions(row).filter(|word| is_public(word)), *certainty);
                marks.keys.extend(
                    mentions(row)
                        .filter(|word| word.starts_with("SHA256:"))
                        .map(str::to_owned),
                );
                marks
                    .accounts
                    .extend(row.target.as_deref().filter(|_| row.kind == EventKind::Account));
            }
            marks
                .keys
                .extend(self.planted_keys(actor).into_iter().map(|key| key.value));
        }
        let suspects = addresses.iter().map(String::as_str);
        marks.add_addresses(suspects.filter(|address| is_public(address)), Recorded);
        marks.addresses.retain(|address, _| !self.has_address(address));
        let exposed = self.credentials(intrusion).into_iter().filter(|one| {
            one.exposure != Exposure::Readable && (one.account.is_none() || one.certainty == Recorded)
        });
        marks.keys.extend(exposed.filter_map(|one| one.fingerprint));
        // A colleague at another desk is no reason to suspect everybody who shares their account.
        if !marks.addresses.keys().any(|address| is_public(address))
            && intrusion.actors.keys().all(|actor| self.signs(actor).is_empty())
        {
            (marks.keys, marks.accounts) = Default::default();
        }
        (marks.addresses.keys().copied())
            .chain(marks.keys.iter().map(String::as_str))
            .for_each(|term| self.search(term));
        marks
    }

    /// The other visits from outside: from the same address, or from a new one with what the intruder has.
    fn returns(&self, marks: &Marks<'_>) -> Vec<(Actor, Certainty)> {
        let certainty_of = |row: &Columns| marks.addresses.get(row.remote_address.as_deref()?).copied();
        let is_from_there = |row: &Columns| certainty_of(row).is_some();
        let mut found = Vec::new();
        for (host, id, login) in self
            .everywhere(EventKind::Login)
            .filter(|(.., login)| !self.is_of_fleet(login))
        {
            let has_key = login
                .fingerprint
                .as_ref()
                .is_some_and(|key| marks.keys.contains(key));
            let has_account = login
                .user
                .as_deref()
                .is_some_and(|user| marks.accounts.contains(user));
            if is_from_there(login) && has_account {
                // Only its commands tell a program's own login from the intruder's.
                self.examine(host);
            }
            if !(is_from_there(login) || has_key || has_account) || self.is_usual(host, id) {
                continue;
            }
            let actor = Actor {
                host,
                who: Who::Session(id),
            };
            // The owner of an account travels, and colleagues share an address inside the network.
            let is_outside = login.remote_address.as_deref().is_some_and(is_public);
            if let Some(certainty) = certainty_of(login).filter(|_| is_outside || has_key || has_account) {
                found.push((actor, certainty));
                continue;
            }
            let is_of_team = self.everywhere(EventKind::Login).any(|(host, id, other)| {
                other.remote_address == login.remote_address
                    && other.user != login.user
                    && self.is_habit(host, id)
            });
            self.look_closer(&actor);
            // The owner of a key has it too, and may have several computers.
            let signs = self.signs(&actor);
            if !is_of_team && (are_convincing(&signs) || (is_outside && (has_key || !signs.is_empty()))) {
                found.push((actor, Inferred));
            }
        }
        let clients = self
            .everywhere(EventKind::Request)
            .filter_map(|(host, id, request)| {
                let certainty = certainty_of(request)?;
                Some((self.actor_of(host, id)?.0, certainty))
            });
        found.extend(BTreeMap::from_iter(clients));
        found
    }

    /// The logins that an actor has made on other hosts.
    fn hops(&self, actor: &Actor, intrusion: &Intrusion) -> Vec<(Actor, Certainty)> {
        let host = &self.hosts[actor.host];
        let (from_ms, to_ms) = match (self.span(actor), &actor.who) {
            ((from_ms, _), Who::Service(_)) => (from_ms, self.now_ms),
            ((from_ms, to_ms), _) => (from_ms - MINUTE, to_ms + MINUTE),
        };
        host.addresses.iter().for_each(|address| self.search(address));
        // Behind NAT, the search for the address finds nothing.
        let deeds = self.deeds(actor);
        let words = BTreeSet::from_iter(deeds.iter().flat_map(|id| mentions(&host.rows[*id])));
        let named = (0..self.hosts.len()).filter(|other| {
            *other != actor.host && words.iter().any(|word| self.means(word, *other, actor.host))
        });
        let named = BTreeSet::from_iter(named);
        for other in &named {
            self.examine(*other);
        }
        let mut found = Vec::new();
        for (target, id, login) in self.everywhere(EventKind::Login) {
            let source = login
                .remote_address
                .as_deref()
                .and_then(|address| self.with_address(address, target));
            if source != Some(actor.host) && !(source.is_none() && named.contains(&target)) {
                continue;
            }
            // The search has left out most of a job's many logins, and one of them may be the intruder's.
            if login.count.is_some() && login.time_ms < from_ms {
                self.need(target, Topic::Details, from_ms, to_ms.min(from_ms + 60 * MINUTE));
            }
            let session = Actor {
                host: target,
                who: Who::Session(id),
            };
            if (from_ms..=to_ms).contains(&login.time_ms)
                && !intrusion.actors.contains_key(&session)
                && let Origin::Actor(origin, certainty) = self.origin_of_login(target, id)
                && intrusion.actors.contains_key(&origin)
            {
                found.push((session, certainty));
            }
        }
        found
    }

    /// The jobs that an actor has planted, and the services that it has taken over.
    fn offspring(&self, actor: &Actor, marks: &Marks<'_>) -> Vec<(Actor, Certainty)> {
        let (host, began_ms) = (&self.hosts[actor.host], self.span(actor).0);
        let deeds = Vec::from_iter(self.deeds(actor).into_iter().map(|id| &host.rows[id]));
        let mut found = BTreeMap::new();
        for (id, job) in host.between(EventKind::Job, began_ms, i64::MAX) {
            let is_planted = mentions(job).any(|word| marks.addresses.contains_key(word))
                || deeds.iter().any(|deed| match deed.kind {
                    EventKind::FileChanged | EventKind::FileCreated => {
                        is_code(deed) && names_file(&job.text, &deed.text)
                    }
                    _ => job.text.len() > 8 && deed.text.contains(&job.text) && deed.text.contains("cron"),
                });
            let runs = self
                .actor_of(actor.host, id)
                .filter(|(runs, _)| is_planted && self.span(runs).0 >= began_ms);
            found.extend(runs.map(|(runs, _)| (runs, Inferred)));
        }
        for deed in deeds
            .iter()
            .filter(|deed| matches!(actor.who, Who::Client(_)) && is_odd_for_service(deed))
        {
            let account = deed
                .user
                .clone()
                .filter(|account| host.is_service_account(account));
            let service = account.map(|account| Actor {
                host: actor.host,
                who: Who::Service(account),
            });
            let is_active = |service: &Actor| {
                self.deeds(service)
                    .iter()
                    .any(|id| host.rows[*id].time_ms >= began_ms)
            };
            found.extend(service.filter(is_active).map(|service| (service, Inferred)));
        }
        Vec::from_iter(found)
    }
}

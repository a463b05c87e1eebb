//! Decides which records are the intruder's.
//!
//! | a visit from an address that is not usual | is the intruder's |
//! |---|---|
//! | a provider, the owner or a responder says so | recorded |
//! | it has a session of the intruder, or is to an account that they created | as certainly as that |
//! | it comes from the intruder's address, or uses a stolen credential | inferred |
//! | it adds a way back, and enough independent signs agree | inferred |
//!
//! A call with a key that the intruder added is theirs from any address. A new address alone is never an intrusion.
//!
//! Two things follow without a visit that is the intruder's. A stranger who gives the right password has stolen it, even if
//! the sign-in fails. And providers log many changes with their own address or with none, so a change that a suspected
//! account makes from no usual address is a doubt.

use std::collections::{BTreeMap, BTreeSet};

use catalogue::identity::{AccessKind, ActivityKind, Risk};
use catalogue::trace::Certainty::{self, Inferred, Recorded};

use super::facts::{Account, Fact, Facts, Person};
use super::visits::{Origin, Visit};
use crate::{DAY, HOUR};

/// The signs that a visit from a new address needs. One that is familiar or cannot be judged needs one more.
/// A visit that has added nothing has at most two.
const SIGNS_MIN: usize = 3;
/// Admins add many things, so additions alone never reach [`SIGNS_MIN`].
const ADDITIONS_MAX: usize = 2;
/// How long a token can outlast the password and the session that it came from.
const TOKEN_LIFETIME_MS: i64 = HOUR;

/// The links from a start to a record.
#[derive(Clone, Debug)]
pub(super) struct Path {
    /// That of its weakest link.
    pub certainty: Certainty,
    pub links: Vec<(String, Certainty)>,
}

#[derive(Default)]
pub(super) struct Judgement<'f> {
    /// The intruder's records, by their ids.
    pub hostile: BTreeMap<&'f str, (&'f Fact, Path)>,
    /// The records that show a stolen credential, but no stranger who got in with it.
    pub stolen: Vec<(&'f Fact, Path)>,
    /// The changes that the intruder or the account's owner may have made, by their ids.
    pub unplaced: BTreeMap<&'f str, &'f Fact>,
    /// The visits that may be the intruder's, each with the reason.
    pub doubtful: Vec<(&'f Visit<'f>, String)>,
    /// The visits with nothing against them but their address.
    pub unfamiliar: Vec<&'f Visit<'f>>,
    visits: &'f [Visit<'f>],
    marks: BTreeMap<Mark<'f>, Path>,
    /// When the intruder first acted as each person.
    entered_ms: BTreeMap<Person<'f>, i64>,
}

/// Something by which further records of the intruder are found.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Mark<'f> {
    Address(&'f str),
    Session(Person<'f>, &'f str),
    /// A key or token that the intruder has made, with its connection.
    OwnKey(&'f str, &'f str),
    StolenKey(&'f str),
    OwnAccount(Account),
}

impl Path {
    pub fn start(link: impl Into<String>, certainty: Certainty) -> Path {
        Path {
            certainty,
            links: vec![(link.into(), certainty)],
        }
    }

    fn then(&self, link: impl Into<String>, certainty: Certainty) -> Path {
        let links = self.links.iter().cloned().chain([(link.into(), certainty)]);
        Path {
            certainty: self.certainty.min(certainty),
            links: links.collect(),
        }
    }
}

pub(super) fn judge<'f>(facts: &'f Facts<'_>, visits: &'f [Visit<'f>]) -> Judgement<'f> {
    let mut judgement = Judgement {
        visits,
        ..Judgement::default()
    };
    for address in &facts.inquiry.providers.named_addresses {
        judgement.mark(Mark::Address(address), &named(address));
    }
    for (address, path) in &facts.from_hosts.addresses {
        judgement.mark(Mark::Address(address), path);
    }
    for (key, path) in &facts.from_hosts.keys {
        judgement.mark(Mark::StolenKey(key), path);
    }
    for visit in visits.iter().filter(|visit| !can_be_blamed(visit)) {
        // An old statement was dealt with, or it would be an alert of this incident.
        for fact in statements_of_theft(visit).filter(|fact| fact.time_ms >= facts.horizon_ms) {
            judgement.stolen.push((fact, stated(fact)));
            if let Some(key) = &fact.record.key {
                judgement.mark(Mark::StolenKey(key), &stated(fact));
            }
        }
    }
    for visit in visits
        .iter()
        .filter(|visit| is_rated_as_risky(visit) && visit.origin != Origin::Familiar)
    {
        if let Some((address, (_, path))) = visit.address.zip(judgement.stolen_password(facts, visit)) {
            judgement.mark(Mark::Address(address), &path);
        }
    }
    // Each pass can only add a record or raise its certainty, so this ends.
    while visits
        .iter()
        .fold(false, |has_news, visit| judgement.follow(facts, visit) | has_news)
    {}
    let passwords = Vec::from_iter(
        visits
            .iter()
            .filter_map(|visit| judgement.stolen_password(facts, visit)),
    );
    judgement.stolen.extend(passwords);
    for visit in visits.iter().filter(|visit| visit.address.is_some()) {
        judgement.file(facts, visit);
    }
    judgement.unplaced = judgement.unplaced_changes(facts);
    for visit in visits.iter().filter(|visit| visit.address.is_none()) {
        judgement.file(facts, visit);
    }
    judgement
}

impl<'f> Judgement<'f> {
    pub fn is_hostile(&self, fact: &Fact) -> bool {
        self.hostile.contains_key(fact.id.as_str())
    }

    pub fn is_unplaced(&self, fact: &Fact) -> bool {
        self.unplaced.contains_key(fact.id.as_str())
    }

    pub fn has_only_doubts(&self) -> bool {
        self.hostile.is_empty() && self.stolen.is_empty()
    }

    /// The intruder's addresses.
    pub fn addresses(&self) -> impl Iterator<Item = (&'f str, Certainty)> {
        self.marks.iter().filter_map(|(mark, path)| match mark {
            Mark::Address(address) => Some((*address, path.certainty)),
            _ => None,
        })
    }

    /// Files a visit that is not wholly the intruder's as doubtful, as unfamiliar, or not at all.
    fn file(&mut self, facts: &Facts<'_>, visit: &'f Visit<'f>) {
        let is_open = |fact: &&Fact| {
            let is_judged = self.is_hostile(fact) || (visit.address.is_none() && self.is_unplaced(fact));
            fact.time_ms >= facts.horizon_ms && fact.has_succeeded() && !is_judged
        };
        let open = Vec::from_iter(visit.facts.iter().copied().filter(is_open));
        if open.is_empty() || visit.is_refused() {
            return;
        }
        match self.doubt(facts, visit, &open) {
            Some(why) => self.doubtful.push((visit, why)),
            None if can_be_blamed(visit) && visit.origin != Origin::Familiar => self.unfamiliar.push(visit),
            None => {}
        }
    }

    /// The last try of a stranger who knew the password and did not get in. Owners fail at the second factor too, so the
    /// theft is only inferred unless something else speaks against the address.
    fn stolen_password(&self, facts: &Facts<'_>, visit: &Visit<'f>) -> Option<(&'f Fact, Path)> {
        let address = visit
            .address
            .filter(|_| visit.is_refused() && visit.origin != Origin::Usual)?;
        let mut recent = visit
            .facts
            .iter()
            .copied()
            .filter(|fact| fact.time_ms >= facts.horizon_ms);
        let last = recent.rfind(|fact| fact.shows_password())?;
        let link = |which: &str| format!("its right password was given from {address}, {which}");
        let path = if is_rated_as_risky(visit) {
            Path::start(link("which was rated as risky"), Recorded)
        } else if let Some(known) = self.marks.get(&Mark::Address(address)) {
            known.then(link("which is the intruder's address"), Recorded)
        } else if visit.origin == Origin::Familiar {
            return None;
        } else {
            Path::start(link("which is not a usual address"), Inferred)
        };
        Some((last, path))
    }

    /// Whether the person added access without an address during these records of a visit, or within a day after them.
    fn precedes_addition(&self, visit: &Visit<'f>, open: &[&'f Fact]) -> bool {
        let Some((first, last)) = open.first().zip(open.last()) else {
            return false;
        };
        let unplaced = self
            .visits
            .iter()
            .filter(|other| other.person == visit.person && other.address.is_none());
        unplaced.flat_map(Visit::successes).any(|fact| {
            fact.is_lasting()
                && !self.is_hostile(fact)
                && (first.time_ms..last.time_ms + DAY).contains(&fact.time_ms)
        })
    }

    /// The changes of suspected accounts that neither their address nor their key ties to anybody.
    fn unplaced_changes(&self, facts: &Facts<'_>) -> BTreeMap<&'f str, &'f Fact> {
        let mut all = BTreeMap::new();
        for visit in self.visits.iter().filter(|visit| visit.origin != Origin::Usual) {
            // Without an intrusion, the story tells each doubtful visit as a whole.
            if visit.address.is_some() && self.has_only_doubts() {
                continue;
            }
            let Some(began_ms) = self.suspected_since_ms(facts, visit.person) else {
                continue;
            };
            let time = began_ms..self.recovered_ms(facts, visit.person).unwrap_or(i64::MAX);
            let changes = visit
                .successes()
                .filter(|fact| fact.is_change() && time.contains(&fact.time_ms));
            all.extend(
                changes
                    .filter(|fact| !self.is_hostile(fact))
                    .map(|fact| (fact.id.as_str(), fact)),
            );
        }
        all
    }

    /// Since when an intruder may have acted as a person. The story of an intrusion suspects nobody on a doubt alone.
    fn suspected_since_ms(&self, facts: &Facts<'_>, person: Person<'f>) -> Option<i64> {
        if let Some(entered_ms) = self.entered_ms.get(&person) {
            return Some(*entered_ms);
        }
        let is_stolen = self
            .stolen
            .iter()
            .any(|(fact, _)| fact.account.person() == person);
        if !is_stolen && !self.has_only_doubts() {
            return None;
        }
        let doubted = self
            .doubtful
            .iter()
            .filter(|(visit, _)| visit.person == person && can_be_blamed(visit));
        let times = doubted
            .flat_map(|(visit, _)| &visit.facts)
            .map(|fact| fact.time_ms);
        times.filter(|time_ms| *time_ms >= facts.horizon_ms).min()
    }

    /// When a person had their account back: a plan has ended its sessions, and after the intruder's last record its
    /// password was changed from a usual address or by somebody who is not suspected.
    fn recovered_ms(&self, facts: &Facts<'_>, person: Person<'f>) -> Option<i64> {
        let acted_ms = facts.inquiry.providers.acted_ms?;
        let own = self
            .hostile
            .values()
            .filter(|(fact, _)| fact.account.person() == person);
        let last_ms = own.map(|(fact, _)| fact.time_ms).max()?;
        let trusted = self.visits.iter().filter(|visit| {
            visit.origin == Origin::Usual || self.suspected_since_ms(facts, visit.person).is_none()
        });
        let resets = trusted.flat_map(Visit::successes).filter(|fact| {
            fact.record.kind == ActivityKind::PasswordChanged
                && fact.time_ms > last_ms
                && fact.object().person() == person
        });
        let reset_ms = resets.map(|fact| fact.time_ms).min()?;
        Some(reset_ms.max(acted_ms) + TOKEN_LIFETIME_MS)
    }

    /// Returns whether it has found something new.
    fn follow(&mut self, facts: &Facts<'_>, visit: &'f Visit<'f>) -> bool {
        let (of_visit, mut has_news) = (self.path_to(facts, visit), false);
        for fact in &visit.facts {
            let own_key = fact
                .record
                .key
                .as_ref()
                .and_then(|key| self.marks.get(&Mark::OwnKey(&fact.account.connection, key)));
            let by_key =
                own_key.map(|path| path.then("it used a key or token that the intruder had made", Recorded));
            let Some(path) = by_key
                .into_iter()
                .chain(of_visit.clone())
                .max_by_key(|path| path.certainty)
            else {
                continue;
            };
            if self
                .hostile
                .get(fact.id.as_str())
                .is_none_or(|(_, known)| known.certainty < path.certainty)
            {
                self.take_marks(visit, fact, &path);
                self.hostile.insert(&fact.id, (fact, path));
                has_news = true;
            }
        }
        has_news
    }

    fn take_marks(&mut self, visit: &'f Visit<'f>, fact: &'f Fact, path: &Path) {
        let record = &fact.record;
        if let Some(address) = visit.address.filter(|_| visit.origin != Origin::Usual) {
            self.mark(Mark::Address(address), path);
        }
        if !fact.has_succeeded() {
            return;
        }
        let first_ms = self.entered_ms.entry(visit.person).or_insert(fact.time_ms);
        *first_ms = fact.time_ms.min(*first_ms);
        // A stolen session is also the owner's. One that the intruder has opened is not.
        if let (ActivityKind::SignIn, Some(session)) = (record.kind, &record.session) {
            self.mark(Mark::Session(visit.person, session), path);
        }
        match record.access.as_ref().map(|access| (access.kind, &access.id)) {
            _ if !matches!(record.kind, ActivityKind::Added | ActivityKind::Assumed) => {}
            Some((AccessKind::Account, _)) if record.target.is_some() => {
                self.mark(Mark::OwnAccount(fact.object()), path);
            }
            Some((AccessKind::Key | AccessKind::Token, Some(id))) => {
                self.mark(Mark::OwnKey(&fact.account.connection, id), path);
            }
            _ => {}
        }
    }

    fn mark(&mut self, mark: Mark<'f>, path: &Path) {
        if self
            .marks
            .get(&mark)
            .is_none_or(|known| known.certainty < path.certainty)
        {
            self.marks.insert(mark, path.clone());
        }
    }

    /// The most certain reason to take a whole visit for the intruder's.
    fn path_to(&self, facts: &Facts<'_>, visit: &'f Visit<'f>) -> Option<Path> {
        let address = visit.address.filter(|_| can_be_blamed(visit))?;
        let mut paths = Vec::from_iter(statements_of_theft(visit).next().map(stated));
        // Other accounts that were merely used from there are inferred, as below.
        let is_suspected = visit
            .facts
            .iter()
            .any(|fact| fact.is_lasting() || fact.record.risk.is_some());
        paths.extend(
            (is_suspected && facts.inquiry.providers.named_addresses.contains(address))
                .then(|| named(address)),
        );
        let marked = |mark: &dyn Fn(&'f Fact) -> Option<Mark<'f>>| {
            visit
                .successes()
                .filter_map(|fact| self.marks.get(&mark(fact)?))
                .max_by_key(|path| path.certainty)
        };
        let own_account = marked(&|fact| Some(Mark::OwnAccount(fact.account.clone())));
        paths.extend(own_account.map(|path| path.then("the intruder had created the account", Recorded)));
        if visit.origin != Origin::Familiar {
            let session = marked(&|fact| Some(Mark::Session(visit.person, fact.record.session.as_ref()?)));
            paths.extend(session.map(|path| path.then("it continues a session of the intruder", Recorded)));
            let known = self.marks.get(&Mark::Address(address));
            let key = marked(&|fact| {
                Some(Mark::StolenKey(
                    fact.record
                        .key
                        .as_ref()
                        .filter(|_| fact.time_ms >= facts.horizon_ms)?,
                ))
            });
            paths.extend(match (known, key) {
                (Some(known), Some(key)) => Some(key.then(
                    format!("the stolen key was used from the intruder's address {address}"),
                    known.certainty,
                )),
                (Some(known), None) => Some(known.then(
                    format!("it was used from the intruder's address {address}"),
                    Inferred,
                )),
                (None, Some(key)) if visit.origin == Origin::New => Some(key.then(
                    format!("the stolen key was used from {address}, which is new for it"),
                    Inferred,
                )),
                (None, _) => None,
            });
        }
        let signs = self.signs(facts, visit);
        let needed = SIGNS_MIN + usize::from(visit.origin != Origin::New);
        if signs.len() >= needed {
            paths.push(Path::start(
                format!(
                    "it was used from the unusual address {address}, which {}",
                    join(&signs)
                ),
                Inferred,
            ));
        }
        paths.into_iter().rev().max_by_key(|path| path.certainty)
    }

    /// The independent signs against a visit. Each continues "the address".
    fn signs(&self, facts: &Facts<'_>, visit: &Visit<'f>) -> Vec<&'static str> {
        let first = visit.successes().next().unwrap_or(visit.facts[0]);
        let occasion = if self
            .stolen
            .iter()
            .any(|(fact, _)| fact.account.person() == visit.person)
            && first.time_ms >= facts.horizon_ms
        {
            Some("appeared when the credential was stolen")
        } else if is_after_lure(facts, first) {
            Some("appeared after the malicious mail")
        } else {
            let is_later = self
                .entered_ms
                .get(&visit.person)
                .is_some_and(|at_ms| *at_ms < first.time_ms);
            is_later.then_some("appeared after the takeover")
        };
        // A phishing proxy signs in from one address, and its operator uses that session from another.
        let sessions = BTreeSet::from_iter(visit.successes().filter_map(|fact| fact.record.session.as_ref()));
        let continues = |other: &&Visit<'_>| {
            other.person == visit.person
                && [other.origin, visit.origin] == [Origin::New; 2]
                && other
                    .successes()
                    .any(|fact| fact.record.session.iter().any(|id| sessions.contains(id)))
        };
        let all = self
            .visits
            .iter()
            .filter(continues)
            .flat_map(|other| &other.facts)
            .chain(&visit.facts);
        let risk = all
            .clone()
            .any(|fact| fact.record.risk.is_some())
            .then_some("was rated as risky");
        let additions = BTreeSet::from_iter(
            all.clone()
                .filter(|fact| fact.is_lasting())
                .map(|fact| purpose(fact)),
        );
        // Admins grant rights from hotels too, so a role is no sign beyond being an addition.
        let diverts_mail = all.clone().any(|fact| fact.is_dangerous() && concerns_mail(fact));
        let signs = occasion
            .into_iter()
            .chain(risk)
            .chain(additions.into_iter().take(ADDITIONS_MAX));
        signs
            .chain(diverts_mail.then_some("let mail be forwarded, deleted or read"))
            .collect()
    }

    /// Why people must look at a visit that is not the intruder's for certain. `open` are its recent records.
    fn doubt(&self, facts: &Facts<'_>, visit: &'f Visit<'f>, open: &[&'f Fact]) -> Option<String> {
        let from = String::from_iter(visit.address.map(|address| format!(" from {address}")));
        let is_unusual = can_be_blamed(visit);
        if is_unusual
            && visit
                .address
                .is_some_and(|address| self.marks.contains_key(&Mark::Address(address)))
        {
            return Some(format!(
                "it was used{from}, which is the intruder's address, but the owner has used that address, device or network before"
            ));
        }
        let has_stolen_key = |fact: &&&'f Fact| {
            fact.record
                .key
                .as_ref()
                .is_some_and(|key| self.marks.contains_key(&Mark::StolenKey(key)))
        };
        if open
            .iter()
            .filter(has_stolen_key)
            .any(|fact| is_unusual || fact.is_lasting())
        {
            return Some(format!("its stolen key was used{from}"));
        }
        if is_unusual
            && open
                .iter()
                .any(|fact| fact.is_lasting() || fact.record.risk.is_some())
        {
            return Some(format!(
                "it was used{from}, which is not a usual address, and {}",
                join(&self.signs(facts, visit))
            ));
        }
        if is_unusual && visit.origin != Origin::Familiar && self.precedes_addition(visit, open) {
            return Some(format!(
                "it was used{from}, which is not a usual address, and then added access from an unknown address"
            ));
        }
        // The victim of a consent phishing grants the access in their own browser.
        let is_consent = |fact: &Fact| {
            fact.record
                .access
                .as_ref()
                .is_some_and(|access| access.kind == AccessKind::Consent)
        };
        let grave = open.iter().find(|fact| {
            concerns_mail(fact)
                && (fact.is_dangerous()
                    || (fact.is_lasting() && is_consent(fact) && is_after_lure(facts, fact)))
        });
        let kind = grave?.record.access.as_ref()?.kind.in_words();
        Some(format!("a {kind} that can give its data away was added{from}"))
    }
}

fn stated(fact: &Fact) -> Path {
    let what = if fact.record.key.is_some() {
        "its key"
    } else {
        "it"
    };
    Path::start(
        format!("a provider or the owner has reported {what} as stolen"),
        fact.alert.unwrap_or(Recorded),
    )
}

fn named(address: &str) -> Path {
    Path::start(
        format!("a responder has named {address} as the intruder's address"),
        Recorded,
    )
}

/// One innocent job adds several things: a new phone is a factor and a device, and a new service gets an account, a role
/// and a key. So additions with one purpose are one sign.
fn purpose(addition: &Fact) -> &'static str {
    match addition.record.access.as_ref().map(|access| access.kind) {
        None | Some(AccessKind::Factor | AccessKind::Device) => "added a way to sign in",
        Some(AccessKind::Account | AccessKind::Key | AccessKind::Role) => "added an account, role or key",
        Some(AccessKind::Token) => "added a token",
        Some(AccessKind::Consent) => "added a consent",
        Some(AccessKind::MailRule) => "added a mail rule",
    }
}

fn can_be_blamed(visit: &Visit<'_>) -> bool {
    visit.address.is_some() && visit.origin != Origin::Usual && !visit.is_refused()
}

fn is_rated_as_risky(visit: &Visit<'_>) -> bool {
    visit.facts.iter().any(|fact| fact.record.risk.is_some())
}

fn statements_of_theft<'f>(visit: &Visit<'f>) -> impl Iterator<Item = &'f Fact> {
    visit
        .facts
        .iter()
        .copied()
        .filter(|fact| fact.record.risk == Some(Risk::Stolen))
}

fn is_after_lure(facts: &Facts<'_>, fact: &Fact) -> bool {
    facts
        .lured_ms
        .get(&fact.account)
        .is_some_and(|at_ms| *at_ms <= fact.time_ms)
}

fn concerns_mail(fact: &Fact) -> bool {
    fact.record
        .access
        .as_ref()
        .is_some_and(|access| matches!(access.kind, AccessKind::MailRule | AccessKind::Consent))
}

fn join(signs: &[&str]) -> String {
    match signs.split_last() {
        Some((last, others @ [_, ..])) => format!("{} and {last}", others.join(", ")),
        _ => signs.concat(),
    }
}

//! Says from the hosts' past whether a login, a command, a job or a client is usual.

use std::collections::{BTreeMap, BTreeSet};

use catalogue::table::timeline::EventKind;
pub use values::habit::Familiarity;
use values::habit::{Habit, Standard};

use super::{ALWAYS, Fact, Facts, HostId, Log, shell};
use crate::{DAY, HOUR, MINUTE, SECOND};

/// So many logins or commands, all without a terminal, show that an account belongs to a program.
const PROGRAM_USES_MIN: u64 = 5;

/// Gives each login, command, job and request its familiarity.
pub(super) fn note(facts: &mut Facts) {
    let mut groups = BTreeMap::<_, Vec<&Fact>>::new();
    for fact in facts.all.iter().filter(|fact| !fact.is_unconfirmed) {
        let (host, user, what) = match (fact.kind, &fact.peer) {
            // Only a few seconds of a unit's output are read, which say nothing about its past.
            _ if fact.is_output() => continue,
            _ if fact.is_pane() => continue,
            // People use one computer for all hosts. A login between two hosts is a habit of just these two.
            (EventKind::Login, Some(peer)) => {
                (facts.source_of(fact).map(|_| fact.host), &fact.user, peer.clone())
            }
            (EventKind::Request, Some(peer)) => (None, &None, peer.clone()),
            (EventKind::Job | EventKind::Service | EventKind::Su | EventKind::Sudo, _) => {
                (Some(fact.host), &fact.user, pattern(fact))
            }
            _ => continue,
        };
        groups
            .entry((fact.kind, host, user, what))
            .or_default()
            .push(fact);
    }
    let mut found = Vec::new();
    for group in groups.values() {
        let credentials = BTreeMap::from_iter(group.iter().map(|fact| (credential(fact), *fact)));
        for (own, sample) in credentials {
            // wtmp has a login without its credential.
            let alike = Vec::from_iter(
                group
                    .iter()
                    .copied()
                    .filter(|other| own.is_none() || credential(other) == own),
            );
            let familiarity = match sample.kind {
                EventKind::Login => of_logins(facts, &alike, group),
                EventKind::Request => of_client(facts, &alike),
                _ => of_routine(facts, &alike),
            };
            found.extend(
                group
                    .iter()
                    .filter(|fact| credential(fact) == own)
                    .map(|fact| (fact.id, familiarity)),
            );
        }
    }
    found.extend(
        facts
            .all
            .iter()
            .filter(|fact| fact.is_marked_innocent)
            .map(|fact| (fact.id, Familiarity::Usual)),
    );
    for (id, familiarity) in found {
        facts.all[id].familiarity = familiarity;
    }
}

/// Gives each fact of the recorder its familiarity. The recorder's patterns have no arguments, so they say nothing about
/// what a person types, or about a command with suspicious arguments.
pub(super) fn note_recorded(facts: &mut Facts) {
    let of_people = facts
        .everywhere(EventKind::Login)
        .filter(|login| login.session.is_some() && (login.has_terminal() || !login.is_usual()));
    let of_people = BTreeSet::from_iter(of_people.map(|login| (login.host, &login.session)));
    // The logs often reach further back than the record.
    let routines = facts
        .everywhere(EventKind::Job)
        .chain(facts.everywhere(EventKind::Sudo))
        .filter(|run| run.is_usual());
    let routines = BTreeMap::from_iter(routines.filter_map(|run| Some(((run.host, run.pid?), run))));
    let mut found = Vec::new();
    for fact in facts.all.iter().filter(|fact| !fact.is_marked_innocent) {
        let Some(seen) = &fact.recorded else { continue };
        let mut runs = seen
            .lineage
            .iter()
            .filter_map(|process| routines.get(&(fact.host, process.key.pid)));
        let is_routine = runs.any(|run| {
            run.around(SECOND, HOUR).contains(&fact.time_ms)
                && run.signs.iter().any(|sign| fact.signs.contains(sign))
                && !shell::is_opaque(&run.text)
        });
        let reach_ms = facts.hosts[fact.host].reach_ms(&[Log::Record]);
        let by_record =
            Habit::between(seen.first_seen_ms, fact.time_ms).familiarity(facts.alerted_ms, reach_ms);
        let has_pattern = !of_people.contains(&(fact.host, &fact.session));
        if (is_routine || (has_pattern && by_record == Familiarity::Usual)) && !fact.is_suspicious() {
            found.push((fact.id, Familiarity::Usual));
        } else if has_pattern && by_record == Familiarity::New {
            found.push((fact.id, Familiarity::New));
        }
    }
    for (id, familiarity) in found {
        facts.all[id].familiarity = familiarity;
    }
}

impl Facts {
    /// Whether equal facts, of which there is at least one and the oldest is first, are a habit.
    pub fn is_habit(&self, alike: &[&Fact]) -> bool {
        habit_of(alike).is_usual(Standard::TO_CLEAR, self.alerted_ms)
    }

    /// Whether somebody is in the habit of logging in from this address.
    pub fn is_of_team(&self, address: &str) -> bool {
        self.mentioning(address)
            .any(|fact| fact.kind == EventKind::Login && fact.is_usual())
    }

    /// Whether an account belongs to a program, such as a deployment or a backup.
    pub fn is_program_account(&self, host: HostId, account: &str) -> bool {
        let usual = |kind| {
            self.on(host, kind, i64::MIN..=self.alerted_ms - DAY)
                .filter(|fact| fact.is_usual() && fact.user.as_deref() == Some(account))
        };
        let (logins, commands) = (usual(EventKind::Login), usual(EventKind::Sudo));
        let brief = logins
            .clone()
            .filter(|login| login.until_ms - login.time_ms < 30 * SECOND);
        brief.chain(commands.clone()).map(Fact::occurrences).sum::<u64>() >= PROGRAM_USES_MIN
            && !logins.chain(commands).any(Fact::has_terminal)
    }

    /// All runs of the same job or unit.
    pub fn runs_like<'a>(&'a self, run: &'a Fact) -> impl DoubleEndedIterator<Item = &'a Fact> + Clone {
        self.on(run.host, run.kind, ALWAYS)
            .filter(|other| (&other.user, &other.text) == (&run.user, &run.text))
    }

    /// The time between the two latest runs of a job. None: it ran once.
    pub fn period_ms(&self, run: &Fact) -> Option<i64> {
        let mut runs = self.runs_like(run).rev();
        Some(runs.next()?.time_ms - runs.next()?.time_ms)
    }
}

/// The key of a login, or an empty text for another method. None: it is not recorded.
fn credential(login: &Fact) -> Option<&str> {
    login.event.fingerprint().or(login.login_method().map(|_| ""))
}

/// A command without the dates and numbers that change from day to day. Its addresses stay.
fn pattern(fact: &Fact) -> String {
    let mut text = String::from_iter(fact.text.split(|letter: char| letter.is_ascii_digit()));
    text.extend(fact.mentions.iter().map(String::as_str));
    text
}

/// There must be at least one fact, and the oldest is first.
fn habit_of(alike: &[&Fact]) -> Habit {
    let (first, last) = (alike[0], alike[alike.len() - 1]);
    match Habit::of(alike.iter().map(|fact| fact.time_ms)) {
        // A row with a count stands for others that the host has left out.
        Some(habit) if first.count.is_none() => habit,
        _ => Habit::between(first.time_ms, last.time_ms),
    }
}

fn new_if_absent(facts: &Facts, first: &Fact, reach_ms: Option<i64>, absence_ms: i64) -> Familiarity {
    let reach_ms = reach_ms.map(|reach_ms| reach_ms.max(facts.since_ms));
    if habit_of(&[first]).was_absent(reach_ms, absence_ms) {
        Familiarity::New
    } else {
        Familiarity::Unknown
    }
}

/// `group` has the logins of the same account and address with any credential.
fn of_logins(facts: &Facts, alike: &[&Fact], group: &[&Fact]) -> Familiarity {
    let first = alike[0];
    // wtmp often reaches further back than sshd's log.
    let with_wtmp = Vec::from_iter(
        group
            .iter()
            .copied()
            .filter(|login| credential(login).is_none_or(|own| credential(first) == Some(own))),
    );
    if facts.is_habit(alike) || (with_wtmp.len() == group.len() && facts.is_habit(group)) {
        return Familiarity::Usual;
    }
    // Each of these comes from a log that would also have an earlier login like this one.
    let witnesses = facts.everywhere(EventKind::Login).filter(|other| {
        (other.host == first.host || (other.user == first.user && facts.source_of(first).is_none()))
            && (other.login_method().is_some() || first.has_terminal())
    });
    let reach_ms = witnesses
        .map(|login| login.time_ms)
        .chain(facts.hosts[first.host].reach_ms(&[Log::Auth, Log::Journal]))
        .min();
    new_if_absent(facts, with_wtmp[0].min(first), reach_ms, Habit::ABSENCE_MS)
}

/// A scanner that comes every day is no regular visitor, so refused requests do not count.
fn of_client(facts: &Facts, requests: &[&Fact]) -> Familiarity {
    let served = Vec::from_iter(requests.iter().copied().filter(|request| !request.is_refused()));
    match served.first() {
        Some(_) if facts.is_habit(&served) => Familiarity::Usual,
        Some(first)
            if Habit::between(first.time_ms, served[served.len() - 1].time_ms)
                .has_lasted(Standard::TO_CLEAR) =>
        {
            Familiarity::Unknown
        }
        _ => new_if_absent(facts, requests[0], facts.access_reach_ms(requests[0]), DAY),
    }
}

fn of_routine(facts: &Facts, alike: &[&Fact]) -> Familiarity {
    let (first, host) = (alike[0], &facts.hosts[alike[0].host]);
    if !first.is_run() {
        let otherwise = new_if_absent(
            facts,
            first,
            host.reach_ms(&[Log::Auth, Log::Journal]),
            Habit::ABSENCE_MS,
        );
        return if facts.is_habit(alike) {
            Familiarity::Usual
        } else {
            otherwise
        };
    }
    // An intruder's job repeats as faithfully as any other, so a job is new for as long as the logs show its beginning.
    let runs: u64 = alike.iter().map(|run| run.occurrences()).sum();
    let period_ms = (alike[alike.len() - 1].time_ms - first.time_ms)
        .checked_div(runs.cast_signed() - 1)
        .unwrap_or(DAY);
    // A job for working days pauses over the weekend.
    match new_if_absent(
        facts,
        first,
        host.reach_ms(&[Log::Cron, Log::Journal]),
        4 * period_ms.max(15 * MINUTE),
    ) {
        Familiarity::Unknown if facts.is_habit(alike) => Familiarity::Usual,
        other => other,
    }
}

//! The team's own logins, requests and connections, from the hosts' history.

use std::collections::BTreeSet;

use catalogue::contain::KeyHabits;
use catalogue::table::timeline::{Event, EventKind, Peer, Record};
use catalogue::trace::IndicatorKind;
use values::habit::{Habit, Standard};

use crate::draft::Draft;
use crate::{DAY_MS, Rows, named, of_kinds, rows, rows_on, short, time_ms};

/// An address with so many requests that succeeded is more likely a proxy or a customer than the intruder alone.
const REGULAR_REQUESTS: u64 = 1_000;
/// The same for so many that succeeded more than an hour before the intrusion.
const EARLIER_REQUESTS: u64 = 100;
const MINUTE_MS: i64 = 60_000;
/// Linux takes the local ports of outgoing connections from here on.
const EPHEMERAL_PORT_MIN: u16 = 32_768;
/// An address that has connected so often, and on several days before the intrusion, is a client and no scanner.
const REGULAR_CONNECTIONS: u64 = 100;
/// The most addresses and hosts in the habits of one key, which the state keeps.
const HABITS_MAX: usize = 500;

/// Some logins, counted.
#[derive(Default)]
pub(crate) struct Usage {
    count: u64,
    addresses: BTreeSet<String>,
}

impl Usage {
    /// None: there was no such login.
    pub fn in_words(&self, start: &str, period: &str) -> Option<String> {
        let often = how_often(self.count);
        (self.count > 0).then(|| {
            format!(
                "{start} {often} in {period}, from {}. Such logins will fail.",
                named(&self.addresses)
            )
        })
    }
}

impl Draft<'_> {
    /// The wanted logins that are not a part of the story.
    pub(crate) fn team_logins(&self, table: &Rows<Record>, is_wanted: impl Fn(&Record) -> bool) -> Usage {
        let mut usage = Usage::default();
        for (host, row) in rows(table).filter(|(_, row)| row.kind() == EventKind::Login && is_wanted(row)) {
            let address = address_of(row);
            let is_in_story = self.story.visits.iter().any(|visit| {
                (visit.host.as_str(), &visit.account, &visit.address) == (host, &row.user, &address)
                    && (time_ms(&visit.began) - 2_000..=time_ms(&visit.ended)).contains(&row.time_ms)
            });
            if !is_in_story {
                usage.count += count(row);
                usage.addresses.extend(address);
            }
        }
        usage
    }

    /// What a block would break. None: only the intruder is known to use the address.
    pub(crate) fn other_users_of_address(&self, address: &str) -> Option<String> {
        let peer = Some(Peer::from(address));
        let is_from_there = |row: &Record| row.event.peer() == peer;
        // A host's clock may be off, so only logins from well before the intrusion are surely those of others.
        let began_ms = self
            .story
            .visits
            .iter()
            .map(|visit| time_ms(&visit.began))
            .min()
            .unwrap_or(i64::MAX);
        let logins = self.team_logins(&self.survey.uses, |row| {
            is_from_there(row) && row.time_ms < began_ms - DAY_MS.cast_signed()
        });
        let served = rows(&self.survey.uses)
            .map(|(_, row)| row)
            .filter(|row| matches!(row.event, Event::Request { status: 200..300, .. }))
            // The row of a request through a proxy has the client as its peer, and only mentions the proxy.
            .filter(|row| is_from_there(row) || row.mentions.iter().any(|named| named == address));
        let long_before = served
            .clone()
            .filter(|row| row.time_ms < began_ms - 60 * MINUTE_MS);
        let was_busy = long_before.map(count).sum::<u64>() >= EARLIER_REQUESTS;
        let requests: u64 = served.clone().map(count).sum();
        let earlier = served.filter(|row| row.time_ms < began_ms);
        let habit = Habit::of(earlier.map(|row| row.time_ms));
        let has_habit = habit.is_some_and(|habit| habit.has_lasted(Standard::TO_WARN));
        let is_regular = was_busy || has_habit || requests >= REGULAR_REQUESTS;
        let as_proxy = format!(
            "Your web servers answered {requests} of its requests in the last 30 days. It may be a proxy."
        );
        let all = [
            logins.in_words("Others logged in", "the last 30 days"),
            is_regular.then_some(as_proxy),
            self.dependants_of_address(address, began_ms)
                .or_else(|| self.present_callers(address, began_ms)),
            self.users_of_name_server(address),
        ];
        all.into_iter()
            .flatten()
            .reduce(|first, next| format!("{first} {next}"))
    }

    /// The programs that are older than the intrusion and have a connection to the address. This needs no recorder.
    fn present_callers(&self, address: &str, began_ms: i64) -> Option<String> {
        let calls = rows(&self.survey.sockets).filter(|(host, socket)| {
            let is_older = rows_on(&self.survey.processes, host).iter().any(|process| {
                Some(process.pid) == socket.pid
                    && process.start_time.cast_signed() < (began_ms - MINUTE_MS) / 1_000
            });
            socket.remote_address == address && socket.port >= EPHEMERAL_PORT_MIN && is_older
        });
        let callers = BTreeSet::from_iter(calls.map(|(host, socket)| format!("{} on {host}", socket.exe)));
        (!callers.is_empty()).then(|| {
            format!(
                "Programs from before the intrusion will lose their connections to it: {}.",
                named(&callers)
            )
        })
    }

    fn users_of_name_server(&self, address: &str) -> Option<String> {
        let uses = rows(&self.survey.resolvers).filter(|(_, resolver)| resolver.address == address);
        let hosts = BTreeSet::from_iter(uses.map(|(host, _)| host));
        (!hosts.is_empty()).then(|| format!("It is a name server of {}.", named(&hosts)))
    }

    /// The hosts whose recorders saw regular connections with the address before the intrusion. None: there is no such host.
    fn dependants_of_address(&self, address: &str, first_visit_ms: i64) -> Option<String> {
        let steps = self.story.steps.iter().map(|step| time_ms(&step.time));
        let before_ms = steps.fold(first_visit_ms, i64::min) - MINUTE_MS;
        let peer = Some(Peer::from(address));
        let (mut hosts, mut uses, mut connections) = (BTreeSet::new(), BTreeSet::new(), 0);
        for (host, own) in &self.survey.uses {
            // Of rows that repeat, a host sends the first and the latest. So the age is that of the pattern.
            let usual = Vec::from_iter(
                own.iter()
                    .filter(|row| row.event.peer() == peer)
                    .filter_map(|row| {
                        let first_seen_ms = row.recorded.as_ref()?.first_seen_ms;
                        Some((row, first_seen_ms, use_of_connection(row)?))
                            .filter(|_| first_seen_ms < before_ms)
                    }),
            );
            let total: u64 = usual.iter().map(|(row, ..)| count(row)).sum();
            let times = usual
                .iter()
                .flat_map(|(row, first_seen_ms, _)| [*first_seen_ms, row.time_ms]);
            let habit = Habit::of(times.filter(|time_ms| *time_ms < before_ms));
            let has_habit = habit.is_some_and(|habit| habit.has_lasted(Standard::TO_WARN_IF_BUSY));
            // Anybody can connect to a host, and an intruder's earlier scan must not keep their address unblocked.
            let has_called = usual.iter().any(|(row, ..)| row.kind() == EventKind::Connection);
            if has_called || (has_habit && total >= REGULAR_CONNECTIONS) {
                hosts.insert(host);
                connections += total;
                uses.extend(usual.into_iter().map(|(.., words)| words));
            }
        }
        let verb = if hosts.len() == 1 { "depends" } else { "depend" };
        (!hosts.is_empty()).then(|| {
        format!(
            "{} {verb} on it since before the intrusion: {}, {} in the last 30 days. Such connections will fail.",
            named(&hosts), named(&uses), how_often(connections)
        )
    })
    }

    pub(crate) fn habits_of_key(&self, fingerprint: &str) -> KeyHabits {
        let places = rows(&self.survey.keys).filter(|(_, key)| key.fingerprint == fingerprint);
        let accounts = BTreeSet::from_iter(places.clone().map(|(_, key)| &key.user));
        let hostile =
            BTreeSet::from_iter(of_kinds(self.story, &[IndicatorKind::Address]).map(|one| &one.value));
        let mut usual = self
            .team_logins(&self.survey.uses, |row| {
                row.event.fingerprint() == Some(fingerprint)
            })
            .addresses;
        usual.extend(
            self.team_logins(&self.survey.logins, |row| accounts.contains(&row.user))
                .addresses,
        );
        // A job on the host that has the private key will go on trying it, even if it runs too rarely to be in the logs.
        let homes = (self.story.credentials.iter())
            .filter(|one| one.fingerprint.as_deref() == Some(fingerprint) && one.account.is_none());
        let from_home = (self.story.visits.iter()).filter(|visit| {
            homes
                .clone()
                .any(|home| visit.from_host.as_ref() == Some(&home.host))
        });
        usual.extend(from_home.filter_map(|visit| visit.address.clone()));
        let comment = places
            .clone()
            .map(|(_, key)| key.comment.trim())
            .find(|comment| !comment.is_empty());
        let mut habits = KeyHabits {
            name: short(comment.unwrap_or(fingerprint)),
            usual: usual
                .into_iter()
                .filter(|address| !hostile.contains(address))
                .take(HABITS_MAX)
                .collect(),
            ..KeyHabits::default()
        };
        for (host, key) in places.take(HABITS_MAX) {
            let refused = (rows_on(&self.survey.logins, host).iter())
                .filter(|row| row.kind() == EventKind::FailedLogin && row.user == key.user);
            let mut sources = refused.filter_map(address_of);
            if sources.all(|address| habits.usual.contains(&address) || hostile.contains(&address)) {
                habits
                    .quiet
                    .entry(host.to_owned())
                    .or_default()
                    .extend(key.user.clone());
            }
        }
        habits
    }
}

/// Where a login came from, as stories and watches spell it.
pub(crate) fn address_of(row: &Record) -> Option<String> {
    row.event.peer().map(|peer| peer.to_string())
}

/// A row stands for the equal ones that its host has left out.
fn count(row: &Record) -> u64 {
    1 + u64::from(row.count.unwrap_or(0))
}

fn how_often(count: u64) -> String {
    match count {
        1 => "once".to_owned(),
        _ => format!("{count} times"),
    }
}

/// None: the row is not a connection, or the logins say better who uses it. Password guessers connect to SSH daily.
fn use_of_connection(row: &Record) -> Option<String> {
    let program = &row.recorded.as_ref()?.lineage.first()?.program;
    match row.event {
        Event::Connection { port, .. } => Some(format!("{program} calls its port {}", port?)),
        Event::Incoming { local_port, .. } if !program.ends_with("/sshd") && local_port != 22 => {
            Some(format!("{program} serves it on port {local_port}"))
        }
        _ => None,
    }
}

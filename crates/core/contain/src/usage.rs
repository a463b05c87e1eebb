//! The team's own logins and requests, from the hosts' history.

use std::collections::BTreeSet;

use catalogue::contain::KeyHabits;
use catalogue::table::timeline::{Event, EventKind, Peer, Record};
use catalogue::trace::IndicatorKind;

use crate::draft::Draft;
use crate::{DAY_MS, Rows, named, of_kinds, rows, rows_on, short, time_ms};

/// An address that has fetched pages on so many days is more likely a proxy or a customer than the intruder alone.
const REGULAR_DAYS: usize = 3;
/// The same for so many requests that succeeded.
const REGULAR_REQUESTS: u64 = 1_000;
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
        let often = if self.count == 1 {
            "once".to_owned()
        } else {
            format!("{} times", self.count)
        };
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
            .filter(|row| matches!(row.event, Event::Request { status: 200..300, .. }) && is_from_there(row));
        let requests: u64 = served.clone().map(count).sum();
        let earlier = served.filter(|row| row.time_ms < began_ms || row.text == "GET /");
        let days = BTreeSet::from_iter(earlier.map(|row| row.time_ms / DAY_MS.cast_signed())).len();
        let is_regular = days >= REGULAR_DAYS || requests >= REGULAR_REQUESTS;
        (logins.in_words("Others logged in", "the last 30 days"))
            .or_else(|| is_regular.then(|| format!("Your web servers answered {requests} of its requests in the last 30 days. It may be a proxy.")))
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

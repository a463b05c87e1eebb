//! Recognises a return of the intruder in what the hosts have logged since the containment.

use std::collections::BTreeSet;

use catalogue::contain::Watched;
use catalogue::measure::Kind;
use catalogue::table::timeline::{Event, EventKind, Failure, Record};
use engine::Timestamp;
use engine::command::attack::{AddedStep, Look, Response};
use engine::state::incidents::Sightings;

use crate::usage::address_of;
use crate::{DAY_MS, Gaps, Rows, rows, rows_on, short};

const MINUTE_MS: u64 = 60_000;
/// Each look reads this much of the last look's time again, because a host may have answered late.
const OVERLAP_MS: u64 = 10 * MINUTE_MS;
/// One host that stays away must not make all the others read a month of logs again and again.
const WINDOW_MS_MAX: u64 = 2 * DAY_MS;
/// The pause between looks grows by this for each host, so that a large fleet is asked less often.
const PAUSE_MS_PER_HOST: u64 = 500;
const RETURNS_MAX: usize = 20;

/// The time from one look to the next. A return is likeliest right after the containment.
pub fn pause_ms(response: &Response, hosts: usize, now: Timestamp) -> u64 {
    let minutes = match now.0.saturating_sub(response.at.0) {
        ..3_600_000 => 1,
        3_600_000..DAY_MS => 5,
        _ => 15,
    };
    (minutes * MINUTE_MS).max(hosts as u64 * PAUSE_MS_PER_HOST)
}

/// What to ask the hosts now.
pub fn questions(response: &Response, seen: &Sightings, now: Timestamp) -> Watched {
    let watch = &response.watch;
    let age_ms = |at: Option<Timestamp>| now.0.saturating_sub(at.unwrap_or(watch.from).0);
    let window_ms = age_ms(seen.complete_at)
        .min(WINDOW_MS_MAX)
        .max(age_ms(seen.looked_at))
        + OVERLAP_MS;
    let quiet = watch.keys.values().flat_map(|key| &key.quiet);
    Watched {
        since: format!("{}s", window_ms / 1_000),
        mentions: watch.keys.keys().chain(&watch.addresses).cloned().collect(),
        accounts: Vec::from_iter(BTreeSet::from_iter(
            quiet.clone().flat_map(|(_, accounts)| accounts.clone()),
        )),
        hosts: Vec::from_iter(BTreeSet::from_iter(quiet.map(|(host, _)| host.clone()))),
        returns: 0,
    }
}

/// Judges the answers to the [`questions`].
pub fn judge(
    response: &Response,
    seen: &Sightings,
    answers: &Rows<Record>,
    gaps: &Gaps,
    began: Timestamp,
) -> Look {
    let mut look = Look {
        began,
        gaps: gaps.sentences(),
        ..Look::default()
    };
    for (host, row) in rows(answers) {
        let sign = match row.kind() {
            _ if seen.seen_ms.get(host) >= Some(&row.time_ms) => None,
            EventKind::AuthorizedKey => new_place_of_key(response, host, row),
            _ if row.time_ms < response.watch.from.0.cast_signed() => None,
            EventKind::Login | EventKind::FailedLogin => {
                hostile_login(response, host, row, rows_on(answers, host))
            }
            _ => None,
        };
        if let Some(sign) = sign {
            let is_new_login = row.kind() == EventKind::Login
                && look.returns.len() < RETURNS_MAX
                && !look.returns.contains(&sign);
            look.logins
                .extend(host.parse().ok().filter(|_| is_new_login).map(|host| AddedStep {
                    host,
                    at: Timestamp(row.time_ms.unsigned_abs()),
                    text: sign.clone(),
                    account: row.user.as_deref().map(short),
                    address: address_of(row).as_deref().map(short),
                }));
            if look.returns.len() < RETURNS_MAX {
                if row.kind() == EventKind::FailedLogin {
                    look.refused_logins.insert(sign.clone());
                }
                look.returns.insert(sign);
            }
            let newest_ms = look.seen_ms.entry(host.to_owned()).or_default();
            *newest_ms = row.time_ms.max(*newest_ms);
        }
    }
    look
}

/// The agents themselves watch the accounts from which the key was removed.
fn new_place_of_key(response: &Response, host: &str, row: &Record) -> Option<String> {
    let (fingerprint, user) = row.event.fingerprint().zip(row.user.as_ref())?;
    let (key, measure) = (
        response.watch.keys.get(fingerprint)?,
        Some((Kind::Key, format!("{user} {fingerprint}"))),
    );
    let is_known = (response.ways.iter())
        .any(|way| way.measure == measure && way.hosts.iter().any(|own| own.as_str() == host));
    (!is_known).then(|| {
        format!(
            "The revoked key {} opens the account {} on {host}.",
            key.name,
            short(user)
        )
    })
}

/// The team's jobs go on trying a revoked key until it is replaced, so its usual addresses do not count.
fn hostile_login(response: &Response, host: &str, row: &Record, of_host: &[Record]) -> Option<String> {
    let (watch, address, user) = (&response.watch, &address_of(row)?, row.user.as_deref()?);
    let verb = if row.kind() == EventKind::Login {
        "logged in"
    } else {
        "tried to log in"
    };
    let event = format!("{} {verb} as {} on {host}", short(address), short(user));
    if watch.addresses.contains(address) {
        return Some(format!("The intruder's address {event}."));
    }
    let mut keys = watch.keys.iter().filter(|(_, key)| !key.usual.contains(address));
    if let Some(used) = row.event.fingerprint() {
        let (_, key) = keys.find(|(fingerprint, _)| *fingerprint == used)?;
        return Some(format!("{event}, with the revoked key {}.", key.name));
    }
    // By default, sshd logs a refused key only as a connection that ended. Any other record of it says what was tried.
    let gave_up = |row: &Record| {
        matches!(
            row.event,
            Event::FailedLogin {
                failure: Some(Failure::GaveUp),
                ..
            }
        )
    };
    let is_other_record = |other: &Record| other.event.peer() == row.event.peer() && !gave_up(other);
    if !gave_up(row) || of_host.iter().any(is_other_record) {
        return None;
    }
    let (_, key) = keys.find(|(_, key)| {
        key.quiet
            .get(host)
            .is_some_and(|accounts| accounts.contains(user))
    })?;
    Some(format!(
        "{event} and was refused, probably with the revoked key {}.",
        key.name
    ))
}

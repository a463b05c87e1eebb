//! Recognises a return of the intruder in what the hosts have logged since the containment.

mod positions;
pub mod providers;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use catalogue::contain::Watched;
use catalogue::measure::{Kind, Subject};
use catalogue::table::timeline::{Event, EventKind, Failure, Record};
use catalogue::trace::Certainty;
use engine::Timestamp;
use engine::command::attack::{AddedStep, Look, Positions, Response, Way};
use engine::id::AgentId;
use engine::state::incidents::Attack;

pub use self::positions::{Reading, advance};
use crate::access::id_of_key_item;
use crate::usage::address_of;
use crate::{DAY_MS, Gaps, Rows, rows, rows_on, short};

const MINUTE_MS: u64 = 60_000;
/// Each look reads this much of the last look's time again, because a host may have answered late.
const OVERLAP_MS: u64 = 10 * MINUTE_MS;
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
pub fn questions(attack: &Attack, response: &Response, now: Timestamp) -> Watched {
    let (watch, positions) = (&response.watch, positions::current(attack, response));
    let back_to = |at: Timestamp| format!("{}s", (now.0.saturating_sub(at.0) + OVERLAP_MS) / 1_000);
    let (mut hosts, mut accounts) = (BTreeSet::new(), BTreeSet::new());
    for (host, quiet) in watch.keys.values().flat_map(|key| &key.quiet) {
        hosts.insert(host.clone());
        accounts.extend(quiet.iter().cloned());
    }
    for (account, item) in watched_accounts(attack) {
        hosts.extend(item.hosts.iter().map(ToString::to_string));
        accounts.insert(account.to_owned());
    }
    Watched {
        since: back_to(
            positions
                .behind
                .values()
                .copied()
                .fold(positions.read_to, Ord::min),
        ),
        recent: Some(back_to(positions.read_to)),
        behind: Some(positions.behind.keys().map(ToString::to_string).collect()),
        reached: Some(attack.reached_hosts().iter().map(ToString::to_string).collect()),
        mentions: watch.keys.keys().chain(&watch.addresses).cloned().collect(),
        accounts: Vec::from_iter(accounts),
        hosts: Vec::from_iter(hosts),
        providers: None,
        returns: 0,
    }
}

/// The logs of a rebuilt host begin shortly before it takes over. That is no sign that somebody has wiped them, so it
/// counts as seen.
pub fn without_logs_of_predecessors(
    attack: &Attack,
    replaced_at: impl Fn(&AgentId) -> Option<Timestamp>,
) -> Attack {
    let mut attack = attack.clone();
    let sightings = &mut attack.sightings;
    for host in sightings
        .positions
        .iter()
        .flat_map(|positions| &positions.with_log)
    {
        if let Some(at) = replaced_at(host) {
            let mark = mark_of(host.as_str(), EventKind::Source);
            let seen_ms = sightings.seen_ms.entry(mark).or_default();
            *seen_ms = at.0.cast_signed().max(*seen_ms);
        }
    }
    attack
}

/// The key of the newest sign that was seen. Each kind has its own, so that a later refusal cannot hide a login.
fn mark_of(host: &str, kind: EventKind) -> String {
    match kind {
        EventKind::Login => host.to_owned(),
        kind => format!("{host}/{kind}"),
    }
}

/// Judges the answers to the [`questions`].
pub fn judge(
    attack: &Attack,
    response: &Response,
    answers: &Rows<Record>,
    gaps: &Gaps,
    began: Timestamp,
) -> Look {
    let mut look = Look {
        began,
        gaps: gaps.sentences(),
        ..Look::default()
    };
    let (seen_ms, positions) = (&attack.sightings.seen_ms, positions::current(attack, response));
    let mut signs = BTreeMap::new();
    for (host, row) in rows(answers) {
        let mark = mark_of(host, row.kind());
        if seen_ms.get(&mark).or(seen_ms.get(host)) < Some(&row.time_ms)
            && let Some(sign) = sign_in(attack, response, &positions, host, row, rows_on(answers, host))
        {
            let newest_ms = look.seen_ms.entry(mark).or_default();
            *newest_ms = row.time_ms.max(*newest_ms);
            // If there are too many, logins stay and refusals go.
            let rank = (
                row.kind() != EventKind::Login,
                row.kind() == EventKind::FailedLogin,
            );
            signs.entry((rank, sign)).or_insert((host, row));
        }
    }
    for ((_, sign), (host, row)) in signs.into_iter().take(RETURNS_MAX) {
        if row.kind() == EventKind::FailedLogin {
            look.refused_logins.insert(sign.clone());
        } else if let (EventKind::Login, Ok(host)) = (row.kind(), host.parse()) {
            look.logins.push(AddedStep {
                host,
                at: Timestamp(row.time_ms.unsigned_abs()),
                text: sign.clone(),
                account: row.user.as_deref().map(short),
                address: address_of(row).as_deref().map(short),
            });
        }
        look.returns.insert(sign);
    }
    look
}

/// The sentence for a row that is a sign of the intruder.
fn sign_in(
    attack: &Attack,
    response: &Response,
    positions: &Positions,
    host: &str,
    row: &Record,
    of_host: &[Record],
) -> Option<String> {
    let (watch, id, at) = (
        &response.watch,
        host.parse().ok()?,
        Timestamp(row.time_ms.try_into().ok()?),
    );
    let behind = positions.behind.get(&id).copied();
    let hostile_address = || address_of(row).filter(|address| watch.addresses.contains(address));
    match &row.event {
        Event::AuthorizedKey { .. } => new_place_of_key(attack, response, host, row),
        // What came before the last trace is in the story, unless that trace could not read the host either.
        _ if at < watch.from.min(behind.unwrap_or(watch.from)) => None,
        Event::Login(_) => hostile_login(response, host, row, of_host)
            .or_else(|| login_to_account(attack, host, row).filter(|_| at >= response.at)),
        Event::FailedLogin { .. } => hostile_login(response, host, row, of_host),
        // With a user, it is a shell history, which the watch does not need.
        Event::LogCleared { .. } if row.user.is_none() => {
            Some(format!("A log was wiped on {host}: {}.", short(&row.text)))
        }
        Event::Source => {
            let is_cut = positions.with_log.contains(&id)
                && positions::start_of_logs(of_host) == Some(row)
                && at.plus_ms(OVERLAP_MS) > behind.unwrap_or(positions.read_to);
            is_cut.then(|| format!("The logs of {host} have lost all that came before {at}."))
        }
        // An implant goes on calling until the plan has acted.
        _ if at < response.at => None,
        Event::Request { status: ..400, .. } => hostile_address()
            .map(|address| format!("The web server on {host} has served the intruder's address {address}.")),
        Event::Connection { .. } => hostile_address()
            .map(|address| format!("A program on {host} has called the intruder's address {address}.")),
        _ => None,
    }
}

/// The accounts that the intruder has created, or whose password they have. The team may still use one that was left
/// enabled because that is only inferred, or because a person has accepted it.
fn watched_accounts(attack: &Attack) -> impl Iterator<Item = (&str, &Way)> {
    let items = attack.items().filter(|item| {
        item.call.is_none() && (item.is_chosen || !item.is_inferred) && !attack.is_item_accepted(&item.id)
    });
    items.filter_map(|item| match &item.measure {
        Some((Kind::Account, subject)) => match Kind::Account.parse_subject(subject) {
            Subject::Password { user } => Some((user, item)),
            _ => Some((subject.as_str(), item)),
        },
        _ => None,
    })
}

fn login_to_account(attack: &Attack, host: &str, row: &Record) -> Option<String> {
    // The owner of a locked password goes on working with their key, and then with a new password.
    let is_owners = |item: &Way| {
        let subject = item
            .measure
            .as_ref()
            .map(|(kind, subject)| kind.parse_subject(subject));
        let is_locked = item.is_chosen && item.failures.is_empty();
        matches!(subject, Some(Subject::Password { .. })) && (is_locked || row.event.fingerprint().is_some())
    };
    let (user, _) = watched_accounts(attack).find(|(account, item)| {
        row.user.as_deref() == Some(account) && is_on(item, host) && !is_owners(item)
    })?;
    let from = address_of(row).unwrap_or_else(|| "Somebody".to_owned());
    Some(format!(
        "{} logged in as {} on {host}, which is a compromised account.",
        short(&from),
        short(user)
    ))
}

/// The agents themselves watch the accounts from which the key was removed, and the list of ways back has the others.
fn new_place_of_key(attack: &Attack, response: &Response, host: &str, row: &Record) -> Option<String> {
    let (fingerprint, user) = row.event.fingerprint().zip(row.user.as_ref())?;
    let (key, measure) = (
        response.watch.keys.get(fingerprint)?,
        Some((Kind::Key, format!("{user} {fingerprint}"))),
    );
    let is_known = attack
        .items()
        .any(|item| item.measure == measure && is_on(item, host));
    // A host that was away at the last examination, as during its rebuild, has no items. Its accepted ways stay.
    let is_accepted = [Certainty::Recorded, Certainty::Inferred]
        .into_iter()
        .any(|certainty| {
            let acceptance = attack.accepted.get(&id_of_key_item(fingerprint, user, certainty));
            acceptance.is_some_and(|acceptance| acceptance.hosts.contains(host))
        });
    (!is_known && !is_accepted).then(|| {
        format!(
            "The compromised key {} opens the account {} on {host}.",
            key.name,
            short(user)
        )
    })
}

fn is_on(item: &Way, host: &str) -> bool {
    item.hosts.iter().any(|own| own.as_str() == host)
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
        return Some(format!("{event}, with the compromised key {}.", key.name));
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
        "{event} and was refused, probably with the compromised key {}.",
        key.name
    ))
}

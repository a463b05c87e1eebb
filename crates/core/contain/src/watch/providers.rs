//! Recognises a return of the intruder in what providers have logged since the containment.

use std::collections::{BTreeMap, BTreeSet};

use catalogue::identity::{Activity, ActivityKind, ActivityRecord, PENDING, UNSUPPORTED};
use catalogue::trace::ProviderQuestion;
use engine::Timestamp;
use engine::command::attack::{Look, ProviderPosition, Response};
use engine::state::incidents::Attack;

use super::{OVERLAP_MS, RETURNS_MAX, positions};
use crate::{short, time_ms};

/// A provider whose logs are late is asked only so many times within that delay.
const LOOKS_PER_DELAY: u64 = 6;
/// Most records arrive well before that delay has passed.
const PAUSE_MS_MAX: u64 = 5 * 60_000;
/// The most addresses that each provider is searched for. The watched accounts are compared with all of them.
const ADDRESSES_MAX: usize = 10;
/// A later look would have these gaps again. After any other gap, it reads the same time once more.
const LASTING_GAPS: [&str; 2] = ["retention", UNSUPPORTED];
/// A search that is still running counts as failed once the logs were not read for this long.
const PENDING_MS_MAX: u64 = 2 * 3_600_000;

/// What to ask the providers now.
pub fn questions(attack: &Attack, response: &Response, now: Timestamp) -> Vec<ProviderQuestion> {
    let (watch, mut all) = (&response.watch, Vec::new());
    for (connection, users) in &watch.accounts {
        let ProviderPosition {
            read_at, delay_ms, ..
        } = position(attack, response, connection);
        if now < read_at.plus_ms((delay_ms / LOOKS_PER_DELAY).min(PAUSE_MS_MAX)) {
            continue;
        }
        let question = ProviderQuestion {
            connection: connection.clone(),
            since: moment(read_at.0.saturating_sub(delay_ms.saturating_add(OVERLAP_MS))),
            until: moment(now.0),
            ..ProviderQuestion::default()
        };
        all.extend(users.keys().map(|user| ProviderQuestion {
            user: Some(user.clone()),
            ..question.clone()
        }));
        let addresses = watch.addresses.iter().take(ADDRESSES_MAX);
        all.extend(addresses.map(|address| ProviderQuestion {
            address: Some(address.clone()),
            ..question.clone()
        }));
    }
    all
}

/// Adds the answers to the [`questions`] to a look at the hosts. An error is its code.
pub fn judge(
    attack: &Attack,
    response: &Response,
    answers: &[(ProviderQuestion, Result<Activity, String>)],
    look: &mut Look,
) {
    let (mut after, mut failed, mut gaps, mut signs) =
        (BTreeMap::new(), BTreeMap::new(), BTreeSet::new(), BTreeSet::new());
    for (ProviderQuestion { connection, .. }, answer) in answers {
        let unread = |code: &str| format!("Not fully read at {connection}: the logs ({code}).");
        let answer = match answer {
            Ok(answer) => answer,
            Err(code) => {
                failed.insert(connection, true);
                gaps.insert(unread(code));
                continue;
            }
        };
        gaps.extend(answer.truncated.then(|| unread("too_many")));
        for gap in answer.gaps.iter().flatten() {
            let text = gap.at(connection);
            if gap.code == PENDING {
                let is_overdue = position(attack, response, connection)
                    .read_at
                    .plus_ms(PENDING_MS_MAX)
                    < look.began;
                *failed.entry(connection).or_default() |= is_overdue;
            } else if !LASTING_GAPS.contains(&gap.code.as_str()) && !is_known(attack, response, &text) {
                failed.insert(connection, true);
            }
            gaps.insert(text);
        }
        let own = after.entry(connection.clone()).or_insert(ProviderPosition {
            read_at: look.began,
            ..ProviderPosition::default()
        });
        own.delay_ms = own.delay_ms.max(answer.delay_ms);
        for record in &answer.records {
            // Each kind has its own mark, so that a later refusal cannot hide a sign-in. No host's name has an `@`.
            let (mark, at_ms) = (
                format!("@{connection}/{}", record.kind.as_str()),
                time_ms(&record.time),
            );
            if at_ms >= response.at.0.cast_signed()
                && attack.sightings.seen_ms.get(&mark) < Some(&at_ms)
                && let Some(sign) = sign_of_return(response, connection, record)
            {
                let newest_ms = look.seen_ms.entry(mark).or_default();
                *newest_ms = at_ms.max(*newest_ms);
                signs.insert((record.kind == ActivityKind::Refused, sign));
            }
        }
    }
    for (connection, counts) in failed {
        let before = position(attack, response, connection);
        after.insert(
            connection.clone(),
            ProviderPosition {
                failures: before.failures.saturating_add(u32::from(counts)),
                ..before
            },
        );
    }
    for (is_refusal, sign) in signs.into_iter().take(RETURNS_MAX) {
        look.refused_logins.extend(is_refusal.then(|| sign.clone()));
        look.returns.insert(sign);
    }
    look.gaps.extend(gaps);
    if let Some(positions) = &mut look.positions {
        positions.providers.extend(after);
    }
}

fn sign_of_return(response: &Response, connection: &str, record: &ActivityRecord) -> Option<String> {
    let (watch, address) = (&response.watch, record.client_address());
    let habits = watch
        .accounts
        .get(connection)
        .and_then(|users| users.get(&record.user).or(users.get(&record.user.to_lowercase())));
    // The team's jobs go on trying a revoked key. A late report about the first visit is no return either.
    let is_usual = habits
        .zip(address.as_ref())
        .is_some_and(|(habits, address)| habits.usual.contains(address));
    if is_usual || record.is_statement() {
        return None;
    }
    let how = if address
        .as_ref()
        .is_some_and(|address| watch.addresses.contains(address))
    {
        "the intruder's address"
    } else if record
        .session
        .iter()
        .chain(&record.key)
        .any(|id| habits.is_some_and(|habits| habits.compromised.contains(id)))
    {
        "a compromised session or key, at"
    } else {
        let is_grave = record.kind == ActivityKind::Added
            || (record.kind == ActivityKind::SignIn && record.risk.is_some());
        (is_grave && habits.is_some() && address.is_some()).then_some("the unusual address")?
    };
    let address = address.as_deref().unwrap_or("an unknown address");
    Some(format!(
        "At {connection}, {} {}, from {how} {address}.",
        short(&record.user),
        short(&record.text)
    ))
}

/// People have seen the gaps of the plan and of the ways back, and are not paged for them again.
fn is_known(attack: &Attack, response: &Response, gap: &String) -> bool {
    response.gaps.contains(gap) || attack.examination.iter().any(|last| last.gaps.contains(gap))
}

fn position(attack: &Attack, response: &Response, connection: &str) -> ProviderPosition {
    let known = positions::current(attack, response).providers.remove(connection);
    known.unwrap_or(ProviderPosition {
        read_at: response.watch.from,
        ..ProviderPosition::default()
    })
}

fn moment(time_ms: u64) -> String {
    format!(
        "{:.3}",
        jiff::Timestamp::from_millisecond(time_ms.cast_signed()).unwrap_or(jiff::Timestamp::MAX)
    )
}

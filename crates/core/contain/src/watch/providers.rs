//! Recognises a return of the intruder in what providers have logged since the containment.

use std::collections::{BTreeMap, BTreeSet};

use catalogue::identity::{Activity, ActivityKind, ActivityRecord, PENDING, UNSUPPORTED};
use catalogue::trace::ProviderQuestion;
use engine::Timestamp;
use engine::command::attack::{Look, ProviderPosition, Response, Watch};
use engine::state::incidents::Attack;

use super::{OVERLAP_MS, RETURNS_MAX, positions};
use crate::{DAY_MS, short, time_ms};

/// A provider whose logs are late is asked only so many times within that delay.
const LOOKS_PER_DELAY: u64 = 6;
/// Most records arrive well before that delay has passed.
const PAUSE_MS_MAX: u64 = 5 * 60_000;
/// The most addresses that each provider is searched for. The watched accounts are compared with all of them.
const ADDRESSES_MAX: usize = 10;
/// A later look would have these gaps again. After any other gap, it reads the same time once more.
const LASTING_GAPS: [&str; 2] = ["retention", UNSUPPORTED];
/// A search that is still running counts as failed once its look is this late.
const PENDING_MS_MAX: u64 = 2 * 3_600_000;
/// All watches together use one in so many of the calls that a provider allows. The rest is for traces and other tools.
const QUOTA_PER_SHARE: u64 = 4;

/// For each connection with a quota, the time from one look to the next that keeps all watches within their share.
#[derive(Default)]
pub struct Pace(BTreeMap<String, u64>);

impl Pace {
    /// `calls_per_day` gives the questions that a connection can answer in a day, if it has a limit.
    pub fn new<'a>(
        watches: impl Iterator<Item = &'a Watch>,
        calls_per_day: impl Fn(&str) -> Option<u64>,
    ) -> Pace {
        let mut questions = BTreeMap::<&String, u64>::new();
        for watch in watches {
            for (connection, users) in &watch.accounts {
                *questions.entry(connection).or_default() +=
                    (users.len() + watch.addresses.len().min(ADDRESSES_MAX)) as u64;
            }
        }
        let pauses = questions.into_iter().filter_map(|(connection, count)| {
            let pause_ms = (count * QUOTA_PER_SHARE * DAY_MS).checked_div(calls_per_day(connection)?)?;
            Some((connection.clone(), pause_ms))
        });
        Pace(pauses.collect())
    }

    fn pause_ms(&self, connection: &str) -> u64 {
        self.0.get(connection).copied().unwrap_or(0)
    }
}

/// What to ask the providers now.
pub fn questions(attack: &Attack, response: &Response, pace: &Pace, now: Timestamp) -> Vec<ProviderQuestion> {
    let (watch, mut all) = (&response.watch, Vec::new());
    for (connection, users) in &watch.accounts {
        let ProviderPosition {
            read_at,
            delay_ms,
            failures,
        } = position(attack, response, connection);
        let (pause_ms, unread_ms) = (pace.pause_ms(connection), now.0.saturating_sub(read_at.0));
        // Failed looks use the quota too, so only the first is repeated at once.
        let for_quota_ms = pause_ms.saturating_mul(failures.max(1).into());
        if unread_ms < for_quota_ms.max((delay_ms / LOOKS_PER_DELAY).min(PAUSE_MS_MAX)) {
            continue;
        }
        // A repeat within the same pause asks about the same time, so that it collects a slow search and starts no other.
        let until_ms = now.0 - unread_ms.checked_rem(pause_ms).unwrap_or(0);
        let question = ProviderQuestion {
            connection: connection.clone(),
            since: moment(read_at.0.saturating_sub(delay_ms.saturating_add(OVERLAP_MS))),
            until: moment(until_ms),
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
    pace: &Pace,
    answers: &[(ProviderQuestion, Result<Activity, String>)],
    look: &mut Look,
) {
    let (mut after, mut failed, mut gaps, mut signs) =
        (BTreeMap::new(), BTreeMap::new(), BTreeSet::new(), BTreeSet::new());
    for (
        ProviderQuestion {
            connection, until, ..
        },
        answer,
    ) in answers
    {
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
                    .plus_ms(pace.pause_ms(connection) + PENDING_MS_MAX)
                    < look.began;
                *failed.entry(connection).or_default() |= is_overdue;
            } else if !LASTING_GAPS.contains(&gap.code.as_str()) && !is_known(attack, response, &text) {
                failed.insert(connection, true);
            }
            gaps.insert(text);
        }
        let own = after.entry(connection.clone()).or_insert(ProviderPosition {
            read_at: Timestamp(time_ms(until).unsigned_abs()),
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

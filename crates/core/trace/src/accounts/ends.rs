//! What the story of accounts lacks. People accept a gap by its text, so these texts stay the same from trace to trace.

use std::collections::{BTreeMap, BTreeSet};

use catalogue::identity::{PENDING, UNSUPPORTED};
use catalogue::trace::{CANDIDATES, LISTED_MAX, TracedAccount, TrailEnd};

use super::facts::Facts;
use super::judgement::Judgement;
use super::{Inquiry, RECIPIENTS_MAX, time_ms};
use crate::story::{end, list};
use crate::{DAY, HOUR};

/// A stolen password may be used much later, so the recipients of a mail are traced again this long after its report.
const LATER_LOOKS_MS: [i64; 3] = [HOUR, 6 * HOUR, DAY];
/// For a day after the last event, a trace is repeated after this time if a provider was slow or away.
const RETRY_MS: i64 = HOUR / 4;

/// Also returns when a trace can find more.
pub(super) fn of(
    facts: &Facts<'_>,
    judgement: &Judgement<'_>,
    accounts: &[TracedAccount],
    mut limits: Vec<String>,
) -> (Vec<TrailEnd>, Option<i64>) {
    let inquiry = facts.inquiry;
    let mut ends = unread(inquiry, accounts);
    ends.extend(unknown_names(inquiry));
    let recipients = inquiry.providers.recipients.len();
    limits.extend(
        (recipients > RECIPIENTS_MAX)
            .then(|| format!("{RECIPIENTS_MAX} of {recipients} recipients were traced")),
    );
    ends.extend(
        limits
            .iter()
            .map(|what| end(None, "limit", &format!("A limit was reached: {what}."))),
    );
    let late = late_logs(facts, accounts);
    ends.extend(late.iter().map(|(connection, (delay_ms, _))| {
        let delay = catalogue::format_duration(delay_ms.next_multiple_of(60_000));
        end(None, "delayed", &format!("The logs of {connection} can be {delay} late, so the newest steps may be missing until a later trace."))
    }));
    for (visit, why) in judgement.doubtful.iter().filter(|_| !judgement.has_only_doubts()) {
        let account = &visit.facts[0].account;
        ends.push(end(
            None,
            "unexplained",
            &format!("Ask the owner of {account} whether this was their doing: {why}."),
        ));
    }
    let unplaced = facts.all.iter().filter(|fact| {
        fact.alert.is_some()
            && fact.record.address.is_none()
            && accounts.is_empty()
            && !facts.is_innocent(fact)
    });
    ends.extend(unplaced.map(|fact| {
        end(
            None,
            "unexplained",
            &format!(
                "An alert about {} names no address, so no record explains it.",
                fact.account
            ),
        )
    }));
    let others = Vec::from_iter(
        judgement
            .unfamiliar
            .iter()
            .filter_map(|visit| Some(format!("{} from {}", visit.facts[0].account, visit.address?))),
    );
    ends.extend((!others.is_empty()).then(|| {
        end(
            None,
            CANDIDATES,
            &format!(
                "Not known to be usual, and not tied to the story: {}.",
                list(others)
            ),
        )
    }));
    let mut seen = BTreeSet::new();
    ends.retain(|end| seen.insert(end.text.clone()));
    ends.truncate(LISTED_MAX);

    let reported_ms = inquiry
        .providers
        .acted_ms
        .filter(|_| recipients > 0 && !inquiry.providers.connections.is_empty());
    let later_looks = reported_ms
        .into_iter()
        .flat_map(|at_ms| LATER_LOOKS_MS.map(|after_ms| at_ms + after_ms));
    let may_pass = ends.iter().any(|end| {
        [PENDING, "rate_limited", "timeout", "unavailable", "unreachable"].contains(&end.code.as_str())
    });
    let retry_ms = last_event_ms(facts, accounts)
        .filter(|at_ms| may_pass && inquiry.now_ms < at_ms + DAY)
        .map(|_| inquiry.now_ms + RETRY_MS);
    let all = later_looks
        .chain(retry_ms)
        .chain(late.values().map(|(_, complete_ms)| *complete_ms));
    (ends, all.filter(|at_ms| *at_ms > inquiry.now_ms).min())
}

fn unread(inquiry: &Inquiry<'_>, accounts: &[TracedAccount]) -> Vec<TrailEnd> {
    let (mut ends, mut missing) = (Vec::new(), BTreeMap::<_, BTreeSet<_>>::new());
    for (question, answer) in &inquiry.providers.answers {
        let connection = &question.connection;
        let code = match answer {
            Err(code) => Some(code.as_str()),
            Ok(answer)
                if answer
                    .records
                    .iter()
                    .any(|record| time_ms(&record.time).is_none()) =>
            {
                Some("malformed")
            }
            Ok(answer) => answer.truncated.then_some("too_many"),
        };
        if let Some(code) = code {
            let subject = question
                .key
                .as_ref()
                .or(question.user.as_ref())
                .or(question.address.as_ref());
            missing
                .entry((connection, code))
                .or_default()
                .extend(subject.cloned());
        }
        // That a provider cannot be searched for addresses matters only if the intruder is known to have been there.
        let is_concerned = question.address.is_none()
            || inquiry.leads.iter().any(crate::Lead::is_given_address)
            || accounts.iter().any(|account| account.connection == *connection);
        let gaps = answer
            .iter()
            .flat_map(|answer| answer.gaps.iter().flatten())
            .filter(|gap| is_concerned || gap.code != UNSUPPORTED);
        ends.extend(gaps.map(|gap| end(None, &gap.code, &gap.at(connection))));
    }
    let missing = missing.into_iter().map(|((connection, code), subjects)| {
        end(
            None,
            code,
            &format!(
                "Not fully read at {connection}: the records of {} ({code}).",
                list(subjects)
            ),
        )
    });
    missing.chain(ends).collect()
}

fn unknown_names(inquiry: &Inquiry<'_>) -> Option<TrailEnd> {
    let of_leads = inquiry
        .account_leads()
        .map(|(_, named)| (named.user.as_ref(), named.key.as_ref()));
    let all = of_leads.chain(inquiry.recipients().iter().map(|one| (Some(&one.mailbox), None)));
    let unknown = all.filter(|(user, key)| inquiry.resolve(*user, *key).is_empty());
    let names = BTreeSet::from_iter(unknown.filter_map(|(user, key)| key.or(user).cloned()));
    let why = match inquiry.providers.connections.is_empty() {
        true => "This trace has no connection to an identity provider or a cloud",
        false => "The providers do not know such an account or key, or have not answered",
    };
    (!names.is_empty()).then(|| end(None, "not_found", &format!("Not traced: {}. {why}.", list(names))))
}

/// The providers whose logs may not yet cover the last thing that happened, each with its delay and the time when they will.
fn late_logs<'a>(facts: &Facts<'a>, accounts: &[TracedAccount]) -> BTreeMap<&'a String, (u64, i64)> {
    let inquiry = facts.inquiry;
    let last_ms = last_event_ms(facts, accounts);
    let concerned = inquiry.answered().filter(|(_, answer)| answer.user.is_some());
    let delays = concerned.filter_map(|(question, answer)| {
        Some((
            &question.connection,
            (
                answer.delay_ms,
                last_ms?
                    .min(inquiry.now_ms)
                    .saturating_add_unsigned(answer.delay_ms),
            ),
        ))
    });
    delays
        .filter(|(_, (_, complete_ms))| *complete_ms > inquiry.now_ms)
        .collect()
}

fn last_event_ms(facts: &Facts<'_>, accounts: &[TracedAccount]) -> Option<i64> {
    let inquiry = facts.inquiry;
    let of_alerts = inquiry.account_leads().filter_map(|(lead, _)| lead.time_ms);
    let all = of_alerts.chain(accounts.iter().filter_map(|account| time_ms(&account.ended)));
    all.chain(inquiry.providers.acted_ms)
        .chain(facts.from_hosts.began_ms)
        .max()
}

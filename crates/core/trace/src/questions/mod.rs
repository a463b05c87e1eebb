//! What the hosts must still be asked. `needs` says which rows a judgement depends on. Those that no answer covers become
//! the questions of the next round, and the conclusions of this round are thrown away. `routine` puts off the costly ones.

mod needs;
mod routine;
mod topic;

use std::collections::{BTreeMap, BTreeSet};

use catalogue::trace::Question;
use jiff::Timestamp;

use self::topic::Topic;
use crate::facts::{Facts, HostId};
use crate::judgement::Judgement;
use crate::links::Graph;
use crate::{DAY, Lead, moment};

/// The most hosts that are asked for more than a search.
const EXAMINED_MAX: usize = 50;
/// The most questions to one host, and to all hosts in one round.
const QUESTIONS_OF_HOST_MAX: usize = 80;
const QUESTIONS_MAX: usize = 60;
/// The most addresses, names and keys that all hosts are searched for, and the most values of one question.
const TERMS_MAX: usize = 200;
/// The most periods that one host is asked for in a round, for one topic.
const PERIODS_MAX: usize = 6;

#[derive(Default)]
pub struct Round {
    pub questions: Vec<Question>,
    /// The question to all hosts. It costs far more, so it waits until no other question is left.
    pub search: Option<Question>,
    /// The limits that were reached, in words.
    pub limits: BTreeSet<String>,
}

/// Rows that are needed from one host.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Need {
    host: HostId,
    topic: Topic,
    period_ms: (i64, i64),
    /// For a topic that has a column, the value to look for.
    value: Option<String>,
}

pub fn next_round<'a>(graph: &Graph<'a>, leads: &'a [Lead], judgement: &Judgement<'a>) -> Round {
    let (facts, is_routine) = (graph.facts, routine::is_routine(judgement));
    let (needs, terms) = needs::of(graph, leads, judgement);
    if let Some(fewer) = routine::without_walks(facts, leads, judgement, &needs) {
        let round = ask_single_hosts(facts, fewer);
        if is_routine || !round.questions.is_empty() {
            return round;
        }
    }
    let mut round = ask_single_hosts(facts, needs);
    if !is_routine {
        add_search(facts, terms, &mut round);
    }
    round
}

fn ask_single_hosts(facts: &Facts, needs: BTreeSet<Need>) -> Round {
    let mut round = Round::default();
    let mut examined =
        BTreeSet::from_iter((0..facts.hosts.len()).filter(|id| !facts.hosts[*id].asked.is_empty()));
    let needs = Vec::from_iter(needs);
    for needs in needs.chunk_by(|one, other| (one.host, one.topic) == (other.host, other.topic)) {
        let (id, topic) = (needs[0].host, needs[0].topic);
        let (host, open) = (&facts.hosts[id], unanswered(facts, needs));
        if open.is_empty() || host.failure.is_some() {
            continue;
        }
        if host.asked.len() >= QUESTIONS_OF_HOST_MAX {
            round
                .limits
                .insert(format!("{} was asked {QUESTIONS_OF_HOST_MAX} times", host.name));
        } else if examined.len() >= EXAMINED_MAX && !examined.contains(&id) {
            round.limits.insert(format!("{EXAMINED_MAX} hosts were examined"));
        } else {
            examined.insert(id);
            let values = BTreeSet::from_iter(open.iter().filter_map(|need| need.value.clone()));
            round
                .questions
                .extend(periods(&open).into_iter().map(|(from_ms, to_ms)| Question {
                    host: Some(host.name.clone()),
                    changed_since: moment(from_ms + host.clock_offset_ms),
                    // The first answer tells how far the host's clock is off.
                    changed_before: moment(
                        to_ms + host.clock_offset_ms + if topic == Topic::Past { 366 * DAY } else { 0 },
                    ),
                    equals: topic.equals(values.iter().take(TERMS_MAX).cloned().collect()),
                }));
        }
    }
    round.questions.truncate(QUESTIONS_MAX);
    round
}

fn add_search(facts: &Facts, terms: BTreeSet<&str>, round: &mut Round) {
    let mut terms = Vec::from_iter(
        terms
            .into_iter()
            .filter(|term| !facts.searched.contains(*term))
            .map(str::to_owned),
    );
    let room = TERMS_MAX.saturating_sub(facts.searched.len());
    if terms.len() > room {
        terms.truncate(room);
        round
            .limits
            .insert(format!("{TERMS_MAX} addresses and keys were searched for"));
    }
    round.search =
        (round.questions.is_empty() && !terms.is_empty() && !facts.hosts.is_empty()).then(|| Question {
            host: None,
            changed_since: moment(facts.since_ms),
            changed_before: moment(facts.now_ms + DAY),
            equals: Topic::Search.equals(terms),
        });
}

/// Whether all requests of a client to a host are known. Only then does it mean something that the client is new.
pub fn knows_client(facts: &Facts, host: HostId, address: &str) -> bool {
    let need = Need {
        host,
        topic: Topic::Visits,
        period_ms: (facts.since_ms, facts.now_ms),
        value: Some(address.to_owned()),
    };
    unanswered(facts, &[need]).is_empty()
}

/// All needs have the same host and topic.
fn unanswered<'n>(facts: &Facts, needs: &'n [Need]) -> Vec<&'n Need> {
    let (host, topic) = (&facts.hosts[needs[0].host], needs[0].topic);
    let time_ms = |text: &str| Some(text.parse::<Timestamp>().ok()?.as_millisecond() - host.clock_offset_ms);
    let values = |equals: &BTreeMap<String, Vec<String>>| {
        topic
            .column()
            .and_then(|column| equals.get(column).cloned())
            .unwrap_or_default()
    };
    let asked = host
        .asked
        .iter()
        .filter(|asked| asked.equals == topic.equals(values(&asked.equals)));
    let asked = Vec::from_iter(asked.filter_map(|asked| {
        Some((
            time_ms(&asked.changed_since)?,
            time_ms(&asked.changed_before)?,
            values(&asked.equals),
        ))
    }));
    let is_answered = |need: &Need| {
        let is_searched = topic == Topic::Visits
            && need
                .value
                .as_ref()
                .is_some_and(|value| facts.searched.contains(value));
        is_searched
            || asked.iter().any(|(from_ms, to_ms, values)| {
                let has_period =
                    topic == Topic::Past || (*from_ms <= need.period_ms.0 && need.period_ms.1 <= *to_ms);
                has_period && need.value.as_ref().is_none_or(|value| values.contains(value))
            })
    };
    needs.iter().filter(|need| !is_answered(need)).collect()
}

/// A walk over the disks or the logs costs the same for any length of time, so near periods share a question.
fn periods(needs: &[&Need]) -> Vec<(i64, i64)> {
    let margin_ms = needs[0].topic.margin_ms();
    let mut periods = Vec::from_iter(
        needs
            .iter()
            .map(|need| (need.period_ms.0 - margin_ms, need.period_ms.1 + margin_ms)),
    );
    let mut gap_ms = 4 * margin_ms;
    loop {
        periods.dedup_by(|later, kept| {
            let is_near = later.0 - kept.1 <= gap_ms;
            if is_near {
                kept.1 = kept.1.max(later.1);
            }
            is_near
        });
        if periods.len() <= PERIODS_MAX {
            return periods;
        }
        gap_ms *= 2;
    }
}

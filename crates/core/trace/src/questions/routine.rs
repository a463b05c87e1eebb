//! Spares the hosts the costly questions while a notice looks like routine work (design/adr/0252-routine-work.md).
//!
//! A walk over the disks and a search of the whole fleet cost far more than all other questions together, and nearly
//! all notices are the team's own work. So those two are asked only if the other answers do not explain the notice.

use std::collections::BTreeSet;

use catalogue::table::timeline::EventKind;
use catalogue::trace::Response;

use super::needs::is_valid;
use super::{Need, TERMS_MAX, Topic};
use crate::Lead;
use crate::facts::{ALWAYS, Facts, HostId, Log};
use crate::judgement::Judgement;
use crate::lead::DELAY_MS;
use crate::links::Node;

/// Whether it is the trace of a notice, and all that it has found needs nobody.
pub(super) fn is_routine(judgement: &Judgement<'_>) -> bool {
    // The most urgent one is the first.
    let response = judgement.attributions.first().map(|first| first.response);
    response == Some(Response::Keep)
}

/// `needs` without the walks for which a host's record can stand in. None: there is no such walk.
pub(super) fn without_walks(
    facts: &Facts,
    leads: &[Lead],
    judgement: &Judgement<'_>,
    needs: &BTreeSet<Need>,
) -> Option<BTreeSet<Need>> {
    if !facts.is_judged_by_authority || judgement.is_accused {
        return None;
    }
    let (spared, mut kept): (BTreeSet<Need>, BTreeSet<Need>) = needs
        .iter()
        .cloned()
        .partition(|need| need.topic.is_walk() && can_record_stand_in(facts, leads, need));
    // The record says who wrote a file, and only the disk says what it contains.
    let hosts = BTreeSet::from_iter(spared.iter().map(|need| need.host));
    let writes = judgement.inquiry.nodes.iter().copied().filter_map(Node::fact);
    let files = writes
        .filter(|fact| fact.is_recorded() && hosts.contains(&fact.host))
        .filter_map(|fact| Some((fact.host, &fact.written_file()?.path)));
    let files = BTreeSet::from_iter(files);
    let fits_one_question = files.len() <= TERMS_MAX && files.iter().all(|(_, path)| is_valid(path));
    if spared.is_empty() || !fits_one_question {
        return None;
    }
    kept.extend(files.into_iter().map(|(host, path)| Need {
        host,
        topic: Topic::Path,
        period_ms: (facts.since_ms, facts.now_ms),
        value: Some(path.clone()),
    }));
    Some(kept)
}

/// Whether the record makes this walk needless for routine work, or the host has not said yet what it records.
///
/// A young host's accounts and startup files are all recent, and older than its record. That alone is no reason for a
/// walk, if the record has the work that was noticed.
fn can_record_stand_in(facts: &Facts, leads: &[Lead], need: &Need) -> bool {
    let (host, (from_ms, to_ms)) = (&facts.hosts[need.host], need.period_ms);
    if host.asked.is_empty() {
        return true;
    }
    // After one walk, this host's story is no routine, and further rounds would only delay it.
    let was_walked = host
        .asked
        .iter()
        .any(|asked| asked.equals == Topic::Files.equals(Vec::new()));
    let needed_since_ms = from_ms.max(start_of_noticed_work_ms(facts, leads, need.host).unwrap_or(from_ms));
    let reaches_back = host
        .reach_ms(&[Log::Record])
        .is_some_and(|since_ms| since_ms <= needed_since_ms);
    let mut gaps = facts.on(need.host, EventKind::Gap, ALWAYS);
    let has_gap = gaps.any(|gap| gap.time_ms <= to_ms && from_ms <= gap.until_ms);
    !was_walked && reaches_back && !has_gap
}

/// The earliest time that the leads on a host may be about. None: it has no lead, or one without a time.
fn start_of_noticed_work_ms(facts: &Facts, leads: &[Lead], host: HostId) -> Option<i64> {
    let is_on_host =
        |lead: &&Lead| lead.host.as_deref().and_then(|name| facts.host_named(name)) == Some(host);
    // None is less than any time.
    let earliest_ms = leads.iter().filter(is_on_host).map(|lead| lead.time_ms).min()??;
    Some(earliest_ms - DELAY_MS)
}

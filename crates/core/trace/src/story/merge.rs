//! Adds what an earlier trace has found to a later one. A later trace can find less, because logs rotate, hosts are
//! away, or the implants were removed.

use std::collections::{BTreeMap, BTreeSet};

use catalogue::trace::{Certainty, Indicator, IndicatorKind, Step, Traced, Verdict};

use super::credentials::add_credential;
use super::indicators::distinct;
use super::visits::add_visit;

/// The story of both traces. Where the trail ends, and which processes run, is as the later one says.
pub fn merge(earlier: Traced, mut later: Traced) -> Traced {
    if earlier.verdict != Verdict::Intrusion {
        return later;
    }
    match later.verdict {
        Verdict::Intrusion => {}
        Verdict::Unknown if follows_same_intruder(&earlier, &later) => later = as_sequel(&earlier, later),
        Verdict::Unknown | Verdict::Explained if earlier.providers.is_none() && later.providers.is_none() => {
            return earlier;
        }
        // A provider's delay passes, and a provider that fails now must show as a gap.
        Verdict::Unknown | Verdict::Explained => {
            later = Traced {
                providers: later.providers,
                trail_ends: later.trail_ends,
                ..earlier.clone()
            };
        }
    }
    later.providers = crate::accounts::crossing::merge(earlier.providers, later.providers);
    // The plan needs the entry into the hosts. An entry at a provider is also the first of the accounts.
    let order = |entry: &Step| (entry.connection.is_some(), entry.time.clone());
    // Fewer records can make the same beginning look vaguer, but not earlier.
    let is_same_or_later = earlier.entry.as_ref().is_some_and(|known| {
        later
            .entry
            .as_ref()
            .is_none_or(|entry| order(known) <= order(entry))
    });
    if is_same_or_later {
        let is_same = earlier.entry.as_ref().map(|entry| (&entry.id, entry.certainty))
            == later.entry.as_ref().map(|entry| (&entry.id, entry.certainty));
        later.entry = earlier.entry;
        if !is_same {
            later.summary = earlier.summary;
        }
    }
    let known = BTreeMap::from_iter(earlier.steps.iter().map(|step| (&step.id, step.certainty)));
    later.steps.retain(|step| {
        known
            .get(&step.id)
            .is_none_or(|certainty| *certainty <= step.certainty)
    });
    let told = BTreeSet::from_iter(later.steps.iter().map(|step| step.id.clone()));
    later
        .steps
        .extend(earlier.steps.into_iter().filter(|step| !told.contains(&step.id)));
    later.steps.sort_by(|one, other| one.time.cmp(&other.time));
    for visit in earlier.visits {
        add_visit(&mut later.visits, visit);
    }
    later.visits.sort_by(|one, other| one.began.cmp(&other.began));
    let (visited, mut seen) = (
        later.visits.iter().map(|visit| visit.host.clone()),
        BTreeSet::new(),
    );
    let hosts = visited.chain(earlier.hosts).chain(later.hosts);
    later.hosts = hosts.filter(|host| seen.insert(host.clone())).collect();
    // A file has one history, and the later trace knows more of it.
    let is_retold = |known: &Indicator| {
        let is_file = |one: &Indicator| matches!(one.kind, IndicatorKind::File | IndicatorKind::ChangedFile);
        let is_same =
            |one: &Indicator| is_file(one) && (&one.host, &one.value) == (&known.host, &known.value);
        let is_newer = |one: &Indicator| {
            let differs =
                (one.kind, one.detail, one.start_time) != (known.kind, known.detail, known.start_time);
            differs && one.start_time.is_some()
        };
        is_file(known) && later.indicators.iter().any(|one| is_same(one) && is_newer(one))
    };
    let mut lasting = earlier.indicators;
    lasting.retain(|known| known.kind != IndicatorKind::Process && !is_retold(known));
    lasting.append(&mut later.indicators);
    later.indicators = distinct(lasting);
    for credential in earlier.credentials {
        add_credential(&mut later.credentials, credential);
    }
    later
}

/// Whether a trail begins with a step of a known intruder. An alert is a step of every trail that starts from it.
fn follows_same_intruder(earlier: &Traced, later: &Traced) -> bool {
    let first = later.steps.iter().find(|step| step.kind.is_some());
    first.is_some_and(|first| earlier.steps.iter().any(|step| step.id == first.id))
}

/// A containment removes the implants that proved an intrusion, so the next trace of the same intruder can end as unknown.
/// What that intruder has done since must still reach the plan. Such a trail may include a colleague's, so all of it is inferred.
fn as_sequel(earlier: &Traced, mut later: Traced) -> Traced {
    (later.verdict, later.entry) = (earlier.verdict, earlier.entry.clone());
    later.summary.clone_from(&earlier.summary);
    let steps = later.steps.iter_mut().map(|step| &mut step.certainty);
    let all = steps
        .chain(later.visits.iter_mut().map(|visit| &mut visit.certainty))
        .chain(later.indicators.iter_mut().map(|one| &mut one.certainty))
        .chain(later.credentials.iter_mut().map(|one| &mut one.certainty));
    all.for_each(|certainty| *certainty = Certainty::Inferred);
    later
}

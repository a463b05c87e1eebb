//! Adds what an earlier trace has found to a later one. A later trace can find less, because logs rotate, hosts are
//! away, or the implants were removed.

use std::collections::BTreeSet;

use catalogue::trace::{IndicatorKind, Traced, Verdict};

use crate::credentials::add_credential;
use crate::extent::add_visit;
use crate::indicators::distinct;

/// The story of both traces. Where the trail ends, and which processes run, is as the later one says.
pub fn merge(earlier: Traced, mut later: Traced) -> Traced {
    if earlier.verdict != Verdict::Intrusion {
        return later;
    }
    if later.verdict != Verdict::Intrusion {
        return earlier;
    }
    let began = |story: &Traced| story.entry.as_ref().map(|entry| entry.time.clone());
    if began(&earlier) < began(&later) {
        (later.entry, later.summary) = (earlier.entry, earlier.summary);
    }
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
    let lasting = earlier
        .indicators
        .into_iter()
        .filter(|one| one.kind != IndicatorKind::Process);
    later.indicators = distinct(lasting.chain(later.indicators).collect());
    for credential in earlier.credentials {
        add_credential(&mut later.credentials, credential);
    }
    later
}

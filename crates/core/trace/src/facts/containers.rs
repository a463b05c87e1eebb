//! Tells what a container did to set itself up from what was done in it later.
//!
//! Many images write settings, add a user or install libraries at each start. A container is too young for habits, so its
//! start takes their place. Hosts leave out the files that are mere copies from the image.

use std::collections::BTreeMap;

use catalogue::container::root_of;
use catalogue::table::timeline::EventKind;
use values::path::is_temporary;

use super::{ALWAYS, Fact, Facts, Familiarity, Log, files};
use crate::{Lead, MINUTE, SECOND};

/// A start goes on while code is written without a longer pause.
const PAUSE_MS: i64 = 10 * SECOND;
/// How long a server may wait, as for its database, and how long before it an init container may have run.
const WAIT_MS: i64 = 2 * MINUTE;
const START_MS_MAX: i64 = 10 * MINUTE;

/// Makes the work of each container's start usual, unless it is hostile by itself or a lead names it.
pub(super) fn note_starts(facts: &mut Facts, leads: &[Lead]) {
    let mut by_container = BTreeMap::<_, Vec<_>>::new();
    for fact in &facts.all {
        if let Some(container) = &fact.container {
            by_container
                .entry((fact.host, &container.id, &container.name))
                .or_default()
                .push(fact);
        }
    }
    let mut found = Vec::new();
    for ((.., name), own) in by_container {
        let Some(first) = own.iter().find(|fact| fact.kind == EventKind::Process) else {
            continue;
        };
        let (period, root) = (
            first.time_ms - WAIT_MS..end_of_start_ms(facts, first, &own),
            root_of(name),
        );
        let is_named = |path: &str| {
            leads
                .iter()
                .flat_map(Lead::paths)
                .any(|named| named == path || path.strip_prefix(&root) == Some(named))
        };
        let is_setup = |fact: &Fact| match fact.written_file() {
            Some(file) => {
                !(is_named(&file.path)
                    || (files::is_program(file) && file.path.strip_prefix(&root).is_some_and(is_temporary)))
            }
            None => fact.is_recorded() && !fact.is_request(),
        };
        let of_start = own
            .iter()
            .filter(|fact| period.contains(&fact.time_ms) && !fact.is_hostile() && is_setup(fact));
        found.extend(of_start.map(|fact| fact.id));
    }
    for id in found {
        let fact = &mut facts.all[id];
        (fact.familiarity, fact.is_of_start) = (Familiarity::Usual, true);
        fact.signs.clear();
    }
}

impl Facts {
    /// How far back the access log reaches in the container of a fact, or else on its host.
    pub(super) fn access_reach_ms(&self, fact: &Fact) -> Option<i64> {
        let mut logs = self.on(fact.host, EventKind::Source, ALWAYS);
        logs.find(|log| log.container == fact.container && log.text.parse() == Ok(Log::Access))
            .map(|log| log.time_ms)
    }
}

impl Fact {
    /// Whether this request may have caused a fact. A container logs only the requests to its own pod.
    pub fn can_reach(&self, effect: &Fact) -> bool {
        self.pod().is_none_or(|own| effect.pod() == Some(own))
    }

    /// Outside of Kubernetes, the name of its container.
    fn pod(&self) -> Option<&str> {
        let name = self.container.as_ref()?.name.as_str();
        Some(name.rsplit_once('/').map_or(name, |(pod, _)| pod))
    }
}

/// A start ends with the first request at the latest, because any client may be an intruder.
fn end_of_start_ms(facts: &Facts, first: &Fact, own: &[&Fact]) -> i64 {
    // The log of a container that was restarted begins with its earlier run.
    let first_logged_ms = facts
        .access_reach_ms(first)
        .filter(|time_ms| *time_ms >= first.time_ms);
    let mut end_ms = first.time_ms + first_logged_ms.map_or(PAUSE_MS, |_| WAIT_MS);
    for fact in own.iter().filter(|fact| fact.time_ms >= first.time_ms) {
        if fact.is_request() || fact.served().is_some() || (fact.is_hostile() && fact.execution().is_some()) {
            end_ms = end_ms.min(fact.time_ms);
            break;
        }
        if fact.time_ms < end_ms && fact.written_file().is_some_and(files::is_code) {
            end_ms = end_ms.max(fact.time_ms + PAUSE_MS);
        }
    }
    end_ms
        .min(first.time_ms + START_MS_MAX)
        .min(first_logged_ms.unwrap_or(i64::MAX))
}

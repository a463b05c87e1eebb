//! The matches of a host as text. They are grouped by indicator, so that a frequent one cannot hide a rare one.

use std::collections::BTreeMap;

use adhoc::hunt::{Host, location};

use crate::output::clean;

const INDICATORS_SHOWN_MAX: usize = 50;
/// For each indicator and kind of place.
const PLACES_SHOWN_MAX: usize = 5;

pub(super) fn heading(host: &Host) -> String {
    let at_least = if host.output.as_ref().is_some_and(|output| output.stopped) {
        "at least "
    } else {
        ""
    };
    let noun = if host.found() == 1 { "match" } else { "matches" };
    format!("{}: {at_least}{} {noun}", host.id, host.found())
}

/// Escaped lines. A SHA-256 fits 80 columns.
pub(super) fn describe(host: &Host) -> String {
    let mut by_indicator: BTreeMap<_, BTreeMap<_, Vec<_>>> = BTreeMap::new();
    for found in host.matches() {
        let places = by_indicator
            .entry((found.kind.as_str(), found.indicator.as_str()))
            .or_default();
        places.entry(found.found_in.as_str()).or_default().push(found);
    }
    let mut lines = vec![heading(host)];
    for ((kind, indicator), places) in by_indicator.iter().take(INDICATORS_SHOWN_MAX) {
        lines.push(format!("  {kind} {indicator}"));
        for (place, matches) in places {
            let shown = matches.iter().take(PLACES_SHOWN_MAX);
            lines.extend(shown.map(|found| format!("    {place} {}", location(found))));
            if let more @ 1.. = matches.len().saturating_sub(PLACES_SHOWN_MAX) {
                lines.push(format!("    and {more} more; -o json lists them"));
            }
        }
    }
    if let more @ 1.. = by_indicator.len().saturating_sub(INDICATORS_SHOWN_MAX) {
        lines.push(format!("  and {more} more indicators; -o json lists them"));
    }
    if let more @ 1.. = host.not_listed() {
        let why = host
            .list_error
            .as_deref()
            .unwrap_or("narrow the search with --root or --log");
        lines.push(format!("  {more} more were counted, but are not listed: {why}"));
    }
    lines.iter().map(|line| clean(line) + "\n").collect::<String>() + "\n"
}

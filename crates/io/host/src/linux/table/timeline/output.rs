//! Reads what units of systemd have printed to the journal.

use catalogue::table::timeline::{Event, EventKind, Record};

use super::Selection;
use super::logs::begins_later;
use crate::formats::journal;
use crate::formats::records::mentions::{self, MENTIONS_MAX};
use crate::table::journal_files;
use crate::table::system::disk::{present, shown};
use crate::table::system::text_log::Prefilter;

/// Output is plentiful and private, so a query must ask for it and name the units.
pub(super) fn read(selection: &mut Selection<'_>) {
    let is_wanted = selection.wants(EventKind::Service)
        && selection
            .sought("status")
            .is_some_and(|all| all.contains(&"output"));
    let Some(units) = selection
        .sought("service")
        .filter(|units| is_wanted && !units.is_empty())
    else {
        return;
    };
    visit(selection, &units, &Prefilter::All, |selection, mut row| {
        let addresses = mentions::addresses(&row.text).take(MENTIONS_MAX);
        row.mentions = addresses.map(|address| address.to_string()).collect();
        selection.add(row);
    });
}

/// Passes the lines of the wanted time to `take`. journald takes the unit from the sender's cgroup.
pub(super) fn visit(
    selection: &mut Selection<'_>,
    units: &[&str],
    filter: &Prefilter,
    mut take: impl FnMut(&mut Selection<'_>, Record),
) {
    let (query, since_ms) = (selection.query, selection.since_ms());
    let marks = Vec::from_iter(units.iter().map(|unit| format!("_SYSTEMD_UNIT={unit}")));
    let wanted = journal::Selection {
        fields: &["MESSAGE", "_PID", "_SYSTEMD_UNIT"],
        any_of: &Vec::from_iter(marks.iter().map(String::as_str)),
        message: Some(&|message| filter.passes(message)),
        since_ms: since_ms.try_into().unwrap_or(0),
    };
    let mut files = journal_files(query, &mut selection.gaps);
    files.retain(|(path, changed_ms)| !crate::journal::is_remote(path) && *changed_ms >= since_ms);
    for (path, _) in files.iter().rev() {
        let Some(opened) = present(query.open(path), path, &mut selection.gaps) else {
            continue;
        };
        let first_ms = journal::first_entry_ms(&opened.file);
        if first_ms.is_some_and(|first_ms| begins_later(&opened, first_ms, selection.horizon_ms())) {
            continue;
        }
        let read = journal::entries(&opened.file, &wanted, |entry| {
            let time_ms = entry.at_ms.cast_signed();
            if selection.has_time(time_ms) {
                let row = Record {
                    unit: entry.get("_SYSTEMD_UNIT"),
                    pid: entry.get("_PID").and_then(|pid| pid.parse().ok()),
                    text: entry.get("MESSAGE").unwrap_or_default(),
                    source: shown(path),
                    ..Record::new(time_ms, Event::Service { is_output: true })
                };
                take(selection, row);
            }
            if query.cancel.is_cancelled() {
                Err("cancelled")
            } else {
                Ok(())
            }
        });
        present(read, path, &mut selection.gaps);
    }
}

//! Reads the logs of dpkg and dnf.

use catalogue::table::timeline::{Event, EventKind, Record};

use super::{Selection, logs};
use crate::formats::records::packages;
use crate::table::system::text_log::Prefilter;

const LOGS: [&str; 2] = ["var/log/dpkg.log*", "var/log/dnf.rpm.log*"];

pub(super) fn read(selection: &mut Selection<'_>) {
    let filter = if selection.wants(EventKind::Package) {
        Prefilter::All
    } else {
        Prefilter::Nothing
    };
    logs::read(
        selection,
        "package log",
        &LOGS,
        &filter,
        |selection, line, source| {
            let (time_ms, change) = packages::parse(line, &selection.zone)?;
            if let Some(change) = change {
                selection.add(source.of(Record {
                    text: change.to_owned(),
                    ..Record::new(time_ms, Event::Package)
                }));
            }
            Some(time_ms)
        },
    );
}

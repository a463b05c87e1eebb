//! Reads the logs of dpkg, dnf and yum.

use catalogue::table::timeline::{Event, EventKind, Record};

use super::Selection;
use super::calendar::Calendar;
use super::logs::{self, Log, Source};
use crate::formats::records::packages;
use crate::table::system::disk::present;
use crate::table::system::text_log::Prefilter;
use crate::table::text;

const LOGS: [&str; 2] = ["var/log/dpkg.log*", "var/log/dnf.rpm.log*"];

pub(super) fn read(selection: &mut Selection<'_>) {
    let filter = if selection.wants(EventKind::Package) {
        read_yum(selection);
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
                // Only dnf writes a zone, after a time in the form of ISO 8601.
                let is_local = line.as_bytes().get("2030-01-02".len()) == Some(&b' ');
                if is_local && selection.wants(EventKind::Package) && selection.has_time(time_ms) {
                    selection.note_local_time();
                }
                selection.add(source.of(Record {
                    text: change.to_owned(),
                    ..Record::new(time_ms, Event::Package)
                }));
            }
            Some(time_ms)
        },
    );
}

fn read_yum(selection: &mut Selection<'_>) {
    for log in Log::open(selection, &["var/log/yum.log*"], selection.since_ms()) {
        let calendar = Calendar::read(selection, &log);
        let (_, read) = log.read(
            selection.query,
            &Prefilter::All,
            &Prefilter::Nothing,
            |bytes, number| {
                let whole = text(bytes);
                let (line, basis) = calendar.parse(&whole, number);
                let time_ms = line.at_ms?.cast_signed();
                if let Some(change) = packages::change_of_yum(&whole).filter(|_| selection.has_time(time_ms))
                {
                    calendar.note_use(selection, basis);
                    selection.add(Source(&log.path, number).of(Record {
                        text: change.to_owned(),
                        ..Record::new(time_ms, Event::Package)
                    }));
                }
                Some(time_ms)
            },
        );
        present(read, &log.path, &mut selection.gaps);
    }
}

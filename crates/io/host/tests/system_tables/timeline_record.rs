//! The rows of the record on a mounted disk.

use std::sync::Arc;

use catalogue::recorder::USUAL_FOLDER;
use host::table::{Query, timeline};
use recording::{Action, Event, GapCause, Process, Writer};

use crate::system::{System, ask, cells};
use crate::timeline::{START_S, query, rows};

const START_MS: i64 = START_S as i64 * 1000;
const END_MS: i64 = START_MS + 100_000;

/// The shell of a wiki does these things, one each second.
fn record(actions: Vec<Action>, first_seen_ms: i64, lost_ms: Option<i64>) -> System {
    let process = |pid, program: &str, parent| {
        Arc::new(Process {
            pid,
            start_ms: START_MS,
            parent,
            program: program.into(),
            script: None,
            arguments: program.into(),
            uid: 0,
            session: Some(3),
            cgroup: "/system.slice/wiki.service".into(),
        })
    };
    let shell = process(8, "/bin/sh", Some(process(7, "/opt/wiki", None)));
    let system = System::new();
    std::fs::create_dir_all(system.at(USUAL_FOLDER)).unwrap();
    let mut writer = Writer::open(system.at(USUAL_FOLDER), 8 << 20, START_MS).unwrap();
    for (time_ms, action) in (START_MS..).step_by(1000).zip(actions) {
        writer
            .add(&Event {
                time_ms,
                process: shell.clone(),
                action,
                client: "203.0.113.5:4000".parse().ok(),
                first_seen_ms,
                repeats: 0,
            })
            .unwrap();
    }
    if let Some(lost_ms) = lost_ms {
        writer.add_gap(GapCause::LostEvents.between(lost_ms, lost_ms + 1000));
    }
    writer.finish(END_MS + 1).unwrap();
    system
}

fn of_record(system: &System, kinds: &[&str]) -> Query<'static> {
    let mut query = Query {
        changed_before_ms: Some(END_MS),
        ..query(system, kinds)
    };
    query.equals.insert("source".into(), vec!["record".into()]);
    query
}

#[test]
fn timeline_gives_recorded_events_their_lineage_unit_and_client() {
    let system = record(
        vec![
            Action::Execute,
            Action::Rename {
                from: "/a".into(),
                to: "/b".into(),
            },
        ],
        START_MS,
        None,
    );
    let mut query = of_record(&system, &["command", "file_changed", "file_deleted"]);
    query
        .equals
        .insert("lineage".into(), vec![format!("7@{START_MS}").into()]);
    let expected = ["command|/bin/sh", "file_deleted|/a", "file_changed|/b"]
        .map(|start| format!("{start}||wiki.service|203.0.113.5:4000"));
    assert_eq!(cells(&rows(&query), "kind path session service client"), expected);
    query.equals.insert("lineage".into(), vec!["7@1".into()]);
    assert_eq!(rows(&query), []);
}

#[test]
fn timeline_names_lost_events_as_a_gap_or_as_a_row() {
    let system = record(vec![Action::Execute], START_MS, Some(START_MS + 5000));
    let (_, gaps) = ask(timeline::read, &of_record(&system, &["command"]));
    assert!(
        matches!(&gaps[..], [gap] if gap.contains("00:00:05Z..") && gap.contains("lost_events")),
        "{gaps:?}"
    );
    assert_eq!(
        cells(&rows(&of_record(&system, &["command", "gap"])), "kind status"),
        ["command|", "gap|lost_events"]
    );
}

#[test]
fn timeline_folds_only_the_old_routine_of_a_service() {
    let writes = Vec::from_iter((0..9).map(|number| Action::Write {
        path: format!("/cache/{number}").into(),
        mode: 0o644,
        is_new: true,
    }));
    for (first_seen_ms, kept) in [(START_MS, 9), (START_MS - 2 * 86_400_000, 2)] {
        let system = record(writes.clone(), first_seen_ms, None);
        assert_eq!(
            rows(&Query {
                repeats_max: Some(2),
                ..of_record(&system, &["file_created"])
            })
            .len(),
            kept
        );
    }
}

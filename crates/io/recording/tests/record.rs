//! Writes records, harms them, and reads them. The recorder's tests cover a full disk.
#![cfg(target_os = "linux")]

use std::fs::{self, File};
use std::ops::ControlFlow;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::sync::{Arc, mpsc};

use recording::GapCause::{Damaged, Evicted, LostEvents, NotRunning};
use recording::{
    Action, ActionKind, Change, Connection, Event, Filter, Gap, LINEAGE_MAX, Process, Protocol, Reader,
    STATUS_FILE, Writer,
};
use tempfile::TempDir;

const BUDGET_BYTES: u64 = 256 << 20;

#[test]
fn events_are_the_same_in_open_and_finished_pieces() {
    let (folder, mut writer) = start(BUDGET_BYTES);
    let mut events = one_of_each_kind();
    // So many make the encoder start afresh.
    events.extend((100..6000).map(|time_ms| execution(time_ms, "web")));
    add(&mut writer, &events);
    writer.flush(6000).unwrap();
    assert_eq!(read_all(&folder, 6000), (events.clone(), vec![]));

    let changes = listen(&mut writer);
    writer.finish(6000).unwrap();
    let changes = Vec::from_iter(changes.try_iter());
    assert_eq!(read_all(&folder, 6000), (events, vec![]));
    let reader = open(&folder);
    assert_eq!((reader.reach_ms(), reader.pieces().len()), (Some(0), 3));
    for piece in reader.pieces() {
        assert!(piece.is_finished);
        assert!(changes.contains(&Change::Finished {
            name: piece.name.clone(),
            from_ms: piece.from_ms,
            to_ms: piece.to_ms,
            sha256: reader.sha256(piece).unwrap()
        }));
    }
}

#[test]
fn filter_selects_the_same_with_and_without_an_index() {
    let (folder, mut writer) = start(BUDGET_BYTES);
    add(&mut writer, &one_of_each_kind());
    let path = |path: &str| Filter {
        paths: vec![path.into()],
        ..Filter::default()
    };
    let address = |address: &str| Filter {
        addresses: vec![address.parse().unwrap()],
        ..path("key")
    };
    for store in [Writer::flush, Writer::finish] {
        store(&mut writer, 10).unwrap();
        for (filter, times) in [
            (path("/etc/passwd+"), vec![3, 4]),
            (path("passwd"), vec![4]),
            (
                Filter {
                    paths: "a b c d e f g h i j wtmp".split(' ').map(String::from).collect(),
                    ..Filter::default()
                },
                vec![5],
            ),
            (path("/tmp/passwd"), vec![]),
            (address("::ffff:192.0.2.9"), vec![1, 6]),
            (address("2001:db8::9"), vec![2, 6]),
            (
                Filter {
                    kinds: vec![ActionKind::Delete],
                    ..path("deploy.sh")
                },
                vec![5],
            ),
            (
                Filter {
                    since_ms: Some(2),
                    before_ms: Some(4),
                    ..path("sh")
                },
                vec![2, 3],
            ),
        ] {
            let found = read(&folder, &filter, 10).0;
            assert_eq!(
                Vec::from_iter(found.iter().map(|event| event.time_ms)),
                times,
                "{filter:?}"
            );
        }
    }
}

#[test]
fn noisy_service_evicts_neither_logins_nor_other_services() {
    let budget_bytes = 256 << 10;
    let (folder, mut writer) = start(budget_bytes);
    let kept = [one_of_each_kind().remove(0), execution(1, "quiet")];
    add(&mut writer, &kept);
    let changes = listen(&mut writer);
    writer.finish(1).unwrap();
    for time_ms in 2..20_000 {
        writer.add(&execution(time_ms, "noisy")).unwrap();
        if time_ms % 100 == 99 {
            writer.flush(time_ms).unwrap();
            let files = fs::read_dir(&folder).unwrap();
            assert!(
                files
                    .map(|file| file.unwrap().metadata().unwrap().blocks() * 512)
                    .sum::<u64>()
                    <= budget_bytes
            );
        }
    }
    let (events, gaps) = read_all(&folder, 20_000);
    assert_eq!(events[..2], kept);
    let [
        Gap {
            from_ms: 0,
            to_ms,
            cause: Evicted,
        },
    ] = gaps[..]
    else {
        panic!("{gaps:?}")
    };
    assert_eq!(
        events.iter().filter(|event| event.time_ms > to_ms).count() as i64,
        19_999 - to_ms
    );
    let changes = Vec::from_iter(changes.try_iter());
    let evicted = changes
        .iter()
        .filter(|change| matches!(change, Change::Evicted { .. }))
        .count();
    let finished = open(&folder)
        .pieces()
        .iter()
        .filter(|piece| piece.is_finished)
        .count();
    assert_eq!(changes.len(), finished + 2 * evicted);
}

#[test]
fn damage_to_any_byte_costs_one_piece_and_is_a_gap() {
    let (folder, mut writer) = start(BUDGET_BYTES);
    let events = [10, 20, 30].map(|time_ms| execution(time_ms, "web"));
    for (event, store) in events.iter().zip([Writer::finish, Writer::finish, Writer::flush]) {
        writer.add(event).unwrap();
        store(&mut writer, event.time_ms).unwrap();
    }
    for position in [1, 2] {
        let file = piece_file(&folder, position);
        let (whole, mut others) = (fs::read(&file).unwrap(), events.to_vec());
        let lost_ms = others.remove(position).time_ms;
        for offset in 0..whole.len() {
            let mut flipped = whole.clone();
            flipped[offset] ^= 4;
            for damaged in [&flipped, &whole[..offset]] {
                fs::write(&file, damaged).unwrap();
                let (found, gaps) = read_all(&folder, 30);
                assert_eq!(found, others);
                assert!(
                    matches!(gaps[..], [Gap { from_ms, cause: Damaged, .. }] if from_ms == lost_ms),
                    "{offset}: {gaps:?}"
                );
            }
        }
        fs::write(file, whole).unwrap();
    }
}

#[test]
fn crash_during_a_write_is_a_gap_and_the_piece_continues() {
    let (folder, mut writer) = start(BUDGET_BYTES);
    let events = [execution(10, "web"), execution(60_000, "web")];
    writer.add(&events[0]).unwrap();
    writer.flush(20).unwrap();
    let file = piece_file(&folder, 0);
    fs::write(&file, [fs::read(&file).unwrap(), vec![9, 0, 0]].concat()).unwrap();
    assert_eq!(read_all(&folder, 30).1, []);
    assert_eq!(open(&folder).gaps(40_000), [NotRunning.between(20, 40_000)]);

    let mut writer = Writer::open(&folder, BUDGET_BYTES, 50_000).unwrap();
    writer.add(&events[1]).unwrap();
    writer.finish(60_000).unwrap();
    assert_eq!(open(&folder).pieces().len(), 1);
    // The finished piece has the gap too.
    fs::remove_file(folder.path().join(STATUS_FILE)).unwrap();
    assert_eq!(
        read_all(&folder, 60_000),
        (events.to_vec(), vec![NotRunning.between(20, 50_000)])
    );
}

#[test]
fn deleted_open_piece_is_a_gap_and_recording_continues() {
    let (folder, mut writer) = start(BUDGET_BYTES);
    add(&mut writer, &[execution(10, "web"), execution(20, "web")]);
    writer.flush(20).unwrap();
    fs::remove_file(piece_file(&folder, 0)).unwrap();
    assert_eq!(open(&folder).gaps(20), [Damaged.between(10, 20)]);
    writer.flush(30).unwrap();
    writer.add(&execution(40, "web")).unwrap();
    writer.flush(40).unwrap();
    assert_eq!(
        read_all(&folder, 40),
        (vec![execution(40, "web")], vec![Damaged.between(10, 20)])
    );
    fs::remove_dir_all(&folder).unwrap();
    assert!(writer.flush(50).is_err());
}

#[test]
fn old_piece_is_finished_without_further_events() {
    let (folder, mut writer) = start(BUDGET_BYTES);
    writer.add(&execution(0, "web")).unwrap();
    for (hours, is_finished) in [(3, false), (4, true)] {
        writer.flush(hours * 3_600_000).unwrap();
        assert_eq!(open(&folder).pieces()[0].is_finished, is_finished);
    }
}

#[test]
fn many_gaps_are_joined_and_never_dropped() {
    let (folder, mut writer) = start(BUDGET_BYTES);
    let times = (0..1000).map(|step| i64::MAX / 2 + step * step * 1000);
    times
        .clone()
        .for_each(|time_ms| writer.add_gap(LostEvents.between(time_ms, time_ms)));
    writer.flush(0).unwrap();
    let gaps = open(&folder).gaps(0);
    for time_ms in times {
        assert!(
            gaps.iter()
                .any(|gap| (gap.from_ms..=gap.to_ms).contains(&time_ms))
        );
    }
}

#[test]
fn reader_follows_no_link() {
    let (folder, mut writer) = start(BUDGET_BYTES);
    writer.add(&execution(10, "web")).unwrap();
    writer.finish(10).unwrap();
    let (file, moved) = (piece_file(&folder, 0), folder.path().join("moved"));
    fs::rename(&file, &moved).unwrap();
    std::os::unix::fs::symlink(moved, file).unwrap();
    assert_eq!(read_all(&folder, 10), (vec![], vec![Damaged.between(10, 10)]));
}

#[test]
fn writer_refuses_a_lineage_that_readers_would_refuse() {
    let (folder, mut writer) = start(BUDGET_BYTES);
    let mut event = execution(0, "web");
    for length in 1..=LINEAGE_MAX + 1 {
        assert_eq!(writer.add(&event).is_ok(), length <= LINEAGE_MAX);
        event.process = Arc::new(Process {
            parent: Some(event.process.clone()),
            ..(*event.process).clone()
        });
    }
    writer.finish(0).unwrap();
    assert_eq!(read_all(&folder, 0).0.len(), LINEAGE_MAX);
}

/// The files in `version-1` are never written again. They also seed the fuzzer.
#[test]
fn first_version_of_the_format_stays_readable() {
    let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/version-1");
    let twice = one_of_each_kind()
        .into_iter()
        .flat_map(|event| [event.clone(), event]);
    assert_eq!(
        read_all(folder, 10),
        (twice.collect(), vec![LostEvents.between(7, 8)])
    );
}

fn start(budget_bytes: u64) -> (TempDir, Writer) {
    let folder = TempDir::new().unwrap();
    let writer = Writer::open(&folder, budget_bytes, 0).unwrap();
    (folder, writer)
}

fn listen(writer: &mut Writer) -> mpsc::Receiver<Change> {
    let (sender, changes) = mpsc::channel();
    writer.listen(move |change| sender.send(change).unwrap());
    changes
}

fn add(writer: &mut Writer, events: &[Event]) {
    events.iter().for_each(|event| writer.add(event).unwrap());
}

fn open(folder: impl AsRef<Path>) -> Reader {
    Reader::open(File::open(folder).unwrap().into()).unwrap()
}

fn piece_file(folder: &TempDir, position: usize) -> PathBuf {
    folder.path().join(&open(folder).pieces()[position].name)
}

fn read(folder: impl AsRef<Path>, filter: &Filter, now_ms: i64) -> (Vec<Event>, Vec<Gap>) {
    let mut events = Vec::new();
    let gaps = open(folder).read(filter, now_ms, &mut |event| {
        events.push(event.clone());
        ControlFlow::Continue(())
    });
    events.sort_by_key(|event| event.time_ms);
    (events, gaps)
}

fn read_all(folder: impl AsRef<Path>, now_ms: i64) -> (Vec<Event>, Vec<Gap>) {
    read(folder, &Filter::default(), now_ms)
}

fn execution(time_ms: i64, service: &str) -> Event {
    let process = Process {
        pid: time_ms as i32,
        start_ms: time_ms - 3,
        parent: None,
        program: "/bin/sh".into(),
        script: None,
        arguments: format!("sh {:x}", time_ms.wrapping_mul(0x1234_5678_9abc_def1)).into(),
        uid: 33,
        session: None,
        cgroup: format!("/system.slice/{service}.service").into(),
    };
    Event {
        time_ms,
        process: Arc::new(process),
        action: Action::Execute,
        client: None,
        first_seen_ms: time_ms,
        repeats: 0,
    }
}

/// Events of a login, at the times 0 to 6.
fn one_of_each_kind() -> Vec<Event> {
    let parent = execution(1, "ssh").process;
    let process = Arc::new(Process {
        pid: 70,
        parent: Some(parent.clone()),
        script: Some("/srv/é/deploy.sh".into()),
        session: Some(4),
        ..(*parent).clone()
    });
    let connection = |protocol, local: &str, remote: &str| Connection {
        protocol,
        local: local.parse().unwrap(),
        remote: remote.parse().unwrap(),
    };
    let actions = [
        Action::Execute,
        Action::Connect(connection(Protocol::Udp, "192.0.2.1:4000", "192.0.2.9:53")),
        Action::Accept(connection(
            Protocol::Tcp,
            "[2001:db8::1]:22",
            "[2001:db8::9]:4001",
        )),
        Action::Write {
            path: "/etc/passwd+".into(),
            mode: 0o644,
            is_new: true,
        },
        Action::Rename {
            from: "/etc/passwd+".into(),
            to: "/etc/passwd".into(),
        },
        Action::Delete {
            path: "/var/log/wtmp".into(),
        },
        Action::Read {
            path: "/srv/key".into(),
        },
    ];
    let event = |(action, time_ms)| Event {
        time_ms,
        process: process.clone(),
        action,
        client: "192.0.2.7:5000".parse().ok(),
        first_seen_ms: 0,
        repeats: 2,
    };
    actions.into_iter().zip(0..).map(event).collect()
}

//! A disk that is full to the last byte: what is done is written down all the same. Each test has a small disk of its own.

use std::io::Write;
use std::path::Path;

use agent::attempt::AttemptKey;
use agent::disk_reserve;
use agent::journal::{FileJournal, Record};
use agent::session::event::{Intent, Outcome, Status};
use agent::status::HostStatus;
use catalogue::Impact;
use rustix::mount::{MountFlags, mount};

use crate::mounts::with_own_mounts;
use crate::needs::{Test, tests};

pub const TESTS: &[Test] = tests![
    the_journal_goes_on_after_a_restart_too,
    what_must_be_written_takes_the_room_that_was_kept_and_the_disk_is_reported,
    a_renewed_identity_is_kept,
];

/// Runs the test with a disk that only its thread sees, and that ends with it.
fn with_disk(size: &'static std::ffi::CStr, test: impl FnOnce(&Path) + Send + 'static) {
    let folder = tempfile::tempdir().expect("a folder");
    with_own_mounts(|| {
        mount("none", folder.path(), "tmpfs", MountFlags::empty(), size).expect("mounted");
        test(folder.path());
    });
}

fn fill(disk: &Path) {
    let mut file = std::fs::File::options()
        .append(true)
        .create(true)
        .open(disk.join("log-of-others"))
        .expect("opens");
    while file.write_all(&[b'x'; 4096]).is_ok() {}
}

fn records(number: u32) -> [Record; 2] {
    let key = AttemptKey {
        run_id: "run".into(),
        step: "cut".into(),
        item: number,
        attempt: 1,
        token: u64::from(number) + 1,
    };
    let outcome = Outcome {
        status: Status::Succeeded,
        output_json: "{}".into(),
        error: None,
        started_at_ms: 1,
        ended_at_ms: 2,
    };
    let ended = Record::outcome(&key, &outcome);
    let intent = Intent {
        key,
        action: "host.isolate".into(),
        impact: Impact::Contain,
        at_ms: 1,
    };
    [Record::intent(&intent), ended]
}

fn the_journal_goes_on_after_a_restart_too() {
    with_disk(c"size=8m", |disk| {
        let folder = disk.join("journal");
        let mut journal = FileJournal::open(&folder).expect("opens");
        journal.append(&records(0)).expect("written");
        fill(disk);
        for number in 1..500 {
            journal
                .append(&records(number))
                .expect("written into the room that was kept");
        }
        drop(journal);
        let mut journal = FileJournal::open(&folder).expect("opens");
        journal.append(&records(500)).expect("written");
        assert_eq!(journal.recovered().expect("reads").records.len(), 501);
    });
}

fn what_must_be_written_takes_the_room_that_was_kept_and_the_disk_is_reported() {
    with_disk(c"size=48m", |disk| {
        let status = HostStatus::default();
        disk_reserve::replenish(disk, &status);
        assert_eq!(status.to_wire().problems, []);
        fill(disk);
        disk_reserve::replenish(disk, &status);
        assert_eq!(status.to_wire().problems[0].code, "disk_full");

        let write = || std::fs::write(disk.join("record"), [b'r'; 100_000]);
        assert!(disk_reserve::is_full(&write().expect_err("there is no room")));
        disk_reserve::with_room(disk, write).expect("there is room for this");
        assert_eq!(std::fs::read(disk.join("record")).expect("reads").len(), 100_000);

        std::fs::remove_file(disk.join("log-of-others")).expect("removed");
        disk_reserve::replenish(disk, &status);
        assert_eq!(status.to_wire().problems, []);
    });
}

fn a_renewed_identity_is_kept() {
    with_disk(c"size=8m", |disk| {
        let authorities = crate::common::Authorities::new();
        let (old, new) = (authorities.agent(), authorities.agent());
        let folder = disk.join("identity");
        old.save(&folder).expect("saved");
        disk_reserve::create(disk).expect("there is room");
        fill(disk);
        assert!(disk_reserve::is_full(
            &new.save(&folder).expect_err("there is no room")
        ));
        disk_reserve::with_room(disk, || new.save(&folder)).expect("saved");
        let kept = certs::Identity::load(&folder).expect("reads");
        assert_eq!(kept.key_sha256(), new.key_sha256());
    });
}

use std::fs::{self, File};
use std::io::Write;
use std::path::PathBuf;
use std::time::{Duration, UNIX_EPOCH};

use proptest::prelude::*;
use proto::v1;
use proto::v1::host_source::Log as WantedLog;

use super::Log;
use super::file::FileLog;
use crate::source_policy::{FilePattern, SourcePolicy};

/// A log, its rotation and its follower. Files are dated in the past, so the follower never waits for quiet.
struct Host {
    folder: tempfile::TempDir,
    follower: Option<FileLog>,
    seconds: u64,
    cursor: String,
    lines: Vec<String>,
    losses: Vec<String>,
}

impl Host {
    fn new(content: &str) -> Host {
        let mut host = Host {
            folder: tempfile::tempdir().unwrap(),
            follower: None,
            seconds: 0,
            cursor: String::new(),
            lines: Vec::new(),
            losses: Vec::new(),
        };
        host.write("log.1", "an old line\n");
        host.write("log", content);
        host.drain();
        host
    }

    fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    fn write(&mut self, name: &str, bytes: impl AsRef<[u8]>) {
        let mut file = File::options()
            .create(true)
            .append(true)
            .open(self.path(name))
            .unwrap();
        file.write_all(bytes.as_ref()).unwrap();
        self.seconds += 1;
        file.set_modified(UNIX_EPOCH + Duration::from_secs(self.seconds))
            .unwrap();
    }

    fn rotate(&mut self, by_copy: bool) {
        for (n, extension) in (1..40).rev().flat_map(|n| [(n, ""), (n, ".gz")]) {
            let from = self.path(&format!("log.{n}{extension}"));
            if from.exists() {
                fs::rename(from, self.path(&format!("log.{}{extension}", n + 1))).unwrap();
            }
        }
        match by_copy {
            true => self.write("log.1", fs::read(self.path("log")).unwrap()),
            false => fs::rename(self.path("log"), self.path("log.1")).unwrap(),
        }
        File::create(self.path("log")).unwrap();
        self.write("log", "");
    }

    fn compress(&self) {
        let Ok(mut plain) = File::open(self.path("log.1")) else {
            return;
        };
        let mut encoder = flate2::write::GzEncoder::new(
            File::create(self.path("log.1.gz")).unwrap(),
            flate2::Compression::fast(),
        );
        std::io::copy(&mut plain, &mut encoder).unwrap();
        encoder
            .finish()
            .unwrap()
            .set_modified(plain.metadata().unwrap().modified().unwrap())
            .unwrap();
        fs::remove_file(self.path("log.1")).unwrap();
    }

    fn read(&mut self) -> Result<super::Batch, String> {
        let path = self.path("log");
        self.follower
            .get_or_insert_with(|| FileLog::new(&[], path, false))
            .read(&self.cursor, 2)
    }

    /// Commits one batch, and returns whether the cursor moved.
    fn commit(&mut self) -> bool {
        let batch = self.read().unwrap();
        self.lines.extend(batch.lines);
        self.losses.extend(batch.loss);
        std::mem::replace(&mut self.cursor, batch.cursor) != self.cursor
    }

    fn drain(&mut self) {
        while self.commit() {}
    }

    #[track_caller]
    fn check(&mut self, lines: &[&str], losses: usize) {
        self.drain();
        assert_eq!(std::mem::take(&mut self.lines), lines);
        assert_eq!(self.losses.len(), losses, "{:?}", self.losses);
    }
}

proptest! {
    #[test]
    fn each_line_is_sent_once_in_any_order_of_rotations_and_restarts(steps in prop::collection::vec(0..10u8, 0..38), is_empty: bool) {
        let mut host = Host::new(if is_empty { "" } else { "before the start\n" });
        let mut written = Vec::new();
        for step in steps {
            match step {
                0 | 1 => host.rotate(step == 0),
                2 => host.compress(),
                3 => host.follower = None,
                // The cluster never gets this batch.
                4 => drop(host.read()),
                5 | 6 => drop(host.commit()),
                _ => for _ in 6..step {
                    let line = format!("{} {}", "x".repeat(written.len() % 3 * 100), written.len());
                    host.write("log", format!("{line}\n"));
                    written.push(line);
                },
            }
        }
        host.drain();
        prop_assert_eq!((host.lines, host.losses), (written, Vec::new()));
    }
}

#[test]
fn only_whole_lines_are_sent() {
    let mut host = Host::new("old\nha");
    host.write("log", b"lf\r\n\n\0\0caf\xe9\nnext");
    host.check(&["half", "caf\u{fffd}"], 0);
    host.write("log", "x".repeat(200_000) + "\nshort\ncut");
    host.check(&["short"], 1);
    host.rotate(false);
    host.write("log", "new\n");
    host.check(&["new"], 2);
}

#[test]
fn a_renamed_file_is_followed_until_its_writer_moves_on() {
    let mut host = Host::new("old\n");
    host.rotate(false);
    host.drain();
    host.write("log.1", "late\n");
    fs::remove_file(host.path("log.1")).unwrap();
    host.write("log", "new\n");
    host.check(&["late", "new"], 0);
}

#[test]
fn a_copy_that_lacks_the_last_lines_is_not_sent_again() {
    let mut host = Host::new("");
    host.write("log", "zero\none\ntwo\n");
    host.drain();
    host.write("log-20260131", "zero\none\n");
    fs::write(host.path("log"), "three, which is longer\n").unwrap();
    host.check(&["zero", "one", "two", "three, which is longer"], 1);
}

#[test]
fn an_earlier_file_that_looks_new_is_not_sent_again() {
    for (late, expected) in [("", &["three"][..]), ("late\n", &["late", "three"])] {
        let mut host = Host::new("");
        host.write("log", "one\n");
        host.rotate(false);
        host.write("log", "two\n");
        host.check(&["one", "two"], 0);
        host.follower = None;
        host.write("log.1", late);
        host.compress();
        host.rotate(false);
        host.write("log", "three\n");
        host.check(expected, 0);
    }
}

#[test]
fn lost_files_are_reported_once() {
    let mut host = Host::new("old\n");
    host.follower = None;
    fs::remove_file(host.path("log")).unwrap();
    host.commit();
    assert!(host.read().unwrap_err().ends_with("it does not exist"));
    host.write("log.2.xz", "unreadable\n");
    host.write("log.secret", "another file\n");
    host.write("log", "new\n");
    host.check(&["new"], 2);
}

#[test]
fn links_and_parent_folders_are_refused() {
    let host = Host::new("");
    std::os::unix::fs::symlink(host.path("log"), host.path("link")).unwrap();
    for (name, problem) in [("link", "symbolic link"), ("x/../log", "invalid path")] {
        let error = FileLog::new(&[], host.path(name), true).read("", 1).unwrap_err();
        assert!(error.contains(problem), "{error}");
    }
}

#[test]
fn the_policy_allows_only_what_it_names() {
    let policy = SourcePolicy {
        files: vec!["/var/log/*.log".to_owned().try_into().unwrap()],
        journal: vec!["sshd".to_owned()],
        lines_per_second_max: None,
    };
    let journal = |names: &[&str]| {
        WantedLog::Journal(v1::JournalLog {
            identifiers: names.iter().map(ToString::to_string).collect(),
            ..Default::default()
        })
    };
    for (log, is_allowed) in [
        (WantedLog::File("/var/log/auth.log".into()), true),
        (WantedLog::File("/var/log/audit/audit.log".into()), false),
        (journal(&["sshd"]), true),
        (journal(&["sshd", "sudo"]), false),
        (journal(&[]), false),
    ] {
        assert_eq!(policy.check(&log).is_ok(), is_allowed, "{log:?}");
        assert!(SourcePolicy::default().check(&log).is_err());
    }
    assert!(FilePattern::try_from("auth.log".to_owned()).is_err());
}

#[test]
fn files_with_the_same_header_are_told_apart() {
    let mut host = Host::new("header\na long old line\n");
    for content in ["header\na\n", "header\nb\n"] {
        host.rotate(false);
        host.write("log", content);
    }
    host.check(&["header", "a", "header", "b"], 0);
}

#[test]
fn a_damaged_archive_does_not_hold_back_newer_lines() {
    let mut host = Host::new("old\n");
    host.follower = None;
    host.write("log", "unsent\n");
    host.rotate(false);
    host.compress();
    host.write("log.1.gz", "this is not gzip");
    host.write("log", "new\n");
    host.check(&["unsent", "new"], 1);
}

#[test]
fn a_file_that_looks_newer_than_its_successor_does_not_hide_it() {
    for late in [&[][..], &["late"]] {
        let mut host = Host::new("old\n");
        host.follower = None;
        host.rotate(false);
        host.write("log", "second\n");
        host.rotate(false);
        host.write(
            "log.2",
            late.iter().map(|line| format!("{line}\n")).collect::<String>(),
        );
        host.write("log", "third\n");
        host.check(&[late, &["second", "third"]].concat(), 0);
    }
}

#[test]
fn lines_that_end_in_cr_alone_are_a_problem_until_one_ends() {
    let mut host = Host::new("");
    host.write("log", "one\rtwo\r");
    assert!(host.read().unwrap_err().contains("CR alone"));
    host.write("log", "\n");
    host.check(&["one\rtwo"], 0);
}

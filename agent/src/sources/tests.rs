use std::fs::{self, File};
use std::io::Write;
use std::path::PathBuf;
use std::time::{Duration, UNIX_EPOCH};

use proptest::prelude::*;
use proto::v1;
use proto::v1::host_source::Log as WantedLog;

use super::Log;
use super::file::FileLog;
use super::finder::Finder;
use crate::source_policy::{FilePattern, SourcePolicy};

/// A log, its rotation and its follower. Files are dated in the past, so the follower never waits for quiet.
struct Host {
    folder: tempfile::TempDir,
    /// The source's path within the folder. The policy allows everything there but names that begin with `s`.
    name: &'static str,
    secret_paths: Option<Vec<String>>,
    follower: Option<FileLog>,
    seconds: u64,
    cursor: String,
    lines: Vec<String>,
    losses: Vec<String>,
}

impl Host {
    fn new(content: &str) -> Host {
        let mut host = Host::following("log");
        host.write("log.1", "an old line\n");
        host.write("log", content);
        host.drain();
        host
    }

    fn following(name: &'static str) -> Host {
        Host {
            folder: tempfile::tempdir().unwrap(),
            name,
            secret_paths: None,
            follower: None,
            seconds: 0,
            cursor: String::new(),
            lines: Vec::new(),
            losses: Vec::new(),
        }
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
        let finder = self.finder(self.name)?;
        self.follower
            .get_or_insert_with(|| FileLog::new(finder, false))
            .read(&self.cursor, 2)
    }

    fn finder(&self, name: &str) -> Result<Finder, String> {
        let allowed = self.path("**/[!s]*").display().to_string();
        let policy = SourcePolicy {
            files: vec![allowed.try_into().unwrap()],
            ..SourcePolicy::default()
        };
        Finder::new(
            &self.path(name).display().to_string(),
            &[],
            policy,
            self.secret_paths.clone(),
        )
    }

    /// Gives the log new content: in the same file, or in one that takes its place.
    fn rewrite(&mut self, content: &str, in_place: bool) {
        match in_place {
            true => drop(File::create(self.path("log")).unwrap()),
            false => fs::remove_file(self.path("log")).unwrap(),
        }
        self.write("log", content);
    }

    fn rename(&self, from: &str, to: &str) {
        fs::rename(self.path(from), self.path(to)).unwrap();
    }

    fn link(&self, name: &str, target: &str) {
        std::os::unix::fs::symlink(target, self.path("new-link")).unwrap();
        self.rename("new-link", name);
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

fn numbered(numbers: std::ops::Range<usize>) -> String {
    numbers
        .map(|number| format!("refused login number {number}\n"))
        .collect()
}

fn lines_of(text: &str) -> Vec<&str> {
    text.lines().collect()
}

proptest! {
    #[test]
    fn each_line_is_sent_once_in_any_order_of_rotations_and_restarts(steps in prop::collection::vec(0..10u8, 0..38), is_empty: bool, name in prop::sample::select(&["log", "l?g", "log*"][..])) {
        let mut host = Host::following(name);
        host.write("log.1", "an old line\n");
        host.write("log", if is_empty { "" } else { "before the start\n" });
        host.drain();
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
    host.write("log", "x".repeat(9 << 20) + "\nshort\ncut");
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
fn parent_folders_are_refused() {
    let refused = Host::new("").finder("x/../log").err().unwrap();
    assert!(refused.contains("invalid path"), "{refused}");
}

#[test]
fn a_link_is_followed_only_to_what_the_policy_allows() {
    let mut host = Host::following("current");
    host.write("app-2026-01-30.log", "old\n");
    host.link("current", "app-2026-01-30.log");
    host.drain();
    host.follower = None;
    for day in ["01-30", "01-31", "02-01"] {
        host.write(&format!("app-2026-{day}.log"), format!("{day}\n"));
    }
    host.link("current", "app-2026-02-01.log");
    host.check(&["01-30", "01-31", "02-01"], 0);

    host.write("secret", "password\n");
    host.link("current", "secret");
    let problem = loop {
        match host.read() {
            Ok(batch) => {
                assert!(batch.lines.is_empty() && batch.problem.is_some());
                host.cursor = batch.cursor;
            }
            Err(problem) => break problem,
        }
    };
    assert!(
        problem.contains("symbolic link, and the host's policy"),
        "{problem}"
    );
}

#[test]
fn source_sends_no_secret_file_under_any_name() {
    let mut host = Host::following("*");
    host.secret_paths = Some(vec![host.path(".vault").display().to_string()]);
    host.write("log", "old\n");
    host.drain();
    host.write("tls.key", "password\n");
    host.write(".vault", "token\n");
    fs::hard_link(host.path(".vault"), host.path("notes")).unwrap();
    host.write("log", "new\n");
    let batch = host.read().unwrap();
    assert_eq!(batch.lines, ["new"]);
    assert!(batch.problem.unwrap().contains("a secret file"));
}

#[test]
fn a_linked_folder_is_followed_across_rotation() {
    let mut host = Host::following("link/log");
    host.link("link", ".");
    host.write("log", "old\n");
    host.drain();
    host.follower = None;
    host.write("log", "one\n");
    host.rotate(false);
    host.write("log", "two\n");
    host.check(&["one", "two"], 0);
}

#[test]
fn wildcards_follow_each_allowed_file_also_with_equal_lines() {
    let mut host = Host::following("*/*.log");
    for folder in ["a", "b"] {
        fs::create_dir(host.path(folder)).unwrap();
    }
    host.write("a/one.log", "old\n");
    host.drain();
    for name in ["a/one.log", "a/two.log", "b/two.log", "b/.hidden.log", "b/other"] {
        host.write(name, "same\n");
    }
    host.check(&["same"; 3], 0);
    host.write("b/secret.log", "password\n");
    host.write("b/two.log", "more\n");
    let batch = host.read().unwrap();
    assert_eq!(batch.lines, ["more"]);
    let problem = batch.problem.unwrap();
    assert!(
        problem.contains("does not allow some") && !problem.contains("secret"),
        "{problem}"
    );
}

#[test]
fn wildcards_follow_more_dated_files_than_a_cursor_holds() {
    let mut host = Host::following("app-*.log");
    host.write("app-0.log", "old\n");
    host.drain();
    for day in 1..200 {
        host.write(&format!("app-{day}.log"), numbered(day..day + 1));
    }
    host.check(&lines_of(&numbered(1..200)), 0);
    assert!(host.cursor.len() < 16 << 10);
    host.follower = None;
    fs::remove_file(host.path("app-1.log")).unwrap();
    host.write("app-90.log", "late\n");
    host.check(&["late"], 0);
}

#[test]
fn dates_and_numbers_before_the_extension_are_rotations_but_other_instances_are_not() {
    for rotated in [
        "app-2026-01-31.log",
        "app-2026-01-31T10-00-00.000.log",
        "app.1.log",
        "app-1.log",
    ] {
        let mut host = Host::following("app.log");
        host.write("app.log", "old\n");
        host.drain();
        host.follower = None;
        host.write("app.log", "one\n");
        host.rename("app.log", rotated);
        host.write("app-2.log", "another instance\n");
        host.write("app.log", "two\n");
        host.check(&["one", "two"], 0);
        assert!(host.cursor.len() <= 512);
    }
}

#[test]
fn a_trimmed_or_edited_log_continues_after_the_last_line_sent() {
    let edited = numbered(0..98) + &numbered(99..105);
    // Without all the last bytes, the place is a guess, and is shown.
    for (content, losses) in [(numbered(50..105), 0), (numbered(98..105), 1), (edited, 1)] {
        for (in_place, is_down) in [(true, false), (false, false), (false, true)] {
            let mut host = Host::new(&numbered(0..100));
            host.follower.take_if(|_| is_down);
            host.rewrite(&content, in_place);
            host.check(&lines_of(&numbered(100..105)), losses);
        }
    }
}

#[test]
fn a_replaced_log_that_repeats_lines_says_so() {
    let mut host = Host::new(&numbered(0..100));
    host.rewrite(&numbered(90..95), false);
    host.check(&lines_of(&numbered(90..95)), 1);
}

#[test]
fn files_with_a_long_equal_header_lose_no_line() {
    let header = "#fields and types of a table\n".repeat(20);
    for (first, is_deleted) in [(0, false), (40, false), (40, true)] {
        let mut host = Host::new(&(header.clone() + &numbered(0..first)));
        host.follower = None;
        for hour in [100, 102] {
            host.rotate(hour == 100);
            host.write("log", header.clone() + &numbered(hour..hour + 2));
        }
        if is_deleted {
            fs::remove_file(host.path("log.2")).unwrap();
        }
        host.drain();
        host.lines.retain(|line| !line.starts_with('#'));
        host.lines.sort();
        host.check(&lines_of(&numbered(100..104)), usize::from(is_deleted));
    }
}

#[test]
fn a_long_line_is_sent_whole_or_shortened() {
    let mut host = Host::new("");
    let row = |command: &str| serde_json::json!({"command": command, "path": "/tmp/x"}).to_string();
    let long = row(&"a".repeat(70_000));
    host.write("log", format!("{long}\n"));
    host.check(&[&long], 0);

    host.write("log", row(&"\u{1}\"ü".repeat(200_000)) + "\n");
    host.write("log", [&b"begin"[..], &[0xfc; 100_000], b"end\n"].concat());
    host.drain();
    let shortened: serde_json::Value = serde_json::from_str(&host.lines[0]).unwrap();
    assert_eq!(shortened["path"], "/tmp/x");
    assert!(shortened["command"].as_str().unwrap().ends_with('…'));
    assert!(host.lines[1].starts_with("begin") && host.lines[1].ends_with("end"));
    assert!(host.lines.iter().all(|line| line.len() < 70_000));
    assert_eq!(host.losses.len(), 2);
}

#[test]
fn a_cursor_of_an_older_agent_continues_at_its_line() {
    use crc32c::crc32c;
    use std::os::unix::fs::MetadataExt as _;

    for is_rotated in [false, true] {
        let mut host = Host::following("log");
        let (earlier, sent) = (numbered(0..20), numbered(20..40));
        host.write("log.1", &earlier);
        host.write("log", &sent);
        let position = |name: &str, text: &str| {
            let head: String = text.split_inclusive('\n').take(2).collect();
            serde_json::json!({
                "inode": host.path(name).metadata().unwrap().ino(), "offset": text.len(), "is_skipping": false,
                "head": [head.len(), crc32c(head.as_bytes())], "tail": crc32c(&text.as_bytes()[text.len() - 256..]),
            })
        };
        let cursor = serde_json::json!({
            "log": crc32c(host.path("log").as_os_str().as_encoded_bytes()), "position": position("log", &sent),
            "modified_ns": 2_000_000_000, "is_finished": false, "earlier": [position("log.1", &earlier)],
        });
        host.cursor = cursor.to_string();
        host.write("log.1", "");
        host.write("log", numbered(40..42));
        if is_rotated {
            host.rotate(false);
            host.compress();
        }
        host.write("log", numbered(42..44));
        host.check(&lines_of(&numbered(40..44)), 0);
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

#[test]
fn follower_leaves_access_times() {
    let mut host = Host::new("");
    host.write("log", "a line\n");
    let paths = [host.path(""), host.path("log")];
    for path in &paths {
        File::open(path)
            .unwrap()
            .set_times(fs::FileTimes::new().set_accessed(UNIX_EPOCH))
            .unwrap();
    }
    host.drain();
    assert_eq!(host.lines, ["a line"]);
    assert_eq!(
        paths.map(|path| path.metadata().unwrap().accessed().unwrap()),
        [UNIX_EPOCH; 2]
    );
}

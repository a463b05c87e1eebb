//! `trace` and `timeline`: an intrusion across two disks, and a host that does not answer.

use std::path::Path;

use serde_json::{Value, json};

use crate::compromise::{ask, write};
use crate::up::Computer;

const STRANGER: &str = "203.0.113.66";
const DISKS: &str = "--since 2020-01-01T00:00:00Z --root web@10.0.0.11=web --root db@10.0.0.13=db";

/// Writes a host's accounts, and a log whose lines are given with their second of one minute.
fn write_disk(root: &Path, lines: &[(u32, &str)]) {
    write(
        root,
        "etc/passwd",
        "root:x:0:0::/root:/bin/sh\nann:x:1000:1000::/home/ann:/bin/sh\n",
    );
    write(root, "etc/group", "root:x:0:\n");
    let line = |(second, rest): &(u32, &str)| format!("2020-02-01T03:00:{second:02}+00:00 host {rest}\n");
    write(
        root,
        "var/log/auth.log",
        &String::from_iter(lines.iter().map(line)),
    );
}

/// A stranger logs in to `web`, adds an account, and goes on to `db`. Ann works on `db` at the same time.
fn with_intrusion() -> Computer {
    let computer = Computer::new();
    #[rustfmt::skip]
    write_disk(&computer.home.path().join("web"), &[
        (1, "sshd[7]: Accepted password for ann from 203.0.113.66 port 9 ssh2"),
        (5, "sudo:   ann : PWD=/ ; USER=root ; COMMAND=/usr/bin/cat /etc/shadow"),
        (9, "sudo:   ann : PWD=/ ; USER=root ; COMMAND=/usr/sbin/useradd -p hunter2 helper"),
        (9, "useradd[8]: new user: name=helper, UID=1001, GID=1001, home=/home/helper, shell=/bin/sh"),
        (20, "sudo:   ann : PWD=/ ; USER=root ; COMMAND=/usr/bin/ssh backup@db"),
        (50, "sshd[7]: pam_unix(sshd:session): session closed for user ann"),
    ]);
    #[rustfmt::skip]
    write_disk(&computer.home.path().join("db"), &[
        (0, "sshd[5]: Accepted publickey for ben from 10.0.0.5 port 9 ssh2: ED25519 SHA256:ben"),
        (21, "sshd[6]: Accepted publickey for backup from 10.0.0.11 port 9 ssh2: ED25519 SHA256:backup"),
        (24, "sudo:   ben : PWD=/ ; USER=root ; COMMAND=/usr/bin/df"),
        (25, "sudo:   backup : PWD=/ ; USER=root ; COMMAND=/usr/bin/pg_dumpall"),
        (30, "sshd[6]: pam_unix(sshd:session): session closed for user backup"),
        (59, "sshd[5]: pam_unix(sshd:session): session closed for user ben"),
    ]);
    computer
}

#[test]
fn intrusion_is_traced_back_and_forward_across_disks() {
    let computer = with_intrusion();
    // Without older logins, the address may be Ann's own.
    let (code, story) = ask(&computer, &format!("trace --address {STRANGER} {DISKS}"));
    assert_eq!(
        (code, &story["verdict"]),
        (Some(10), &json!("unknown")),
        "{story:#}"
    );

    let usual = |day| {
        format!(
            "2020-01-{day:02}T09:00:00+00:00 host sshd[3]: Accepted password for ann from 10.0.0.4 port 9 ssh2\n"
        )
    };
    write(
        computer.home.path(),
        "web/var/log/auth.log.1",
        &String::from_iter((2..=30).map(usual)),
    );
    for start in [format!("--address {STRANGER}"), "db --account backup".to_owned()] {
        let (code, story) = ask(&computer, &format!("trace {start} {DISKS}"));
        let outline = json!([code, story["verdict"], story["entry"]["address"], story["hosts"]]);
        assert_eq!(
            outline,
            json!([9, "intrusion", STRANGER, ["web", "db"]]),
            "{story:#}"
        );
        let steps = story["steps"].to_string();
        assert!(
            steps.contains("pg_dumpall") && !steps.contains("bin/df"),
            "{story:#}"
        );
        assert!(!story.to_string().contains("hunter2"), "{story:#}");
    }
}

#[test]
fn timeline_has_one_order_for_all_disks_and_writes_a_file_for_timesketch() {
    let computer = with_intrusion();
    let output = computer.run(&format!("timeline --kind login --timesketch out.jsonl {DISKS}"));
    let said = String::from_utf8_lossy(&output.stderr);
    assert!(said.contains("auth log 2020-02-01 03:00:01"), "{output:?}");
    let written = std::fs::read_to_string(computer.home.path().join("out.jsonl")).unwrap();
    let events = written.lines().map(|line| {
        let event: Value = serde_json::from_str(line).unwrap();
        assert!(event["message"].is_string() && event["timestamp_desc"].is_string());
        json!([
            event["host"],
            event["user"],
            event["timestamp"].as_i64().unwrap() / 1_000_000 % 60
        ])
    });
    assert_eq!(
        Value::from_iter(events),
        json!([["db", "ben", 0], ["web", "ann", 1], ["db", "backup", 21]])
    );
}

#[test]
fn trace_of_a_host_that_does_not_answer_is_unknown() {
    let computer = Computer::new();
    let text = computer.up("--approvers 0");
    write(computer.home.path(), "agent.toml", "state_dir = 'agent'\n");
    let enroll = text.lines().find(|line| line.contains("--token")).unwrap();
    computer.ok(&format!(
        "{} --config agent.toml --hostname web-1",
        enroll.replace("cordon-agent", "__agent")
    ));
    let (code, story) = ask(&computer, "trace web-1 --account ann --wait-offline 1s");
    assert_eq!(
        (code, &story["verdict"]),
        (Some(10), &json!("unknown")),
        "{story:#}"
    );
    assert!(
        story["trail_ends"].to_string().contains("No answer from web-1"),
        "{story:#}"
    );
    let again = ask(
        &computer,
        &format!("trace --run {}", story["run_id"].as_str().unwrap()),
    );
    assert_eq!(again, (code, story));
}

//! The stories, as anyone runs them. The demos make their own checks, at the servers.

use std::io::{BufRead as _, BufReader};
use std::process::{Command, Stdio};

use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;

use crate::support::executable;

#[test]
fn alerts_become_one_incident_and_an_isolation() {
    play("alerts");
}

#[test]
fn an_intrusion_is_ended_by_one_plan_and_its_return_pages() {
    let (_, narration) = run_demo("intrusion");
    // The first process of each host is Cordon's own program, which `run_demo` has put in a temporary folder.
    for words in ["Clean process", "/proc/self"] {
        assert!(!narration.contains(words), "{narration}");
    }
}

#[test]
fn failed_logins_are_blocked_or_escalated() {
    play("logins");
}

#[test]
fn a_reported_mail_is_purged_and_restored() {
    play("phishing");
}

#[test]
fn an_encrypted_host_is_isolated_and_restored() {
    play("ransomware");
}

#[test]
fn an_interrupted_story_leaves_no_files_and_no_processes() -> anyhow::Result<()> {
    let folder = tempfile::tempdir()?;
    let mut demo = Command::new(executable())
        .args(["demo", "logins"])
        .env("TMPDIR", folder.path())
        .stdout(Stdio::piped())
        .spawn()?;
    // The first command comes when the servers, the coordinators and the agents run.
    let mut lines = BufReader::new(demo.stdout.take().unwrap()).lines();
    assert!(lines.any(|line| line.unwrap().contains("$ cordon")));
    let path = folder.path().to_string_lossy();
    assert!(
        commands_that_name(&path)
            .iter()
            .any(|command| command.contains("sshd"))
    );

    kill_process(Pid::from_child(&demo), Signal::INT)?;
    assert_eq!(demo.wait()?.code(), Some(130));
    assert_eq!(commands_that_name(&path), Vec::<String>::new());
    assert_eq!(std::fs::read_dir(folder.path())?.count(), 0);
    Ok(())
}

/// Returns the result and the narration of a demo whose own checks have held.
fn run_demo(story: &str) -> (Value, String) {
    // The demo's folder is in memory, because a build on the same disk can stall an fsync for half a minute.
    let folder = tempfile::tempdir().unwrap();
    let script = r#"mount -t tmpfs -o mode=755 tmpfs "$TMPDIR" && touch "$TMPDIR/cordon" &&
        mount --bind "$0" "$TMPDIR/cordon" && exec "$TMPDIR/cordon" demo "$1" --json"#;
    let output = Command::new("unshare")
        .args(["--mount", "sh", "-c", script])
        .arg(executable())
        .arg(story)
        .env("TMPDIR", folder.path())
        .output()
        .unwrap();
    let narration = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{narration}");
    let document: Value = serde_json::from_slice(&output.stdout).unwrap();
    assert_eq!(document["ok"], true, "{narration}");
    (document, narration.into_owned())
}

/// Runs a demo in which the leader is killed.
fn play(story: &str) {
    let (document, narration) = run_demo(story);
    assert!(
        document["timings_ms"]["failover"].is_u64(),
        "no leader was killed: {narration}"
    );
    let last = document["checks"]
        .as_array()
        .and_then(|checks| checks.last())
        .unwrap();
    assert_eq!(last, "no task failed, was lost or was done twice");
}

fn commands_that_name(path: &str) -> Vec<String> {
    let processes = std::fs::read_dir("/proc").unwrap().flatten();
    let commands =
        processes.filter_map(|process| std::fs::read_to_string(process.path().join("cmdline")).ok());
    commands.filter(|command| command.contains(path)).collect()
}

//! `process.*` on processes that the tests start.

use std::path::Path;
use std::process::{Child, Command};
use std::sync::Arc;

use serde_json::{Value, json};

use crate::support::{Shelf, context, environment, run, run_in};

/// A process that is ended with the test.
struct Sleeper(Child);

impl Drop for Sleeper {
    fn drop(&mut self) {
        self.0.kill().expect("ends");
        self.0.wait().expect("is reaped");
    }
}

/// Starts a copy of `sleep`, so that its path is the test's own.
fn start(folder: &Path) -> Sleeper {
    let program = folder.join("cordon-sleeper");
    if !program.exists() {
        std::fs::copy("/bin/sleep", &program).expect("copied");
    }
    // Another test's thread may be between fork and exec with our copy still open for writing.
    loop {
        match Command::new(&program).arg("600").spawn() {
            Ok(child) => return Sleeper(child),
            Err(error) if error.kind() == std::io::ErrorKind::ExecutableFileBusy => std::thread::yield_now(),
            Err(error) => panic!("{} does not start: {error}", program.display()),
        }
    }
}

async fn listed(folder: &Path, pid: u32) -> Value {
    let exe = folder.join("cordon-sleeper");
    // Only root sees the programs of other users.
    let with = json!({"exe": exe, "with_hash": true, "missing": "allow"});
    // Until the child has become its program, it still runs this test.
    wait::until("the exec of the program", async || {
        let output = run_in("process.list", &[], with.clone()).await;
        let mut processes = output["processes"].as_array().expect("a list").iter();
        processes.find(|process| process["pid"] == pid).cloned()
    })
    .await
}

/// An order that ends no process of those that it names, or not all. Gives its code and what became of each.
async fn not_killed(processes: &[Value]) -> (&'static str, Value) {
    let surroundings = environment(&[], &Arc::new(Shelf::default()));
    let error = run("process.kill", context(surroundings, kill_parameters(processes)))
        .await
        .expect_err("some live on");
    assert!(!error.uncertain, "no signal was sent: {error}");
    (error.code, error.output)
}

fn kill_parameters(processes: &[Value]) -> Value {
    json!({"processes": processes, "signal": "KILL"})
}

#[tokio::test]
async fn a_process_is_listed_and_killed_by_its_identity() {
    let folder = tempfile::tempdir().expect("a folder");
    let mut sleeper = start(folder.path());
    let process = listed(folder.path(), sleeper.0.id()).await;
    assert_eq!(process["cmdline"][1], "600");
    let target = json!({
        "pid": process["pid"], "start_ticks": process["start_ticks"],
        "exe": process["exe"], "exe_sha256": process["exe_sha256"],
    });
    let output = run_in(
        "process.kill",
        &[],
        kill_parameters(std::slice::from_ref(&target)),
    )
    .await;
    assert_eq!(output["killed"][0]["name"], "cordon-sleeper");
    assert!(sleeper.0.try_wait().expect("asks").is_some());
    let again = run_in("process.kill", &[], kill_parameters(&[target])).await;
    assert_eq!(again["gone"], json!([{"pid": process["pid"]}]));
}

#[tokio::test]
async fn kill_takes_a_whole_listing_and_counts_what_it_cannot_name() {
    // Linux gives no process the number 4,194,304.
    let targets = vec![json!({"pid": 4_194_304, "start_ticks": 1}); 10_000];
    let output = run_in("process.kill", &[], kill_parameters(&targets)).await;
    assert_eq!(
        output["counts"],
        json!({"killed": 0, "gone": 10_000, "refused": 0})
    );
    assert!(output.to_string().len() < 64 << 10);
}

#[tokio::test]
async fn what_a_process_started_ends_with_it() {
    let folder = tempfile::tempdir().expect("a folder");
    let shell = folder.path().join("cordon-sleeper");
    std::fs::copy("/bin/sh", &shell).expect("copied");
    // A shell that has started another, which has started two programs.
    let script = "sh -c 'sleep 600 & sleep 600 & wait; :' & wait; :";
    let mut top = Sleeper(loop {
        match Command::new(&shell).args(["-c", script]).spawn() {
            Ok(child) => break child,
            Err(error) if error.kind() == std::io::ErrorKind::ExecutableFileBusy => std::thread::yield_now(),
            Err(error) => panic!("{error}"),
        }
    });
    let process = listed(folder.path(), top.0.id()).await;
    let below = async || {
        let all = run_in("process.list", &[], json!({})).await;
        let all = all["processes"].as_array().expect("a list").clone();
        let mut family = vec![process["pid"].clone()];
        for _ in 0..3 {
            for one in &all {
                if family.contains(&one["ppid"]) && !family.contains(&one["pid"]) {
                    family.push(one["pid"].clone());
                }
            }
        }
        family
    };
    let family = wait::until("four processes", async || {
        Some(below().await).filter(|family| family.len() == 4)
    })
    .await;
    // One that is named itself as well is ended once.
    let named = [process["pid"].clone(), process["start_ticks"].clone()];
    let target = json!({"pid": named[0], "start_ticks": named[1]});
    let parameters = json!({"processes": [target, target], "signal": "TERM", "with_children": true});
    let output = run_in("process.kill", &[], parameters).await;
    let killed = output["killed"].as_array().expect("a list");
    let pids: std::collections::BTreeSet<String> = killed.iter().map(|one| one["pid"].to_string()).collect();
    assert_eq!(pids, family.iter().map(Value::to_string).collect(), "{output:#}");
    assert_eq!(killed.len(), 4);
    assert!(top.0.try_wait().expect("asks").is_some());
}

#[tokio::test]
async fn a_process_that_is_not_the_one_meant_lives_on() {
    let folder = tempfile::tempdir().expect("a folder");
    let mut sleeper = start(folder.path());
    let process = listed(folder.path(), sleeper.0.id()).await;
    let (pid, ticks) = (
        &process["pid"],
        process["start_ticks"].as_u64().expect("a number"),
    );
    let (code, output) = not_killed(&[
        json!({"pid": pid, "start_ticks": ticks + 1}),
        json!({"pid": pid, "start_ticks": ticks, "exe": "/usr/bin/other"}),
        json!({"pid": pid, "start_ticks": ticks, "exe_sha256": "0".repeat(64)}),
    ])
    .await;
    assert_eq!(code, "other_program");
    assert_eq!(output["killed"], json!([]));
    assert_eq!(output["gone"], json!([{"pid": pid}]));
    let refused = output["refused"].as_array().expect("a list");
    assert!(
        refused.len() == 2 && refused.iter().all(|one| one["code"] == "other_program"),
        "{output:#}"
    );
    assert!(sleeper.0.try_wait().expect("asks").is_none());
}

#[tokio::test]
async fn init_the_agent_and_its_parents_are_never_killed() {
    let me = std::process::id();
    let parent = std::os::unix::process::parent_id();
    let targets: Vec<Value> = [1, me, parent]
        .iter()
        .map(|pid| json!({"pid": pid, "start_ticks": 1}))
        .collect();
    let (code, output) = not_killed(&targets).await;
    assert_eq!(code, "protected");
    let refused = output["refused"].as_array().expect("a list");
    assert_eq!(refused.len(), 3);
    assert!(refused.iter().all(|one| one["code"] == "protected"), "{output:#}");
}

#[tokio::test]
async fn a_deleted_program_keeps_its_path_and_hash() {
    let folder = tempfile::tempdir().expect("a folder");
    let sleeper = start(folder.path());
    let before = listed(folder.path(), sleeper.0.id()).await;
    std::fs::remove_file(folder.path().join("cordon-sleeper")).expect("deleted");
    let after = listed(folder.path(), sleeper.0.id()).await;
    assert_eq!(before, after);
}

#[tokio::test]
async fn the_program_of_a_process_is_kept_when_its_file_is_gone() {
    let folder = tempfile::tempdir().expect("a folder");
    let sleeper = start(folder.path());
    let process = listed(folder.path(), sleeper.0.id()).await;
    let program = folder.path().join("cordon-sleeper");
    let (pid, ticks) = (
        &process["pid"],
        process["start_ticks"].as_u64().expect("a number"),
    );
    let collect = async |root: &Path, ticks: u64| {
        let shelf = Arc::new(Shelf::default());
        let parameters = json!({
            "processes": [{"pid": pid, "start_ticks": ticks}], "paths": [program], "max_bytes": "64MiB", "missing": "allow",
        });
        run("file.collect", context(environment(&[root], &shelf), parameters))
            .await
            .expect("succeeds")
    };
    // Still in its folder: one copy, though it is named twice.
    let whole = collect(folder.path(), ticks).await;
    assert_eq!(whole["files"].as_array().map(Vec::len), Some(1), "{whole:#}");

    std::fs::remove_file(&program).expect("deleted");
    let kept = collect(folder.path(), ticks).await;
    assert_eq!(kept["files"], whole["files"]);
    assert_eq!(kept["files"][0]["sha256"], process["exe_sha256"]);
    assert_eq!(kept["skipped"], json!([{"path": program, "code": "not_found"}]));

    // Another process, or one whose program the policy does not let be read.
    let other = collect(folder.path(), ticks + 1).await;
    assert_eq!(
        (&other["files"], &other["skipped"][0]["code"]),
        (&json!([]), &json!("gone"))
    );
    let elsewhere = tempfile::tempdir().expect("a folder");
    let fenced = collect(elsewhere.path(), ticks).await;
    assert_eq!(
        (&fenced["files"], &fenced["skipped"][0]["code"]),
        (&json!([]), &json!("outside_policy"))
    );
}

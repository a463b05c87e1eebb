//! Tasks with the same rights share a child, for as long as it is healthy and has work.

use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use agent::context::Context;
use agent::runner::{Actions, Executor};
use host::ActionError;
use rustix::process::{Pid, Signal, getpid, kill_process};
use serde_json::{Value, json};
use tokio::runtime::{Builder, Runtime};

use crate::needs::{Test, tests};
use crate::support::{Shelf, context, environment};

pub const TESTS: &[Test] = tests![
    child_serves_tasks_with_the_same_rights,
    child_serves_no_task_with_other_rights,
    child_serves_no_task_that_may_outlive_it,
    child_reads_afresh_for_each_task,
    child_ends_with_a_failed_task,
    child_ends_with_a_task_in_a_container,
    child_that_hangs_is_abandoned,
    child_that_died_while_waiting_fails_no_task,
    child_of_an_idle_agent_ends,
];

const FILE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/Cargo.toml");

type Task = (&'static str, Context);

/// Its timers fire only while a task runs, so a slow test loses no waiting child.
struct Agent {
    actions: Actions,
    runtime: Runtime,
}

impl Agent {
    fn new() -> Agent {
        Agent {
            actions: Actions::default(),
            runtime: Builder::new_current_thread().enable_all().build().unwrap(),
        }
    }

    fn run(&self, (action, context): &Task) -> Result<Value, ActionError> {
        self.runtime
            .block_on(self.actions.run((*action).to_owned(), context.clone()))
    }

    /// Runs the task until it is quick enough for its child to stay, and returns that child.
    fn child_after(&self, task: &Task) -> Pid {
        wait::until_blocking("a quick task", || {
            let began = Instant::now();
            self.run(task).unwrap();
            began.elapsed() < host::process::ANSWER_WITHIN
        });
        wait::until_blocking("a single child", || children().len() == 1);
        Pid::from_raw(children()[0].pid).unwrap()
    }
}

fn children() -> Vec<procfs::process::Stat> {
    let all = procfs::process::all_processes().unwrap().flatten();
    let all = all.filter_map(|process| process.stat().ok());
    all.filter(|stat| stat.ppid == getpid().as_raw_pid()).collect()
}

fn task(action: &'static str, parameters: Value) -> Task {
    (
        action,
        context(environment(&[], &Arc::new(Shelf::default())), parameters),
    )
}

fn hash(path: impl AsRef<Path>) -> Task {
    task("file.hash", json!({"paths": [path.as_ref()]}))
}

fn changed(mut task: Task, change: impl FnOnce(&mut Context)) -> Task {
    change(&mut task.1);
    task
}

fn in_another_run(task: Task) -> Task {
    changed(task, |context| context.key.run_id = "another".to_owned())
}

fn child_serves_tasks_with_the_same_rights() {
    let (agent, info) = (Agent::new(), task("host.info", json!({})));
    for (first, second) in [
        (hash(FILE), task("host.query", json!({"table": "mounts"}))),
        (info.clone(), in_another_run(info)),
    ] {
        wait::until_blocking("one child for both tasks", || {
            agent.child_after(&first) == agent.child_after(&second)
        });
    }
}

fn child_serves_no_task_with_other_rights() {
    let agent = Agent::new();
    for other in [
        in_another_run(hash(FILE)),
        // Its child would go on to other runs.
        task("host.info", json!({})),
        task(
            "host.query",
            json!({"table": "processes", "equals": {"pid": [std::process::id()]}, "include": ["environment"]}),
        ),
        changed(hash(FILE), |context| {
            Arc::make_mut(&mut context.environment).roots = vec![env!("CARGO_MANIFEST_DIR").into()];
        }),
        changed(hash(FILE), |context| {
            Arc::make_mut(&mut context.environment).secret_paths = Some(Vec::new());
        }),
    ] {
        let [before, own, after] = [hash(FILE), other, hash(FILE)].map(|task| agent.child_after(&task));
        assert!(own != before && own != after);
    }
}

fn child_serves_no_task_that_may_outlive_it() {
    let (agent, long) = (Agent::new(), changed(hash(FILE), |context| context.timeout *= 10));
    assert_ne!(agent.child_after(&hash(FILE)), agent.child_after(&long));
}

fn child_reads_afresh_for_each_task() {
    let (agent, folder) = (Agent::new(), tempfile::tempdir().unwrap());
    let find = task("file.find", json!({"roots": [folder.path()]}));
    // Lists of this length are uploaded, so receipts and requests take turns on the socket.
    for count in [300, 301, 302] {
        for number in 0..count {
            std::fs::write(folder.path().join(format!("{number:0250}")), "").unwrap();
        }
        assert_eq!(agent.run(&find).unwrap()["whole_list"]["entries"], count);
    }
}

fn child_ends_with_a_failed_task() {
    let agent = Agent::new();
    agent.child_after(&hash(FILE));
    agent.run(&hash("/nonexistent")).unwrap_err();
    wait::until_blocking("the end of the child", || children().is_empty());
}

fn child_ends_with_a_task_in_a_container() {
    let agent = Agent::new();
    for inside in [
        task(
            "host.query",
            json!({"table": "mounts", "container": "no-such", "missing": "allow"}),
        ),
        task(
            "file.hash",
            json!({"paths": ["/proc/containers/no-such/file"], "missing": "allow"}),
        ),
    ] {
        agent.run(&inside).unwrap();
        wait::until_blocking("the end of the child", || children().is_empty());
    }
}

fn child_that_hangs_is_abandoned() {
    let (agent, (action, context)) = (Agent::new(), hash(FILE));
    let stopped = agent.child_after(&hash(FILE));
    kill_process(stopped, Signal::STOP).unwrap();
    wait::until_blocking("the stop of the child", || children()[0].state == 'T');
    let cancel = context.cancel.clone();
    let mut hanging = agent.actions.run(action.to_owned(), context);
    assert!(
        agent
            .runtime
            .block_on(async { futures::poll!(&mut hanging) })
            .is_pending()
    );
    // Other tasks do not wait for it.
    agent.run(&hash(FILE)).unwrap();
    cancel.cancel();
    assert_eq!(agent.runtime.block_on(hanging).unwrap_err().code, "cancelled");
    assert_ne!(agent.child_after(&hash(FILE)), stopped);
}

fn child_that_died_while_waiting_fails_no_task() {
    let agent = Agent::new();
    let killed = agent.child_after(&hash(FILE));
    kill_process(killed, Signal::KILL).unwrap();
    wait::until_blocking("the end of the child", || {
        children()
            .iter()
            .all(|child| child.state == 'Z' && child.num_threads == 1)
    });
    assert_ne!(agent.child_after(&hash(FILE)), killed);
}

fn child_of_an_idle_agent_ends() {
    let agent = Agent::new();
    agent.child_after(&hash(FILE));
    wait::until_blocking("the end of the child", || {
        agent
            .runtime
            .block_on(async { tokio::time::sleep(Duration::from_millis(50)).await });
        children().is_empty()
    });
}

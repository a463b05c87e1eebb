//! An agent is killed with SIGKILL at each stage of a task: before its intent is durable, after it, while it
//! acts, and after its outcome is durable but before anyone knows of it.

use std::path::Path;

use crate::support::{Deployment, in_world, one_step};
use proto::v1;
use serde_json::json;
use testbed::{JournalLine, Launch, level};

const KILL_SOON: &str = r#"playbook: kill-soon
version: 1
targets:
  all: {select: "agent.id != ''", max: 10}
steps:
  kill:
    targets: all
    do: process.kill
    with: {processes: [{pid: 999999, start_ticks: 1}], signal: KILL}
    timeout: {queue: 5s}
"#;

/// What the cluster and the agent say in the end.
struct End {
    run: v1::Run,
    task: v1::Task,
    journal: Vec<JournalLine>,
}

impl End {
    fn count(&self, record: &str) -> usize {
        self.journal
            .iter()
            .filter(|line| line.run_id == self.run.id && line.record == record)
            .count()
    }
}

/// Starts the agent so that it dies at `point`, lets a task get there, starts it again and waits for the end.
async fn killed_at(deployment: &Deployment, point: &str, playbook: &str) -> anyhow::Result<End> {
    let agent = &deployment.agents[0];
    agent.kill().await?;
    agent
        .start_with(|launch: Launch| launch.with_env("CORDON_KILL_AT", point))
        .await?;
    testbed::all_online(&deployment.operator, &deployment.agents).await?;
    let run = deployment.operator.start_run(playbook, &json!({})).await?;
    let exit = agent.exited().await?;
    assert_eq!(exit.signal, Some(9), "it was to die at {point}");
    agent.start().await?;
    end(deployment, &run.run_id).await
}

async fn end(deployment: &Deployment, run_id: &str) -> anyhow::Result<End> {
    let run = deployment.operator.ended(run_id).await?;
    let task = deployment.operator.tasks(&run).await?.remove(0);
    let journal = deployment.agents[0].journal().await?;
    Ok(End { run, task, journal })
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "needs the kill points of a debug build")]
fn before_the_intent_the_task_is_simply_done_later() {
    in_world(async |world| {
        let deployment = Deployment::start(world, 1, 1).await?;
        let end = killed_at(
            &deployment,
            "before-intent",
            &one_step("info", "host.info", json!({})),
        )
        .await?;
        assert_eq!(end.task.status, "succeeded", "{:?}", end.task);
        assert_eq!((end.count("intent"), end.count("outcome")), (1, 1));
        deployment.end().await
    });
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "needs the kill points of a debug build")]
fn after_the_intent_of_what_cannot_be_repeated_the_task_is_unknown() {
    in_world(async |world| {
        let deployment = Deployment::start(world, 1, 1).await?;
        let kill = json!({"processes": [{"pid": 999_999, "start_ticks": 1}], "signal": "KILL"});
        let end = killed_at(
            &deployment,
            "after-intent",
            &one_step("kill", "process.kill", kill),
        )
        .await?;
        assert_eq!(end.task.status, "unknown", "{:?}", end.task);
        assert_eq!(end.count("intent"), 1, "it was not tried again");
        deployment.end().await
    });
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "needs the kill points of a debug build")]
fn after_the_outcome_it_is_reported_and_not_done_again() {
    in_world(async |world| {
        let deployment = Deployment::start(world, 1, 1).await?;
        let end = killed_at(
            &deployment,
            "after-outcome",
            &one_step("info", "host.info", json!({})),
        )
        .await?;
        assert_eq!(end.task.status, "succeeded", "{:?}", end.task);
        assert_eq!((end.count("intent"), end.count("outcome")), (1, 1));
        deployment.end().await
    });
}

#[test]
fn in_the_middle_the_task_comes_to_a_named_end() {
    in_world(async |world| {
        let deployment = Deployment::start(world, 1, 1).await?;
        let agent = &deployment.agents[0];
        // Large enough that hashing it takes a while, and a hole, so that it takes no disk.
        let large = std::fs::File::create(agent.disk_outside.join("large"))?;
        large.set_len(64 << 30)?;
        let path = agent.disk.join("large");
        let playbook = one_step("hash", "file.hash", json!({"paths": [path]}));
        let run = deployment.operator.start_run(&playbook, &json!({})).await?.run_id;
        level("the hashing being under way", async || {
            let begun = agent
                .journal()
                .await?
                .iter()
                .any(|line| line.run_id == run && line.record == "intent");
            Ok(if begun {
                Ok(())
            } else {
                Err("no intent yet".to_owned())
            })
        })
        .await?;
        agent.kill().await?;
        large.set_len(1 << 10)?;
        agent.start().await?;
        let end = end(&deployment, &run).await?;
        // Reading can be repeated, but nobody asked for a retry: either end is honest, a silence is not.
        assert!(
            ["succeeded", "failed", "unknown"].contains(&end.task.status.as_str()),
            "{:?}",
            end.task
        );
        deployment.end().await
    });
}

/// What happens to the agent's state folder while it is away.
#[derive(Clone, Copy, Debug)]
enum Meanwhile {
    Nothing,
    JournalLost,
    /// The folder is from the session before, as on a copied or restored machine.
    OlderMark,
}

/// A task is handed out, its agent dies before the intent, and comes back after the task has ended `unknown`.
fn check_never_begun(meanwhile: Meanwhile, status: &'static str) {
    in_world(async move |world| {
        let deployment = Deployment::start(world, 1, 1).await?;
        let (agent, operator) = (&deployment.agents[0], &deployment.operator);
        let state = agent.config().with_file_name("state");
        let mark = state.join("session-mark");
        let older = next_mark(&mark, "").await?;
        agent.kill().await?;
        agent
            .start_with(|launch: Launch| launch.with_env("CORDON_KILL_AT", "before-intent"))
            .await?;
        next_mark(&mark, &older).await?;
        let run = operator.start_run(KILL_SOON, &json!({})).await?.run_id;
        agent.exited().await?;
        assert_eq!(end(&deployment, &run).await?.task.status, "unknown");
        match meanwhile {
            Meanwhile::Nothing => {}
            Meanwhile::JournalLost => std::fs::remove_dir_all(state.join("journal"))?,
            Meanwhile::OlderMark => std::fs::write(&mark, older)?,
        }
        agent.start().await?;
        // The agent answers in order: after two later tasks, it has answered any question about the first.
        for _ in 0..2 {
            let later = operator
                .start_run(&one_step("info", "host.info", json!({})), &json!({}))
                .await?;
            operator.ended(&later.run_id).await?;
        }
        let end = end(&deployment, &run).await?;
        assert_eq!(end.task.status, status, "{:?}", end.task);
        assert_eq!(end.count("intent"), 0);
        deployment.end().await
    });
}

/// Waits until the agent has stored another mark than `before`.
async fn next_mark(file: &Path, before: &str) -> anyhow::Result<String> {
    let mark = level("a new session mark", async || {
        Ok(match std::fs::read_to_string(file) {
            Ok(mark) if mark != before => Ok(mark),
            other => Err(format!("{other:?}")),
        })
    });
    Ok(mark.await?)
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "needs the kill points of a debug build")]
fn a_task_that_never_began_is_cancelled_when_its_host_is_back() {
    check_never_begun(Meanwhile::Nothing, "cancelled");
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "needs the kill points of a debug build")]
fn a_new_journal_does_not_prove_that_a_task_never_began() {
    check_never_begun(Meanwhile::JournalLost, "unknown");
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "needs the kill points of a debug build")]
fn a_copy_does_not_prove_that_a_task_never_began() {
    check_never_begun(Meanwhile::OlderMark, "unknown");
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "needs the kill points of a debug build")]
fn a_probe_on_the_host_finds_out_what_an_interrupted_task_did() {
    in_world(async |world| {
        let deployment = Deployment::start(world, 1, 1).await?;
        let probe =
            "probe: {do: process.list, with: {name: no-such-program}, expect: size(output.processes) == 0}";
        let playbook = KILL_SOON.replace("timeout: {queue: 5s}", probe);
        let end = killed_at(&deployment, "after-intent", &playbook).await?;
        assert_eq!(end.task.status, "succeeded", "{:?}", end.task);
        deployment.end().await
    });
}

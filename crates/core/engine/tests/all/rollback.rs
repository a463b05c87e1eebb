//! Rollbacks while decisions are on their way, and after a night of many other runs.

use crate::world::World;
use engine::command::{Outcome, OutcomeStatus, Report, ReportBody};
use engine::id::NodeId;
use engine::{Actor, Command, Reply};

/// A run whose only task has succeeded, and what a leader decides of that, which is not applied yet.
fn about_to_end() -> (World, Vec<engine::Command>) {
    let mut world = World::with_agents(1);
    for line in [
        "playbook p",
        "step cut action=host.isolate | with mode \"network\" | with ttl \"1h\"",
        "run r p",
        "leader off",
        "ended r/cut/0 succeeded",
    ] {
        world.line(line);
    }
    let decided = world.proposed();
    assert!(!decided.is_empty(), "the run is about to end");
    (world, decided)
}

fn status(world: &World) -> (&'static str, &'static str) {
    let run = world.state.runs_newest_first().next().expect("the run");
    (run.status.as_str(), run.rollback_status())
}

#[test]
fn a_run_that_was_to_end_does_not_before_it_is_undone() {
    let (mut world, decided) = about_to_end();
    world.line("cancel-rollback r");
    for command in decided {
        let reply = world.apply(Actor::Leader, command);
        assert!(matches!(reply, Reply::Decided { stale: 1.. }), "{reply:?}");
    }
    world.state.check();
    assert_eq!(status(&world), ("cancelling", "running"));
    world.line("leader on");
    world.line("ended r/undo-cut/0 succeeded");
    assert_eq!(status(&world), ("cancelled", "succeeded"));
}

#[test]
fn what_was_decided_before_a_rollback_changes_nothing_in_it() {
    let (mut world, decided) = about_to_end();
    for command in &decided {
        world.apply(Actor::Leader, command.clone());
    }
    assert_eq!(status(&world), ("succeeded", ""));
    world.line("rollback r");
    for command in decided {
        let reply = world.apply(Actor::Leader, command);
        assert!(matches!(reply, Reply::Decided { stale: 1.. }), "{reply:?}");
    }
    world.state.check();
    assert_eq!(status(&world), ("rolling_back", "running"));
    // The same decision twice, as by two leaders: what undoes is there once.
    let undo = world.proposed();
    for command in undo.iter().chain(&undo) {
        world.apply(Actor::Leader, command.clone());
    }
    world.state.check();
    world.line("leader on");
    world.line("ended r/undo-cut/0 succeeded");
    assert_eq!(status(&world), ("succeeded", "succeeded"));
}

/// Lets each of 100 hosts end its task of a step with an output of this size.
fn finish(world: &mut World, step: &str, output_bytes: usize) {
    let reports = Vec::from_iter((0..100).map(|item| {
        let key = world.key(&format!("{step}/{item}"));
        let agent = world
            .state
            .run(&key.task.run)
            .and_then(|run| run.agent_of(key.task.step, item));
        let output = "x".repeat(output_bytes).into();
        let body = ReportBody::Ended(Outcome {
            status: OutcomeStatus::Succeeded,
            output,
            error: None,
        });
        Report {
            agent: agent.expect("its host").clone(),
            key,
            body,
        }
    }));
    let node = NodeId(1);
    world.apply(Actor::Node(node), Command::Reports { node, reports });
    world.unchecked_line("tick 1");
    world.log.clear();
}

#[test]
fn heavy_runs_leave_the_state_in_whole_batches() {
    let mut world = World::with_agents(100);
    for line in ["level 4", "playbook q", "step look"] {
        world.unchecked_line(line);
    }
    // Each run weighs about 3 MiB. The state keeps 128 MiB, and a batch has 8 MiB.
    let first_batch = (0..50).find_map(|number| {
        world.unchecked_line(&format!("run q{number} q"));
        finish(&mut world, &format!("q{number}/look"), 31_000);
        engine::archive::select(&world.state, engine::Timestamp(world.now))
    });
    assert_eq!(first_batch.map(|batch| batch.runs.len()), Some(3));
}

#[test]
fn an_isolation_can_be_undone_after_later_runs_have_lost_their_tasks() {
    let mut world = World::with_agents(100);
    let isolate = r#"step cut action=host.isolate | with mode "network" | with ttl "1h""#;
    for line in [
        "level 4",
        "playbook p",
        isolate,
        "run r p",
        "playbook q",
        "step look",
    ] {
        world.unchecked_line(line);
    }
    finish(&mut world, "r/cut", 1);
    for number in 0..45 {
        world.unchecked_line(&format!("run q{number} q"));
        finish(&mut world, &format!("q{number}/look"), 64_000);
    }
    assert!(world.state.runs_newest_first().any(|run| run.trimmed));
    world.unchecked_line("rollback r");
    finish(&mut world, "r/undo-cut", 1);
    let run = world.state.run(&world.key("r/cut/0").task.run).expect("the run");
    assert_eq!(run.rollback_status(), "succeeded");
}

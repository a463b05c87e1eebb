//! The leader without IO: what it asks for, and when.

use std::collections::BTreeSet;

use crate::world::World;
use engine::command::{CallEnded, OutcomeStatus};
use engine::id::NodeId;
use engine::leader::{Input, Leader, Now, Output, ProposalId, ProposalResult, Settings, decide_ahead};
use engine::{Command, Entry, Timestamp};

/// So long after the world's time.
fn at(world: &World, ms: u64) -> Now {
    Now {
        monotonic_ms: ms,
        cluster_time: Timestamp(world.now + ms),
    }
}

/// Two agents on node 1, and a run whose first decisions are not made yet.
fn with_run() -> World {
    let mut world = World::with_agents(2);
    for line in [
        "leader off",
        "playbook p",
        "step look action=host.info attempt=60000",
        "run r p",
    ] {
        world.line(line);
    }
    world
}

fn proposals(outputs: Vec<Output>) -> Vec<(ProposalId, Command)> {
    let proposal = |output| match output {
        Output::Propose(id, command) => Some((id, command)),
        _ => None,
    };
    outputs.into_iter().filter_map(proposal).collect()
}

#[test]
fn a_plan_that_found_no_room_is_proposed_again_after_a_pause() {
    let world = with_run();
    let mut leader = Leader::new(Settings::default(), &world.state, at(&world, 0));
    let first = proposals(leader.step(&world.state, at(&world, 0)));
    let [(id, Command::Decide { .. })] = first.as_slice() else {
        panic!("one plan, not {first:?}");
    };
    assert!(
        leader.step(&world.state, at(&world, 1)).is_empty(),
        "it waits for the answer"
    );
    leader.handle(at(&world, 2), Input::Answered(*id, ProposalResult::Again));
    assert!(leader.step(&world.state, at(&world, 2)).is_empty());
    let pause_ms = leader.next_wake_ms(&world.state, at(&world, 2)).expect("a pause");
    let again = proposals(leader.step(&world.state, at(&world, 2 + pause_ms)));
    assert_eq!(again[0].1, first[0].1);
}

#[test]
fn a_new_leader_lets_agents_speak_before_it_plans() {
    let world = with_run();
    let settings = Settings {
        grace_ms: 500,
        ..Settings::default()
    };
    let mut leader = Leader::new(settings, &world.state, at(&world, 0));
    assert!(leader.step(&world.state, at(&world, 0)).is_empty());
    assert_eq!(leader.next_wake_ms(&world.state, at(&world, 0)), Some(500));
    assert_eq!(proposals(leader.step(&world.state, at(&world, 500))).len(), 1);
}

#[test]
fn sessions_of_a_node_are_closed_when_it_was_silent_for_long() {
    let world = World::with_agents(2);
    let settings = Settings {
        node_lost_ms: 1_000,
        ..Settings::default()
    };
    let mut leader = Leader::new(settings, &world.state, at(&world, 0));
    let silent = || Input::Silent(BTreeSet::from([NodeId(1)]));
    for ms in [0, 999] {
        leader.handle(at(&world, ms), silent());
        assert!(proposals(leader.step(&world.state, at(&world, ms))).is_empty());
    }
    leader.handle(at(&world, 1_000), silent());
    let proposed = proposals(leader.step(&world.state, at(&world, 1_000)));
    let [(_, Command::Sessions { node, closed, .. })] = proposed.as_slice() else {
        panic!("closed sessions, not {proposed:?}");
    };
    assert_eq!((*node, closed.len()), (NodeId(1), 2));
}

#[test]
fn a_call_that_only_polls_gives_up_its_turn_once() {
    let mut world = World::with_agents(1);
    let step = format!(
        "|   ask: {{foreach: {{in: '{:?}', as: n, max_parallel: 100}}, do: http.call, with: {{connection: edr, method: GET, path: /}}}}",
        Vec::from_iter(0..70)
    );
    for line in [
        "| playbook: calls",
        "| version: 1",
        "| steps:",
        &step,
        "yaml calls",
        "run r calls empty=1",
    ] {
        world.line(line);
    }
    let mut leader = Leader::new(Settings::default(), &world.state, at(&world, 0));
    let calls = |leader: &mut Leader| {
        let outputs = leader.step(&world.state, at(&world, 0)).into_iter();
        let call = |output| match output {
            Output::Call(call) => Some(call),
            _ => None,
        };
        Vec::from_iter(outputs.filter_map(call))
    };
    let first = calls(&mut leader);
    assert_eq!(first.len(), 64);
    leader.handle(at(&world, 0), Input::Polling(first[0].key));
    assert_eq!(calls(&mut leader).len(), 1);
    let ended = CallEnded::new(first[0].key, first[0].unanswered());
    leader.handle(at(&world, 0), Input::Called(ended));
    assert_eq!(calls(&mut leader).len(), 0);
}

#[test]
fn a_call_is_given_up_when_its_time_is_over_and_its_answer_is_not_heard_then() {
    let mut world = World::with_agents(1);
    for line in [
        "| playbook: calls",
        "| version: 1",
        "| steps:",
        "|   ask: {do: http.call, with: {connection: cmdb, method: GET, path: /}, timeout: {attempt: 5s}}",
        "yaml calls",
        "run r calls empty=1",
    ] {
        world.line(line);
    }
    let mut leader = Leader::new(Settings::default(), &world.state, at(&world, 0));
    let outputs = leader.step(&world.state, at(&world, 0));
    let [Output::Call(call)] = outputs.as_slice() else {
        panic!("one call, not {outputs:?}");
    };
    let outputs = leader.step(&world.state, at(&world, 5_000));
    let is_aborted = |output: &Output| matches!(output, Output::Abort(key) if *key == call.key);
    assert!(outputs.iter().any(is_aborted), "{outputs:?}");
    let proposed = proposals(outputs);
    let ended = proposed.iter().find_map(|(_, command)| match command {
        Command::Calls(ended) => Some(ended),
        _ => None,
    });
    let [CallEnded { key, outcome, .. }] = ended.expect("its end").as_slice() else {
        panic!("one end, not {proposed:?}");
    };
    assert_eq!((*key, outcome.status), (call.key, OutcomeStatus::Failed));
    let late = CallEnded::new(call.key, outcome.clone());
    leader.handle(at(&world, 5_001), Input::Called(late));
    let more = proposals(leader.step(&world.state, at(&world, 5_001)));
    let is_end = |(_, command): &(ProposalId, Command)| matches!(command, Command::Calls(_));
    assert!(!more.iter().any(is_end), "{more:?}");
}

/// Applies a line of a script, and returns what could have been decided before its commit.
fn ahead_of(world: &mut World, line: &str) -> Option<Command> {
    let before = world.state.clone();
    world.line(line);
    let (_, at, envelope) = world.log.last().cloned().expect("the line made an entry");
    decide_ahead(&before, &[Entry { at, envelope }])
}

#[test]
fn decide_ahead_gives_what_the_leader_decides_afterwards() {
    let mut world = with_run();
    for line in ["leader on", "leader off", "ended r/look/0 succeeded"] {
        world.line(line);
    }
    let ahead = ahead_of(&mut world, "ended r/look/1 succeeded");
    let mut leader = Leader::new(Settings::default(), &world.state, at(&world, 0));
    let (_, afterwards) = proposals(leader.step(&world.state, at(&world, 0))).remove(0);
    assert_eq!(ahead, Some(afterwards));
}

#[test]
fn decide_ahead_leaves_out_a_run_that_waits_for_a_decision() {
    let mut world = with_run();
    for line in [
        "leader on",
        "leader off",
        "ended r/look/0 succeeded",
        "ended r/look/1 succeeded",
    ] {
        world.line(line);
    }
    assert_eq!(ahead_of(&mut world, "ended r/look/1 succeeded"), None);
}

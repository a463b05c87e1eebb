//! Expressions that are dear over many tasks hold up nothing but their own run: the log is not applied while a run is
//! looked at, so one look takes so much and no more.

#![allow(
    clippy::disallowed_methods,
    reason = "the test reads the expressions' steps; what it tests does not"
)]

use crate::world::{World, uuid};
use engine::Actor;
use engine::limits::PASS_EVAL_STEPS_MAX;
use expr::eval::steps_taken;

/// Each call goes through `n` for each of `n`.
fn world(n: usize, calls: usize) -> World {
    let mut world = World::new();
    world.line("bootstrap");
    world.line("as alice");
    for line in [
        "playbook: costly",
        "version: 1",
        "inputs: {n: {type: list<int>}, calls: {type: list<int>}}",
        "steps:",
        "  call:",
        "    foreach: {in: inputs.calls, as: a}",
        "    do: http.call",
        r#"    with: {connection: fw, method: PUT, path: "/${a}/${size(inputs.n.filter(b, inputs.n.exists(c, c == b + 1)))}"}"#,
    ] {
        world.line(&format!("| {line}"));
    }
    world.line("yaml costly");
    let inputs =
        serde_json::json!({"n": (0..n).collect::<Vec<_>>(), "calls": (0..calls).collect::<Vec<_>>()});
    world.line(&format!("inputs {inputs}"));
    world
}

#[test]
fn a_look_takes_so_much_and_the_next_one_goes_on() {
    let mut world = world(800, 10);
    world.line("leader off");
    world.line("run r costly empty=1");
    let mut looks = 0;
    loop {
        let before = steps_taken();
        let commands = world.proposed();
        let taken = steps_taken() - before;
        // One expression is begun within the bound, and has its own.
        assert!(taken < 2 * PASS_EVAL_STEPS_MAX, "one look took {taken} steps");
        if commands.is_empty() {
            break;
        }
        for command in commands {
            world.apply(Actor::Leader, command);
        }
        looks += 1;
        assert!(looks < 20, "it comes to rest");
    }
    let run = world.state.run(&engine::id::RunId(uuid("r"))).expect("the run");
    assert_eq!(run.steps[0].tasks.len(), 10, "all are there in the end");
    assert!(looks >= 3, "{looks} looks");
    world.state.check();
}

#[test]
fn what_would_take_for_ever_is_refused_with_the_reason() {
    let mut world = world(600, 5_000);
    world.line("run r costly empty=1");
    let run = world.state.run(&engine::id::RunId(uuid("r"))).expect("the run");
    assert_eq!(run.status_name(), "failed");
    let reason = &run.steps[0].reason;
    assert!(
        reason.contains("operations for each of 5000 tasks")
            && reason.contains("compute the shared part once"),
        "{reason}"
    );
}

//! The measures in force: what was asked, beside what agents observe.

use catalogue::measure::Kind;
use engine::active::{Filter, Place, active};
use engine::command::{HostStatus, Measure, Measures};
use engine::id::NodeId;
use engine::{Actor, Command};

use crate::world::World;

const BLOCK: &str = "step s action=net.block | with address \"203.0.113.9\" | with ttl \"1h\"";
const DISABLE: &str = "step s action=account.disable | with user \"eve\"";

fn play(world: &mut World, lines: &[&str]) {
    for line in lines {
        world.line(line);
    }
}

/// Each measure as its subject, its number of orders, and its observation.
fn shown(world: &World) -> Vec<String> {
    let state = &world.state;
    let all = Vec::from_iter(active(
        state,
        state.view_of("nobody"),
        Filter::default(),
        state.now(),
    ));
    assert!(all.iter().all(|(key, _)| matches!(key.place, Place::Host(_))));
    all.iter()
        .map(|(key, one)| format!("{} {} {}", key.subject, one.asked.len(), one.observed.as_str()))
        .collect()
}

fn report(world: &mut World, accounts: &[(&str, bool)], left_out: u32) {
    let measures = accounts.iter().map(|(user, is_in_force)| Measure {
        kind: "account".to_owned(),
        subject: (*user).to_owned(),
        runs: Vec::new(),
        until: None,
        is_in_force: *is_in_force,
    });
    let status = HostStatus {
        measures: Some(Measures {
            measures: measures.collect(),
            left_out,
        }),
        ..HostStatus::default()
    };
    let host = world.state.agents().next().expect("an agent").id.clone();
    let command = Command::Sessions {
        node: NodeId(1),
        opened: Vec::new(),
        closed: Vec::new(),
        facts: Vec::new(),
        statuses: vec![(host, status)],
    };
    world.apply(Actor::Node(NodeId(1)), command);
}

#[test]
fn active_follows_orders_undos_and_time() {
    let world = &mut World::with_agents(1);
    play(world, &["playbook p", BLOCK, "run r p", "run q p", "run o p"]);
    assert_eq!(shown(world), [""; 0]);
    play(
        world,
        &[
            "ended r/s/0 succeeded",
            "ended q/s/0 succeeded",
            "ended o/s/0 failed",
        ],
    );
    assert_eq!(shown(world), ["203.0.113.9 2 unknown"]);
    play(world, &["rollback r", "ended r/undo-s/0 succeeded"]);
    assert_eq!(shown(world), ["203.0.113.9 1 unknown"]);
    play(world, &["tick 3600000"]);
    assert_eq!(shown(world), [""; 0]);

    play(world, &["run n p", "ended n/s/0 unknown"]);
    assert_eq!(shown(world), ["203.0.113.9 1 unknown"]);
    let unblock = "step s action=net.unblock | with address \"203.0.113.0/24\"";
    play(
        world,
        &["playbook u", unblock, "run m u", "ended m/s/0 succeeded"],
    );
    assert_eq!(shown(world), [""; 0]);
}

#[test]
fn active_keeps_asked_and_observed_apart() {
    let world = &mut World::with_agents(1);
    report(world, &[], 0);
    play(
        world,
        &["playbook p", DISABLE, "run r p", "ended r/s/0 succeeded"],
    );
    assert_eq!(shown(world), ["eve 1 unknown"], "the report may be on its way");
    play(world, &["tick 60000"]);
    assert_eq!(shown(world), ["eve 1 absent"]);
    report(world, &[("bob", true)], 1);
    assert_eq!(shown(world), ["bob 0 in_force", "eve 1 unknown"]);
    report(world, &[("eve", false)], 0);
    play(world, &["tick 90000000"]);
    assert_eq!(shown(world), ["eve 1 absent"]);
    report(world, &[("eve", true)], 0);
    assert_eq!(shown(world), ["eve 1 in_force"]);
    report(world, &[], 0);
    assert_eq!(shown(world), [""; 0], "the account was deleted");
}

#[test]
fn measures_come_in_order_and_a_filter_only_leaves_some_out() {
    let world = &mut World::with_agents(2);
    play(
        world,
        &["playbook p", BLOCK, "run r p", "playbook u", DISABLE, "run q u"],
    );
    for task in ["r/s/1", "r/s/0", "q/s/1", "q/s/0"] {
        world.line(&format!("ended {task} succeeded"));
    }
    report(world, &[("adam", true), ("eve", true)], 0);
    let state = &world.state;
    let keys = |filter| {
        Vec::from_iter(active(state, state.view_of("nobody"), filter, state.now()).map(|(key, _)| key))
    };
    let all = keys(Filter::default());
    let subjects = Vec::from_iter(all.iter().map(|key| key.subject.as_str()));
    assert_eq!(subjects, ["adam", "eve", "eve", "203.0.113.9", "203.0.113.9"]);
    assert!(all.is_sorted());
    let (kinds, host) = (&[Kind::Account][..], state.agents().last());
    assert_eq!(keys(Filter { kinds, host: None }), all[..3]);
    assert_eq!(keys(Filter { kinds, host }), all[2..3]);
}

//! The measures in force: what was asked, beside what agents observe.

use catalogue::measure::Kind;
use engine::active::{Filter, Place, active};
use engine::command::{HostStatus, Measure, Measures, ReportedIsolation};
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
        inverse: String::new(),
    });
    let status = HostStatus {
        measures: Some(Measures {
            measures: measures.collect(),
            left_out,
        }),
        ..HostStatus::default()
    };
    send(world, status);
}

fn send(world: &mut World, status: HostStatus) {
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

fn at_level(to: u32) -> World {
    let mut world = World::with_agents(1);
    world.apply(Actor::Leader, Command::RaiseLevel { to });
    world
}

fn alarms(world: &World) -> String {
    let agent = world.state.agents().next().expect("an agent");
    agent.alarms(world.state.now()).join("\n")
}

fn isolated_for(left_ms: u64) -> HostStatus {
    let isolation = ReportedIsolation {
        left_ms,
        allowed: Vec::new(),
        runs: Vec::new(),
    };
    HostStatus {
        isolation: Some(isolation),
        ..HostStatus::default()
    }
}

#[test]
fn alarm_names_a_measure_that_no_task_ended() {
    let world = &mut at_level(3);
    play(
        world,
        &["playbook p", DISABLE, "run r p", "ended r/s/0 succeeded"],
    );
    for lost in [&[("eve", false)][..], &[]] {
        report(world, &[("eve", true)], 0);
        send(world, HostStatus::default());
        assert_eq!(alarms(world), "", "the agent has not looked yet");
        report(world, lost, 0);
        assert!(alarms(world).contains("`account eve`"));
    }
    play(world, &["rollback r", "ended r/undo-s/0 succeeded"]);
    assert_eq!(alarms(world), "");
}

#[test]
fn alarm_is_not_raised_for_an_undo_whenever_the_status_comes() {
    let ended = "ended r/undo-s/0 succeeded";
    let away = [
        "detach a0 node=1 session=7",
        "tick 3600000",
        "attach a0 session=8",
    ];
    for before_status in [vec![], vec![ended], [&[ended][..], &away].concat()] {
        let world = &mut at_level(3);
        play(
            world,
            &[
                "attach a0 session=7",
                "playbook p",
                DISABLE,
                "run r p",
                "ended r/s/0 succeeded",
            ],
        );
        report(world, &[("eve", true)], 0);
        play(world, &["rollback r"]);
        play(world, &before_status);
        report(world, &[], 0);
        assert_eq!(alarms(world), "", "{before_status:?}");
    }
}

#[test]
fn alarm_is_raised_for_an_isolation_that_ends_early_from_level_3_on() {
    for (level, tick, is_raised) in [
        (3, "tick 1000", true),
        (3, "tick 599000", false),
        (2, "tick 1000", false),
    ] {
        let world = &mut at_level(level);
        send(world, isolated_for(600_000));
        play(world, &[tick]);
        send(world, HostStatus::default());
        assert_eq!(alarms(world).contains("`isolation`"), is_raised, "{level} {tick}");
    }
}

#[test]
fn alarm_is_raised_while_the_agent_of_a_contained_host_stays_away() {
    let world = &mut at_level(3);
    play(
        world,
        &["attach a0 session=7", "detach a0 node=1 session=7", "tick 600000"],
    );
    assert_eq!(alarms(world), "", "the host is not contained");
    play(world, &["attach a0 session=8"]);
    send(world, isolated_for(600_000));
    play(
        world,
        &["detach a0 node=1 session=8", "tick 40000", "attach a0 session=9"],
    );
    play(world, &["detach a0 node=1 session=9", "tick 40000"]);
    assert_eq!(alarms(world), "", "two restarts");
    play(world, &["tick 20000"]);
    assert!(alarms(world).contains("its agent is stopped"));
    play(world, &["attach a0 session=10"]);
    assert_eq!(alarms(world), "");
}

#[test]
fn inverse_comes_from_the_task_or_from_the_agent() {
    let inverses = |world: &World| {
        let state = &world.state;
        let all = active(state, state.view_of("nobody"), Filter::default(), state.now());
        Vec::from_iter(
            all.map(|(_, one)| serde_json::from_str(&one.inverse).unwrap_or(serde_json::Value::Null)),
        )
    };
    let [asked, reported] = ["/a", "/b"].map(|path| serde_json::json!({"path": path, "target": "x"}));
    for (level, expected) in [(2, serde_json::Value::Null), (3, reported.clone())] {
        let world = &mut at_level(level);
        let step = r#"step s action=file.quarantine | with path "/a" | with target "x" | with secrets true"#;
        play(world, &["playbook p", step, "run r p", "ended r/s/0 succeeded"]);
        let measures = vec![Measure {
            kind: "file".to_owned(),
            subject: "/b".to_owned(),
            runs: Vec::new(),
            until: None,
            is_in_force: true,
            inverse: reported.to_string(),
        }];
        send(
            world,
            HostStatus {
                measures: Some(Measures {
                    measures,
                    left_out: 0,
                }),
                ..HostStatus::default()
            },
        );
        assert_eq!(inverses(world), [asked.clone(), expected]);
    }
}

#[test]
fn restart_of_an_agent_repeats_a_task_three_times_from_level_3_on() {
    for (level, attempts) in [(2, 1), (3, 4)] {
        let world = &mut at_level(level);
        play(world, &["playbook p", "step s action=host.info", "run r p"]);
        let open = |world: &World| world.state.agents().next().expect("an agent").tasks_open();
        for attempt in 1..=attempts {
            assert_eq!(open(world), 1, "attempt {attempt}");
            play(world, &["ended r/s/0 failed code=interrupted"]);
        }
        assert_eq!(open(world), 0);
    }
}

//! Snapshots hold the whole state, and say which version wrote them.

use crate::world::World;
use engine::id::NodeId;
use engine::snapshot::SnapshotError;
use engine::{Actor, Command, Reply, State};

/// States that hold what others do not: what it is, and the script that makes it.
const STATES: [(&str, &str); 9] = [
    (
        "a rollback",
        "playbook p
         step cut action=host.isolate | with mode \"network\" | with ttl \"1h\"
         run r p
         ended r/cut/0 succeeded
         ended r/cut/1 succeeded
         rollback r
         ended r/undo-cut/0 succeeded",
    ),
    (
        "tasks that people had tried again",
        "playbook p
         step look action=host.info
         run r p
         ended r/look/0 failed
         ended r/look/1 succeeded
         retry r",
    ),
    (
        "a plan hash, constants and locked values",
        "constant region \"eu\"
         | playbook: q
         | version: 1
         | limits: {lock: {each: ['x']}}
         | targets: {all: {select: 'agent.id != \"\"'}}
         | steps:
         |   look: {do: host.info, targets: all}
         yaml q
         start s q",
    ),
    (
        "a member that leaves",
        "put-node 4 c4
         node-leaves 4",
    ),
    (
        "a probe",
        "| playbook: p
         | version: 1
         | steps:
         |   call: {do: http.call, with: {connection: x, method: PUT, path: /}, probe: {do: http.call, with: {connection: x, method: GET, path: /}, expect: 'true'}}
         yaml p
         run r p
         called r/call/0 unknown code=answer_lost",
    ),
    (
        "steps that follow others host by host",
        "| playbook: p
         | version: 1
         | targets: {all: {select: 'true'}}
         | steps:
         |   one: {do: host.info, targets: all}
         |   two: {do: host.info, targets: all, needs: [one]}
         yaml p
         run r p
         ended r/one/a1 succeeded",
    ),
    (
        "steps that wait for the hosts that go on",
        "| playbook: p
         | version: 1
         | targets: {all: {select: 'true'}}
         | steps:
         |   one: {do: host.info, targets: all, on_failure: continue}
         |   two: {do: host.info, targets: all, needs: [one.failed], strategy: {canary: 1}}
         yaml p
         run r p
         leader off
         ended r/one/a1 failed",
    ),
    (
        "runs that began others",
        "| playbook: kid
         | version: 1
         | targets: {all: {select: 'agent.id != \"\"'}}
         | steps:
         |   look: {do: host.info, targets: all}
         publish
         | playbook: above
         | version: 1
         | steps:
         |   go: {playbook: {name: kid}}
         yaml above
         start s above",
    ),
    (
        "files that people handed in",
        "handed_in report x 1,2
         handed_in report x 2,3",
    ),
];

#[test]
fn a_snapshot_holds_the_whole_state() {
    for (holds, script) in STATES {
        let mut world = World::with_agents(2);
        let before = world.state.clone();
        script.lines().for_each(|line| {
            world.line(line.trim_start());
        });
        assert_ne!(world.state.hash(), before.hash(), "{holds}");
        let read = State::decode(&world.state.encode()).expect("it can be read");
        assert_eq!(read, world.state, "{holds}");
        assert_eq!(read.hash(), world.state.hash(), "{holds}");
    }
}

#[test]
fn a_snapshot_of_a_newer_version_is_refused_and_of_an_older_one_is_read() {
    let world = World::with_agents(1);
    let mut bytes = world.state.encode();
    // The released version wrote 1 to 12, by what the state held.
    for version in 1u32..=12 {
        bytes[8..12].copy_from_slice(&version.to_be_bytes());
        assert_eq!(State::decode(&bytes).expect("it can be read"), world.state);
    }
    bytes[8..12].copy_from_slice(&1_000u32.to_be_bytes());
    match State::decode(&bytes) {
        Err(SnapshotError::Version { found, supported }) => assert!(found == 1_000 && supported < found),
        other => panic!("it is of a newer version: {other:?}"),
    }
}

#[test]
fn snapshot_version_follows_the_feature_level() {
    let mut world = World::with_agents(1);
    let version = |state: &State| u32::from_be_bytes(state.encode()[8..12].try_into().expect("four bytes"));
    assert_eq!((world.state.feature_level(), version(&world.state)), (1, 16));
    let by_node = world.apply(Actor::Node(NodeId(1)), Command::RaiseLevel { to: 2 });
    assert!(matches!(by_node, Reply::Refused(_)), "{by_node:?}");
    for to in [2, 2, 1] {
        assert_eq!(
            world.apply(Actor::Leader, Command::RaiseLevel { to }),
            Reply::Done
        );
        let read = State::decode(&world.state.encode()).expect("it can be read");
        assert_eq!((read.feature_level(), version(&read)), (2, 17));
    }
}

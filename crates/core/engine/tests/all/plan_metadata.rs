//! A run without plan metadata is encoded without the field, starts, and survives a snapshot.

use std::collections::BTreeSet;

use engine::id::RunId;
use engine::plan::Draft;
use engine::{Actor, Command, Envelope, Reply, State};
use serde_json::json;

use crate::world::{World, uuid};

const PLAYBOOK: &str = r#"
playbook: isolate
version: 1
targets:
  hosts: {hosts: [a0, a1]}
steps:
  isolate:
    do: host.isolate
    targets: hosts
    with: {mode: network, ttl: 1h}
    gate: {approve: {roles: [commander], expires: 10m}}
"#;

#[test]
fn a_run_without_plan_metadata_starts_and_has_no_plan_hash() {
    let mut world = World::with_agents(2);
    let manifest = playbook::compile(PLAYBOOK).expect("a playbook").manifest;
    let draft = Draft::bind(manifest, &json!({}), json!({})).expect("inputs");
    let cluster_view = draft.cluster_view(&world.state, &BTreeSet::new());
    let run = RunId(uuid("r"));
    let plan = draft.make_plan(&cluster_view, "alice").expect("a plan");
    let mut start = plan.start(run, None);
    start.plan_metadata = None;
    let envelope = Envelope {
        request: None,
        actor: Actor::Operator("alice".into()),
        command: Command::StartRun(Box::new(start)),
    };

    let bytes = envelope.encode();
    assert!(
        !bytes.windows(8).any(|window| window == b"foretold"),
        "absent metadata is not written"
    );
    let decoded = Envelope::decode(&bytes).expect("an envelope");
    assert_eq!(decoded, envelope);

    let reply = world.apply(decoded.actor, decoded.command);
    assert_eq!(reply, Reply::RunStarted { run });
    assert_eq!(world.state.run(&run).map(|run| run.plan_hash), Some(None));
    let read = State::decode(&world.state.encode()).expect("a snapshot");
    assert_eq!(read.hash(), world.state.hash());
}

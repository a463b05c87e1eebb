//! Decisions in the same write as the entries that they follow from.

use engine::id::RunId;
use engine::plan::Draft;
use engine::state::RunStatus;
use serde_json::json;

use super::*;

const RUN: RunId = RunId(uuid::Uuid::from_u128(1));

/// A cluster in which nothing is under way, and its leader. Nobody plans in it but the replica.
pub(super) fn founded() -> (World, u64) {
    let mut world = World::new(3, 1_000);
    world.found();
    world.commit(2);
    let leader = world.await_leader();
    (world, leader)
}

pub(super) fn start(run: RunId) -> Command {
    let text = "playbook: p\nversion: 1\nsteps: {sum: {decide: [{else: {}}]}}\n";
    let draft = Draft::bind(playbook::compile(text).unwrap().manifest, &json!({}), json!({})).unwrap();
    let cluster_view = draft.cluster_view(&engine::State::default(), &BTreeSet::new());
    let plan = draft.make_plan(&cluster_view, "ada").unwrap();
    Command::StartRun(Box::new(plan.start(run, None)))
}

fn statuses(world: &World) -> Vec<Option<RunStatus>> {
    let status = |node: &Node| Some(node.replica.as_ref()?.state().read().run(&RUN)?.status);
    world.nodes.values().map(status).collect()
}

#[test]
fn idle_leader_appends_decisions_with_their_reason() {
    let (mut world, leader) = founded();
    let id = world.propose_command(leader, start(RUN));
    assert_eq!(world.nodes[&leader].unsynced.len(), 1);
    world.settle();
    assert_eq!(statuses(&world), [Some(RunStatus::Succeeded); 3]);
    assert_eq!(world.committed[&id] + 1, world.applied(leader));
}

#[test]
fn leader_with_an_uncommitted_entry_does_not_decide_ahead() {
    let (mut world, leader) = founded();
    world.propose(leader);
    world.propose_command(leader, start(RUN));
    world.settle();
    assert_eq!(statuses(&world), [Some(RunStatus::Running); 3]);
}

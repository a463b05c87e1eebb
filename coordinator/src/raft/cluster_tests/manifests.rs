//! Starts whose manifest the state has.

use engine::command::{ArchiveCommand, Selection};
use engine::id::RunId;

use super::ahead::{founded, start};

#[test]
fn start_omits_a_stored_manifest_unless_that_is_on_its_way_to_the_archive() {
    let (mut world, leader) = founded();
    let runs = [1, 2, 3].map(|number| RunId(uuid::Uuid::from_u128(number)));
    for run in &runs[..2] {
        world.propose_command(leader, start(*run));
        world.settle();
    }
    let selection = Selection {
        seen_index: world.applied(leader),
        runs: runs[..2].to_vec(),
        ..Selection::default()
    };
    world.propose_command(
        leader,
        engine::Command::Archive(Box::new(ArchiveCommand::Move(selection))),
    );
    world.propose_command(leader, start(runs[2]));
    world.settle();
    for node in world.nodes.values() {
        let state = node.replica.as_ref().unwrap().state().read();
        assert_eq!(runs.map(|run| state.run(&run).is_some()), [false, false, true]);
        let log = node.replica.as_ref().unwrap().applied_entries();
        let has_manifest =
            log.iter().filter_map(
                |(_, bytes)| match engine::Entry::decode(bytes).ok()?.envelope.command {
                    engine::Command::StartRun(start) => Some(start.manifest.is_some()),
                    _ => None,
                },
            );
        assert_eq!(Vec::from_iter(has_manifest), [true, false, true]);
    }
}

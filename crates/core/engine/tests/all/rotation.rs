//! The stages of a rotation of CAs come in order, and progress is kept.

use engine::command::RotationStage::{self, Active, Prepared, Retired};
use engine::command::{Follower, RotationCommand};
use engine::{Actor, Command, Reply, State};

use crate::world::{World, digest};

fn is_done(world: &mut World, command: RotationCommand) -> bool {
    let command = Command::Rotation(Box::new(command));
    assert_eq!(command.feature_level(), 2);
    world.apply(Actor::Leader, command) == Reply::Done
}

fn prepare(ca: &str) -> RotationCommand {
    RotationCommand::Prepare {
        ca: digest(ca),
        host_root: format!("before {ca}"),
    }
}

fn advance(ca: &str, to: RotationStage) -> RotationCommand {
    RotationCommand::Advance {
        ca: digest(ca),
        to,
        left_behind: 0,
    }
}

#[test]
fn rotation_takes_its_steps_in_order() {
    let mut world = World::with_agents(1);
    for (command, is_taken) in [
        (advance("a", Active), false),
        (prepare("a"), true),
        (prepare("a"), false),
        (advance("a", Retired), false),
        (prepare("b"), true),
        (advance("a", Active), false),
        (advance("b", Active), true),
        (prepare("c"), false),
        (advance("b", Prepared), false),
        (advance("b", Retired), true),
        (advance("b", Active), false),
        (prepare("c"), true),
    ] {
        assert_eq!(is_done(&mut world, command.clone()), is_taken, "{command:?}");
    }
    assert!(
        world
            .state
            .rotation()
            .unwrap()
            .former_host_roots
            .contains("before b")
    );
}

#[test]
fn rotation_keeps_progress_until_the_next_one() {
    let mut world = World::with_agents(1);
    let host = world.state.agents().next().unwrap().clone();
    let reached = |ca, stage| RotationCommand::Reached {
        ca: digest(ca),
        who: Follower::Host(host.id.clone()),
        stage,
    };
    for (command, is_behind) in [
        (prepare("a"), true),
        (reached("other", Prepared), true),
        (reached("a", Prepared), false),
        (prepare("b"), true),
        (reached("b", Prepared), false),
        (advance("b", Active), true),
        (reached("b", Active), false),
        (reached("b", Prepared), false),
    ] {
        is_done(&mut world, command.clone());
        let read = State::decode(&world.state.encode()).unwrap();
        assert_eq!(
            read.rotation().unwrap().is_host_behind(&host),
            is_behind,
            "{command:?}"
        );
    }
}

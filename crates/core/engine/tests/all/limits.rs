//! Lists that only grow make room when they are full.

use engine::access::{Certificates, Party, Revocation};
use engine::command::{AccessCommand, DocumentKind, SetDocument};
use engine::{Actor, Command, Envelope, Reply, State, Timestamp};

use crate::world::World;

const DAY_MS: u64 = 86_400_000;

fn state_at_level_2() -> State {
    let mut world = World::with_agents(1);
    world.line("level");
    world.state
}

fn is_done(state: &mut State, day: u64, command: Command) -> bool {
    let envelope = Envelope {
        request: None,
        actor: Actor::Operator("alice".into()),
        command,
    };
    let applied = state.apply(state.applied_index() + 1, Timestamp(day * DAY_MS), &envelope);
    !matches!(applied.reply, Reply::Refused(_))
}

fn revoke(state: &mut State, day: u64, id: String) -> bool {
    let revocation = Revocation {
        party: Party::Operator,
        id,
        certificates: Certificates::All,
        reason: "left".into(),
    };
    let command = AccessCommand::Revoke {
        revocation,
        is_new: true,
    };
    is_done(state, day, Command::Access(Box::new(command)))
}

#[test]
fn old_revocations_and_former_people_make_room() {
    let mut state = state_at_level_2();
    for number in 0..10_000 {
        assert!(revoke(&mut state, 1, format!("p{number}")));
    }
    assert!(
        !revoke(&mut state, 400, "last".into()),
        "a certificate may still be valid"
    );
    assert!(revoke(&mut state, 401, "last".into()));
    let is_revoked = |id| state.is_revoked_for_good(Party::Operator, id);
    assert_eq!(["p0", "p1", "last"].map(is_revoked), [false, true, true]);
    assert!(state.people().contains("last") && !state.people().contains("p0"));
}

#[test]
fn removed_documents_make_room_and_no_version_repeats() {
    let (mut state, kind) = (state_at_level_2(), DocumentKind::Mapping);
    let mut set = |name: &str, text: Option<&str>| {
        let (name, text) = (name.to_owned(), text.map(Into::into));
        is_done(
            &mut state,
            1,
            Command::SetDocument(SetDocument {
                kind,
                name,
                text,
                actions: Vec::new(),
            }),
        )
    };
    for number in 0..4_096 {
        assert!(set(&format!("m{number}"), Some("a")));
    }
    assert!(!set("new", Some("a")));
    assert!(set("m0", None) && set("new", Some("a")));
    assert!(set("m1", None) && set("m0", Some("b")));
    assert_eq!(state.document(kind, "m0").unwrap().version, 2);
}

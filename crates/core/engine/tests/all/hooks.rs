//! Hooks recognise a repeated delivery, and rotate their credentials.

use engine::command::{
    ChangeHook, Delivery, HookChange, HookCredential, HookFormat, HookSettings, TakeEvents,
};
use engine::id::{Digest, RequestId};
use engine::{Actor, Command, Envelope, Refusal, Reply, State, Timestamp};

fn apply(state: &mut State, at_ms: u64, command: Command) -> Reply {
    let envelope = Envelope {
        request: None,
        actor: Actor::Leader,
        command,
    };
    state
        .apply(state.applied_index() + 1, Timestamp(at_ms), &envelope)
        .reply
}

fn change(change: HookChange) -> Command {
    Command::Hook(Box::new(ChangeHook {
        name: "edr".into(),
        change,
    }))
}

fn token(number: u8) -> HookCredential {
    HookCredential::Token(Digest([number; 32]))
}

fn with_hook() -> State {
    let mut state = State::default();
    let bootstrap = Command::Bootstrap {
        policy: None,
        cluster: uuid::Uuid::nil(),
        trust_domain: "example.org".into(),
        nodes: Vec::new(),
        admin: None,
    };
    apply(&mut state, 0, bootstrap);
    let settings = HookSettings {
        format: HookFormat::Ocsf(None),
        signature: None,
        events_per_second: 1,
        retry_window_ms: 1_000,
        secret_in_url: false,
    };
    assert_eq!(
        apply(&mut state, 0, change(HookChange::Create(settings, token(0)))),
        Reply::Done
    );
    state
}

#[test]
fn a_delivery_is_taken_once_within_its_window_also_after_a_snapshot() {
    let deliver = |state: &mut State, at_ms| {
        let request = RequestId(uuid::Uuid::nil());
        let delivery = Some(Delivery {
            hook: "edr".into(),
            key: Digest([7; 32]),
            request,
            events: 1,
            remembered: (at_ms..at_ms + 300).collect(),
        });
        apply(
            state,
            at_ms,
            Command::Events(Box::new(TakeEvents {
                delivery,
                ..TakeEvents::default()
            })),
        )
    };
    let mut state = with_hook();
    deliver(&mut state, 0);
    let mut state = State::decode(&state.encode()).unwrap();
    assert_eq!(deliver(&mut state, 999), Reply::Refused(Refusal::Stale));
    deliver(&mut state, 1_000);
    assert_eq!(state.hooks()["edr"].events, 2);
    assert_eq!(
        state.hooks()["edr"].remembered.keys(),
        Vec::from_iter((88..300).chain(1_000..1_300)),
        "the newest keys of the deliveries that were taken"
    );
    apply(&mut state, 5_000, change(HookChange::Delete));
    assert_eq!(
        deliver(&mut state, 5_000),
        Reply::Refused(Refusal::NotFound {
            what: "hook".into(),
            name: "edr".into()
        })
    );
}

#[test]
fn a_rotation_shortens_earlier_overlaps_and_never_extends_them() {
    let rotate = |number, overlap_ms| {
        change(HookChange::Rotate {
            credential: token(number),
            overlap_ms,
        })
    };
    let valid =
        |state: &State, at_ms| Vec::from_iter(state.hooks()["edr"].credentials(Timestamp(at_ms)).cloned());
    let mut state = with_hook();
    apply(&mut state, 0, rotate(1, 100));
    apply(&mut state, 0, rotate(2, 500));
    assert_eq!(valid(&state, 99), [2, 0, 1].map(token));
    assert_eq!(valid(&state, 100), [2, 1].map(token));
    apply(&mut state, 0, rotate(3, 0));
    assert_eq!(valid(&state, 0), [token(3)]);
}

#[test]
fn hook_needs_level_6_only_for_a_secret_in_its_url() {
    for (secret_in_url, level) in [(false, 1), (true, 6)] {
        let settings = HookSettings {
            secret_in_url,
            ..with_hook().hooks()["edr"].settings.clone()
        };
        let stored = serde_json::to_value(&settings).unwrap();
        assert_eq!(stored.get("secret_in_url").is_some(), secret_in_url);
        assert_eq!(
            change(HookChange::Create(settings, token(0))).feature_level(),
            level
        );
    }
}

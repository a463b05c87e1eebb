//! Random alerts, crossed with what people do to their incidents.

use engine::command::incidents::IncidentId;
use engine::command::triage::{SettingsChange, TriageCommand, TriageDecision};
use engine::{Actor, Reply, State};
use proptest::prelude::*;
use serde_json::json;
use triage::{Alert, CRITICAL, NoInventory, Selector, THRESHOLD_DEFAULT, Triage};

use crate::world::World;

/// The leader's decision about one critical alert.
fn decide(state: &State, triage: &mut Triage, rule: u64, host: u64) -> TriageCommand {
    let position = state.triage().position;
    let event = json!({
        "class_uid": 2004, "severity_id": CRITICAL, "device": {"hostname": format!("h{host}")},
        "finding_info": {"uid": position.to_string(), "title": format!("r{rule}")},
    });
    let mut alert = Alert::read(&event, state.now().0, &NoInventory).expect("an alert");
    alert.position = position;
    let open = state.incidents().open().filter_map(|one| one.alerts.as_ref());
    triage.set_incidents(open.map(|alerts| (&*alerts.group, &alerts.assessment)));
    triage.add(&alert);
    TriageCommand::Decide(TriageDecision {
        revision: state.triage().revision,
        position: position + 1,
        changes: triage.take_changes(),
        ..TriageDecision::default()
    })
}

fn alerts_in_incidents(state: &State) -> u64 {
    let all = state.incidents().before(IncidentId(u64::MAX));
    all.flat_map(|one| one.rows()).map(|row| row.count).sum()
}

fn person() -> Actor {
    Actor::Operator("alice".into())
}

fn with_triage() -> (World, Triage) {
    let mut world = World::with_agents(0);
    world.line("level 3");
    let on = SettingsChange {
        is_on: Some(true),
        ..SettingsChange::default()
    };
    assert_eq!(
        world.apply(person(), TriageCommand::Configure(on).into()),
        Reply::Done
    );
    (world, Triage::new(THRESHOLD_DEFAULT))
}

#[test]
fn growing_outbreak_tells_playbooks_and_whoever_acknowledged_it() {
    let (mut world, mut triage) = with_triage();
    for (hosts, events, is_acknowledged) in [(0..1, 1, false), (1..3, 3, true), (3..20, 8, false)] {
        for host in hosts {
            let decision = decide(&world.state, &mut triage, 1, host);
            world.apply(Actor::Leader, decision.into());
        }
        let attention = world
            .state
            .incidents()
            .open()
            .find_map(|one| one.attention.clone())
            .unwrap();
        assert_eq!(
            (attention.events_due, attention.acknowledged_by.is_some()),
            (events, is_acknowledged)
        );
        world.apply(person(), TriageCommand::Acknowledge(IncidentId(1)).into());
    }
}

#[test]
fn whoever_merges_incidents_has_chosen_their_hosts() {
    let (mut world, mut triage) = with_triage();
    for number in [1, 2] {
        let decision = decide(&world.state, &mut triage, number, number);
        world.apply(Actor::Leader, decision.into());
    }
    world.apply(
        person(),
        TriageCommand::Merge(IncidentId(1), vec![IncidentId(2)]).into(),
    );
    let incident = world.state.incidents().open().next().unwrap();
    assert!(world.state.people_behind_incident(incident).contains("alice"));
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 32, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn each_critical_alert_stays_in_one_incident_also_across_snapshots(
        script in proptest::collection::vec((0..10u8, 1..8u64, 1..8u64), 1..60),
    ) {
        let ((mut world, mut triage), mut sent) = (with_triage(), 0);
        for (what, a, b) in script {
            let (id, host) = (IncidentId(a), Selector { host: format!("h{b}"), ..Selector::default() });
            match what {
                0 => drop(world.apply(person(), TriageCommand::Merge(id, vec![IncidentId(b)]).into())),
                1 | 2 => drop(world.apply(person(), TriageCommand::Split(id, host).into())),
                3 => drop(world.apply(person(), TriageCommand::Acknowledge(id).into())),
                4 => world.line(&format!(r#"incident-change {a} {{"verdict":"benign"}}"#)),
                _ => {
                    let decision = decide(&world.state, &mut triage, a, b);
                    prop_assert_eq!(world.apply(Actor::Leader, decision.clone().into()), Reply::Done);
                    // The leader repeats a command whose answer was lost.
                    prop_assert_ne!(world.apply(Actor::Leader, decision.into()), Reply::Done);
                    sent += 1;
                }
            }
            world.state.check();
            prop_assert_eq!(alerts_in_incidents(&world.state), sent);
        }
        let mut resumed = State::default();
        for (index, at, envelope) in &world.log {
            resumed = State::decode(&resumed.encode()).expect("a snapshot can be read again");
            resumed.apply(*index, *at, envelope);
        }
        prop_assert_eq!(resumed.hash(), world.state.hash());
    }
}

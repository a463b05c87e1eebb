//! Random lives of triggered runs that meet limits: no event is lost, whatever happens in between.

use engine::State;
use engine::id::RunId;
use engine::state::RunStatus;
use proptest::prelude::*;

use crate::world::{World, short};

const PLAYBOOK: &str = "| {playbook: p, version: 1, triggers: [{webhook: hr}], \
    limits: {concurrency: {max: 2, key: '${event.k}', on_conflict: queue}, lock: {each: '${event.v}', on_conflict: queue}}, \
    steps: {c: {do: http.call, with: {connection: x, method: GET, path: /x}}}}";
/// How a call can end.
const ENDS: [&str; 4] = [
    "succeeded",
    "failed code=unavailable",
    "failed code=rate_limited throttle=60000 spacing=1000",
    "failed code=rate_limited throttle=2000",
];

fn runs_with_calls(world: &World) -> Vec<RunId> {
    let active = world.state.active_runs().map(|run| run.id);
    active.filter(|run| !world.state.calls(run).is_empty()).collect()
}

/// Returns the number of events that were sent.
fn live(world: &mut World, script: &[(u8, u8)]) -> usize {
    let mut events = 0;
    for &(what, choice) in script {
        let choice = usize::from(choice);
        let calling = runs_with_calls(world);
        match what % 8 {
            0..=2 => {
                events += 1;
                let (key, first, second) = (choice % 2, choice / 2 % 4, choice / 8 % 4);
                world.line(&format!(
                    r#"events webhook=hr {{"k":{key},"v":[{first},{second}]}}"#
                ));
            }
            3..=5 if !calling.is_empty() => {
                let run = short(calling[choice % calling.len()]);
                world.line(&format!("called {run}/c/0 {}", ENDS[choice / 16 % ENDS.len()]));
            }
            6 => {
                world.state = State::decode(&world.state.encode()).expect("its own snapshot");
                world.line("leader on");
            }
            _ => world.line(&format!("tick {}", choice * 200)),
        }
    }
    events
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 24, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn each_event_ends_as_a_success_or_an_announced_failure(
        script in proptest::collection::vec(any::<(u8, u8)>(), 0..60),
    ) {
        let mut world = World::with_agents(1);
        for line in ["level 6", PLAYBOOK, "publish"] {
            world.line(line);
        }
        let events = live(&mut world, &script);
        // Each round ends a run, or lets a pause pass.
        for _ in 0..4 * events + 4 {
            for run in runs_with_calls(&world) {
                world.line(&format!("called {}/c/0 succeeded", short(run)));
            }
            world.line("tick 20000");
        }
        let state = &world.state;
        let succeeded = state.runs_newest_first().filter(|run| run.status == RunStatus::Succeeded).count();
        let failed: usize = state.open_failures().map(|failure| failure.count as usize).sum();
        prop_assert_eq!(succeeded + failed, events);
        prop_assert_eq!(state.queues(state.now()), []);
        prop_assert!(world.announced.len() >= state.open_failures().count());

        let mut replayed = State::default();
        for (index, at, envelope) in &world.log {
            replayed.apply(*index, *at, envelope);
        }
        prop_assert_eq!(replayed.hash(), state.hash());
    }
}

#[test]
fn announcement_does_not_advise_a_retry_that_a_restore_rules_out() {
    let mut lost = World::with_agents(1);
    for line in [
        "level 6",
        PLAYBOOK,
        "publish",
        r#"events webhook=hr {"k":"a","v":["a"]}"#,
    ] {
        lost.line(line);
    }
    let (mut world, _) = crate::restore::restore(&lost);
    for line in ["lift-stop", "tick 60000"] {
        world.line(line);
    }
    let message = world.announced.last().expect("the failure is announced");
    assert!(
        message.contains("Start a new one") && !message.contains("run retry"),
        "{message}"
    );
}

//! A playbook that runs itself more often than there are places for it.

use crate::world::World;
use engine::State;
use engine::limits::RUNS_BELOW_MAX;
use serde_json::json;

#[test]
fn what_one_run_begins_is_bounded_over_all_levels() {
    let mut world = World::new();
    world.lead(false);
    for line in [
        "bootstrap",
        "| playbook: p",
        "| version: 1",
        "| inputs: {all: {type: json, default: []}}",
        "| steps:",
        "|   again:",
        "|     foreach: {in: inputs.all, as: next, max_parallel: 1000}",
        "|     playbook: {name: p, version: 1}",
        "|     with: {all: \"${next}\"}",
        "|     strategy: {fail_when: \"false\"}",
        "|   stay: {delay: 1h, decide: [{else: {}}]}",
        "yaml p",
    ] {
        world.line(line);
    }
    // Two runs, each of which begins half of what there may be in all: that is two too many.
    let half = vec![json!([]); RUNS_BELOW_MAX / 2];
    world.line(&format!("inputs {}", json!({"all": [half, half]})));
    world.line("start r p");
    world.lead(true);
    world.line("tick 3600000");
    assert_eq!(world.state.runs_active(), 0);
    let codes = world.state.runs_newest_first().flat_map(|run| {
        let tasks = world.state.tasks(&run.id, 0, 0);
        tasks.filter_map(|task| task.error().map(|error| error.code.clone()))
    });
    assert_eq!(codes.collect::<Vec<_>>(), ["too_many"; 2]);

    // Again from the log, for how many there were at once.
    let (mut state, mut most) = (State::default(), 0);
    for (index, at, envelope) in &world.log {
        state.apply(*index, *at, envelope);
        if state.runs_active() > most {
            most = state.runs_active();
            if most == RUNS_BELOW_MAX {
                state.check();
            }
        }
    }
    assert_eq!(most, RUNS_BELOW_MAX + 1, "with the first");
}

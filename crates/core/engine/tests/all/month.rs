//! A month of regular checks, on hosts where nothing changes.

use serde_json::json;

use crate::world::{World, digest};

const HOSTS: usize = 8;
const CHECKS_A_DAY: usize = 4;
const PERIOD_MS: usize = 86_400_000 / CHECKS_A_DAY;
/// The state knows which custody records are in the archive: an entry of this size for up to 64 of them.
const PART_BYTES: usize = 32;

fn check(world: &mut World, number: usize) {
    let run = format!("r{number:03}");
    world.unchecked_line(&format!("start {run} check"));
    for host in 0..HOSTS {
        let (task, inventory) = (format!("{run}/check/a{host}"), format!("inventory-{host}"));
        world.unchecked_line(&match number {
            0 => format!("custody {task} {inventory} 1,2"),
            _ => format!("shared {task} {inventory}"),
        });
        let output = json!({"findings": [], "rows": 9, "inventory": digest(&inventory), "gaps": [], "truncated": false});
        world.unchecked_line(&format!("ended {task} succeeded {output}"));
    }
    world.unchecked_line(&format!(
        "called {run}/judge/0 succeeded {}",
        json!({"verdict": "clean", "raised": 0})
    ));
    world.unchecked_line(&format!("tick {PERIOD_MS}"));
    world.unchecked_line("archive");
}

/// The snapshot's size without the audit, which has a fixed number of records once it is full.
fn state_bytes(world: &World) -> usize {
    let audit = world
        .state
        .audit_after(0, usize::MAX)
        .map(|record| rmp_serde::to_vec_named(record).unwrap().len());
    world.state.encode().len() - audit.sum::<usize>()
}

#[test]
fn month_of_checks_grows_only_the_index_of_the_archive() {
    let mut world = World::with_agents(HOSTS);
    world.line("level 3");
    world.line(&format!("inputs {}", json!({
        "hosts": Vec::from_iter((0..HOSTS).map(|host| format!("a{host}"))), "kind_label": "role", "since_baseline": false, "alert": true,
    })));
    for line in playbook::library::find("check").unwrap().lines() {
        world.line(&format!("| {line}"));
    }
    world.line("yaml check");
    // Runs stay for the rollback window of a week.
    let (start, month) = (12 * CHECKS_A_DAY, 30 * CHECKS_A_DAY);
    (0..start).for_each(|number| check(&mut world, number));
    let counts = |world: &World| {
        [
            world.state.runs_newest_first().count(),
            world.state.evidence().count(),
            world.state.held().count(),
        ]
    };
    let (before, before_bytes) = (counts(&world), state_bytes(&world));
    (start..start + month).for_each(|number| check(&mut world, number));

    world.state.check();
    assert_eq!(counts(&world), before);
    assert_eq!(before[1..], [before[0] * HOSTS, HOSTS]);
    let after_bytes = state_bytes(&world);
    assert!(
        after_bytes <= before_bytes + month * PART_BYTES,
        "{before_bytes} bytes became {after_bytes}"
    );
}

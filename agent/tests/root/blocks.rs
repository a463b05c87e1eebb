//! `net.block` and `net.unblock` with the real nft. `host` is also the gateway between the two other namespaces.

use agent::context::IsolationMode;
use agent::status::HostStatus;
use serde_json::{Value, json};

use crate::needs::{Test, tests};
use crate::network::{COORDINATOR, COORDINATOR_V6, OTHER, OTHER_V6, World, echoes};
use crate::support::context;

pub const TESTS: &[Test] = tests![
    a_block_stops_new_and_established_traffic_in_every_direction,
    the_kernel_ends_a_block_and_no_repeat_shortens_one,
    the_hosts_policy_bounds_a_block,
    a_rollback_lifts_only_its_own_block,
    a_block_outlasts_an_isolation_and_a_flush,
    a_table_that_was_switched_off_or_brought_back_is_corrected,
    coordinators_loopback_and_hosts_that_only_check_are_left_alone,
];

const ADDRESS: &str = "10.9.2.1";

fn block(world: &World, run: &str, address: &str, ttl: &str) -> Result<Value, &'static str> {
    let mut context = context(
        world.environment(&[COORDINATOR, COORDINATOR_V6]),
        json!({"address": address, "ttl": ttl}),
    );
    context.key.run_id = run.to_owned();
    world.act_in("net.block", context)
}

fn unblock(world: &World, undone_run: Option<&str>, address: &str) -> Result<Value, &'static str> {
    let mut context = context(world.environment(&[COORDINATOR]), json!({"address": address}));
    context.key.run_id = undone_run.unwrap_or("another").to_owned();
    context.is_undo = undone_run.is_some();
    world.act_in("net.unblock", context)
}

fn a_block_stops_new_and_established_traffic_in_every_direction() {
    let world = World::new();
    let own = world.host.connect(OTHER).unwrap();
    let forwarded = world.other.connect(COORDINATOR).unwrap();
    assert_eq!(block(&world, "a", ADDRESS, "1h").unwrap()["was_blocked"], false);
    assert!(!echoes(&own) && !echoes(&forwarded));
    assert!(!world.other.reaches("10.9.2.2:22") && !world.coordinator.reaches(OTHER));
    assert!(world.host.reaches(OTHER_V6));
    block(&world, "a", "fd00:9:2::/61", "1h").unwrap();
    assert!(!world.host.reaches(OTHER_V6) && world.host.reaches(COORDINATOR_V6));
    block(&world, "a", "fd00:9:2::1", "1h").unwrap();
    for address in [ADDRESS, "fd00:9:2::/61"] {
        assert_eq!(unblock(&world, None, address).unwrap()["unblocked"], true);
    }
    assert!(world.coordinator.reaches(OTHER) && world.host.reaches(OTHER_V6));
    assert!(!world.has_our_tables());
}

fn the_kernel_ends_a_block_and_no_repeat_shortens_one() {
    let world = World::new();
    block(&world, "a", ADDRESS, "1h").unwrap();
    for (run, address) in [
        ("a", ADDRESS),
        ("b", ADDRESS),
        ("b", "10.9.2.0/24"),
        ("b", "fd00:9:2::1"),
    ] {
        block(&world, run, address, "1s").unwrap();
    }
    wait::until_blocking("the end of the short blocks", || world.host.reaches(OTHER_V6));
    assert!(!world.host.reaches(OTHER));
}

fn the_hosts_policy_bounds_a_block() {
    let world = World::new();
    let mut bounded = world.environment(&[COORDINATOR]);
    bounded.isolation_ttl_max = Some(std::time::Duration::from_secs(3));
    let output = world
        .act("net.block", bounded, json!({"address": ADDRESS, "ttl": "300d"}))
        .unwrap();
    assert!(output["until_ms"].as_u64().unwrap() <= program::now_ms() + 3_000);
    wait::until_blocking("the end of the bound", || world.host.reaches(OTHER));
}

fn a_rollback_lifts_only_its_own_block() {
    let world = World::new();
    for (run, address) in [("a", ADDRESS), ("b", ADDRESS), ("c", "10.9.2.0/23")] {
        block(&world, run, address, "1h").unwrap();
    }
    assert_eq!(unblock(&world, None, ADDRESS), Err("still_blocked"));
    assert_eq!(
        unblock(&world, Some("a"), ADDRESS).unwrap()["blocked_by"],
        json!(["b", "c"])
    );
    assert_eq!(unblock(&world, Some("b"), ADDRESS).unwrap()["unblocked"], false);
    assert!(!world.host.reaches(OTHER));
    assert_eq!(
        unblock(&world, Some("c"), "10.9.2.0/23").unwrap()["unblocked"],
        true
    );
    assert!(world.host.reaches(OTHER));
}

fn a_block_outlasts_an_isolation_and_a_flush() {
    let world = World::new();
    world.isolate("1h");
    block(&world, "a", ADDRESS, "1h").unwrap();
    assert_eq!(world.release()["foreign_edits"], json!([]));
    assert!(!world.host.reaches(OTHER) && world.host.reaches(OTHER_V6));
    world.host.nft("flush table inet cordon_block");
    assert!(world.host.reaches(OTHER));
    let _held = world.hold(&HostStatus::default());
    wait::until_blocking("the block's return", || !world.host.reaches(OTHER));
}

fn a_table_that_was_switched_off_or_brought_back_is_corrected() {
    let world = World::new();
    block(&world, "a", ADDRESS, "1h").unwrap();
    let saved = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&saved, world.host.nft("list table inet cordon_block")).unwrap();
    for edit in [
        "add table inet cordon_block { flags dormant; }",
        "insert rule inet cordon_block input accept; insert rule inet cordon_block output accept",
    ] {
        world.host.nft(edit);
        assert!(world.host.reaches(OTHER), "{edit}");
        let _held = world.hold(&HostStatus::default());
        wait::until_blocking("the block's return", || !world.host.reaches(OTHER));
    }
    unblock(&world, Some("a"), ADDRESS).unwrap();
    world.host.nft(&format!("-f {}", saved.path().display()));
    assert!(!world.host.reaches(OTHER));
    let _held = world.hold(&HostStatus::default());
    wait::until_blocking("the end of the old block", || world.host.reaches(OTHER));
}

fn coordinators_loopback_and_hosts_that_only_check_are_left_alone() {
    let world = World::new();
    for address in ["10.9.1.1", "10.9.0.0/16", "fd00:9::/32", "127.0.0.1", "::1"] {
        assert_eq!(block(&world, "a", address, "1h"), Err("protected"), "{address}");
    }
    let mut checking = world.environment(&[COORDINATOR]);
    checking.isolation = IsolationMode::Check;
    assert_eq!(
        world.act("net.block", checking, json!({"address": ADDRESS, "ttl": "1h"})),
        Err("not_applied")
    );
    assert!(!world.has_our_tables());
}

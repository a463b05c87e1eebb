//! `host.isolate` and `host.release` with the real nft, in network namespaces.

use std::time::Duration;

use agent::context::{Environment, IsolationMode};
use agent::isolation::Restored;
use agent::status::HostStatus;
use serde_json::{Value, json};

use crate::needs::{Test, tests};
use crate::network::{
    COORDINATOR, COORDINATOR_V6, Namespace, OTHER, OTHER_UDP, OTHER_V6, World, echoes, programs,
};

pub const TESTS: &[Test] = tests![
    an_isolated_host_reaches_its_coordinators_and_nobody_else,
    cut_connections_become_evidence_if_they_are_many,
    the_kernel_ends_the_isolation_with_its_lease,
    without_confirmation_the_rules_are_taken_back,
    foreign_edits_are_told,
    a_confirmed_isolation_survives_a_crash_and_a_reboot,
    undoing_the_second_run_puts_back_what_the_first_one_ordered,
    undoing_the_first_run_leaves_the_second_one_its_time,
    what_a_run_lets_through_ends_with_its_time,
    a_jump_host_comes_in_and_a_patch_server_is_reached,
    programs_that_carry_packets_past_the_firewall_are_not_passed_over,
    a_check_changes_nothing,
    the_hosts_policy_bounds_an_isolation,
    root_releases_the_host_without_the_cluster,
];

fn an_isolated_host_reaches_its_coordinators_and_nobody_else() {
    let world = World::new();
    let host = &world.host;
    host.nft("add table inet mine");
    host.nft("add chain inet mine output { type filter hook output priority 0 ; policy accept ; }");
    let mine = host.nft("list table inet mine");
    // A macvlan of another namespace sends its frames through the host's link, past every inet hook.
    let aside = Namespace::new();
    host.ip(&format!(
        "link add mv0 link ho netns {} type macvlan mode bridge",
        aside.tid
    ));
    aside.ip("addr add 10.9.2.9/24 dev mv0");
    aside.ip("link set mv0 up");

    let everything = |expected: bool| {
        assert_eq!(host.reaches(OTHER), expected, "TCP over IPv4");
        assert_eq!(host.reaches(OTHER_V6), expected, "TCP over IPv6");
        assert_eq!(host.reaches_by_udp(OTHER_UDP), expected, "UDP");
        assert_eq!(
            host.reaches("10.9.1.1:80"),
            expected,
            "another port of the coordinator"
        );
        assert_eq!(world.coordinator.reaches(OTHER), expected, "forwarded");
        assert_eq!(
            world.coordinator.reaches("10.9.1.2:22"),
            expected,
            "into the host, from the coordinator"
        );
        assert_eq!(
            world.other.reaches("10.9.2.2:22"),
            expected,
            "into the host, from elsewhere"
        );
        assert_eq!(aside.reaches(OTHER), expected, "a macvlan on the host's link");
        assert!(
            host.reaches(COORDINATOR) && host.reaches(COORDINATOR_V6),
            "the coordinator"
        );
        assert!(host.reaches("127.0.0.1:22"), "loopback");
    };
    everything(true);
    let to_coordinator = host.connect(COORDINATOR).expect("connects");
    let to_other = host.connect(OTHER).expect("connects");
    let to_other_v6 = host.connect(OTHER_V6).expect("connects");

    let output = world.isolate("1h");
    assert_eq!(output["isolated"], true);
    assert_eq!(world.warnings(&output), [""; 0]);
    assert!(output["connections_cut"].as_u64() >= Some(2), "{output:#}");
    let cut = output["cut"]["connections"].as_array().expect("a list");
    let cut = crate::tables::lines(cut, "state remote_address remote_port pid");
    for peer in ["10.9.2.1", "fd00:9:2::1"] {
        assert!(
            cut.contains(&format!("established {peer} 80 {}", std::process::id())),
            "{output:#}"
        );
    }
    assert!(!cut.iter().any(|line| line.contains(" 7401 ")), "{output:#}");
    everything(false);
    assert!(
        echoes(&to_coordinator),
        "a live connection to the coordinator stays"
    );
    assert!(!echoes(&to_other) && !echoes(&to_other_v6), "others are cut");

    // Renewing it is as if it had been asked for once.
    assert_eq!(world.isolate("2h")["ruleset_sha256"], output["ruleset_sha256"]);
    everything(false);

    assert_eq!(
        world.release(),
        json!({"released": true, "was_isolated": true, "foreign_edits": []})
    );
    everything(true);
    assert!(!world.has_our_tables());
    assert_eq!(host.nft("list table inet mine"), mine);
    assert_eq!(
        world.release(),
        json!({"released": true, "was_isolated": false, "foreign_edits": []})
    );
}

fn cut_connections_become_evidence_if_they_are_many() {
    let world = World::new();
    let connections = Vec::from_iter((0..150).map(|_| world.host.connect(OTHER).expect("connects")));
    let output = world.isolate("1h");
    assert_eq!(output["connections_cut"], connections.len());
    // A child that another test has just forked holds them too.
    assert!(
        output["cut"]["whole_list"]["entries"].as_u64() >= Some(150),
        "{}",
        output["cut"]["whole_list"]
    );
    assert_eq!(output["cut"]["whole_list"]["truncated"], false);
    assert!(catalogue::find("host.isolate").is_some_and(catalogue::Action::gives_whole_lists));
}

fn the_kernel_ends_the_isolation_with_its_lease() {
    let world = World::new();
    world.isolate("3s");
    // Nobody does anything from here on: no agent, no timer of ours.
    wait::until_blocking("the end of the lease", || world.host.reaches(OTHER));
    assert!(world.host.reaches(OTHER_V6) && world.host.reaches_by_udp(OTHER_UDP));
    assert!(
        world.has_our_tables(),
        "they are inert, and stay until somebody tidies up"
    );
    assert_eq!(world.restore(), Ok(Restored::Ended));
    assert!(!world.has_our_tables());
}

fn without_confirmation_the_rules_are_taken_back() {
    let world = World::new();
    let live = world.host.connect(OTHER).expect("connects");
    let wrong = world.environment(&["10.9.1.77:7401"]);
    let parameters = json!({"mode": "network", "ttl": "1h", "confirm_within": "2s"});
    assert_eq!(
        world.act("host.isolate", wrong, parameters.clone()),
        Err("not_confirmed")
    );
    assert!(!world.has_our_tables());
    assert!(world.host.reaches(OTHER));
    wait::until_blocking("the live connection", || echoes(&live));

    // An isolation in force stays as it was when its renewal fails.
    world.isolate("1h");
    let wrong = world.environment(&["10.9.1.77:7401"]);
    assert_eq!(world.act("host.isolate", wrong, parameters), Err("not_confirmed"));
    assert!(world.host.reaches(COORDINATOR) && !world.host.reaches(OTHER));
    assert_eq!(world.release()["was_isolated"], true);
}

fn foreign_edits_are_told() {
    let world = World::new();
    world.isolate("1h");
    world
        .host
        .nft("insert rule inet cordon output tcp dport 4444 accept");
    let edits = world.release()["foreign_edits"].to_string();
    assert!(edits.contains("added") && edits.contains("4444"), "{edits}");

    world.isolate("1h");
    world.host.nft("delete table inet cordon");
    let edits = world.release()["foreign_edits"].to_string();
    assert!(edits.contains("deleted by somebody else"), "{edits}");
}

fn a_confirmed_isolation_survives_a_crash_and_a_reboot() {
    let mut world = World::new();
    world.isolate("1h");
    assert_eq!(world.restore(), Ok(Restored::Kept));
    // In the same boot nothing but a release ends it: whoever took the tables away did not mean that.
    world.host.nft("flush ruleset");
    assert_eq!(world.restore(), Ok(Restored::PutBack));
    assert!(world.host.reaches(COORDINATOR) && !world.host.reaches(OTHER));

    world.reboot();
    // Before there is any link, and then with links of other names.
    assert_eq!(world.restore(), Ok(Restored::PutBack));
    world.bring_up(["enp1s0", "enp2s0"]);
    wait::until_blocking("the coordinator", || world.host.reaches(COORDINATOR));
    assert!(!world.host.reaches(OTHER) && !world.host.reaches_by_udp(OTHER_UDP));
    assert_eq!(
        world.restore(),
        Ok(Restored::PutBack),
        "the links are guarded now"
    );
    assert_eq!(world.restore(), Ok(Restored::Kept));
    let released = world.release();
    assert_eq!(released["was_isolated"], true);
    assert!(
        released["foreign_edits"][0]
            .as_str()
            .is_some_and(|edit| edit.contains("deleted"))
    );
    assert_eq!(world.restore(), Ok(Restored::Nothing));
}

const JUMP_HOST: &str = "10.9.2.0/24:22";

fn undoing_the_second_run_puts_back_what_the_first_one_ordered() {
    let world = World::new();
    let status = HostStatus::default();
    let _held = world.hold(&status);
    let jump_host_comes_in = || world.other.reaches("10.9.2.2:22");
    let first = world.isolate_by("first", "24h", &["coordinator", JUMP_HOST]);
    assert_eq!(world.warnings(&first), [""; 0]);
    assert!(jump_host_comes_in());
    let second = world.isolate_by("second", "30m", &["coordinator"]);
    assert_eq!(world.warnings(&second), ["isolated_by_another_run"]);
    let until_ms = |output: &Value| output["lease_until_ms"].as_u64().expect("a time");
    assert!(
        until_ms(&second).abs_diff(until_ms(&first)) < 60_000,
        "the longest lease counts: {second:#}"
    );
    assert!(!jump_host_comes_in(), "what the newest lets through counts");
    // It must not outlive the rules that it is a copy of.
    world.until_copied();

    let undone =
        json!({"released": false, "was_isolated": true, "foreign_edits": [], "isolated_by": ["first"]});
    assert_eq!(world.undo("second"), undone);
    assert!(jump_host_comes_in() && !world.host.reaches(OTHER));
    assert_eq!(world.undo("second"), undone, "once more changes nothing");
    assert_eq!(world.restore(), Ok(Restored::Kept));

    let undone = json!({"released": true, "was_isolated": true, "foreign_edits": []});
    assert_eq!(world.undo("first"), undone);
    assert!(world.host.reaches(OTHER) && !world.has_our_tables());
}

fn undoing_the_first_run_leaves_the_second_one_its_time() {
    let world = World::new();
    let status = HostStatus::default();
    world.isolate_by("first", "24h", &["coordinator"]);
    world.isolate_by("second", "30m", &["coordinator", JUMP_HOST]);
    assert_eq!(world.undo("first")["isolated_by"], json!(["second"]));
    assert!(world.other.reaches("10.9.2.2:22") && !world.host.reaches(OTHER));
    let held = world.hold(&status);
    let left_ms = status.to_wire().isolation.expect("is isolated").left_ms;
    assert!((1_700_000..=1_800_000).contains(&left_ms), "{left_ms}");
    drop(held);

    // A step that releases the host means all of them.
    world.isolate_by("third", "1h", &["coordinator"]);
    assert_eq!(
        world.release(),
        json!({"released": true, "was_isolated": true, "foreign_edits": []})
    );
    assert!(world.host.reaches(OTHER) && !world.has_our_tables());
}

fn what_a_run_lets_through_ends_with_its_time() {
    let world = World::new();
    let _held = world.hold(&HostStatus::default());
    world.isolate_by("first", "24h", &["coordinator"]);
    world.isolate_by("second", "5s", &["coordinator", JUMP_HOST]);
    let jump_host_comes_in = || world.other.reaches("10.9.2.2:22");
    assert!(jump_host_comes_in());
    wait::until_blocking("the end of the second run's time", || !jump_host_comes_in());
    assert!(world.host.reaches(COORDINATOR) && !world.host.reaches(OTHER));
    assert_eq!(world.undo("first")["released"], true);
}

fn a_jump_host_comes_in_and_a_patch_server_is_reached() {
    let world = World::new();
    let output = world.isolate_but("1h", &["coordinator", "10.9.2.0/24:22", "10.9.2.1:9000/udp"]);
    assert!(
        output["allowed"].to_string().contains("10.9.2.0/24:22"),
        "{output:#}"
    );
    assert!(
        world.other.reaches("10.9.2.2:22"),
        "the jump host reaches the host"
    );
    assert!(
        world.host.reaches_by_udp(OTHER_UDP),
        "the host reaches the server"
    );
    assert!(!world.host.reaches(OTHER), "another port");
    assert!(!world.coordinator.reaches("10.9.1.2:22"), "another address");

    let bounded = Environment {
        isolation_allow: Some(Vec::new()),
        ..world.environment(&[COORDINATOR])
    };
    let parameters = json!({"mode": "network", "allow": ["10.9.2.1:22"], "ttl": "1h"});
    assert_eq!(world.act("host.isolate", bounded, parameters), Err("denied"));
}

fn programs_that_carry_packets_past_the_firewall_are_not_passed_over() {
    let world = World::new();
    world.host.command("tc", "qdisc add dev ho clsact");
    let redirect =
        "filter add dev ho ingress protocol ip u32 match u32 0 0 action mirred egress redirect dev hc";
    world.host.command("tc", redirect);
    let parameters = json!({"mode": "network", "ttl": "1h"});
    let refused = world.act("host.isolate", world.environment(&[COORDINATOR]), parameters);
    assert_eq!(refused, Err("bypassed"));
    assert!(!world.has_our_tables());
    let accepted = world.isolate_but("1h", &["coordinator", "programs"]);
    assert_eq!(world.warnings(&accepted), ["programs_on_links"]);
    assert!(!world.host.reaches(OTHER));

    // Traffic control does not list what newer kernels have beside it.
    world.release();
    world.host.command("tc", "qdisc del dev ho clsact");
    if let Some(_attached) = programs::attach(&world.host, c"ho") {
        let parameters = json!({"mode": "network", "ttl": "1h"});
        let refused = world.act("host.isolate", world.environment(&[COORDINATOR]), parameters);
        assert_eq!(refused, Err("bypassed"));
    }
    assert_eq!(world.warnings(&world.isolate("1h")), [""; 0]);
}

fn the_hosts_policy_bounds_an_isolation() {
    let world = World::new();
    let bounded = Environment {
        isolation_ttl_max: Some(Duration::from_secs(8)),
        ..world.environment(&[COORDINATOR])
    };
    let output = world
        .act("host.isolate", bounded, json!({"ttl": "365d"}))
        .expect("isolates");
    assert_eq!(world.warnings(&output), ["ttl_shortened"]);
    assert!(!world.host.reaches(OTHER));
    wait::until_blocking("the end of the bound", || world.host.reaches(OTHER));
}

fn root_releases_the_host_without_the_cluster() {
    let world = World::new();
    let status = HostStatus::default();
    let _held = world.hold(&status);
    world.isolate("24h");
    world.until_copied();
    let (state, config) = (world.state.path(), world.state.path().join("agent.toml"));
    std::fs::set_permissions(state, std::os::unix::fs::PermissionsExt::from_mode(0o700)).expect("private");
    std::fs::write(&config, "state_dir = '.'\nmistyped = true").expect("written");
    let release = format!("release --config {}", config.display());
    let said = world.host.command(env!("CARGO_BIN_EXE_cordon-agent"), &release);
    assert_eq!(said.trim(), r#"{"released":true,"was_isolated":true}"#);
    assert!(world.host.reaches(OTHER) && !world.has_our_tables());
    wait::until_blocking("the agent reports the host as free", || {
        status.to_wire().isolation.is_none()
    });
}

fn a_check_changes_nothing() {
    let world = World::new();
    let check = || Environment {
        isolation: IsolationMode::Check,
        ..world.environment(&[COORDINATOR])
    };
    let isolate = |environment, is_dry_run: bool| {
        let parameters = json!({"mode": "network", "ttl": "1h", "dry_run": is_dry_run});
        world.act("host.isolate", environment, parameters)
    };
    assert_eq!(isolate(check(), false), Err("not_applied"));
    let output = isolate(world.environment(&[COORDINATOR]), true).expect("checks");
    assert_eq!(output["isolated"], false);
    let output = isolate(check(), true).expect("checks");
    assert_eq!(output["isolated"], false);
    assert_eq!(world.warnings(&output), ["check_only"]);
    assert!(!world.has_our_tables() && world.host.reaches(OTHER));
    assert_eq!(world.act("host.release", check(), json!({})), Err("not_applied"));
    let output = world
        .act("host.release", check(), json!({"dry_run": true}))
        .expect("does nothing");
    assert_eq!(output["released"], false);
}

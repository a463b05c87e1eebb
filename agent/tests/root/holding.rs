//! An isolation is held against everybody else on the host: reloaded firewalls, new links, raw frames.

use agent::status::HostStatus;

use crate::needs::{Test, require, tests};
use crate::network::frames::Frames;
use crate::network::{COORDINATOR, Namespace, OTHER, OTHER_UDP, World};

pub const TESTS: &[Test] = tests![
    a_reloaded_firewall_lets_nothing_out_and_is_reported,
    a_host_is_isolated_while_its_firewall_is_flushed_all_the_time,
    the_end_of_the_lease_is_reported_and_tidied_up,
    a_link_that_appears_is_guarded,
    frames_between_a_host_and_its_switch_pass_and_no_others,
    nothing_from_outside_reaches_a_macvlan,
];

/// `01:80:c2:00:00:0x`, where a host speaks to the switch at the other end of its cable.
const fn reserved(last: u8) -> [u8; 6] {
    [0x01, 0x80, 0xc2, 0, 0, last]
}

const BROADCAST: [u8; 6] = [0xff; 6];

fn problems(status: &HostStatus) -> Vec<String> {
    let problems = status.to_wire().problems;
    problems
        .into_iter()
        .map(|problem| format!("{}: {}", problem.code, problem.message))
        .collect()
}

fn a_reloaded_firewall_lets_nothing_out_and_is_reported() {
    let world = World::new();
    let status = HostStatus::default();
    world.isolate("1h");
    let _held = world.hold(&status);
    let has_copy = world.until_copied();
    let frames = Frames::listen(&world.other);
    let flood = world.host.flood(OTHER_UDP);
    for reload in [
        "flush ruleset",
        "delete table inet cordon",
        "delete table netdev cordon",
    ] {
        world.host.nft(reload);
        wait::until_blocking(reload, || {
            let tables = world.host.nft("list tables");
            tables.contains("table inet cordon\n") && tables.contains("table netdev cordon\n")
        });
    }
    drop(flood);
    if has_copy {
        assert_eq!(frames.count_ip(), 0, "packets that left the host");
    }
    assert!(world.host.reaches(COORDINATOR));
    wait::until_blocking("the report", || {
        problems(&status)
            .iter()
            .any(|text| text.starts_with("isolation_disturbed: "))
    });
    assert!(status.to_wire().isolation.is_some());

    assert_eq!(world.release()["was_isolated"], true);
    wait::until_blocking("the end of the report", || {
        status.to_wire().isolation.is_none() && problems(&status).is_empty()
    });
    assert!(world.host.reaches(OTHER) && !world.has_our_tables());
}

fn a_host_is_isolated_while_its_firewall_is_flushed_all_the_time() {
    let world = World::new();
    require(
        world.can_own_tables(),
        "nft 1.0 and Linux 5.12, for tables with an owner",
    );
    let _held = world.hold(&HostStatus::default());
    let flusher = world.host.run(|_| {
        let endless = "while nft flush ruleset; do sleep 0.01; done";
        std::process::Command::new("sh")
            .args(["-c", endless])
            .spawn()
            .expect("a shell")
    });
    let _flusher = Killed(flusher);
    world.isolate("1h");
    assert!(!world.host.reaches(OTHER) && world.host.reaches(COORDINATOR));
}

/// A process that ends with the test.
struct Killed(std::process::Child);

impl Drop for Killed {
    fn drop(&mut self) {
        self.0.kill().and_then(|()| self.0.wait()).expect("it ends");
    }
}

fn the_end_of_the_lease_is_reported_and_tidied_up() {
    let world = World::new();
    let status = HostStatus::default();
    world.isolate("3s");
    let _held = world.hold(&status);
    assert!(status.to_wire().isolation.is_some());
    wait::until_blocking("the end", || status.to_wire().isolation.is_none());
    assert!(world.host.reaches(OTHER) && !world.has_our_tables());
}

fn a_link_that_appears_is_guarded() {
    let world = World::new();
    require(
        world.can_guard_sent_frames(),
        "nft 1.0.1 and Linux 5.16, to filter frames that leave",
    );
    world.isolate("1h");
    let _held = world.hold(&HostStatus::default());
    let late = Namespace::new();
    world.host.ip(&format!(
        "link add late type veth peer name h0 netns {}",
        late.tid
    ));
    for (namespace, link) in [(&world.host, "late"), (&late, "h0")] {
        namespace.ip(&format!("link set {link} up"));
    }
    let frames = Frames::listen(&late);
    wait::until_blocking("the guard of the new link", || {
        world.host.nft("list table netdev cordon").contains("\"late\"")
    });
    let sender = Frames::listen(&world.host);
    frames.clear();
    sender.send("late", BROADCAST, 0x88b5, &[7; 60]);
    sender.send("late", reserved(0x0e), 0x88cc, &[7; 60]);
    wait::until_blocking("what is allowed", || frames.count(0x88cc) == 1);
    assert_eq!(frames.count(0x88b5), 0, "a raw frame");
}

fn frames_between_a_host_and_its_switch_pass_and_no_others() {
    let world = World::new();
    require(
        world.can_guard_sent_frames(),
        "nft 1.0.1 and Linux 5.16, to filter frames that leave",
    );
    world.isolate("1h");
    let (sender, frames) = (Frames::listen(&world.host), Frames::listen(&world.other));
    let arp = |bytes| {
        let mut arp = vec![0u8; bytes];
        arp[..8].copy_from_slice(&[0, 1, 8, 0, 6, 4, 0, 1]);
        arp
    };
    let spanning_tree = |bytes| {
        let mut message = vec![0u8; bytes];
        message[..3].copy_from_slice(&[0x42, 0x42, 3]);
        message
    };
    let (payload, long) = (vec![7u8; 100], vec![7u8; 1000]);
    for (what, to, protocol, body, passes) in [
        ("LACP", reserved(2), 0x8809, &payload, true),
        ("LACP to everybody", BROADCAST, 0x8809, &payload, false),
        ("LACP with a payload", reserved(2), 0x8809, &long, false),
        ("EAPOL", reserved(3), 0x888e, &payload, true),
        ("EAPOL that bridges pass on", reserved(0), 0x888e, &payload, false),
        ("EAPOL to a station", [2, 0, 0, 0, 0, 1], 0x888e, &payload, false),
        ("LLDP", reserved(0x0e), 0x88cc, &payload, true),
        ("LLDP with a payload", reserved(0x0e), 0x88cc, &long, false),
        ("LLDP that bridges pass on", reserved(0), 0x88cc, &payload, false),
        ("spanning tree", reserved(0), 38, &spanning_tree(38), true),
        (
            "spanning tree with a payload",
            reserved(0),
            100,
            &spanning_tree(100),
            false,
        ),
        ("anything else to a switch", reserved(2), 0x88b5, &payload, false),
        ("ARP", BROADCAST, 0x0806, &arp(28), true),
        ("ARP with a payload", BROADCAST, 0x0806, &arp(60), false),
    ] {
        frames.clear();
        sender.send("ho", to, protocol, body);
        // Frames keep their order: what was dropped will not come behind this one.
        sender.send("ho", reserved(3), 0x88cc, &payload);
        wait::until_blocking(what, || frames.count_to(reserved(3), 0x88cc) == 1);
        assert_eq!(frames.count_to(to, protocol) == 1, passes, "{what}");
    }
}

fn nothing_from_outside_reaches_a_macvlan() {
    let world = World::new();
    let aside = Namespace::new();
    world.host.ip(&format!(
        "link add mv0 link ho netns {} type macvlan mode bridge",
        aside.tid
    ));
    aside.ip("addr add 10.9.2.9/24 dev mv0");
    aside.ip("link set mv0 up");
    let frames = Frames::listen(&aside);
    let to_aside = || {
        frames.clear();
        drop(world.other.flood("10.9.2.9:9000"));
        frames.count_ip() > 0
    };
    wait::until_blocking("the way in", to_aside);
    world.isolate("1h");
    assert!(!to_aside(), "UDP from outside");
    world.release();
    wait::until_blocking("the way in", to_aside);
}

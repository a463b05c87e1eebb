use catalogue::readiness::Answer::{self, No, Partly, Unknown, Yes};
use catalogue::readiness::Kind;
use serde_json::{Value, json};

use super::observed::{BlindingMute, Contact, ObservedHost};
use super::*;

/// A cluster of one host, without a gap.
fn ready() -> Observed {
    let host = ObservedHost {
        id: "web-1".into(),
        is_online: true,
        is_checked_regularly: true,
        version: "0.10.0+a".into(),
        facts: json!({
            "os": "linux", "hostname": "web-1.example.org", "addresses": ["10.0.0.1"], "signals": true,
            "can": {"isolate": true}, "recorder": {"state": "recording", "since_ms": 0},
        }),
        ..ObservedHost::default()
    };
    Observed {
        now_ms: 2 * WEEK_MS,
        version: "0.10.0+b".into(),
        is_triage_on: true,
        is_noticing_on: true,
        has_heartbeat: true,
        hosts: vec![host],
        contacts: vec![contact(true)],
        ..Observed::default()
    }
}

fn contact(works: bool) -> Contact {
    let recipient = "slack:#soc".into();
    Contact { recipient, works }
}

#[track_caller]
fn check(change: impl FnOnce(&mut Observed), kinds: &[Kind], answers: [Answer; 3]) {
    let mut observed = ready();
    change(&mut observed);
    let readiness = judge(&observed, &Survey::default());
    assert_eq!(Vec::from_iter(readiness.gaps.iter().map(|gap| gap.kind)), kinds);
    assert_eq!(readiness.answers().map(|(_, answer)| answer), answers);
}

#[test]
fn readiness_needs_a_contact_that_can_be_reached() {
    check(|_| {}, &[], [Yes; 3]);
    check(|all| all.contacts.clear(), &[Kind::NoContact], [No, Yes, Yes]);
    check(
        |all| all.contacts[0].works = false,
        &[Kind::NoContact, Kind::BrokenContact],
        [No, Yes, Yes],
    );
    check(
        |all| all.contacts.push(contact(false)),
        &[Kind::BrokenContact],
        [Partly, Yes, Yes],
    );
}

#[test]
fn readiness_names_mutes_that_hide_intrusions() {
    for (hides_all, answer) in [(false, Partly), (true, No)] {
        let mute = BlindingMute { id: 1, hides_all };
        check(
            |all| all.blinding_mutes.push(mute),
            &[Kind::IntrusionsMuted],
            [answer, Yes, Yes],
        );
    }
}

#[test]
fn readiness_names_the_gaps_of_hosts_and_sources() {
    check(|all| all.hosts.clear(), &[Kind::NoHosts], [No; 3]);
    check(|all| all.hosts[0].is_online = false, &[Kind::Offline], [No; 3]);
    check(
        |all| all.hosts[0].version = "0.9.0".into(),
        &[Kind::OldAgent],
        [Partly; 3],
    );
    check(
        |all| all.hosts[0].lacks_baseline = true,
        &[Kind::NoBaseline],
        [Partly, Yes, Yes],
    );
    check(
        |all| all.baseline_problem = Some("lost".into()),
        &[Kind::BaselineUnknown],
        [Unknown, Yes, Yes],
    );
    check(
        |all| all.not_started_at_boot.push("c1".into()),
        &[Kind::NoService],
        [Partly, Partly, Partly],
    );
    check(
        |all| all.has_heartbeat = false,
        &[Kind::NoHeartbeat],
        [Partly, Yes, Yes],
    );
    check(
        |all| all.silent_hooks.push("wazuh".into()),
        &[Kind::SilentHook],
        [Partly, Yes, Yes],
    );
    check(
        |all| all.silent_sources.push("sshd".into()),
        &[Kind::SilentSource],
        [Partly, Yes, Yes],
    );
    check(
        |all| all.hosts[0].facts["recorder"] = Value::Null,
        &[Kind::NoRecorder, Kind::LogsUnknown],
        [Yes, Partly, Yes],
    );
    check(
        |all| all.hosts[0].facts["os"] = json!("windows"),
        &[Kind::NotTraceable, Kind::CannotIsolate],
        [Yes, Partly, Partly],
    );
}

#[test]
fn readiness_finds_short_logs_and_machines_without_an_agent() {
    let logs = Logs {
        logins_since_ms: [("web-1".to_owned(), Some(WEEK_MS as i64 + 1))].into(),
        internal_origins: ["10.0.0.1", "10.0.0.9"]
            .map(|address| address.parse().unwrap())
            .into(),
    };
    let inventory = [
        "WEB-1",
        "web-1.example.org.",
        "10.0.0.1",
        "web-1.example.net",
        "db-1",
    ];
    let survey = Survey {
        inventory: Some(inventory.map(str::to_owned).into()),
        logs: Some(logs),
    };
    let gaps = judge(&ready(), &survey).gaps;
    assert_eq!(
        Vec::from_iter(gaps.iter().map(|gap| (gap.kind, gap.subjects.join(" ")))),
        [
            (Kind::NoAgent, "db-1 web-1.example.net".to_owned()),
            (Kind::ShortLogs, "web-1".to_owned()),
            (Kind::LoginWithoutAgent, "10.0.0.9".to_owned())
        ]
    );
}

#[test]
fn readiness_lets_an_alias_find_only_a_host_that_is_no_other_server() {
    let missing = |servers: &[(&str, &str)]| {
        let server = |(name, alias): &(&str, &str)| inventory::Server {
            name: (*name).to_owned(),
            aliases: vec![(*alias).to_owned()],
        };
        let observed = Observed {
            inventory: Remembered::Servers {
                servers: servers.iter().map(server).collect(),
                written_at: engine::Timestamp(0),
            },
            ..ready()
        };
        let gaps = judge(&observed, &Survey::default()).gaps;
        Vec::from_iter(gaps.into_iter().flat_map(|gap| gap.subjects))
    };
    assert_eq!(missing(&[("shop", "10.0.0.1"), ("db", "10.0.0.2")]), ["db"]);
    assert_eq!(
        missing(&[("behind", "10.0.0.1"), ("web-1", "192.0.2.1")]),
        ["behind"]
    );
    assert_eq!(missing(&[("a", "10.0.0.1"), ("b", "web-1.example.org")]), ["b"]);
}

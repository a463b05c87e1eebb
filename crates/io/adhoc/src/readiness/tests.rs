use client::view::{Agent, Json};
use proto::v1;
use serde_json::{Value, json};

use super::Answer::{No, Partly, Unknown, Yes};
use super::*;

/// A cluster of one host, without a gap.
fn ready() -> Observed {
    let facts = json!({
        "os": "linux", "hostname": "web-1.example.org", "addresses": ["10.0.0.1"], "signals": true,
        "can": {"isolate": true}, "recorder": {"state": "recording", "since_ms": 0},
    });
    let mut observed = Observed {
        now_ms: 2 * WEEK_MS,
        version: "0.10.0+b".into(),
        ..Observed::default()
    };
    observed.agents.push(Agent::new(&v1::Agent {
        id: "web-1".into(),
        online: true,
        version: "0.10.0+a".into(),
        facts_json: facts.to_string(),
        ..Default::default()
    }));
    observed.triage.on = true;
    observed.triage.notices.get_or_insert_default().on = true;
    observed.triage.contacts.push("slack:#soc".into());
    observed.connections.push(v1::ConfiguredConnection {
        name: "chat".into(),
        kind: "slack".into(),
        ..Default::default()
    });
    observed.baseline.hosts.push("web-1".into());
    observed.regularly_checked.insert("web-1".into());
    observed
}

fn set_fact(observed: &mut Observed, name: &str, value: Value) {
    let mut facts = observed.agents[0].facts.value();
    facts[name] = value;
    observed.agents[0].facts = Json::new(&facts.to_string());
}

#[track_caller]
fn check(change: impl FnOnce(&mut Observed), kinds: &[Kind], answers: [Answer; 3]) {
    let (mut observed, survey) = (ready(), Survey::default());
    change(&mut observed);
    let readiness = Readiness::new(find_gaps(&observed, &survey), &survey);
    assert_eq!(Vec::from_iter(readiness.gaps.iter().map(|gap| gap.kind)), kinds);
    assert_eq!(readiness.answers().map(|(_, answer)| answer), answers);
}

#[test]
fn readiness_needs_a_contact_that_can_be_reached() {
    check(|_| {}, &[], [Yes; 3]);
    let broken = [Kind::NoContact, Kind::BrokenContact];
    check(|all| all.connections.clear(), &broken, [No, Yes, Yes]);
    check(
        |all| all.connections[0].problem = "denied".into(),
        &broken,
        [No, Yes, Yes],
    );
    check(
        |all| all.triage.contacts[0] = "log:soc".into(),
        &[Kind::NoContact],
        [No, Yes, Yes],
    );
    check(
        |all| all.approval_recipients.append(&mut all.triage.contacts),
        &[],
        [Yes; 3],
    );
}

#[test]
fn readiness_names_the_gaps_of_hosts_and_sources() {
    check(|all| all.agents.clear(), &[Kind::NoHosts], [No; 3]);
    check(|all| all.agents[0].online = false, &[Kind::Offline], [No; 3]);
    check(
        |all| all.agents[0].version = "0.9.0".into(),
        &[Kind::OldAgent],
        [Partly; 3],
    );
    check(
        |all| all.baseline.hosts.clear(),
        &[Kind::NoBaseline],
        [Partly, Yes, Yes],
    );
    check(
        |all| all.baseline.problem = "lost".into(),
        &[Kind::BaselineUnknown],
        [Unknown, Yes, Yes],
    );
    check(
        |all| all.hooks.push(v1::Hook::default()),
        &[Kind::SilentHook],
        [Partly, Yes, Yes],
    );
    check(
        |all| all.sources.push(v1::LogSource::default()),
        &[Kind::SilentSource],
        [Partly, Yes, Yes],
    );
    check(
        |all| set_fact(all, "recorder", Value::Null),
        &[Kind::NoRecorder, Kind::LogsUnknown],
        [Yes, Partly, Yes],
    );
    check(
        |all| set_fact(all, "os", json!("windows")),
        &[Kind::NotTraceable, Kind::CannotIsolate],
        [Yes, Partly, Partly],
    );
}

#[test]
fn readiness_finds_short_logs_and_machines_without_an_agent() {
    let mut logs = logs::Logs::default();
    logs.read.insert("web-1".into());
    let sources = [("package log", 0), ("journal", WEEK_MS + 1)]
        .map(|(log, time_ms)| json!({"agent": "web-1", "kind": "source", "text": log, "time_ms": time_ms}));
    let logins = ["10.0.0.1", "10.0.0.9", "127.0.0.1", "203.0.113.5"]
        .map(|from| json!({"kind": "login", "remote_address": from}));
    for row in sources.iter().chain(&logins) {
        logs.add(row.as_object().unwrap());
    }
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
    let gaps = find_gaps(&ready(), &survey);
    assert_eq!(
        Vec::from_iter(gaps.iter().map(|gap| (gap.kind, gap.subjects.join(" ")))),
        [
            (Kind::ShortLogs, "web-1".to_owned()),
            (Kind::NoAgent, "db-1 web-1.example.net".to_owned()),
            (Kind::LoginWithoutAgent, "10.0.0.9".to_owned())
        ]
    );
}

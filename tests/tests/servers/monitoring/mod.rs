//! Metrics, alert rules and the dashboard with a real Prometheus, and traces with OpenTelemetry's own decoder.

mod traces;

use std::collections::BTreeSet;
use std::process::Command;

use anyhow::{Result, ensure};
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};
use testbed::servers::{Recipe, Server, require};
use testbed::{HookClient, World};

use crate::harness::metrics::{LISTENER, Scrape, endpoint, get};
use crate::harness::{Cordon, eventually, on_loopback};

const RULES: &str = include_str!("../../../../packaging/monitoring/alerts.yml");
const DASHBOARD: &str = include_str!("../../../../packaging/monitoring/dashboard.json");
const GUIDE: &str = include_str!("../../../../docs/reference/metrics.md");

#[test]
fn promtool_accepts_the_rules_and_sees_each_fire() {
    require(&[Recipe::Prometheus]).unwrap();
    let folder = tempfile::tempdir().unwrap();
    let count = RULES.matches("- alert:").count().to_string();
    let cases = include_str!("alerts.test.yml").replace("RULE_COUNT", &count);
    std::fs::write(folder.path().join("alerts.yml"), RULES).unwrap();
    std::fs::write(folder.path().join("cases.yml"), cases).unwrap();
    for arguments in ["check rules --lint-fatal alerts.yml", "test rules cases.yml"] {
        let mut promtool = Command::new("promtool");
        let output = promtool
            .args(arguments.split(' '))
            .current_dir(&folder)
            .output()
            .unwrap();
        assert!(
            output.status.success(),
            "{}",
            String::from_utf8_lossy(&output.stderr)
        );
    }
}

#[test]
fn prometheus_follows_a_response_and_fires_an_alert() {
    on_loopback(async |mut world| {
        let proxy = Server::start(&mut world, Recipe::Haproxy).await?;
        let (hooks, token) = (HookClient::LISTENER, world.write("token", "token")?);
        let toml = format!(
            "{hooks}\n{LISTENER}\
             [connections.proxy]\nkind = 'haproxy'\nurl = 'http://{}:8080'\ntoken_file = {token:?}\n",
            proxy.address()
        );
        let cordon = Cordon::start_with(&mut world, 3, &toml).await?;
        let targets = Vec::from_iter(cordon.cluster.nodes.iter().map(endpoint)).join(",");
        let rules = world.write("alerts.yml", RULES)?.display().to_string();
        let settings = [("TARGETS", targets.as_str()), ("RULES", rules.as_str())];
        let prometheus = Server::start_with(&mut world, Recipe::Prometheus, &settings).await?;

        let busy = respond(&mut world, &cordon).await?;
        let ended = take_an_alert(&world, &cordon).await?;
        let leader = Scrape::of([cordon.cluster.leader(None).await?]).await?;
        let file = world.write("scrape.txt", &leader.text)?;
        prometheus
            .shell(&format!("promtool check metrics <{file:?}"))
            .await?;
        check_names(&(busy.text + &ended.text));

        let api = format!("{}:9090", prometheus.address());
        eventually("the alert", async || {
            let firing = query(&api, "ALERTS{alertstate='firing'}").await?;
            let labels = Vec::from_iter(firing.iter().map(|alert| &alert["metric"]));
            let labels = labels.iter().map(|of| json!([of["alertname"], of["playbook"]]));
            ensure!(
                Value::from_iter(labels) == json!([["CordonRunFailed", "triage"]]),
                "{firing:?}"
            );
            Ok(())
        })
        .await?;
        let total = query(&api, "sum(cordon_runs_ended_total)").await?;
        assert_eq!(total[0]["value"][1], "2");
        check_dashboard(&api).await
    });
}

/// Contains a host and an address, waits for a person and for a host, and rolls back. Returns the scrape of the wait.
async fn respond(world: &mut World, cordon: &Cordon) -> Result<Scrape> {
    let online = cordon.agent(world, "web-1", "").await?;
    let away = cordon.agent(world, "web-2", "").await?;
    away.kill().await?;
    expect(
        cordon,
        &[("agents{state=online}", 1), ("agents{state=offline}", 1)],
    )
    .await?;
    let path = online.disk.join("implant");
    std::fs::write(&path, "harmless")?;
    let file = json!({"path": path, "sha256": hex::encode(Sha256::digest("harmless"))});
    let only = |host: &str| json!({"select": format!("agent.id == '{host}'"), "max": 1});
    let playbook = json!({
        "playbook": "contain", "version": 1,
        "targets": {"online": only("web-1"), "away": only("web-2")},
        "steps": {
            "remove": {"targets": "online", "do": "file.quarantine", "with": file},
            "look": {"targets": "away", "do": "host.info"},
            "block": {"do": "net.block", "with": {"connection": "proxy", "address": "192.0.2.66", "ttl": "1h"}},
            "confirm": {"ask": {"roles": ["commander"], "expires": "1h", "form": {"go": {"type": "bool"}}}},
        },
    });
    let run = cordon
        .operator
        .start_run(&playbook.to_string(), &json!({}))
        .await?
        .run_id;
    let waiting = [
        ("runs_active{playbook=contain}", 1),
        ("steps_ended_total{playbook=contain,outcome=succeeded}", 2),
        ("step_duration_seconds_count{action=file.quarantine}", 1),
        ("measures_in_force{kind=file,place=host}", 1),
        ("measures_in_force{kind=block,place=connection}", 1),
        ("calls_total{connection=proxy,outcome=succeeded}", 1),
        ("host_wait_seconds_count", 1),
        ("tasks_open{state=waiting}", 1),
        ("tasks_of_offline_hosts", 1),
        ("approvals_open{kind=question}", 1),
        ("agent_sessions", 1),
        ("certificate_ends_soon{kind=ca,name=agent}", 0),
    ];
    let busy = expect(cordon, &waiting).await?;

    cordon.cli(&[
        "run",
        "cancel",
        &run,
        "--reason",
        "a drill",
        "--rollback",
        "--confirm",
    ])?;
    cordon.operator.ended(&run).await?;
    let undone = [
        ("runs_ended_total{playbook=contain,outcome=rolled_back}", 1),
        ("measures_in_force{kind=file,place=host}", 0),
        ("measures_in_force{kind=block,place=connection}", 0),
        ("approvals_open{kind=question}", 0),
        ("approval_wait_seconds_count{kind=question,outcome=cancelled}", 1),
    ];
    expect(cordon, &undone).await?;
    Ok(busy)
}

/// An alert comes through a hook, and starts a run that fails.
async fn take_an_alert(world: &World, cordon: &Cordon) -> Result<Scrape> {
    let playbook = json!({
        "playbook": "triage", "version": 1,
        "triggers": [{"event": "detection_finding"}],
        "steps": {"block": {"do": "net.block", "with": {"connection": "proxy", "address": "192.0.2.0/28", "ttl": "1h"}}},
    });
    let file = world.write("triage.yaml", &playbook.to_string())?;
    cordon.cli(&["playbook", "publish", &file.display().to_string()])?;
    let hook = cordon.json(&["hook", "create", "edr"])?;
    let ca = cordon.cluster.nodes[0].home().join("roots/coordinator.pem");
    let event = json!({"class_uid": 2004, "finding_info": {"uid": "1", "title": "an implant"}}).to_string();
    for (secret, expected) in [(hook["secret"].as_str().unwrap(), 200), ("mistyped", 401)] {
        let client = HookClient::new(hook["url"].as_str().unwrap(), &ca, secret)?;
        assert_eq!(client.post(&event).await?.0, expected);
    }
    let expected = [
        ("events_total{source=hook}", 1),
        ("trigger_matches_total{outcome=fired}", 1),
        ("hook_requests_total{outcome=accepted}", 1),
        ("hook_requests_total{outcome=refused}", 1),
        ("runs_ended_total{playbook=triage,outcome=failed}", 1),
    ];
    expect(cordon, &expected).await
}

/// Waits until the sums over all members have the values.
async fn expect(cordon: &Cordon, values: &[(&str, u32)]) -> Result<Scrape> {
    eventually("the metrics", async || {
        let scrape = Scrape::of(&cordon.cluster.nodes).await?;
        scrape.check(values).map(|()| scrape)
    })
    .await
}

/// Rules, dashboard and guide name only metrics that exist, and the guide names all of them.
fn check_names(scraped: &str) {
    let types = scraped.lines().filter_map(|line| line.strip_prefix("# TYPE "));
    let existing = BTreeSet::from_iter(types.filter_map(|line| line.split(' ').next()));
    let named = |text: &'static str| {
        let words = text.split(|c: char| !c.is_ascii_alphanumeric() && c != '_');
        let names = words.filter(|word| word.starts_with("cordon_"));
        BTreeSet::from_iter(names.map(|name| name.trim_end_matches("_bucket")))
    };
    for text in [RULES, DASHBOARD] {
        let named = named(text);
        let unknown = Vec::from_iter(named.difference(&existing));
        assert!(named.len() > 20 && unknown.is_empty(), "{unknown:?}");
    }
    assert_eq!(named(GUIDE), existing);
}

/// Prometheus takes every query of the dashboard, and has data for those that do not look at changes.
async fn check_dashboard(api: &str) -> Result<()> {
    let dashboard: Value = serde_json::from_str(DASHBOARD)?;
    let panels = dashboard["panels"].as_array().unwrap().iter();
    let targets = Vec::from_iter(panels.filter_map(|panel| panel["targets"].as_array()).flatten());
    assert!(targets.len() > 30);
    for target in targets {
        let written = target["expr"].as_str().unwrap();
        let variables = [("$job", "cordon"), ("$__rate_interval", "1m"), ("$__range", "1h")];
        let expression = variables.iter().fold(written.to_owned(), |text, (name, value)| {
            text.replace(name, value)
        });
        let series = query(api, &expression).await?;
        let may_be_empty = ["$__", "> 0", "cordon_runs_active"]
            .iter()
            .any(|part| written.contains(part));
        ensure!(may_be_empty || !series.is_empty(), "no data for {written}");
    }
    Ok(())
}

async fn query(api: &str, expression: &str) -> Result<Vec<Value>> {
    let escaped = String::from_iter(expression.bytes().map(|byte| format!("%{byte:02x}")));
    let (status, body) = get(api, &format!("/api/v1/query?query={escaped}")).await?;
    ensure!(status == 200, "{expression}: {body}");
    let mut answer: Value = serde_json::from_str(&body)?;
    Ok(serde_json::from_value(answer["data"]["result"].take())?)
}

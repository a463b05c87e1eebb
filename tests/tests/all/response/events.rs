//! Stored events and log sources.

use std::fs;
use std::io::Write;
use std::ops::Range;
use std::path::Path;

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};

use crate::harness::{Cordon, eventually, on_loopback};

const SEARCH: &str = "
playbook: search
version: 1
inputs: {ip: {type: ip}}
steps:
  find: {do: events.search, with: {class: authentication, where: 'event.src_endpoint.ip == inputs.ip', within: 1h}}
  count: {needs: [find], decide: [{when: size(steps.find.output.events) == 900, set: {all: true}}, {else: {all: false}}]}
outputs: {all: '${steps.count.output.all}'}
";

#[test]
fn playbooks_and_people_find_events() {
    on_loopback(async |mut world| {
        let cordon = Cordon::start(&mut world, "").await?;
        let login = |n: usize| json!({"class_uid": 3002, "count": n, "src_endpoint": {"ip": format!("192.0.2.{}", n % 2)}});
        let odd = json!({"class_uid": 3002, "user": {"name": "x".repeat(20_000), "uid": 0}});
        let old =
            json!({"class_uid": 3002, "time": 1_500_000_000_000u64, "src_endpoint": {"ip": "192.0.2.1"}});
        let events: Value = (0..1_800).map(login).chain([odd, old]).collect();
        let file = world.write("events.json", &events.to_string())?;
        cordon.cli(&["event", "send", &file.to_string_lossy()])?;

        let finished = cordon.playbook(SEARCH, json!({"ip": "192.0.2.1"})).await?;
        let output = finished.output("find")?;
        assert_eq!(
            (&output["events"][0]["count"], &output["searched"]),
            (&json!(1_799), &json!(1_801))
        );
        assert_eq!(finished.run.outputs_json, r#"{"all":true}"#);

        let with = |condition: &str| json!({"class": "authentication", "within": "1h", "where": condition});
        let output = cordon
            .action("events.search", with("event.user.uid == 0"))
            .await?;
        assert!(output["events"][0]["user"]["name"].is_string());
        for (condition, code) in [
            ("event.src_endpoint.ip > 5", "incomplete"),
            ("event.count == inputs.count", "parameters"),
        ] {
            assert_eq!(
                cordon.failure("events.search", with(condition)).await?.error_code,
                code
            );
        }

        for (class, condition, exit_code, text) in [
            ("3002", "event.count == 7", 0, "Found 1 of 1801 searched."),
            ("3002", "event.cuont == 7", 0, "have no `event.cuont`"),
            ("3002", "event.count == '7'", 0, "compared with another type"),
            ("authentication", "true", 0, "These are the newest 100."),
            (
                "authentication",
                "event.src_endpoint.ip > 5",
                10,
                "cannot compare",
            ),
            ("authentication", "count == 7", 7, "unknown name `count`"),
            ("autentication", "true", 7, "`authentication`"),
        ] {
            let output = cordon.try_cli(&["event", "search", class, "--where", condition])?;
            let printed = String::from_utf8([output.stdout, output.stderr].concat())?;
            ensure!(
                output.status.code() == Some(exit_code) && printed.contains(text),
                "{}: {printed}",
                output.status
            );
        }
        Ok(())
    });
}

#[test]
fn a_source_sends_each_line_once_while_agents_and_leaders_die() {
    on_loopback(async |mut world| {
        let cordon = Cordon::start_with(&mut world, 3, "").await?;
        let agent = cordon
            .agent(&mut world, "web-1", "[sources]\nfiles = ['/**/auth.log']\n")
            .await?;
        let log = agent.disk.join("auth.log");
        append(&log, 9_000..9_005)?;
        let _without_policy = cordon.agent(&mut world, "web-2", "").await?;
        let source =
            format!("source: logins\nhosts: all\nfile: {log:?}\nmapping: sshd\nlines_per_second: 200\n");
        cordon.cli(&[
            "source",
            "publish",
            &world.write("logins.yaml", &source)?.to_string_lossy(),
        ])?;
        wait_for(&cordon, "the hosts' states", |hosts| {
            hosts[0]["state"] == "following" && hosts[1]["state"] == "problem"
        })
        .await?;
        let shown = cordon.cli(&["source", "show", "logins"])?;
        ensure!(
            shown.contains("web-2, problem: the host's policy does not allow it"),
            "{shown}"
        );

        append(&log, 1..500)?;
        wait_for(&cordon, "the first lines", |hosts| hosts[0]["lines"] != 0).await?;
        agent.kill().await?;
        fs::rename(&log, log.with_extension("log.2"))?;
        append(&log, 500..700)?;
        agent.start().await?;
        let leader = cordon.cluster.leader(None).await?;
        leader.kill().await?;
        fs::copy(&log, log.with_extension("log.1"))?;
        // These lines become more events than one log entry takes.
        fs::write(
            &log,
            line(&format!("message repeated 300 times: [ {}]", failure(700))).repeat(2),
        )?;
        append(&log, 701..710)?;
        let hosts = wait_for(&cordon, "all lines", |hosts| hosts[0]["lines"] == 710).await?;
        assert_eq!(hosts[0]["losses"], 0, "{hosts}");

        leader.start().await?;
        leader.ready().await?;
        let request = proto::v1::SearchEventsRequest {
            class: "authentication".into(),
            condition: "event.device.hostname == 'web-1'".into(),
            within_ms: 3_600_000,
            limit: 5_000,
            connections: Vec::new(),
        };
        let restarted = cordon.cluster.operator_at(leader)?;
        let found = eventually("a search", async || {
            Ok(restarted
                .api()
                .await
                .map_err(anyhow::Error::msg)?
                .search_events(request.clone())
                .await?)
        })
        .await?;
        let port = |text: &String| serde_json::from_str::<Value>(text).ok()?["src_endpoint"]["port"].as_u64();
        let ports: Vec<_> = found
            .get_ref()
            .events_json
            .iter()
            .rev()
            .map(port)
            .collect::<Option<_>>()
            .context("a port")?;
        assert_eq!(ports, Vec::from_iter((1..700).chain([700; 600]).chain(701..710)));

        assert!(cordon.cli(&["source", "list"])?.contains("1 of 2"));
        cordon.cli(&["source", "remove", "logins"])?;
        assert_eq!(
            cordon.try_cli(&["source", "show", "logins"])?.status.code(),
            Some(3)
        );
        Ok(())
    });
}

#[test]
fn a_source_names_another_host_only_as_a_relay_and_never_its_sensor() {
    on_loopback(async |mut world| {
        let cordon = Cordon::start(&mut world, "").await?;
        let agent = cordon
            .agent(&mut world, "manager", "[sources]\nfiles = ['/**/*.json']\n")
            .await?;
        let alert = |host: &str| {
            let alert =
                json!({"rule": {"level": 12}, "agent": {"name": host}, "full_log": "x".repeat(300_000)});
            format!("{alert}\n")
        };
        for (name, relay, devices, unreadable) in [
            ("plain", false, json!(["manager", null]), 1),
            ("relay", true, json!(["manager", "web-7", "manager", null]), 0),
        ] {
            fs::write(
                agent.disk.join(format!("{name}-1.json")),
                alert("web-7") + &alert("manager"),
            )?;
            let file = agent.disk.join(format!("{name}-*.json"));
            let source = json!({"source": "logins", "hosts": "all", "file": file, "mapping": "wazuh", "start": "beginning", "relay": relay});
            let source = world.write("source.yaml", &source.to_string())?;
            cordon.cli(&["source", "publish", &source.to_string_lossy()])?;
            let hosts = wait_for(&cordon, "both alerts", |hosts| hosts[0]["events"] == 2).await?;
            assert_eq!(
                json!([hosts[0]["unreadable"], hosts[0]["losses"]]),
                json!([unreadable, 2])
            );
            let found = cordon.json(&["event", "search", "detection_finding"])?;
            let events = found["events"].as_array().context("events")?;
            let named = Vec::from_iter(events.iter().map(|event| &event["device"]["hostname"]));
            assert_eq!(json!(named), devices);
            cordon.cli(&["source", "remove", "logins"])?;
        }
        Ok(())
    });
}

#[test]
fn a_source_counts_a_connection_once_also_across_batches() {
    on_loopback(async |mut world| {
        let cordon = Cordon::start(&mut world, "").await?;
        let agent = cordon
            .agent(&mut world, "web-1", "[sources]\nfiles = ['/**/auth.log']\n")
            .await?;
        let log = agent.disk.join("auth.log");
        append(&log, 1..2)?;
        let source = format!("source: logins\nhosts: all\nfile: {log:?}\nmapping: sshd\nstart: beginning\n");
        cordon.cli(&[
            "source",
            "publish",
            &world.write("logins.yaml", &source)?.to_string_lossy(),
        ])?;
        wait_for(&cordon, "the password", |hosts| hosts[0]["lines"] == 1).await?;
        let closed = |port| {
            line(&format!(
                "Connection closed by authenticating user alice 192.0.2.66 port {port} [preauth]"
            ))
        };
        fs::File::options()
            .append(true)
            .open(&log)?
            .write_all((closed(1) + &closed(2)).as_bytes())?;
        let hosts = wait_for(&cordon, "both ends", |hosts| hosts[0]["lines"] == 3).await?;
        assert_eq!(hosts[0]["events"], 2);
        Ok(())
    });
}

#[test]
fn a_lost_segment_comes_back_from_a_peer_or_is_reported() {
    on_loopback(async |mut world| {
        let cordon = Cordon::start_with(&mut world, 3, "").await?;
        let events: String = (0..17_500)
            .map(|n| format!("{{\"class_uid\":1007,\"count\":{n}}}\n"))
            .collect();
        cordon.cli(&[
            "event",
            "send",
            &world.write("events.json", &events)?.to_string_lossy(),
        ])?;
        let oldest_segment = async |node: &testbed::Node| {
            eventually("a segment", async || {
                let files = fs::read_dir(node.home().join("data/raft/events"))?
                    .flatten()
                    .map(|entry| entry.path());
                let oldest = files.filter(|path| path.extension().is_some()).min();
                oldest.context("no file yet")
            })
            .await
        };
        let search = json!({"class": "process_activity", "within": "1h", "where": "event.count == 3"});

        let mut segments = Vec::new();
        for node in &cordon.cluster.nodes {
            segments.push(oldest_segment(node).await?);
        }
        let of_leader = oldest_segment(cordon.cluster.leader(None).await?).await?;
        fs::write(&of_leader, "damaged")?;
        let output = cordon.action("events.search", search).await?;
        assert_eq!(
            (&output["events"][0]["count"], &output["searched"]),
            (&json!(3), &json!(17_500))
        );

        // A search sees repaired blocks before they are written.
        eventually("the repaired segment", async || {
            ensure!(of_leader.exists(), "no file yet");
            Ok(())
        })
        .await?;
        for segment in &segments {
            fs::write(segment, "damaged")?;
        }
        // A repair that is still under way may bring some of the lost events back, so this search matches none.
        let search = json!({"class": "process_activity", "within": "1h", "where": "event.count == -1"});
        assert_eq!(
            cordon.failure("events.search", search).await?.error_code,
            "incomplete"
        );
        Ok(())
    });
}

async fn wait_for(cordon: &Cordon, what: &str, holds: fn(&Value) -> bool) -> Result<Value> {
    eventually(what, async || {
        let hosts = cordon.json(&["source", "show", "logins"])?["hosts"].take();
        ensure!(holds(&hosts), "{hosts}");
        Ok(hosts)
    })
    .await
}

fn append(log: &Path, ports: Range<u64>) -> Result<()> {
    let lines: String = ports.map(|port| line(&failure(port))).collect();
    Ok(fs::File::options()
        .create(true)
        .append(true)
        .open(log)?
        .write_all(lines.as_bytes())?)
}

/// The line claims another host, and a time that the store replaces with the time of arrival.
fn line(message: &str) -> String {
    format!("2099-01-01T00:00:00+00:00 db-1 sshd[494]: {message}\n")
}

fn failure(port: u64) -> String {
    format!("Failed password for alice from 192.0.2.66 port {port} ssh2")
}

//! Senders learn at once what the cluster refuses, and why.

use std::process::Command;

use crate::support::{Deployment, executable, in_world};
use proto::v1;
use serde_json::{Value, json};

const PLAYBOOK: &str = "playbook: look
version: 1
triggers:
  - event: detection_finding
  - threshold: {event: authentication, by: event.class_uid, at_least: 2, within: 1h}
limits: {concurrency: {max: 1, on_conflict: drop}}
inputs:
  hosts: {type: list<host>, from: '${[event.device.hostname]}'}
targets: {all: {hosts: '${inputs.hosts}'}}
steps:
  info: {targets: all, do: host.info}
  stay: {wait_event: {event: file_activity, expires: 1h}}
";

fn finding(host: &str) -> String {
    json!({"class_uid": 2004, "device": {"hostname": host}}).to_string()
}

#[test]
fn runs_that_do_not_start_are_reported_with_their_lines() {
    in_world(async |world| {
        let deployment = Deployment::start(world, 3, 1).await?;
        let path = |name: &str| {
            deployment
                .cluster
                .operator_home()
                .join(name)
                .display()
                .to_string()
        };
        let config = path("config.toml");
        std::fs::write(path("look.yaml"), PLAYBOOK)?;
        crate::support::cordon(&config, &["playbook", "publish", &path("look.yaml")])?;
        let send = |events: &[&str]| -> anyhow::Result<(Option<i32>, Value)> {
            std::fs::write(path("events"), events.join("\n"))?;
            let output = Command::new(executable())
                .args([
                    "--config",
                    &config,
                    "-o",
                    "json",
                    "event",
                    "send",
                    &path("events"),
                ])
                .output()?;
            Ok((
                output.status.code(),
                serde_json::from_slice::<Value>(&output.stdout)?["runs"].take(),
            ))
        };

        let (known, unknown, login) = (finding("host-1"), finding("nobody"), r#"{"class_uid":3002}"#);
        let (exit_code, runs) = send(&[&known, &unknown, &known, login, login])?;
        assert_eq!(exit_code, Some(6), "{runs}");
        let problems = runs["problems"].as_array().into_iter().flatten();
        let problems: Value = problems
            .map(|run| json!([run["line"], run["trigger"], run["dropped"]]))
            .collect();
        assert_eq!(
            problems,
            json!([[2, "look/1", false], [3, "look/1", true], [5, "look/2", false]])
        );
        assert!(
            runs["problems"][0]["problem"].to_string().contains("nobody"),
            "{runs}"
        );

        let (exit_code, runs) = send(&[&known])?;
        assert_eq!((exit_code, &runs["dropped"]), (Some(0), &json!(1)));

        // Every coordinator answers for a request, whichever took it.
        let mut request = v1::SendEventsRequest {
            events: vec![unknown.clone()],
            request_id: uuid::Uuid::now_v7().to_string(),
            ..Default::default()
        };
        for node in &deployment.cluster.nodes {
            let operator = deployment.cluster.operator_at(node)?;
            testbed::level("the refusal", async || {
                let reply = operator
                    .call("send events", async |mut api| {
                        api.send_events(request.clone()).await
                    })
                    .await?;
                let runs = reply.runs.unwrap_or_default();
                Ok((runs.refused == 1).then_some(()).ok_or(format!("{runs:?}")))
            })
            .await?;
            request.events.clear();
        }

        crate::support::cordon(&config, &["stop", "--all", "--reason", "drill"])?;
        let (exit_code, runs) = send(&[&unknown])?;
        assert_eq!((exit_code, &runs["unconfirmed"]), (Some(0), &json!(1)));
        deployment.end().await
    });
}

#[test]
fn the_senders_of_duplicates_and_of_defanged_inputs_are_told() {
    const BLOCK: &str = "playbook: block
version: 1
triggers: [{webhook: ticket, dedupe: {key: '${event.id}', window: 1h}}]
inputs: {address: {type: ip, from: '${event.text}'}}
steps: {end: {decide: [{else: {}}]}}
";
    in_world(async |world| {
        let deployment = Deployment::start(world, 1, 0).await?;
        let path = |name: &str| {
            deployment
                .cluster
                .operator_home()
                .join(name)
                .display()
                .to_string()
        };
        let config = path("config.toml");
        std::fs::write(path("block.yaml"), BLOCK)?;
        crate::support::cordon(&config, &["playbook", "publish", &path("block.yaml")])?;
        let send = |tickets: &[(u32, &str)]| -> anyhow::Result<(Option<i32>, String)> {
            let lines = tickets
                .iter()
                .map(|(id, text)| json!({"id": id, "text": text}).to_string() + "\n");
            std::fs::write(path("events"), lines.collect::<String>())?;
            let output = Command::new(executable())
                .args([
                    "--config",
                    &config,
                    "event",
                    "send",
                    "--webhook",
                    "ticket",
                    &path("events"),
                ])
                .output()?;
            Ok((
                output.status.code(),
                String::from_utf8([output.stderr, output.stdout].concat())?,
            ))
        };

        let (exit_code, said) = send(&[(1, "192.0.2.1"), (2, "192.0.2[.]2"), (2, "192.0.2.2")])?;
        assert_eq!(exit_code, Some(0), "{said}");
        assert!(
            said.contains("line 2: input address was refanged to 192.0.2.2"),
            "{said}"
        );

        // While the cluster is stopped, a second request finds the first run undecided.
        crate::support::cordon(&config, &["stop", "--all", "--reason", "drill"])?;
        send(&[(3, "no address")])?;
        let (exit_code, said) = send(&[(3, "192.0.2.3")])?;
        assert_eq!(exit_code, Some(0), "{said}");
        assert!(said.contains("1 whose run is not confirmed yet"), "{said}");
        let mut api = deployment.operator.api().await.map_err(anyhow::Error::msg)?;
        let mut request = v1::SendEventsRequest {
            events: vec![json!({"id": 3, "text": "192.0.2.3"}).to_string(); 2],
            webhook: "ticket".into(),
            request_id: uuid::Uuid::now_v7().to_string(),
            wait_ms: Some(5_000),
            ..Default::default()
        };
        let runs = api
            .send_events(request.clone())
            .await?
            .into_inner()
            .runs
            .unwrap_or_default();
        assert_eq!((runs.waiting, runs.duplicates_waiting), (0, 2), "{runs:?}");
        crate::support::cordon(&config, &["stop", "--lift"])?;
        request.events.clear();
        let runs = api
            .send_events(request)
            .await?
            .into_inner()
            .runs
            .unwrap_or_default();
        assert_eq!((runs.refused, runs.duplicates_refused), (0, 2), "{runs:?}");
        assert!(runs.not_started[0].reason.contains("no address"), "{runs:?}");

        let (exit_code, said) = send(&[
            (4, "no address"),
            (3, "192.0.2.3"),
            (4, "192.0.2.4"),
            (4, "192.0.2.5"),
        ])?;
        assert_eq!(exit_code, Some(6), "{said}");
        assert!(
            said.contains("line 3: trigger block/1 has not acted on this event and 1 more"),
            "{said}"
        );
        assert!(said.contains("1 to become runs, 2 seen before"), "{said}");
        deployment.end().await
    });
}

#[test]
fn requests_are_refused_by_their_cause() {
    in_world(async |world| {
        let deployment = Deployment::start(world, 1, 0).await?;
        let mut api = deployment.operator.api().await.map_err(anyhow::Error::msg)?;
        let plan = |inputs: &str| v1::PlanRunRequest {
            playbook_yaml: PLAYBOOK.into(),
            inputs_json: inputs.into(),
            ..Default::default()
        };

        let large = api.plan_run(plan(&" ".repeat(3 << 20))).await.unwrap_err();
        assert!(large.message().contains("its inputs has 3146"), "{large}");
        assert!(
            large.message().ends_with("the limit `request size` is 2097152"),
            "{large}"
        );
        assert_eq!(large.metadata().get("cordon-code").unwrap(), "too_large");

        let twice = "\u{feff}{\"a\": {\"b\": 1, \"b\": 2}}";
        let constant = v1::SetConstantRequest {
            name: "a".into(),
            value_json: twice.into(),
            ..Default::default()
        };
        let header = Some(v1::SubmitHeader {
            json: twice.into(),
            ..Default::default()
        });
        let chunk = v1::SubmitChunk {
            header,
            ..Default::default()
        };
        let events = v1::SendEventsRequest {
            events: vec![twice.into()],
            ..Default::default()
        };
        for said in [
            api.plan_run(plan(twice)).await.unwrap_err().message(),
            api.set_constant(constant).await.unwrap_err().message(),
            api.submit(tokio_stream::once(chunk)).await.unwrap_err().message(),
            &api.send_events(events).await?.get_ref().events[0].problem,
        ] {
            assert!(said.contains("`b` is given twice"), "{said}");
        }
        deployment.end().await
    });
}

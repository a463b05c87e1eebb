//! Traces, as a receiver decodes them.

use anyhow::{Result, ensure};
use rustix::process::Signal;
use serde_json::{Value, json};
use testbed::servers::{Recipe, Server};

use crate::harness::metrics::LISTENER;
use crate::harness::{Cordon, eventually, on_loopback};

const PLAYBOOK: &str = "playbook: look
version: 3
inputs: {name: {type: string}}
targets: {all: {select: \"agent.id != ''\", max: 9}}
steps:
  info: {targets: all, do: host.info}
  tell: {needs: [info], notify: {to: ['log:soc'], text: '${inputs.name}'}}
  read: {needs: [tell], do: http.call, with: {connection: absent, method: GET, path: '/${inputs.name}'}}
";

#[test]
fn a_run_is_one_trace_in_spite_of_a_busy_collector() {
    on_loopback(async |mut world| {
        let collector = Server::start(&mut world, Recipe::Otlp).await?;
        let cordon = Cordon::start(&mut world, LISTENER).await?;
        let _agent = cordon.agent(&mut world, "web-1", "").await?;
        let (node, token) = (&cordon.cluster.nodes[0], world.write("token", "token")?);
        let url = format!("http://{}:4318", collector.address());
        cordon
            .cluster
            .configure(&format!("[traces]\nurl = '{url}'\ntoken_file = {token:?}"))?;
        std::fs::write(collector.path("busy"), "")?;
        node.machine.signal(node.name(), Signal::HUP).await?;
        // Only a run that ends after the reload is sent.
        let start = async || cordon.playbook(PLAYBOOK, json!({"name": "top-secret"})).await;
        eventually("a refused request", async || {
            start().await?;
            ensure!(collector.path("busy").metadata()?.len() > 0);
            Ok(())
        })
        .await?;
        std::fs::remove_file(collector.path("busy"))?;

        let run = start().await?.run;
        let trace_id = run.id.replace('-', "");
        let text = eventually("the trace", async || {
            let text = std::fs::read_to_string(collector.path("traces.jsonl"))?;
            ensure!(text.contains(&trace_id) && text.ends_with('\n'));
            Ok(text)
        })
        .await?;
        for private in ["top-secret", "web-1", "absent"] {
            assert!(!text.contains(private), "{text}");
        }
        let all = spans_in(&text)?;
        assert!(all.len() > 4, "the refused request was not repeated");
        let spans = Vec::from_iter(all.iter().filter(|span| span["traceId"] == trace_id));
        check_trace(&spans, &run.id);
        let sent = [
            ("spans_total{outcome=sent}", all.len() as u32),
            ("spans_total{outcome=dropped}", 0),
        ];
        super::expect(&cordon, &sent).await?;

        // A collector that refuses for good costs only the trace.
        std::fs::write(&token, "expired")?;
        start().await?;
        super::expect(&cordon, &[("spans_total{outcome=dropped}", 4)])
            .await
            .map(drop)
    });
}

fn spans_in(text: &str) -> Result<Vec<Value>> {
    let mut spans = Vec::new();
    for line in text.lines() {
        let request: Value = serde_json::from_str(line)?;
        let resource = &request["resourceSpans"][0];
        assert_eq!(attribute(&resource["resource"], "service.name"), "cordon");
        spans.extend(resource["scopeSpans"][0]["spans"].as_array().unwrap().clone());
    }
    Ok(spans)
}

fn check_trace(spans: &[&Value], run: &str) {
    let describe = |span: &&Value| {
        let [action, outcome] = ["cordon.action", "cordon.outcome"].map(|key| attribute(span, key));
        json!([span["name"], action, outcome, span["status"]["code"]])
    };
    let expected = json!([
        ["look", null, "failed", "STATUS_CODE_ERROR"],
        ["info", "host.info", "succeeded", null],
        ["tell", "notify", "succeeded", null],
        ["read", "http.call", "failed", "STATUS_CODE_ERROR"],
    ]);
    assert_eq!(Value::from_iter(spans.iter().map(describe)), expected);
    let (root, steps) = (spans[0], &spans[1..]);
    assert!(root["parentSpanId"].is_null());
    assert_eq!(attribute(root, "cordon.run"), run);
    assert_eq!(attribute(root, "cordon.playbook_version"), "3");
    assert_eq!(attribute(steps[0], "cordon.tasks_succeeded"), "1");

    let nanos = |span: &Value, field: &str| span[field].as_str().unwrap().parse::<u128>().unwrap();
    let mut times = vec![nanos(root, "startTimeUnixNano")];
    for step in steps {
        assert!(step["parentSpanId"] == root["spanId"] && step["spanId"] != root["spanId"]);
        times.extend([nanos(step, "startTimeUnixNano"), nanos(step, "endTimeUnixNano")]);
    }
    times.push(nanos(root, "endTimeUnixNano"));
    let now = std::time::UNIX_EPOCH.elapsed().unwrap().as_nanos();
    assert!(
        times.is_sorted() && now.abs_diff(times[0]) < 600_000_000_000,
        "{times:?}"
    );
}

/// The value of an attribute of any type, or null.
fn attribute(owner: &Value, key: &str) -> Value {
    let mut all = owner["attributes"].as_array().into_iter().flatten();
    let found = all.find(|attribute| attribute["key"] == key);
    let value = found.and_then(|found| found["value"].as_object()?.values().next());
    value.cloned().unwrap_or_default()
}

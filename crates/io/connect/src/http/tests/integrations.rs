//! An integration against servers that misbehave.

use std::sync::Arc;
use std::time::Duration;

use serde_json::json;

use super::mock::{HOST, Mock, SECRET, Tool, answer, down, end, half_a_body, ok};
use crate::ReadDeadline;

const INTEGRATION: &str = r#"
integration: tool
summary: A tool for tests
secrets: {key: {about: goes into the body}}
errors: [{when: 'response.status == 200 && response.text.contains("oops")', code: refused}]
actions:
  inventory.find:
    steps:
      hosts:
        method: GET
        path: /hosts
        pages: {while: has(response.json.next), url: "${response.json.next}"}
        result: ${response.json.hosts}
    output: {hosts: "${steps.hosts}", truncated: false}
  account.disable:
    steps:
      write: {method: POST, path: /disable, json: {key: "${secrets.key}"}}
    output: {user: "${steps.write.user}", disabled: true}
  account.enable:
    steps:
      read: {method: GET, path: /user}
      write: {method: POST, path: /enable}
    output: {user: "${with.user}", enabled: true}
  host.isolate:
    steps:
      job: {method: GET, path: /job, poll: {until: response.json.done, every: 100ms}}
    output: {isolated: true}
  identity.activity:
    calls_per_day: 200
    steps:
      log: {method: GET, path: /log}
    output: {records: "${steps.log}", truncated: false, delay_ms: 0}
"#;

fn tool(url: &str, keys: &str) -> Tool {
    let mut tool = Tool::new(
        url,
        &format!("kind = 'tool'\nsecret_files = {{key = 'secret'}}\n{keys}"),
    );
    let compiled = integration::compile(INTEGRATION).unwrap_or_else(|problems| panic!("{problems}"));
    tool.connections = tool
        .connections
        .with_published([("tool".to_owned(), Ok(Arc::new(compiled)))].into());
    tool
}

/// How a read and a change end.
async fn ends(url: &str) -> String {
    let tool = tool(url, "");
    let call = async |action| end(tool.call(action, json!({"user": "u"})).await);
    format!(
        "{} {}",
        call("inventory.find").await,
        call("account.disable").await
    )
}

#[tokio::test]
async fn every_bad_answer_has_a_typed_end() {
    for (bytes, expected) in [
        (String::new(), "unreachable answer_lost?"),
        (half_a_body(), "unreachable answer_lost?"),
        (answer(524, &[], ""), "unavailable unavailable?"),
        (answer(503, &[], "<html>"), "unavailable unavailable"),
        (answer(200, &[], "<html>Sign in</html>"), "bad_answer bad_answer?"),
        (answer(200, &[], ""), "bad_answer bad_answer?"),
        (ok(json!({"error": "oops"})), "refused refused"),
        (
            answer(200, &[], &" ".repeat(integration::RESPONSE_BYTES_MAX + 1)),
            "too_large too_large?",
        ),
    ] {
        let mock = Mock::start(std::slice::from_ref(&bytes)).await;
        assert_eq!(ends(&mock.url).await, expected, "{bytes:.200}");
    }
    let (url, _socket) = down();
    assert_eq!(ends(&url).await, "unreachable unreachable");
}

#[tokio::test]
async fn a_rate_limit_names_its_pause() {
    let mock = Mock::start(&[answer(429, &["retry-after: 3600"], "")]).await;
    let tool = tool(&mock.url, "calls_per_minute = 1");
    let refusal = async || {
        tool.call("account.disable", json!({"user": "u"}))
            .await
            .unwrap_err()
    };
    let (theirs, ours) = (refusal().await, refusal().await);
    assert_eq!(
        (theirs.retry_after, theirs.is_conclusive),
        (Some(Duration::from_secs(3600)), true)
    );
    assert_eq!(
        (ours.code.as_str(), ours.retry_after.is_some(), ours.is_conclusive),
        ("rate_limited", true, false)
    );
}

#[tokio::test]
async fn calls_per_day_are_those_of_the_tightest_limit() {
    let (url, _socket) = down();
    for (keys, expected) in [
        ("", 200),
        ("calls_per_day = 120", 10),
        ("calls_per_minute = 1", 120),
    ] {
        let connector = tool(&url, keys).connections.get("tool").unwrap();
        assert_eq!(
            connector.calls_per_day("identity.activity"),
            Some(expected),
            "{keys}"
        );
    }
}

#[tokio::test]
async fn a_next_page_on_another_origin_fails_the_call() {
    let other = Mock::start(&[ok(json!({"hosts": []}))]).await;
    let own = Mock::start(&[
        ok(json!({"hosts": [], "next": "/hosts?page=2"})),
        ok(json!({"hosts": [], "next": other.url})),
    ])
    .await;
    assert!(
        tool(&own.url, "")
            .call("inventory.find", json!({"user": "u"}))
            .await
            .is_err()
    );
    assert_eq!((own.requests().len(), other.requests().len()), (2, 0));
}

#[tokio::test]
async fn a_named_secret_is_sent_and_its_echo_is_hidden() {
    let mock = Mock::start(&[ok(json!({"user": SECRET}))]).await;
    let output = tool(&mock.url, "")
        .call("account.disable", json!({"user": "u"}))
        .await;
    assert_eq!(output.unwrap()["user"], "[secret]");
    assert!(mock.requests()[0].contains(SECRET));
}

#[tokio::test]
async fn http_call_needs_the_consent_of_the_configuration() {
    let mock = Mock::start(&[ok(json!({}))]).await;
    assert_eq!(end(tool(&mock.url, "").send("DELETE").await), "unsupported");
    assert_eq!(
        end(tool(&mock.url, "allow_http_call = true").send("DELETE").await),
        "ok"
    );
}

#[tokio::test]
async fn a_read_that_hangs_is_known_to_have_changed_nothing() {
    let silent = tokio::net::TcpListener::bind((HOST, 0)).await.unwrap();
    let tool = tool(&format!("http://{}", silent.local_addr().unwrap()), "");
    let call = |action| {
        tool.call_until(
            action,
            json!({"user": "u"}),
            ReadDeadline::within(Duration::from_millis(100)),
        )
    };
    assert_eq!(end(call("account.enable").await), "timeout");
    // A write is left to the caller's own timeout, which ends its task as unknown.
    let write = tokio::time::timeout(Duration::from_millis(300), call("account.disable")).await;
    assert!(write.is_err(), "{write:?}");
}

#[tokio::test]
async fn a_change_says_when_it_begins_to_poll() {
    for (answers, polls) in [(&[true][..], false), (&[false, false, true][..], true)] {
        let answers: Vec<_> = answers.iter().map(|done| ok(json!({"done": done}))).collect();
        let tool = tool(&Mock::start(&answers).await.url, "");
        let (call, polling) = crate::watch_polling(tool.call("host.isolate", json!({"device": "d"})));
        assert_eq!(end(call.await), "ok");
        assert_eq!(polling.await.is_ok(), polls);
    }
}

#[tokio::test]
async fn a_search_uses_the_published_mapping_of_its_product() {
    let alert =
        json!({"timestamp": "2026-01-01T00:00:00Z", "rule": {"level": 3}, "agent": {"name": "web-1"}});
    let hits = json!({"total": {"value": 1}, "hits": [{"_source": alert}]});
    let mock = Mock::start(&[ok(
        json!({"timed_out": false, "_shards": {"failed": 0}, "hits": hits}),
    )])
    .await;
    let mut tool = Tool::new(&mock.url, "kind = 'wazuh'");
    let search = json!({"class": "detection_finding", "class_uid": 2004, "since_ms": 1, "until_ms": 2, "limit": 9, "filter": []});
    let own =
        "{mapping: wazuh, summary: s, rules: [{class: detection_finding, event: {device: {hostname: own}}}]}";
    for host in ["web-1", "own"] {
        let found = tool.call("events.search", search.clone()).await.unwrap();
        assert_eq!(found["events"][0]["device"]["hostname"], host, "{found}");
        tool.connections = tool.connections.with_mappings([("wazuh", own)].into_iter());
    }
}

#[tokio::test]
async fn post_without_a_body_gives_its_length() {
    let server = Mock::start(&[ok(json!({}))]).await;
    tool(&server.url, "")
        .call("account.enable", json!({"user": "u"}))
        .await
        .unwrap();
    let has_length = server
        .requests()
        .into_iter()
        .map(|request| request.contains("content-length: 0"));
    assert_eq!(Vec::from_iter(has_length), [false, true]);
}

//! The integrations `taxii` and `misp` find what a list with the same content finds.

use std::time::Duration;

use serde_json::{Value, json};

use crate::http::tests::mock::{Mock, Tool, answer, ok};
use crate::intel::{Finding, Intel, Question, Verdict};

const HASH: &str = "ca978112ca1bbdcafac231b39a23dc4da786eff8147c4e72b9807785afee48bb";

/// The type and value of a question, and whether the stored indicators cover it.
const QUESTIONS: &[(&str, &str, bool)] = &[
    ("ip", "198.51.100.66", true),
    ("ip", "198.51.100.6", false),
    ("ip", "192.0.2.77", true),
    ("ip", "2001:db8:1::7", true),
    ("ip", "203.0.113.5", true),
    ("domain", "a.b.evil.example", true),
    ("domain", "notevil.example", false),
    ("domain", "bücher.example", true),
    ("email", "pay@evil.example", true),
    ("email", "Eve@mail.example", true),
    ("email", "bob@mail.example", false),
    ("url", "https://www.evil.example/x", true),
    ("url", "http://3221226061/", true),
    ("url", "https://site.example/kit/login?id=7", true),
    ("url", "https://site.example/other", false),
    ("url", "https://whole.example/any", true),
    (
        "url",
        "https://r.example/?u=http%3A%2F%2Fsite.example%2Fkit%2Flogin",
        true,
    ),
    ("sha256", HASH, true),
    ("domain", "context.example", false),
];

async fn ask(tool: &Tool, kind: &str, value: &str) -> Finding {
    let question = Question::new(kind, value, Duration::ZERO, Duration::from_secs(60)).unwrap();
    let (intel, providers) = (Intel::default(), ["tool".to_owned()]);
    intel
        .lookup(&tool.connections, &question, &providers)
        .await
        .unwrap()
}

async fn list(content: &Value) -> Tool {
    let tool = Tool::with_files("kind = 'list'\nfile = 'list'", &[("list", &content.to_string())]);
    tool.preflight().await.unwrap();
    tool
}

fn integration(kind: &str, url: &str, keys: &str) -> Tool {
    Tool::new(url, &format!("kind = '{kind}'\n{keys}"))
}

async fn taxii(objects: &[Value], settings: &str) -> Tool {
    let body = json!({"objects": objects}).to_string();
    let mock = Mock::start(&[answer(200, &["content-type: application/taxii+json"], &body)]).await;
    integration(
        "taxii",
        &mock.url,
        &format!("settings = {{collection = 'c'{settings}}}"),
    )
}

fn indicator(pattern: &str) -> Value {
    json!({"type": "indicator", "pattern_type": "stix", "pattern": pattern, "valid_from": "2020-01-01T00:00:00Z"})
}

#[tokio::test]
async fn taxii_finds_what_a_list_finds() {
    let mut objects = Vec::from([
        "[network-traffic:src_ref.type = 'ipv4-addr' AND network-traffic:src_ref.value = '198.51.100.66']",
        "[ipv4-addr:value ISSUBSET '192.0.2.64/26'] OR [ipv6-addr:value='2001:0DB8:0001::/48']",
        "[domain-name:value = 'EVIL[.]example' AND domain-name:resolves_to_refs[*].value = '203.0.113.5/32']",
        "[domain-name:value IN ('x.example', 'bücher.example')]",
        "[email-message:from_ref.value = ‘eve@mail.example’]",
        "[url:value = 'hxxp://site.example/kit/login' or url:value = 'whole.example/']",
        &format!("[file:name = 'x' AND file:hashes.SHA256 = '{}']", HASH.to_uppercase()),
        "[domain-name:value != 'context.example']",
    ].map(indicator));
    for (field, value) in [
        ("revoked", json!(true)),
        ("valid_until", json!("2021-01-01T00:00:00Z")),
        ("valid_from", json!("2999-01-01T00:00:00Z")),
        ("indicator_types", json!(["benign"])),
        ("labels", json!(["benign"])),
    ] {
        objects.push(indicator("[domain-name:value = 'context.example']"));
        objects.last_mut().unwrap()[field] = value;
    }
    let observed = json!({"type": "domain-name", "id": "domain-name--1", "value": "context.example"});
    let bundle = [objects.clone(), vec![observed]].concat();
    for tool in [list(&json!({"objects": bundle})).await, taxii(&objects, "").await] {
        for (kind, value, is_covered) in QUESTIONS {
            let found = ask(&tool, kind, value).await;
            assert_eq!(
                (found.verdict == Verdict::Malicious, found.complete.unwrap()),
                (*is_covered, true),
                "{found:?}"
            );
        }
    }
}

#[tokio::test]
async fn taxii_says_how_sure_it_is() {
    let mut objects = ["[ipv4-addr:value = '192.0.2.1']", "[url:value LIKE '%/gate.php']"].map(indicator);
    objects[0]["indicator_types"] = json!(["anonymization"]);
    let tool = taxii(&objects, "").await;
    assert_eq!(ask(&tool, "ip", "192.0.2.1").await.verdict, Verdict::Suspicious);
    let missed = ask(&tool, "url", "http://a.example/gate.php").await;
    assert!(
        !missed.complete.unwrap()
            && missed.answers.unwrap()[0]
                .message
                .as_ref()
                .unwrap()
                .contains("LIKE")
    );
    let tool = taxii(&objects, ", accept_unread = true").await;
    assert!(
        ask(&tool, "url", "http://a.example/gate.php")
            .await
            .complete
            .unwrap()
    );
}

/// How MISP compares a value of a search: without case, and with wildcards if `%` stands at an end.
fn is_like(stored: &str, searched: &str) -> bool {
    let (stored, searched) = (stored.to_lowercase(), searched.to_lowercase());
    let mut pieces = searched.split('%');
    let rest = pieces.next().and_then(|first| stored.strip_prefix(first));
    let rest = pieces.fold(rest, |rest, piece| Some(rest?.split_once(piece)?.1));
    stored == searched || (searched.ends_with('%') && rest.is_some())
}

#[tokio::test]
async fn misp_finds_what_a_list_finds() {
    let attributes = [
        ("ip-dst|port", "198.51.100.66|443"),
        ("ip-src", "192.0.2.64/26"),
        ("ip-src", "2001:db8:1::/48"),
        ("domain|ip", "evil.example|203.0.113.5"),
        ("hostname", "xn--bcher-kva.example"),
        ("email-src", "eve@mail.example"),
        ("url", "http://site.example/kit/login"),
        ("url", "whole.example/"),
        ("filename|sha256", &format!("x|{HASH}")),
        ("domain", "context.example"),
    ]
    .map(|(kind, value)| {
        json!({"type": kind, "value": value, "to_ids": value != "context.example", "event_id": "1", "timestamp": "1"})
    });
    let list = list(&json!({"Attribute": attributes})).await;
    let page = |attributes: Value| ok(json!({"response": {"Attribute": attributes}}));
    let misp = |mock: &Mock| integration("misp", &mock.url, "secret_files = {api_key = 'secret'}");
    for (kind, value, is_covered) in QUESTIONS {
        // The first call shows the search, and the second gets its result.
        let empty = Mock::start(&[page(json!([]))]).await;
        ask(&misp(&empty), kind, value).await;
        let search: Value = serde_json::from_str(empty.requests()[0].lines().last().unwrap()).unwrap();
        let is_found = |attribute: &&Value| {
            let searched = search["value"]["OR"].as_array().unwrap();
            let mut parts = attribute["value"].as_str().unwrap().split('|');
            parts.any(|part| {
                searched
                    .iter()
                    .any(|searched| is_like(part, searched.as_str().unwrap()))
            })
        };
        let found = attributes.iter().filter(is_found).cloned().collect();
        let full = Mock::start(&[page(found), page(json!([]))]).await;
        for tool in [&list, &misp(&full)] {
            let found = ask(tool, kind, value).await;
            let expected = if *is_covered {
                Verdict::Malicious
            } else {
                Verdict::Unknown
            };
            assert_eq!(
                (found.verdict, found.complete.unwrap()),
                (expected, true),
                "{found:?} {search}"
            );
        }
    }
}

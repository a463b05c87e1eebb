//! The library against servers with as many items, and as long ids, as real ones have.

use std::collections::BTreeMap;

use serde_json::{Map, Value, json};

use crate::{Call, Context, Input, Next, Request, Response, library};

const COPIES: usize = 5_000;
const COLLECTION: &str = "4c1e8f52-73ab-4d09-b6e4-0f9a2d57c381";

/// Calls an action. `answer` gets each request with its JSON body.
fn call(kind: &str, action: &str, with: &Value, mut answer: impl FnMut(&Request, &Value) -> Value) -> Value {
    let integration = library::find(kind).unwrap();
    let context = Context {
        api_urls: [].into(),
        url: "https://api.example".to_owned(),
        settings: Map::from_iter((kind == "taxii").then(|| ("collection".to_owned(), COLLECTION.into()))),
        secrets: BTreeMap::from_iter((kind == "misp").then(|| ("api_key".to_owned(), "a".repeat(40)))),
        key: "019b76da-a800-7c31-9f4e-52d08b6ae1c7/step/0".to_owned(),
        mapper: super::mapper(),
    };
    let mut call = Call::new(&integration, action, with, context).unwrap();
    let media = if kind == "taxii" {
        "application/taxii+json"
    } else {
        "application/json"
    };
    let mut input = Input::Resume;
    loop {
        input = match call.advance(input, 1_767_225_600_000).unwrap() {
            Next::Send(request) => {
                let body =
                    serde_json::from_slice(request.body.as_deref().unwrap_or_default()).unwrap_or_default();
                Input::Response(Response {
                    status: 200,
                    headers: vec![("content-type".to_owned(), media.to_owned())],
                    body: answer(&request, &body).to_string().into_bytes(),
                })
            }
            Next::Wait { .. } => Input::Resume,
            Next::Done(output) => return output,
        };
    }
}

fn mailbox(number: usize) -> String {
    format!("first{number}.lastname@corp.example")
}

/// Answers each request of a batch by the mailbox in its URL.
fn batch(body: &Value, mut answer: impl FnMut(&str, &Value) -> (u16, Value)) -> Value {
    let requests = body["requests"].as_array().unwrap();
    assert!((1..=20).contains(&requests.len()));
    let responses = requests.iter().rev().map(|request| {
        let name = request["url"].as_str().unwrap().split('/').nth(2).unwrap();
        let (status, body) = answer(&name.replace("%40", "@"), request);
        json!({"id": request["id"], "status": status, "body": body})
    });
    json!({"responses": Vec::from_iter(responses)})
}

#[test]
fn microsoft_365_finds_purges_and_restores_a_campaign_past_bad_mailboxes() {
    let (closed, busy, broken) = (mailbox(7), mailbox(30), mailbox(4_000));
    let with = json!({"sender": "it-support@helpdesk.evil.example", "within": "7d"});
    let found = call("microsoft-365", "mail.search", &with, |request, body| {
        if request.method == "GET" {
            let user = |number| json!({"userPrincipalName": mailbox(number), "mail": mailbox(number)});
            return json!({"value": Vec::from_iter((0..COPIES + 2).map(user))});
        }
        batch(body, |name, _| match name {
            _ if name == closed => (403, Value::Null),
            _ if name == busy => (429, Value::Null),
            _ => {
                let copy = json!({
                    "id": "A".repeat(68), "parentFolderId": format!("{name:F>120}"), "isRead": false,
                    "subject": "Action required: your password expires today", "receivedDateTime": "2025-12-31T10:00:00Z",
                    "from": {"emailAddress": {"address": "it-support@helpdesk.evil.example"}},
                });
                (200, json!({"value": [copy]}))
            }
        })
    });
    assert_eq!(found["messages"].as_array().unwrap().len(), COPIES);
    let unsearched =
        json!([{"mailbox": closed, "code": "denied"}, {"mailbox": busy, "code": "rate_limited"}]);
    assert_eq!(
        (&found["unsearched"], &found["truncated"]),
        (&unsearched, &json!(true))
    );

    let with = json!({"messages": found["messages"]});
    for (action, counter) in [("mail.purge", "purged"), ("mail.restore", "restored")] {
        let mut tries = BTreeMap::<String, u32>::new();
        let output = call("microsoft-365", action, &with, |_, body| {
            batch(body, |name, request| {
                let folder = match action {
                    "mail.purge" => "recoverableitemsdeletions".to_owned(),
                    _ => format!("{name:F>120}"),
                };
                assert_eq!(request["body"]["destinationId"], folder);
                let tried = tries.entry(name.to_owned()).or_default();
                *tried += 1;
                let is_throttled = name.contains("99.") && *tried == 1;
                (
                    if name == broken {
                        503
                    } else if is_throttled {
                        429
                    } else {
                        201
                    },
                    Value::Null,
                )
            })
        });
        let failed = json!([{"id": "A".repeat(68), "mailbox": broken, "code": "answer_lost"}]);
        assert_eq!(output, json!({counter: COPIES - 1, "failed": failed}));
        assert_eq!(tries.values().sum::<u32>() as usize, COPIES + COPIES / 100 + 4);
    }
}

#[test]
fn searches_of_a_siem_read_every_page_and_count_what_they_cannot_read() {
    for kind in ["elastic", "wazuh"] {
        let hit = |number: u64| {
            let (id, time) = (format!("{number:020}"), "2026-01-01T00:00:00Z");
            let source = match number {
                300 => json!({"kibana": "none"}),
                _ => {
                    json!({"id": id, "timestamp": time, "rule": {"level": 3}, "full_log": "x".repeat(2_000)})
                }
            };
            json!({"_id": id, "_source": source, "fields": {"@timestamp": [time]}})
        };
        for (total, limit, truncated) in [(1_000, 1_000, false), (1_001, 1_000, true), (400, 1_000, false)] {
            let with = json!({"class": "authentication", "class_uid": 3002, "since_ms": 1, "until_ms": 2, "limit": limit, "filter": []});
            let found = call(kind, "events.search", &with, |_, body| {
                let from = body["from"].as_u64().unwrap_or(0);
                let hits = Vec::from_iter((from..total.min(from + body["size"].as_u64().unwrap())).map(hit));
                json!({"timed_out": false, "_shards": {"failed": 0}, "hits": {"total": {"value": total}, "hits": hits}})
            });
            assert_eq!(
                found["events"].as_array().unwrap().len() as u64,
                total - 1,
                "{kind}"
            );
            assert_eq!(found["truncated"], truncated, "{kind} {total}");
            assert!(
                found["incomplete"].as_str().unwrap().starts_with("1 documents"),
                "{kind}"
            );
        }
    }
}

#[test]
fn dovecot_finds_purges_and_restores_a_campaign() {
    let answer = |rows: Value, tag: &Value| json!(["doveadmResponse", rows, tag]);
    let with = json!({"sender": "it-support@helpdesk.evil.example", "within": "7d"});
    let found = call("dovecot", "mail.search", &with, |_, body| {
        let commands = body.as_array().unwrap().iter();
        Value::from_iter(commands.map(|command| {
            let rows = match command[0] == "user" {
                true => json!({"userList": Vec::from_iter((0..COPIES).map(mailbox))}),
                false => json!([{
                    "user": command[2], "mailbox": "INBOX", "guid": "1767225000.M482913P20417.mail-1", "flags": "",
                    "date.received.unixtime": "1767225000", "hdr.from.address": with["sender"],
                    "hdr.subject.utf8": "Action required: your password expires today",
                }]),
            };
            answer(rows, &command[2])
        }))
    });
    assert_eq!(found["truncated"], false);

    let with = json!({"messages": found["messages"]});
    for (action, counter, place) in [
        ("mail.purge", "purged", "purged"),
        ("mail.restore", "restored", "visible"),
    ] {
        let output = call("dovecot", action, &with, |_, body| {
            let tags = body.as_array().unwrap().iter().map(|command| &command[2]);
            let rows = |tag: &Value| Value::from_iter((tag == place).then(|| json!({"mailbox": "INBOX"})));
            Value::from_iter(tags.map(|tag| answer(rows(tag), tag)))
        });
        assert_eq!(output, json!({counter: COPIES, "failed": []}));
    }
}

#[test]
fn splunk_returns_thousands_of_events_and_says_when_there_are_more() {
    for total in [COPIES, COPIES + 1] {
        let with = json!({"class": "authentication", "class_uid": 3002, "since_ms": 1, "until_ms": 2, "limit": COPIES, "filter": []});
        let found = call("splunk", "events.search", &with, |request, _| {
            let row = |number| json!({"ms": "1767225599500", "action": "failure", "user": mailbox(number), "src": "192.0.2.66"});
            let job = json!({"isDone": true, "isFailed": false, "isFinalized": false, "messages": [], "resultCount": total});
            match request.url.contains("/results") {
                true => json!({"results": Vec::from_iter((0..total).map(row))}),
                false => json!({"sid": "1767225600.48213", "entry": [{"content": job}]}),
            }
        });
        assert_eq!(found["events"].as_array().unwrap().len(), COPIES);
        assert_eq!(found["truncated"], total > COPIES);
    }
}

#[test]
fn lookups_reach_the_last_of_thousands_of_indicators() {
    let with = json!({"type": "ip", "value": "198.18.19.135", "hosts": ["198.18.19.135"]});
    let address = |number: usize| format!("198.18.{}.{}", number / 256, number % 256);
    let mut numbers = 0..COPIES;
    let found = call("taxii", "intel.lookup", &with, |_, _| {
        let indicator = |number| json!({"pattern": format!("[ipv4-addr:value = '{}']", address(number))});
        let objects = Vec::from_iter(numbers.by_ref().take(1_000).map(indicator));
        json!({"objects": objects, "more": !numbers.is_empty(), "next": COLLECTION})
    });
    assert_eq!(found["entries"].as_array().unwrap().len(), 1);

    // MISP answers with all networks that begin like the address.
    let mut numbers = 0..COPIES;
    let found = call("misp", "intel.lookup", &with, |_, _| {
        let attribute = |number| {
            let value = format!("{}/32", address(number));
            json!({"type": "ip-dst", "value": value, "to_ids": true, "event_id": "48213", "timestamp": "1767225600"})
        };
        json!({"response": {"Attribute": Vec::from_iter(numbers.by_ref().take(500).map(attribute))}})
    });
    assert_eq!(
        found["entries"][COPIES - 1]["indicator"]["value"],
        "198.18.19.135/32"
    );
}

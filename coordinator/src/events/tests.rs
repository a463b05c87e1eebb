use eventstore::{Filter, Head, Query, Record, Store};
use expr::eval::{Condition, HostAliases, Requirement};
use serde_json::json;

use super::{filter_of, remote};

const EVENTS: &[&str] = &[
    r#"{"status_id":1,"src_endpoint":{"ip":"192.0.2.1","port":22},"user":{"name":"root"}}"#,
    r#" { "status_id" : 1.0 , "src_endpoint" : { "ip" : "2001:db8::1", "port": 6e4 }, "us\u0065r": {"name": "r\u006fot"} } "#,
    r#"{"status_id":2,"device":{"hostname":"web-1"},"user":{"name":"a\"},\\"},"tags":["x",{"y":"]"}]}"#,
    r#"{"status_id":-3,"user.name":"root","user":{},"is_mfa":true,"message":"root"}"#,
    r#"{"message":"eve","user":{"name":"eve"},"device":null,"evidences":[{"ip":"192\u002e0.2.7"}],"src_endpoint":{"port":1024}}"#,
];

fn condition(source: &str) -> Result<Condition, String> {
    Condition::new(
        source,
        &json!({"ip": "2001:DB8:0::1"}),
        &json!({"admins": ["root", "eve"]}),
    )
}

#[test]
fn columns_never_change_the_result() {
    let many_fields: serde_json::Map<_, _> = (0..1_100).map(|n| (format!("f{n}"), json!(n))).collect();
    let large = json!({"message": "x".repeat(3_000) + "end", "unmapped": many_fields}).to_string();
    let folder = tempfile::tempdir().unwrap();
    let store = Store::open(folder.path()).unwrap();
    for (number, texts) in [(1, EVENTS), (2, &[large.as_str()])] {
        let events: Vec<_> = texts
            .iter()
            .map(|json| eventstore::Event {
                class: 1,
                time_ms: 1,
                json,
            })
            .collect();
        store
            .append(Record {
                number,
                at_ms: 1,
                previous_at_ms: 0,
                block: eventstore::encode_block("", &events),
            })
            .unwrap();
        store.write_all().unwrap();
    }
    for (source, matching) in [
        ("event.status_id == 1", 2),
        ("event.status_id != 1", 2),
        ("1 == event.status_id && event.src_endpoint.ip == inputs.ip", 1),
        ("event.status_id in [-3, 2.0]", 2),
        ("event.src_endpoint.port >= 1024", 2),
        ("event.src_endpoint.port < 1024", 1),
        ("1024 < event.src_endpoint.port", 1),
        ("event.user.name == 'root'", 2),
        ("event['user.name'] == 'root'", 1),
        ("event.user.name in config.admins", 3),
        ("event.user.name.contains('oo')", 2),
        ("'the root'.contains(event.user.name)", 2),
        ("event.user.name.matches('^ro')", 2),
        ("event.user.name == event.message", 1),
        ("event.device.hostname == 'WEB-1.'", 1),
        ("event.device.hostname.startsWith('WEB')", 1),
        ("event.is_mfa || event.status_id == 2", 2),
        ("!has(event.user.name)", 2),
        ("has(event.user.name) == true", 4),
        ("!has(event.nowhere)", 6),
        ("size(event.user) == 0", 1),
        ("'tags' in event", 1),
        ("event.tags.exists(tag, tag == 'x')", 1),
        ("event.message.endsWith('end')", 1),
        ("coalesce(event.evidences[0].ip) == '192.0.2.7'", 1),
        ("coalesce(event.evidences[0].ip) != '192.0.2.8'", 6),
        ("coalesce(event.evidences[0].ip, '::1') == '::1'", 5),
        ("coalesce(event.tags[1].y) in [']', '::1']", 1),
        ("event.src_endpoint.ip in ['::1', inputs.ip]", 1),
        ("event.src_endpoint.ip == '::1' || event.status_id == 2", 1),
        ("event.src_endpoint.ip + '0' == '192.0.2.10'", 1),
        ("event.unmapped.f1099 == 1099", 1),
    ] {
        let condition = condition(source).unwrap();
        let matches = |json: &str| condition.holds(&serde_json::from_str(json).unwrap()).unwrap();
        for filter in [Filter::All(Vec::new()), filter_of(condition.requirement())] {
            let query = Query {
                class: 1,
                since_ms: 0,
                head: Head::default(),
                hosts: None,
                filter,
                matches: &matches,
                limit: 10,
                bytes_max: usize::MAX,
                is_cancelled: &|| false,
            };
            assert_eq!(store.search(&query).unwrap().events.len(), matching, "{source}");
        }
    }
}

#[test]
fn a_mistake_in_the_condition_is_not_an_empty_result() {
    for source in [
        "event.a == inputs.address",
        "event.a in config.nobody",
        "event.user.name == root",
        "event.a ==",
    ] {
        assert!(condition(source).is_err(), "{source}");
    }
    assert!(condition("has(config.nobody) && event.a in config.nobody").is_ok());
    assert!(
        condition("event.a > 1")
            .unwrap()
            .holds(&json!({"a": "text"}))
            .is_err()
    );
}

#[test]
fn other_systems_get_only_comparisons_that_must_hold() {
    let source = "event.a == 1 && event.b.ip == inputs.ip && (event.c == 1 || event.d == 1) && event.e != 1 && event['f g'] == 1";
    assert_eq!(
        json!(remote::comparisons(condition(source).unwrap().requirement())),
        json!([{"field": "a", "values": [1]}, {"field": "b.ip", "values": ["2001:DB8:0::1", "2001:db8::1"]}])
    );
}

#[test]
fn a_search_finds_a_host_under_each_of_its_names() {
    assert_eq!(
        condition("event.device.hostname == event.src_endpoint.hostname")
            .unwrap()
            .host_names(),
        None
    );
    let mut condition = condition("event.device.hostname in ['mail', 'web-1']").unwrap();
    assert_eq!(Vec::from_iter(condition.host_names().unwrap()), ["mail", "web-1"]);
    let mut aliases = HostAliases::default();
    for (name, id) in [
        ("mail", "mail"),
        ("mail.corp.example", "mail"),
        ("web-1", "web-1"),
    ] {
        aliases.insert(name.into(), id);
    }
    aliases.allow_any_domain("web-1".into());
    condition.add_aliases(&aliases.into());
    let Requirement::Field(index) = condition.requirement() else {
        panic!("the condition reads one field");
    };
    for (name, is_found) in [
        ("mail.corp.example", true),
        ("web-1.lab.example", true),
        ("mail.lab.example", false),
    ] {
        let holds = condition.holds(&json!({"device": {"hostname": name}}));
        assert_eq!(
            (holds, index.may_hold(Some(&json!(name).to_string()))),
            (Ok(is_found), is_found),
            "{name}"
        );
    }
    assert_eq!(
        json!(remote::comparisons(condition.requirement())),
        json!([{"field": "device.hostname", "values": ["mail", "mail.corp.example", "web-1"]}])
    );
}

#[test]
fn nulls_are_not_stored() {
    let event = engine::events::read(r#"{"class_uid":2004,"user":{"name":null}}"#, None).expect("an event");
    assert_eq!(&*super::without_nulls(&event), r#"{"class_uid":2004,"user":{}}"#);
}

#[test]
fn comparisons_with_an_address_use_the_index() {
    for source in [
        "inputs.ip == event.src_endpoint.ip",
        "coalesce(event.evidences[0].src_endpoint.ip) == inputs.ip",
    ] {
        let condition = Condition::new(source, &json!({"ip": "192.0.2.1"}), &json!({})).unwrap();
        let Filter::All(parts) = filter_of(condition.requirement()) else {
            panic!("{source} has no parts");
        };
        assert!(
            matches!(&parts[0], Filter::HasText(texts) if texts == &["192.0.2.1"]),
            "{source}"
        );
    }
}

//! The built-in mappings, and the language by small mappings.

#[path = "../../../../library/embed/mod.rs"]
mod embedded_library;

use std::ops::ControlFlow;

use mapping::{LINE_EVENTS_MAX, Mapping, Received, library, records};
use serde_json::json;

fn built_in(name: &str) -> Mapping {
    Mapping::compile(library::text(name).unwrap()).unwrap_or_else(|problems| panic!("{problems}"))
}

#[test]
fn every_built_in_mapping_passes_its_examples_and_refuses_foreign_json() {
    let mut failures = Vec::new();
    for (name, text) in library::all() {
        let compiled =
            Mapping::compile(text).map_err(|problems| failures.push(format!("{name}: {problems}")));
        let Ok(mapping) = compiled else { continue };
        assert_eq!(mapping.name, *name);
        let results = mapping.test(&Ok);
        assert!(!results.is_empty(), "{name} has no examples");
        for result in results {
            assert!(result.origin.is_some(), "{name}: {} has no origin", result.name);
            failures.extend(
                result
                    .failure
                    .map(|why| format!("{name}: {}: {why}", result.name)),
            );
        }
        for foreign in ["{}", "7", "null", "[]", r#"{"text": "hello"}"#, r#"{"rule": "#] {
            assert!(
                mapping.apply(foreign, Received::default()).is_err(),
                "{name}: {foreign}"
            );
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

#[test]
fn an_oversized_alert_is_shortened_and_keeps_what_triggers_read() {
    let wazuh = built_in("wazuh");
    let deep = (0..40).fold(json!(1), |inner, _| json!({"a": inner}));
    let wide = (0..10_000).map(|number| (number.to_string(), "text")).collect();
    for data in [json!({"srcuser": "\u{1}ü".repeat(100_000)}), deep, wide] {
        let alert = json!({"rule": {"level": 12}, "agent": {"name": "web-1"}, "data": data});
        let event = &wazuh.apply(&alert.to_string(), Received::default()).unwrap()[0];
        assert!(event.to_string().len() < 64 << 10);
        assert_eq!(event["metadata"]["is_truncated"], true);
        assert_eq!(event["device"]["hostname"], "web-1");
    }
}

#[test]
fn a_folded_line_gives_a_bounded_number_of_events() {
    let line = "Jan  1 00:00:00 vm sshd[1]: message repeated 4000000000 times: [ Failed password for a from 192.0.2.1 port 1 ssh2]";
    assert_eq!(
        built_in("sshd").apply(line, Received::default()).unwrap().len(),
        LINE_EVENTS_MAX
    );
}

#[test]
fn a_bad_item_does_not_cost_the_others() {
    let text = "{mapping: m, each: record.all, rules: [{class: 2004, event: {count: '${int(item)}'}}]}";
    let mut mapped = Vec::new();
    let flow = Mapping::compile(text).unwrap().for_each(
        r#"{"all": ["1", "x", "3"]}"#,
        Received::default(),
        &mut |result| {
            mapped.push(result.is_ok());
            ControlFlow::Continue(())
        },
    );
    assert_eq!(
        (flow, mapped),
        (ControlFlow::Continue(()), vec![true, false, true])
    );
}

#[test]
fn mistakes_in_a_mapping_are_named() {
    for (rule, expected) in [
        (
            "{class: detection_findng, event: {}}",
            "did you mean `detection_finding`",
        ),
        ("{class: 2004}", "needs `event`"),
        ("{class: 2004, event: text}", "`event`"),
        ("{class: 2004, event: {a: '${recrod.a}'}}", "`record`"),
        (
            "{match: '(?P<user>.*)', class: 2004, event: {a: '${match.usr}'}}",
            "`user`",
        ),
        (
            "{inner: {surikata: record}, class: 2004, event: {}}",
            "`suricata`",
        ),
        ("{ignore: true, event: {}}", "cannot have both"),
        ("{let: {record: '1'}, class: 2004, event: {}}", "defined already"),
    ] {
        let problems =
            Mapping::compile(&format!("{{mapping: m, format: text, rules: [{rule}]}}")).expect_err(rule);
        assert!(problems.to_string().contains(expected), "{problems}");
    }
}

#[test]
fn a_failing_example_names_the_field() {
    let text =
        "{mapping: m, format: text, rules: [{class: 2004, event: {user: {name: '${record.message}'}}}],
      examples: [{name: e, input: root, events: [{user: {name: admin}}]}]}";
    let failure = Mapping::compile(text).unwrap().test(&Ok).remove(0).failure;
    assert_eq!(
        failure.unwrap(),
        r#"events[0].user.name is "root", expected "admin""#
    );
}

#[test]
fn a_followed_line_in_utf_16_is_refused_by_name() {
    let refused = built_in("sshd").apply("\0D\0e\0c\0 \0", Received::default());
    assert!(refused.unwrap_err().to_string().contains("UTF-16"));
}

#[test]
fn no_byte_in_a_string_costs_an_alert_or_its_neighbours() {
    let alert = |path: &[u8]| {
        [
            &br#"{"rule": {"level": 12}, "syscheck": {"path": ""#[..],
            path,
            b"\"}}",
        ]
        .concat()
    };
    let odd = [
        &b"men\xfc"[..],
        br"men\udcfc",
        b"a\tb\x01",
        br"\ud83d\ude00\\ud800",
    ]
    .map(alert);
    let repeated = br#"{"rule": {"level": 1, "level": 2}}"#.to_vec();
    let all = [&[repeated][..], &odd[..]].concat();
    let wazuh = built_in("wazuh");
    for body in [
        all.join(&b'\n'),
        [&b"[ "[..], &all.join(&b" , "[..]), b"]"].concat(),
    ] {
        let mut paths = Vec::new();
        records::read(&mut &body[..], wazuh.framing(), false, &mut |(_, record)| {
            let events = wazuh.apply(&record.unwrap(), Received::default());
            paths.push(
                events
                    .ok()
                    .map(|events| events[0]["evidences"][0]["file"]["path"].clone()),
            );
            ControlFlow::Continue(())
        });
        assert_eq!(
            json!(paths),
            json!([null, "men\u{fffd}", "men\u{fffd}", "a\tb\u{1}", "😀\\ud800"])
        );
    }
    let followed = String::from_utf8(odd[1].clone()).unwrap();
    assert!(wazuh.apply(&followed, Received::default()).is_ok());
}

#[test]
fn a_field_of_any_type_costs_no_alert() {
    for odd in [json!(7), json!(true), json!("x"), json!([[]]), json!({"a": 1})] {
        let data = json!({"srcip": odd, "srcuser": odd, "audit": {"execve": {"a0": odd}, "pid": odd}, "win": {"eventdata": {"hashes": odd}}});
        let elastic = json!({"kibana.alert.rule.threat": odd, "source.ip": odd, "process.hash.md5": odd});
        for (name, alert) in [
            ("wazuh", json!({"rule": {"level": 12}, "data": data})),
            (
                "falco",
                json!({"rule": "r", "priority": "Critical", "output_fields": {"fd.name": odd, "proc.pid": odd}}),
            ),
            (
                "osquery",
                json!({"name": "q", "action": "added", "columns": {"pid": odd, "sha256": odd, "host": odd}}),
            ),
            ("elastic", elastic),
        ] {
            let events = built_in(name).apply(&alert.to_string(), Received::default());
            let event = &events.unwrap_or_else(|error| panic!("{name}: {alert}: {error}"))[0];
            assert!(
                odd.is_array() || event["metadata"]["debug"].is_array(),
                "{name}: {event}"
            );
        }
    }
}

#[test]
fn a_unix_time_is_read_in_any_unit_or_named() {
    let text = "{mapping: m, rules: [{class: 2004, event: {time: '${record.at}'}}]}";
    let mapping = Mapping::compile(text).unwrap();
    let map = |at: &str| mapping.apply(&format!(r#"{{"at": {at}}}"#), Received::default());
    for (at, expected) in [
        ("1772442000", 1_772_442_000_000_i64),
        ("1772442000.251", 1_772_442_000_251),
        ("1772442000251", 1_772_442_000_251),
        (r#""1772442000251999""#, 1_772_442_000_251),
        ("1772442000251900000", 1_772_442_000_251),
        ("20260302090000", 0),
        ("-1", 0),
    ] {
        let event = &map(at).unwrap()[0];
        assert_eq!(event["time"], expected, "{at}");
        assert_eq!(event["metadata"]["debug"].is_array(), expected == 0, "{at}");
    }
}

#[test]
fn a_refusal_names_the_unmet_conditions() {
    for (when, expected) in [
        ("has(record.a) && has(record.b.c)", "it: it lacks `b.c`. `cordon"),
        ("has(record.b) && record.b > 1", "it: it lacks `b`. `cordon"),
        (
            "(has(record.b) || has(record.c)) && record.a == 'x && y'",
            "it lacks one of `b`, `c`, and `record.a == 'x && y'` is false",
        ),
        (
            "has(record.a) && has(record.b) || has(record.c)",
            "`has(record.a) && has(record.b) || has(record.c)` is false",
        ),
    ] {
        let text = format!("{{mapping: m, rules: [{{when: {when:?}, class: 2004, event: {{}}}}]}}");
        let refusal = Mapping::compile(&text)
            .unwrap()
            .apply(r#"{"a": "z"}"#, Received::default())
            .unwrap_err();
        assert!(refusal.to_string().contains(expected), "{refusal}");
    }
}

#[test]
fn unmapped_that_cannot_be_rendered_costs_no_alert() {
    let text = "{mapping: m, rules: [{class: 2004, event: {count: 1, unmapped: '${int(record.a)}'}}]}";
    let events = Mapping::compile(text)
        .unwrap()
        .apply(r#"{"a": "z"}"#, Received::default())
        .unwrap();
    assert_eq!(events[0]["count"], 1);
    assert!(
        events[0]["metadata"]["debug"][0]
            .as_str()
            .unwrap()
            .contains("`unmapped` is left out")
    );
}

use super::*;

/// The smallest value that a type reads.
fn least(schema: &Value) -> Value {
    match schema["type"].as_str() {
        _ if schema["enum"].is_array() => schema["enum"][0].clone(),
        Some("object") => {
            let names = schema["required"]
                .as_array()
                .into_iter()
                .flatten()
                .filter_map(Value::as_str);
            names
                .map(|name| (name, least(&schema["properties"][name])))
                .collect()
        }
        Some("array") => json!([]),
        Some("boolean") => json!(false),
        Some("integer") => json!(0),
        _ => json!("x"),
    }
}

/// The codes of the gaps of an output that is complete but for these fields.
fn codes(action: &str, fields: &Value, ending: Ending) -> String {
    let mut output = least(crate::find(action).unwrap().output_schema());
    output["complete"] = json!(true);
    output
        .as_object_mut()
        .unwrap()
        .extend(fields.as_object().unwrap().clone());
    let coverage = Coverage::of(action, &output, ending);
    assert_eq!(coverage.is_complete(), coverage.gaps.is_empty());
    Vec::from_iter(coverage.gaps.into_iter().map(|gap| gap.code)).join(" ")
}

#[test]
fn coverage_knows_every_field_that_names_a_gap() {
    for action in crate::all() {
        assert_eq!(
            codes(action.name, &json!({}), Ending::Done),
            "",
            "{}",
            action.name
        );
        assert_eq!(codes(action.name, &json!({}), Ending::Unfinished), NO_ANSWER);
        for (name, schema) in action.output_schema()["properties"].as_object().unwrap() {
            let value = match name.as_str() {
                "truncated" | "stopped" => json!(true),
                "complete" => json!(false),
                "incomplete" => json!("why"),
                "unseen" | "skipped_total" | "unsearched_count" => json!(1),
                "gaps" | "errors" | "skipped" | "unsearched" | "unanswered" | "kinds_not_searched" => {
                    json!([least(&schema["items"])])
                }
                _ => continue,
            };
            let found = codes(action.name, &json!({name: value}), Ending::Done);
            assert!(
                !["", "unreadable"].contains(&found.as_str()),
                "{}: {name}",
                action.name
            );
        }
    }
}

#[test]
fn coverage_tells_gaps_from_empty_places_and_long_lists() {
    let at = |code: &str| json!([{"path": "/a", "code": code}]);
    let long = |truncated: Option<bool>| json!({"sha256": "", "size_bytes": 1, "entries": 1, "truncated": truncated});
    let memory = |code: &str| json!({"matches": [], "scanned": 1, "whole_list": long(Some(false)), "skipped": [{"pid": 1, "name": "a", "code": code}]});
    for (action, fields, expected) in [
        ("scan.yara", json!({"skipped": at("too_large")}), "too_large"),
        ("scan.yara", json!({"scanned": 1, "skipped": at("not_found")}), ""),
        ("scan.yara", json!({"skipped": at("not_found")}), "not_found"),
        (
            "scan.yara",
            json!({"truncated": true, "processes": memory("gone")}),
            "",
        ),
        ("scan.yara", json!({"processes": memory("denied")}), "denied"),
        ("scan.yara", json!({"skipped": 7}), "unreadable"),
        ("file.collect", json!({"skipped": at("not_found")}), "not_found"),
        (
            "host.query",
            json!({"table": "files", "complete": false, "gaps": at("not_found")}),
            "",
        ),
        (
            "host.query",
            json!({"table": "logins", "gaps": at("not_found")}),
            "not_found",
        ),
        (
            "intel.lookup",
            json!({"answers": [{"provider": "a", "error": "unsupported"}, {"provider": "b", "error": "timeout"}]}),
            "unanswered",
        ),
        ("process.list", json!({"unseen": 0}), ""),
        (
            "file.find",
            json!({"truncated": true, "whole_list": long(Some(false))}),
            "",
        ),
        (
            "file.find",
            json!({"truncated": true, "whole_list": long(Some(true))}),
            TRUNCATED,
        ),
        (
            "file.find",
            json!({"truncated": true, "whole_list": long(None)}),
            TRUNCATED,
        ),
    ] {
        assert_eq!(
            codes(action, &fields, Ending::Done),
            expected,
            "{action} {fields}"
        );
    }
    assert_eq!(
        codes(
            "file.find",
            &json!({"visited": 1, "errors": at("not_found")}),
            Ending::Unfinished
        ),
        "not_found"
    );
}

#[test]
fn coverage_needs_an_output_only_from_actions_that_read() {
    assert!(!Coverage::of("scan.yara", &Value::Null, Ending::Done).is_complete());
    assert!(Coverage::of("host.isolate", &Value::Null, Ending::Done).is_complete());
}

#[test]
fn coverage_of_a_failure_without_output_blames_no_version() {
    let coverage = Coverage::of("host.query", &json!({}), Ending::Unfinished);
    assert_eq!(coverage, Coverage::unanswered());
}

#[test]
fn coverage_has_a_gap_for_a_rule_that_was_not_evaluated() {
    let fields = json!({"sigma": {"evaluated": 1, "not_evaluated": [{"rule": "A", "code": "no_log"}]}});
    assert_eq!(codes("host.scan", &fields, Ending::Done), "not_evaluated");
}

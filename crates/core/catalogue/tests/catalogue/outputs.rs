//! The types of outputs agree with their schemas.

use catalogue::intel::Verdict;
use catalogue::{Json, Output, http};
use serde_json::{Value, json};

#[test]
fn outputs_at_the_limits_of_their_schemas_are_written_as_they_were_read() {
    for action in catalogue::all() {
        for is_greatest in [false, true] {
            let json = extreme(action.output_schema(), is_greatest);
            let written = Output::read(action.name, &json).map(|output| output.to_json());
            assert_eq!(written, Ok(json), "{}", action.name);
        }
    }
}

/// A value with all fields and the highest numbers, or with the required fields and the lowest numbers.
fn extreme(schema: &Value, is_greatest: bool) -> Value {
    if let Some(options) = schema["enum"].as_array() {
        return options[if is_greatest { options.len() - 1 } else { 0 }].clone();
    }
    match schema["type"].as_str() {
        Some("object") => {
            let required = schema["required"].as_array().cloned().unwrap_or_default();
            let fields = schema["properties"].as_object().into_iter().flatten();
            fields
                .filter(|(name, _)| is_greatest || required.contains(&json!(name)))
                .map(|(name, field)| (name, extreme(field, is_greatest)))
                .collect()
        }
        Some("array") => json!([extreme(&schema["items"], is_greatest)]),
        Some("integer") if is_greatest => schema["maximum"].as_i64().unwrap_or(i64::MAX).into(),
        Some("integer") => schema["minimum"].as_i64().unwrap_or(i64::MIN).into(),
        Some("boolean") => is_greatest.into(),
        Some("string") => "text".into(),
        _ => Value::Null,
    }
}

#[test]
fn outputs_of_other_systems_and_newer_versions_are_read() {
    let response = http::Response::from_json(&json!({"status": 200.0, "text": null, "new": 1}));
    assert_eq!(
        response.map(|response| response.to_json()),
        Ok(json!({"status": 200}))
    );
}

#[test]
fn output_errors_name_the_field() {
    for (action, output, expected) in [
        (
            "host.destroy",
            json!({}),
            "the catalogue has no action `host.destroy`",
        ),
        ("file.hash", Value::Null, "expected a map"),
        ("file.hash", json!({"files": []}), "`errors` is missing"),
        (
            "file.hash",
            json!({"files": [], "errors": [{"path": "/a", "code": "io"}, {"path": 1}]}),
            "`errors[1].path`: expected text",
        ),
        (
            "http.call",
            json!({"status": 200.5}),
            "`status`: expected an int from 0 to 65535",
        ),
        (
            "incident.update",
            json!({"id": "INC-1", "status": "new"}),
            "`status`: expected one of `open`, `closed`",
        ),
    ] {
        assert_eq!(Output::read(action, &output).unwrap_err().to_string(), expected);
    }
}

#[test]
fn verdicts_sort_the_worst_last() {
    assert!(
        [
            Verdict::Unknown,
            Verdict::Benign,
            Verdict::Suspicious,
            Verdict::Malicious
        ]
        .is_sorted()
    );
}

//! CACAO documents as other tools write them: each is imported, and the playbook is run by `playbook test`.

use std::{fs, process::Command};

use cacao::Mode;
use serde_json::{Value, json};

fn id(kind: &str, number: u8) -> String {
    format!("{kind}--00000000-0000-4000-8000-{number:012}")
}

/// A document with these steps, numbered from 1. The first one follows the start.
fn document(variables: Value, steps: &[Value]) -> Value {
    let id_of = |number: u8| id(steps[usize::from(number) - 1]["type"].as_str().unwrap(), number);
    let mut workflow = json!({id("start", 0): {"type": "start", "on_completion": id_of(1)}});
    for (number, step) in (1..).zip(steps) {
        workflow[id_of(number)] = step.clone();
    }
    json!({
        "type": "playbook", "spec_version": "cacao-2.0", "id": id("playbook", 90), "name": "p",
        "created_by": id("identity", 91), "created": "2024-05-01T12:00:00.000Z", "modified": "2024-05-01T12:00:00.000Z",
        "playbook_variables": variables, "workflow_start": id("start", 0), "workflow": workflow,
        "agent_definitions": {id("group", 92): {"type": "group", "name": "soc"}},
    })
}

fn action(name: &str, next: &str) -> Value {
    json!({
        "type": "action", "name": name, "agent": id("group", 92), "on_completion": next,
        "commands": [{"type": "manual", "command": name}],
    })
}

fn import(document: &Value, mode: Mode) -> cacao::Imported {
    cacao::import(&document.to_string(), mode).unwrap_or_else(|violations| panic!("{violations}"))
}

/// Runs a playbook. People do the steps in `done`, which must begin in this order.
fn assert_runs(playbook: &str, inputs: Value, done: &[&str], skipped: &[&str]) {
    let mut case = json!({"inputs": inputs, "expect": {"run": "succeeded"}});
    for step in done {
        case["people"][step] = json!({"by": "ann", "fill": {"outcome": "done"}});
        case["expect"]["steps"][step] = json!("succeeded");
    }
    for step in skipped {
        case["expect"]["steps"][step] = json!("skipped");
    }
    if done.len() > 1 {
        case["expect"]["order"] = json!(done);
    }
    let folder = tempfile::tempdir().unwrap();
    let tests = json!({"playbook": "p", "cases": {"case": case}});
    fs::write(folder.path().join("p.yaml"), playbook).unwrap();
    fs::write(folder.path().join("p.test.yaml"), format!("{tests:#}")).unwrap();
    let mut cordon = Command::new(env!("CARGO_BIN_EXE_cordon"));
    let output = cordon
        .args(["playbook", "test", "p.yaml"])
        .current_dir(&folder)
        .output()
        .unwrap();
    let said = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    assert!(output.status.success(), "{said}\n{tests}\n{playbook}");
}

#[test]
fn a_case_matches_every_spelling_of_its_value() {
    for (kind, case, same, other) in [
        ("string", "Very high", "Very high", "high"),
        ("string", r"it's C:\", r"it's C:\", "it"),
        ("string", "${1}", "${1}", "1"),
        ("ipv4-addr", "192.0.2.1", "192.0.2.1", "192.0.2.10"),
        ("ipv6-addr", "2001:DB8:0::1", "2001:db8::1", "::1"),
        ("hexstring", "0x4D5A", "4d5a", "0x4d"),
        ("hexstring", "4d5a", "0X4D5A", "4d"),
    ] {
        let switch = json!({
            "type": "switch-condition", "switch": "__v__:value",
            "cases": {case: id("action", 2)}, "on_completion": id("end", 4),
        });
        let end = json!({"type": "end"});
        let steps = [switch, action("act", &id("end", 3)), end.clone(), end];
        let variables = json!({"__v__": {"type": kind, "value": other}});
        let playbook = import(&document(variables, &steps), Mode::Strict).mapped.text;
        assert_runs(&playbook, json!({"v": same}), &["act"], &[]);
        assert_runs(&playbook, json!({}), &[], &["act"]);
    }
}

#[test]
fn hex_variables_are_compared_by_their_digits() {
    let condition = "__a__:value = __b__:value AND __a__:value != '00' AND __b__:value IN ('00', '0xAB')";
    let steps = [
        json!({"type": "if-condition", "condition": condition, "on_true": id("action", 2)}),
        action("act", &id("end", 3)),
        json!({"type": "end"}),
    ];
    let variables = json!({"__a__": {"type": "hexstring"}, "__b__": {"type": "hash"}});
    let playbook = import(&document(variables, &steps), Mode::Lenient).mapped.text;
    for (a, b) in [("0xAB", "ab"), ("ab", "0xAB")] {
        assert_runs(&playbook, json!({"a": a, "b": b}), &["act"], &[]);
    }
    for (a, b) in [("ac", "ab"), ("0x00", "00"), ("ac", "ac")] {
        assert_runs(&playbook, json!({"a": a, "b": b}), &[], &["act"]);
    }
}

#[test]
fn a_strict_import_takes_external_false_an_unused_activity_and_a_byte_order_mark() {
    let mut step = action("act", &id("end", 2));
    step["step_variables"] = json!({"__v__": {"type": "string", "external": false}});
    let mut document = document(json!({}), &[step, json!({"type": "end"})]);
    document["playbook_activities"] = json!(["scan-system"]);
    let imported = cacao::import(&format!("\u{feff}{document}"), Mode::Strict).unwrap();
    let codes: Vec<_> = imported.warnings.iter().map(|warning| warning.code).collect();
    assert_eq!(codes, ["C0609"]);
}

#[test]
fn a_step_where_branches_join_runs_once_if_any_reaches_it() {
    let branch = |variable: &str, to| json!({"type": "if-condition", "condition": format!("__{variable}__:value = true"), "on_true": id("action", to)});
    let mut steps = [
        json!({"type": "parallel", "next_steps": [id("if-condition", 2), id("if-condition", 3)]}),
        branch("a", 4),
        branch("b", 6),
        action("look", &id("action", 5)),
        action("block", &id("action", 6)),
        action("close", &id("end", 7)),
        json!({"type": "end"}),
    ];
    let variables = json!({"__a__": {"type": "bool"}, "__b__": {"type": "bool"}});
    let joined = document(variables.clone(), &steps);
    assert!(
        cacao::check(&joined.to_string())
            .iter()
            .any(|violation| violation.code == "C0308")
    );
    let playbook = import(&joined, Mode::Lenient).mapped.text;
    let all = ["look", "block", "close"];
    for (a, b, skipped) in [
        (true, true, 0),
        (true, false, 0),
        (false, true, 2),
        (false, false, 3),
    ] {
        assert_runs(
            &playbook,
            json!({"a": a, "b": b}),
            &all[skipped..],
            &all[..skipped],
        );
    }

    steps[5] = action("close", &id("parallel", 1));
    let circle = cacao::import(&document(variables, &steps).to_string(), Mode::Lenient);
    assert_eq!(circle.unwrap_err().list[0].code, "C0310");
}

#[test]
fn unfinished_steps_become_questions() {
    let tool = id("tool", 93).replace("--", "-");
    let command =
        |command: Value| json!({"type": "action", "name": "Wipe", "agent": tool, "commands": [command]});
    let request = |line: &str| command(json!({"type": "http-api", "command": line}));
    for (step, expected, is_automatic) in [
        (
            json!({"type": "action", "name": "Wipe", "step_extensions": {"": "x"}}),
            "Wipe",
            false,
        ),
        (
            json!({"type": "action", "commands": [{"type": "bash", "command": "id"}]}),
            "By hand",
            false,
        ),
        (
            json!({"type": "if-condition", "name": "Bad?", "on_true": id("end", 3)}),
            "Bad?",
            false,
        ),
        (
            json!({"type": "switch-condition", "name": "Who?", "cases": {"A user": id("end", 3)}}),
            "Who?",
            false,
        ),
        (command(json!({"type": "bash", "command": ""})), "Wipe", false),
        (
            command(json!({"type": "openc2-http", "command": "GET /", "content_b64": "e30="})),
            "By hand",
            false,
        ),
        (
            command(json!({"type": "http-api", "command": "PUT /", "content": r#"{"a":1,"a":2}"#})),
            "By hand",
            false,
        ),
        (request("DELETE everything"), "DELETE everything", false),
        (request("GET status HTTP1.1"), "/status", true),
    ] {
        let first = action("first", &id(step["type"].as_str().unwrap(), 2));
        let mut document = document(json!({}), &[first, step, json!({"type": "end"})]);
        document["workflow_start"] = id("step", 0).into();
        document["agent_definitions"][&tool] = json!({"type": "net-address", "name": "tool", "port": "1"});
        let text = import(&document, Mode::Lenient).mapped.text;
        let mut code = text.lines().filter(|line| !line.trim_start().starts_with('#'));
        assert!(code.any(|line| line.contains(expected)), "{text}");
        assert_eq!(text.contains(" do: "), is_automatic, "{text}");
    }
}

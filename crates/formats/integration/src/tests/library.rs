//! Every integration of the library passes its examples, and survives a server that misbehaves.

use serde_json::{Value, json};

use super::passing;
use crate::example::{Example, Expected};
use crate::{Input, Integration, Next, Response, library};

#[test]
fn all_pass_their_examples_and_are_documented() {
    let page = include_str!("../../../../../docs/reference/integrations.md");
    assert!(library::names().is_sorted());
    for name in library::names() {
        let integration = passing(library::text(name).unwrap());
        assert_eq!(
            (integration.name.as_str(), integration.untested_actions()),
            (name, vec![])
        );
        assert_eq!(integration.rollback_warnings(), [""; 0]);
        let row = page
            .lines()
            .find(|line| line.starts_with(&format!("| `{name}` |")))
            .expect(name);
        assert!(integration.actions().all(|action| row.contains(action)), "{row}");
        let tried_against = integration.tried_against.unwrap();
        assert!(row.contains(tried_against.split(". ").next().unwrap()), "{row}");
    }
}

#[test]
fn none_hides_it_when_the_server_breaks_at_any_request() {
    let faults = [
        (200, "<html>Sign in to the proxy</html>"),
        (200, r#"{"value": [{"id": "#),
        (200, r#"{"error": {"message": "no"}}"#),
        (302, ""),
        (401, ""),
        (429, ""),
        (504, "<html>"),
    ];
    let mut wrong = Vec::new();
    for integration in library::names().filter_map(library::find) {
        for example in integration
            .examples
            .iter()
            .filter(|example| matches!(example.expected, Expected::Output(_)))
        {
            let needed = example.exchanges.len() - usize::from(integration.logout.is_some());
            for (good, (status, body)) in (0..needed).flat_map(|good| faults.map(|fault| (good, fault))) {
                let fault = Response {
                    status,
                    headers: Vec::new(),
                    body: body.into(),
                };
                if break_after(&integration, example, good, &fault)
                    .is_some_and(|output| !names_fault(&output))
                {
                    wrong.push(format!(
                        "{}, {}: {status} {body} after {good}",
                        integration.name, example.name
                    ));
                }
            }
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

/// A search that asks only some of those fields would answer "not found" for the others.
#[test]
fn searches_ask_every_field_in_which_their_mapping_finds_a_host_a_user_or_an_address() {
    const VALUE: &str = "192.0.2.66";
    let prefixes = [("item.", ""), ("record.", ""), ("win.", "data.win.eventdata.")];
    for (name, empty) in [
        ("elastic", json!({"kibana": {"alert": {"rule": {"name": "r"}}}})),
        ("wazuh", json!({"rule": {"level": 3}})),
    ] {
        let words =
            |text: &'static str| text.split(|c: char| !c.is_ascii_alphanumeric() && !"._".contains(c));
        let asked: Vec<_> =
            words(library::text(name).unwrap().split("\nexamples:").next().unwrap()).collect();
        let mut checked = 0;
        for word in words(mapping::library::text(name).unwrap()) {
            let field = prefixes
                .iter()
                .find_map(|(prefix, path)| Some(format!("{path}{}", word.strip_prefix(prefix)?)));
            let Some(field) = field else { continue };
            let mut record = empty.clone();
            let place = field.split('.').try_fold(&mut record, |parent, name| {
                (parent.is_null() || parent.is_object()).then(|| &mut parent[name])
            });
            let Some(place) = place else { continue };
            *place = VALUE.into();
            let events = mapping::library::apply(name, &record.to_string(), 0).unwrap_or_default();
            let places = [
                "/device/hostname",
                "/evidences/0/user/name",
                "/evidences/0/src_endpoint/ip",
            ];
            if events.iter().any(|event| {
                places
                    .iter()
                    .any(|place| event.pointer(place).is_some_and(|found| found == VALUE))
            }) {
                checked += 1;
                assert!(asked.contains(&field.as_str()), "{name} does not ask for {field}");
            }
        }
        assert!(checked >= 3, "{name}");
    }
}

/// Whether the output of a mail action has a gap with the code of a broken server.
fn names_fault(output: &Value) -> bool {
    let codes = [
        "answer_lost",
        "bad_answer",
        "rate_limited",
        "refused",
        "unauthorized",
        "unavailable",
    ];
    let lists = ["unsearched", "failed"]
        .into_iter()
        .filter_map(|list| output[list].as_array());
    lists
        .flatten()
        .any(|gap| codes.iter().any(|code| gap["code"] == *code))
}

/// Answers `good` requests as the example does, and all later ones with the fault. Returns the output, if there is one.
fn break_after(integration: &Integration, example: &Example, good: usize, fault: &Response) -> Option<Value> {
    let (mut call, mut now_ms) = example.start(integration, &super::mapper()).unwrap();
    let mut responses = example.exchanges[..good]
        .iter()
        .filter_map(|exchange| exchange.response.as_ref());
    let mut input = Input::Resume;
    loop {
        input = match call.advance(input, now_ms) {
            Ok(Next::Send(_)) => Input::Response(responses.next().unwrap_or(fault).clone()),
            Ok(Next::Wait { .. }) => {
                now_ms += 3_600_000;
                Input::Resume
            }
            Ok(Next::Done(output)) => return Some(output),
            Err(_) => return None,
        };
    }
}

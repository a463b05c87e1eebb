//! Every integration of the library passes its examples, and survives a server that misbehaves.

use super::passing;
use crate::example::{Example, Expected};
use crate::{Failure, Input, Integration, Next, Response, library};

#[test]
fn all_pass_their_examples_and_are_documented() {
    let page = include_str!("../../../../../docs/guides/integrations.md");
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
fn none_succeeds_when_the_server_breaks_at_any_request() {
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
                if break_after(&integration, example, good, &fault).is_none() {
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

/// Answers `good` requests as the example does, and all later ones with the fault.
fn break_after(
    integration: &Integration,
    example: &Example,
    good: usize,
    fault: &Response,
) -> Option<Failure> {
    let (mut call, mut now_ms) = example.start(integration).unwrap();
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
            Ok(Next::Done(_)) => return None,
            Err(failure) => return Some(failure),
        };
    }
}

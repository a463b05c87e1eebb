//! Tests of the format, the machine and the library.

mod calls;
mod custom;
mod library;
mod problems;
mod real_sizes;

use crate::{Integration, Mapper, compile};

fn mapper() -> Mapper {
    std::sync::Arc::new(mapping::library::apply)
}

/// Compiles a text, and asserts that it has examples and that they pass.
fn passing(text: &str) -> Integration {
    let integration = compile(text).unwrap_or_else(|problems| panic!("{problems}"));
    let results = integration.test(&mapper());
    let failed: Vec<_> = results.iter().filter(|result| result.failure.is_some()).collect();
    assert!(
        !results.is_empty() && failed.is_empty(),
        "{}: {failed:#?}",
        integration.name
    );
    integration
}

#[test]
fn the_integrations_in_the_manual_pass() {
    let blocks = include_str!("../../../../../docs/reference/integrations.md").split("```yaml\n");
    let whole = blocks.filter(|block| block.starts_with("integration:"));
    let texts = whole.map(|block| block.split("```").next().unwrap());
    // A program makes no requests, so it can have no examples.
    let (programs, others): (Vec<_>, Vec<_>) = texts.partition(|text| text.contains("    program:\n"));
    let programs = Vec::from_iter(programs.iter().map(|text| compile(text).unwrap().name));
    assert_eq!(programs, ["scanners"]);
    let names = Vec::from_iter(others.iter().map(|text| passing(text).name));
    assert_eq!(names, ["reputation", "edr", "sandbox", "tokens", "decoys"]);
}

#[test]
fn an_example_fails_at_its_first_difference() {
    let text = crate::library::text("abuseipdb").unwrap();
    passing(&format!("\u{feff}{}", text.replace('\n', "\r\n")));
    for (old, new, failure) in [
        ("score: 93", "score: 94", "`output.score` is 93, expected 94"),
        (
            "maxAgeInDays: 90",
            "maxAgeInDays: 9",
            "exchange 1: `request.query.maxAgeInDays` is \"90\"",
        ),
        (
            "retry_after: 2h",
            "retry_after: 1h",
            "`error.retry_after` is \"2h\"",
        ),
        (
            "error: unsupported",
            "error: denied",
            "expected the error `denied`",
        ),
        (
            "error: unsupported",
            "exchanges: *clean",
            "exchange 1 did not take place",
        ),
        (", exchanges: *clean", "", "no response for GET /api/v2/check"),
        ("type: domain", "type: host", "`with.type`"),
        ("? \"malicious\"", "? \"evil\"", "`output.verdict`"),
    ] {
        let results = compile(&text.replace(old, new)).unwrap().test(&mapper());
        let found = results.into_iter().find_map(|result| result.failure).expect(new);
        assert!(found.contains(failure), "{found}");
    }
}

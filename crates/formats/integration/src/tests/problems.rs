//! Mistakes in a file are found before it is published.

use crate::compile;

fn problems(action: &str) -> String {
    let text = format!("integration: t\nsummary: t\nsecrets: {{key: {{about: k}}}}\nactions:\n  {action}\n");
    compile(&text).expect_err(action).to_string()
}

#[test]
fn mistakes_in_a_step_are_named() {
    for (step, message) in [
        ("path: /a", "a step needs `method`"),
        ("method: GTE", "`method` cannot be `GTE`"),
        ("method: GET, heders: {}", "did you mean `headers`?"),
        (
            "method: GET, path: 'https://other.example/'",
            "a path must begin with `/`",
        ),
        ("method: GET, path: '${with.text}'", "a path must begin with `/`"),
        ("method: GET, path: '/a?b=1'", "write parameters under `query`"),
        ("method: GET, path: /a/%2E./b", "the segments `.` and `..`"),
        ("method: GET, path: '/${with.txet}'", "did you mean `text`?"),
        ("method: GET, path: '/{{ with.text }}'", "write `${with.text}`"),
        ("method: GET, query: {q: with.text}", "is literal text here"),
        (
            "method: GET, path: '/${response.status}'",
            "there is no `response`",
        ),
        ("method: GET, headers: {Host: other.example}", "cannot be set"),
        ("method: GET, accept: response.status == '404'", "never equal"),
        (
            "method: GET, accept: response.status",
            "a condition must be true or false",
        ),
        (
            "method: GET, pages: {while: true}",
            "how to ask for the next page",
        ),
        ("method: POST, poll: {until: true}", "would repeat a request"),
        ("method: POST, json: {}, form: {}", "exclude each other"),
        ("method: POST, json: {}, files: []", "exclude each other"),
        ("method: GET, file: x", "cannot carry files"),
        (
            "method: GET, answer: file, poll: {until: true}",
            "is sent only once",
        ),
        (
            "method: GET, foreach: {in: [1], as: secrets}",
            "is already in use",
        ),
        ("result: '${secrets.key}'", "there is no `secrets`"),
        ("result: '${steps.s}'", "has no field `s`"),
        (
            "fail: {code: x, message: '${secrets.key}'}",
            "there is no `secrets`",
        ),
    ] {
        let found = problems(&format!("notify: {{steps: {{s: {{{step}}}}}}}"));
        assert!(
            found.contains(message) && found.contains("--> line 5"),
            "{step}\n{found}"
        );
    }
}

#[test]
fn actions_and_outputs_follow_their_contracts() {
    assert!(problems("intel.lokup: {}").contains("did you mean `intel.lookup`?"));
    let found = problems("intel.lookup: {steps: {s: {method: GET}}, output: {verdikt: benign}}");
    assert!(
        found.contains("did you mean `verdict`?") && found.contains("needs `score`"),
        "{found}"
    );
}

#[test]
fn a_secret_in_the_text_is_refused_and_not_repeated() {
    let found = problems("notify: {steps: {s: {method: GET, headers: {Authorization: hunter2}}}}");
    assert!(
        found.contains("looks like a secret") && !found.contains("hunter2"),
        "{found}"
    );
}

#[test]
fn an_action_that_a_rollback_would_get_wrong_is_named() {
    let text = "integration: tool\nsummary: s\nactions:\n  account.disable:\n    \
                steps: {write: {method: POST, path: /a}}\n    output: {user: u, disabled: true}\n";
    let warnings = crate::compile(text).unwrap().rollback_warnings();
    assert!(
        matches!(&warnings[..], [inverse, field] if inverse.contains("account.enable") && field.contains("was_disabled")),
        "{warnings:?}"
    );
}

#[test]
fn calls_per_day_is_refused_for_other_actions_than_activity() {
    let found = problems("notify: {calls_per_day: 5, steps: {send: {method: POST, path: /}}}");
    assert!(found.contains("only `identity.activity` can have"), "{found}");
}

//! The declarations of custom actions.

use catalogue::Impact;
use serde_json::json;

use crate::{CustomActions, compile, library};

/// The example of the manual, with one change.
fn tokens(old: &str, new: &str) -> String {
    let page = include_str!("../../../../../docs/reference/integrations.md");
    let text = page[page.find("integration: tokens").unwrap()..]
        .split("```")
        .next()
        .unwrap();
    assert!(text.contains(old), "{old}");
    text.replacen(old, new, 1)
}

#[test]
fn write_without_an_inverse_destroys_unless_less_is_accepted_by_name() {
    for (request, counted) in [
        ("method: GET", Impact::Observe),
        ("method: GET, read_only: false", Impact::Destroy),
        ("method: delete, read_only: true", Impact::Destroy),
    ] {
        let text = format!(
            "{{integration: i, summary: s, actions: {{a.b: {{summary: s, impact: observe, steps: {{s: {{{request}}}}}}}}}}}"
        );
        let accepting = |accepted: &str| compile(&text).unwrap().custom_actions(|name| name == accepted)[0];
        let (other, own) = (accepting("a.c").action(), accepting("a.b").declaration());
        assert_eq!(
            (other.impact, own.impact),
            (counted, Impact::Observe),
            "{request}"
        );
        let is_raised = counted == Impact::Destroy;
        assert_eq!(other.device_in(&json!({"connection": "i"})).is_some(), is_raised);
        assert_eq!(own.in_words().contains("LESS THAN destroy"), is_raised);
    }
}

#[test]
fn declaration_that_would_mislead_is_refused() {
    for (old, new, problem) in [
        ("impact: contain", "impact: observe", "one of them only reads"),
        ("impact: contain", "impact: configure", "`impact`"),
        (
            "method: PATCH, json: {active: true}",
            "method: GET",
            "one of them only reads",
        ),
        (
            "inverse: token.restore",
            "inverse: token.revoke",
            "has an inverse itself",
        ),
        (
            "inverse: token.restore",
            "inverse: token.restor",
            "did you mean `token.restore`",
        ),
        (
            "parameters: *of_token",
            "parameters: {<<: *of_token, why: {type: string}}",
            "nothing gives its parameter `why`",
        ),
        (
            "acts_on: {account: [user, id]}",
            "",
            "does not say what it acts on",
        ),
        ("[user, id]", "[id, user]", "`id` must be a parameter"),
        ("token.revoke:", "host.isolate:", "is built in"),
        ("min: 1", "min: 1, default: 0", "the default does not fit"),
        ("min: 1", "min: one", "is not valid"),
        ("type: string", "type: strng", "did you mean `string`"),
        (
            "already_done: was_revoked",
            "already_done: revoked",
            "must name a bool",
        ),
    ] {
        let problems = compile(&tokens(old, new)).unwrap_err().to_string();
        assert!(problems.contains(problem), "{new}: {problems}");
    }
}

#[test]
fn inverse_takes_from_the_output_what_the_parameters_lack() {
    let inverse = CustomActions::default()
        .action("github.remove_deploy_key")
        .unwrap()
        .undone_by()
        .unwrap();
    let output = json!({"repository": "other", "title": "ci", "was_absent": false});
    assert_eq!(
        inverse.parameters_to_undo(&json!({"repository": "shop"}), &output),
        json!({"repository": "shop", "title": "ci"})
    );
}

#[test]
fn library_names_its_actions_after_their_files_and_lowers_only_these_impacts() {
    let mut lowered = Vec::new();
    for integration in library::names().filter_map(library::find) {
        for declared in &integration.declared {
            let action = CustomActions::default()
                .action(&declared.name)
                .expect(&declared.name);
            assert_eq!(action.check_parameters(&action.example()), [""; 0]);
        }
        assert!(
            integration
                .alerts
                .iter()
                .all(|source| mapping::library::text(&source.mapping).is_some())
        );
        lowered.extend(integration.understated().map(|(name, _)| name.to_owned()));
    }
    assert_eq!(lowered, ["aws.snapshot_volumes", "aws.key_activity"]);
}

#[test]
fn id_from_the_output_tells_two_measures_on_one_object_apart() {
    let text = tokens(
        "parameters: *of_token",
        "parameters: {<<: *of_token, rule: {type: int}}",
    )
    .replace("returns: {", "returns: {rule: {type: int}, ")
    .replace("output: {", "output: {rule: 5, ");
    let given = json!({"user": "deploy", "id": 7, "rule": 5});
    for action in compile(&text).unwrap().custom_actions(|_| false) {
        assert_eq!(action.declaration().subject_in(&given), "token.revoke deploy/7/5");
    }
}

#[test]
fn slash_in_a_parameter_gives_no_two_things_one_name() {
    let action = crate::CustomActions::default()
        .action("kubernetes.detach_pod")
        .unwrap()
        .custom()
        .unwrap();
    let names = [("a/b", "c"), ("a", "b/c"), ("a%2Fb", "c")]
        .map(|(namespace, pod)| action.object_in(&json!({"namespace": namespace, "pod": pod})));
    assert_eq!(names, ["a%2Fb/c", "a/b/c", "a%252Fb/c"]);
}

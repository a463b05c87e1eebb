//! The library compiles, binds and resolves.

use expr::eval::Shared;
use serde_json::json;

#[test]
fn every_playbook_of_the_library_compiles_and_guards_its_reads() {
    for (name, text) in playbook::library::all() {
        let compiled = playbook::compile(text).unwrap_or_else(|problems| panic!("{name}:\n{problems}"));
        assert_eq!(compiled.manifest.playbook, *name);
        // W0401: an action cannot be undone. W0405: `finally` reads a step that a failed run may not have reached.
        let mut warnings = compiled.warnings;
        warnings.retain(|warning| !["W0401", "W0405"].contains(&warning.code));
        assert!(
            warnings.is_empty(),
            "{name}:\n{}",
            playbook::Problems::new(warnings, text)
        );
    }
}

#[test]
fn ransomware_contain_becomes_a_plan() {
    let text = playbook::library::find("ransomware-contain").expect("it is in the library");
    let manifest = playbook::compile(text).expect("it compiles").manifest;
    let inputs = playbook::bind_inputs(&manifest, &json!({"hosts": ["b", "a", "b"]})).expect("inputs bind");
    assert_eq!(inputs["hosts"], json!(["b", "a"]));
    let agents = ["a", "b"].map(|id| playbook::Candidate {
        id: id.into(),
        agent: Shared::new(&json!({"id": id, "online": true, "labels": {}})),
        unconfirmed: None,
    });
    let mut agents = playbook::Candidates::new(agents);
    let targets = playbook::resolve_targets(&manifest, &inputs, &json!({}), &mut agents, &playbook::by_id)
        .expect("targets resolve");
    assert_eq!(
        Vec::from_iter(targets.sets["all"].iter().map(|at| agents.id(*at))),
        ["a", "b"]
    );
    let kill = manifest
        .step(manifest.step_number("kill").expect("a step"))
        .expect("a step");
    assert!(kill.when_per_task);
    assert_eq!(
        expr::eval::here_variables(kill.when.as_ref().expect("a when")),
        ["isolate", "processes"]
    );
}

#[test]
fn hashes_are_taken_in_either_case_and_kept_in_lower_case() {
    let text = playbook::library::find("ioc-sweep").expect("it is in the library");
    let manifest = playbook::compile(text).expect("it compiles").manifest;
    let (upper, lower) = ("AB".repeat(32), "ab".repeat(32));
    let given = json!({"hosts": ["a"], "sha256": [upper, lower]});
    let inputs = playbook::bind_inputs(&manifest, &given).expect("inputs bind");
    assert_eq!(inputs["sha256"], json!([lower]));
    let given = json!({"hosts": ["a"], "sha256": ["XY".repeat(32)]});
    assert!(playbook::bind_inputs(&manifest, &given).is_err());
}

#[test]
fn a_pattern_holds_the_whole_text() {
    let text = r#"
playbook: pattern
version: 1
inputs: {ticket: {type: string, pattern: "INC[0-9]+"}, when: {type: timestamp, default: "2026-01-01T00:00:00Z"}}
steps: {a: {decide: [{else: {x: "${inputs.ticket}"}}]}}
"#;
    let manifest = playbook::compile(text).expect("it compiles").manifest;
    assert!(playbook::bind_inputs(&manifest, &json!({"ticket": "INC42"})).is_ok());
    for bad in ["xINC42", "INC42x", "", "INC"] {
        let problems = playbook::bind_inputs(&manifest, &json!({"ticket": bad})).expect_err(bad);
        assert!(problems.to_string().contains("does not match"), "{problems}");
    }
    let broken = text.replace("[0-9]+", "[0-9");
    assert!(
        playbook::compile(&broken)
            .expect_err("no pattern")
            .to_string()
            .contains("E0111")
    );
}

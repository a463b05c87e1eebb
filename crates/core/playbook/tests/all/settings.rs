//! What a playbook declares for `cordon playbook arm`, and optional fields of forms.

use playbook::manifest::Kind;
use playbook::{Compiled, Problems};
use serde_json::json;

fn compile(top: &str, step: &str) -> Result<Compiled, Problems> {
    playbook::compile(&format!(
        "playbook: p\nversion: 1\n{top}\nsteps:\n  a: {{{step}}}\n"
    ))
}

const STEP: &str = "decide: [{else: {x: 1}}]";

#[test]
fn settings_keep_their_order_and_need_level_5() {
    let top = "settings: {z: {type: hosts, description: d}, a: {type: logins, hosts: z, description: d}}";
    let compiled = compile(top, STEP).unwrap();
    assert!(compiled.manifest.needs_level_5());
    let names: Vec<_> = compiled
        .settings
        .unwrap()
        .into_iter()
        .map(|setting| setting.name)
        .collect();
    assert_eq!(names, ["z", "a"]);
}

#[test]
fn settings_with_a_mistake_are_refused() {
    for (fields, message) in [
        ("type: host", "`host` is not a type of setting"),
        ("type: switch", "this setting needs `kinds`"),
        ("type: switch, kinds: []", "at least one item"),
        ("type: networks, kinds: [dns]", "`kinds` does not apply"),
        (
            "type: logins, hosts: s",
            "`s` is not a setting of the type `hosts`",
        ),
    ] {
        let problems = compile(&format!("settings: {{s: {{description: d, {fields}}}}}"), STEP).unwrap_err();
        assert!(problems.to_string().contains(message), "{problems}");
    }
}

#[test]
fn constants_are_those_of_expressions_and_not_of_comments_or_texts() {
    let top = "# config.comment\nlet: {n: 'coalesce(config.named, 1)'}";
    let step =
        "when: has(config.asked), decide: [{else: {x: '${n}', y: config.php, z: '${config.net.dns}'}}]";
    let constants: Vec<_> = compile(top, step).unwrap().constants.into_iter().collect();
    assert_eq!(constants, ["asked", "named", "net"]);
}

#[test]
fn optional_field_tells_an_empty_list_from_no_answer() {
    let step = "ask: {roles: [a], expires: 1h, form: {hosts: {type: list<host>, default: null}}}";
    let manifest = compile("", step).unwrap().manifest;
    assert!(manifest.needs_level_5());
    let Kind::Ask { form, .. } = &manifest.steps[0].kind else {
        panic!("the step asks");
    };
    let bind = |given| playbook::bind_form(form, &json!({"hosts": null}), &given);
    assert_eq!(bind(json!({})).unwrap(), json!({"hosts": null}));
    assert_eq!(bind(json!({"hosts": []})).unwrap(), json!({"hosts": []}));
    assert!(bind(json!({"hosts": 1})).is_err());
}

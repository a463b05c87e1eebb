//! The parts of the language for playbooks that nobody watches.

fn compile(more: &str, step: &str) -> Result<playbook::Compiled, playbook::Problems> {
    playbook::compile(&format!(
        "playbook: p\nversion: 1\n{more}\nsteps: {{s: {{decide: [{{else: {{a: 1}}}}], {step}}}}}"
    ))
}

#[test]
fn only_new_parts_need_level_6() {
    for (more, step, is_new) in [
        ("triggers: [{webhook: hr}]", "delay: 1h", false),
        ("triggers: [{webhook: hr}]\nowner: 'slack:#it'", "", true),
        ("limits: {concurrency: {max: 1, on_conflict: queue}}", "", true),
        ("limits: {lock: {each: [a], on_conflict: queue}}", "", true),
        (
            "triggers: [{event: authentication, when: 'event.a == 1'}]",
            "",
            false,
        ),
        ("triggers: [{webhook: hr, when: 'event.a == 1'}]", "", true),
        ("triggers: [{change: run_ended}]", "", true),
        ("", "delay: '${1}h'", true),
        ("", "delay: {until: '2027-03-31'}", true),
    ] {
        let manifest = compile(more, step).unwrap().manifest;
        assert_eq!(manifest.needs_level_6(), is_new, "{more} {step}");
    }
}

#[test]
fn wrong_values_are_refused() {
    for (more, step, message) in [
        (
            "triggers: [{change: run_failed}]",
            "",
            "not a change that starts runs",
        ),
        ("owner: ann", "", "not a valid owner"),
        ("", "delay: {until: '2027-02-30'}", "neither a date"),
        ("", "delay: {until: '2027-03-31T17:00:00'}", "neither a date"),
        ("", "delay: {}", "needs `until`"),
        ("", "delay: '${inputs.days}d'", "days"),
    ] {
        let problems = compile(more, step).map(drop).unwrap_err().to_string();
        assert!(problems.contains(message), "{more} {step}: {problems}");
    }
}

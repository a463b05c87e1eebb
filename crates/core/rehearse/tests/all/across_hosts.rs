//! The parts of the language that read across hosts, in a playbook with its own tests.

#[test]
fn across_hosts_passes_its_cases() {
    let text = include_str!("across_hosts.yaml");
    let compiled = playbook::compile(text).unwrap_or_else(|problems| panic!("{problems}"));
    assert!(compiled.manifest.needs_level_4());
    let suite = rehearse::Suite::read(&compiled, text, include_str!("across_hosts.test.yaml"));
    let suite = suite.unwrap_or_else(|problems| panic!("{problems}"));
    let mut coverage = suite.coverage();
    for number in 0..suite.cases().count() {
        let report = suite.run(number, &mut coverage).expect("a case");
        if let Some(findings) = report.findings {
            panic!("{}:\n{findings}", report.name);
        }
    }
}

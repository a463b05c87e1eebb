//! What becomes of runs whose hosts, people and time do what they like: each playbook in `lives/` has its cases beside it.

#![allow(
    clippy::disallowed_methods,
    reason = "the test reads its playbooks; what it tests does not"
)]

use std::path::Path;

#[test]
fn runs_end_as_they_should() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/lives");
    let read = |path: &Path| std::fs::read_to_string(path).unwrap_or_else(|why| panic!("{path:?}: {why}"));
    let mut wrong = Vec::new();
    let mut tried = 0;
    for entry in std::fs::read_dir(&folder).unwrap() {
        let path = entry.unwrap().path();
        let Some(name) = path.to_str().unwrap().strip_suffix(".test.yaml") else {
            continue;
        };
        let text = read(Path::new(&format!("{name}.yaml")));
        let playbook = playbook::compile(&text).unwrap_or_else(|all| panic!("{name}: {all}"));
        let suite = rehearse::Suite::read(&playbook, &text, &read(&path))
            .unwrap_or_else(|all| panic!("{name}: {all}"));
        let mut coverage = suite.coverage();
        for number in 0..suite.cases().count() {
            tried += 1;
            let report = suite.run(number, &mut coverage).unwrap();
            if let Some(findings) = report.findings {
                wrong.push(format!("{name}: {}: {findings}", report.name));
            }
        }
    }
    assert!(tried > 0);
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

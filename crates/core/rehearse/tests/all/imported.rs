//! What imported CACAO documents do when they run.

/// Neither the run fails nor is a branch taken by accident: failures are followed, and it goes on.
#[test]
fn an_unanswered_question_decides_nothing() {
    check(
        include_str!("../../../../formats/cacao/tests/documents/valid/unanswered.json"),
        include_str!("../unanswered.test.yaml"),
    );
}

/// Whatever happens in a branch, something follows: what needs its success, or what handles its failure.
#[test]
fn a_failure_in_a_branch_ends_nothing_in_silence() {
    check(
        include_str!("../../../../formats/cacao/tests/documents/valid/handled.json"),
        include_str!("../handled.test.yaml"),
    );
}

fn check(document: &str, tests: &str) {
    let imported = cacao::import(document, cacao::Mode::Strict).unwrap();
    let text = imported.mapped.text;
    let compiled = playbook::compile(&text).unwrap();
    let suite = rehearse::Suite::read(&compiled, &text, tests).unwrap_or_else(|all| panic!("{all}"));
    let mut coverage = suite.coverage();
    for number in 0..suite.cases().count() {
        let report = suite.run(number, &mut coverage).unwrap();
        if let Some(problems) = report.findings {
            panic!("{}: {problems}\n{text}", report.name);
        }
    }
}

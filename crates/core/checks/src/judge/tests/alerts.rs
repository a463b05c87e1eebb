use super::*;
use crate::alerts::Raised;

#[test]
fn alert_is_raised_again_only_after_its_finding_was_gone() {
    let mut raised = Raised::default();
    let days = [
        with_root("a"),
        with_root("a"),
        Inventory::default(),
        with_root("a"),
        host(&[]),
        with_root("a"),
    ];
    let counts = days.map(|inventory| {
        raised.forget("h0", &raised.gone("h0", &inventory, &Baseline::default()));
        judge(&[], &[inventory], false)
            .findings
            .iter()
            .filter(|finding| raised.insert(finding, 1, |_| false))
            .count()
    });
    assert_eq!(counts, [1, 0, 0, 0, 0, 1]);
}

#[test]
fn alert_is_raised_again_once_when_the_earlier_one_is_outdated() {
    let (mut raised, findings) = (Raised::default(), judge(&[], &[with_root("a")], false).findings);
    let due = [1, 3, 4].map(|now_ms| raised.insert(&findings[0], now_ms, |at_ms| at_ms < 2));
    assert_eq!(due, [true, true, false]);
}

#[test]
fn alert_is_raised_again_when_a_changed_tree_returns() {
    let (mut raised, mut findings) = (Raised::default(), judge(&[], &[with_root("a")], false).findings);
    findings[0].r#match.check = TREE_CHECK.to_owned();
    let due = [&findings[..], &findings, &[], &findings].map(|findings| {
        raised.forget_trees_except("h0", findings);
        findings
            .iter()
            .any(|finding| raised.insert(finding, 1, |_| false))
    });
    assert_eq!(due, [true, false, false, true]);
}

#[test]
fn accepted_sign_that_returns_is_a_finding_until_it_is_accepted_again() {
    for since_baseline in [false, true] {
        let mut raised = Raised::default();
        let days = [
            (1, true),
            (1, false),
            (1, true),
            (1, true),
            (1, false),
            (1, true),
            (2, true),
        ];
        let seen = days.map(|(version, is_there)| {
            let inventory = if is_there { with_root("a") } else { host(&[]) };
            let mut baseline = baseline_of(&[with_root("a")], version);
            raised.withdraw_lapsed(&mut baseline);
            raised.forget("h0", &raised.gone("h0", &inventory, &baseline));
            let findings = judge_with(baseline, &[inventory], since_baseline).findings;
            let new = findings.iter().filter(|one| one.signals.contains(&Signal::New));
            let alerts = findings.iter().filter(|one| raised.insert(one, 1, |_| false));
            (new.count(), alerts.count())
        });
        assert_eq!(seen, [(0, 0), (0, 0), (1, 1), (1, 0), (0, 0), (1, 1), (0, 0)]);
    }
}

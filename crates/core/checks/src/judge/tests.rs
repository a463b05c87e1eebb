use std::sync::LazyLock;

use serde_json::Value;

use super::*;
use crate::alerts::Raised;
use crate::{Check, library, remedy};

static CHECKS: LazyLock<Vec<Check>> = LazyLock::new(library::all);

/// The inventory of a host with these rows, each for a check of the library.
fn host(rows: &[(&str, Value)]) -> Inventory {
    let describe = |(name, row): &(&str, Value)| {
        CHECKS
            .iter()
            .find(|check| check.name() == *name)
            .unwrap()
            .describe(row, crate::INSTALLERS.first())
    };
    let matches = Vec::from_iter(rows.iter().map(describe));
    Inventory {
        checks: CHECKS.iter().map(|check| check.name().to_owned()).collect(),
        packages: matches.iter().filter_map(|found| found.package.clone()).collect(),
        matches,
        ..Inventory::default()
    }
}

fn with_file(content: &str, package: &str) -> Inventory {
    host(&[(
        "other-startup-file",
        json!({"path": "/etc/a", "sha256": content, "provenance": "packaged", "package": package}),
    )])
}

fn with_root(name: &str) -> Inventory {
    host(&[(
        "second-root",
        json!({"kind": "user", "username": name, "path": "/etc/passwd", "line": 2}),
    )])
}

/// Judges the hosts `h0`, `h1` and so on.
fn judge(accepted: &[Inventory], now: &[Inventory], since_baseline: bool) -> Judged {
    let mut baseline = Baseline::default();
    for (at, inventory) in accepted.iter().enumerate() {
        baseline.accept(&format!("h{at}"), inventory);
    }
    let mut judge = Judge::new(
        Baseline::read(baseline.to_text().as_bytes()).unwrap(),
        since_baseline,
    );
    for inventory in now {
        judge.count("web", inventory);
    }
    for (at, inventory) in now.iter().enumerate() {
        let mut packed = Vec::new();
        inventory.write(&mut packed).unwrap();
        judge.judge(&format!("h{at}"), "web", Inventory::read(&packed).unwrap());
    }
    let judged = judge.finish(0);
    assert_eq!(
        catalogue::find("check.judge")
            .unwrap()
            .check_output(&judged.to_json()),
        [""; 0]
    );
    judged
}

fn lines(judged: &Judged) -> Vec<String> {
    let line = |one: &Finding| format!("{} {:?} {}/{}", one.host, one.signals, one.hosts, one.peers);
    judged.findings.iter().map(line).collect()
}

#[test]
fn rarity_finds_a_file_that_its_package_vouches_for() {
    let among_five = |odd| {
        lines(&judge(
            &[],
            &[vec![odd], vec![with_file("a", "p=1"); 5]].concat(),
            false,
        ))
    };
    assert_eq!(among_five(with_file("b", "p=1")), ["h0 [Rare] 1/6"]);
    assert_eq!(among_five(with_file("b", "forged=1")), ["h0 [Rare] 1/6"]);
    assert_eq!(among_five(with_file("b", "p=2")), [""; 0]);
}

#[test]
fn rarity_needs_peers_that_agree() {
    for contents in [&["a", "b", "c", "d", "e"][..], &["a", "a", "a", "b"]] {
        let fleet = Vec::from_iter(contents.iter().map(|content| with_file(content, "p=1")));
        assert_eq!(judge(&[], &fleet, false).verdict, Verdict::Clean);
    }
}

#[test]
fn change_is_excused_only_by_an_upgrade_which_is_named() {
    let after = |now| judge(&[with_file("a", "p=1")], &[now], true);
    assert_eq!(lines(&after(with_file("b", "p=1"))), ["h0 [New] 1/1"]);
    assert_eq!(lines(&after(with_file("b", "forged=1"))), ["h0 [New] 1/1"]);
    let upgraded = after(with_file("b", "p=2"));
    assert_eq!(
        (upgraded.verdict, upgraded.upgraded),
        (Verdict::Clean, vec!["p=2".to_owned()])
    );
}

#[test]
fn digests_of_a_package_are_compared_only_within_its_version() {
    let with = |name: &str, version: &str, sha256: &str| {
        host(&[(
            "rewritten-package",
            json!({"name": name, "version": version, "sha256": sha256}),
        )])
    };
    let stock = vec![with("p", "1", "a"); 5];
    let after = |odd| lines(&judge(&stock, &[vec![odd], stock.clone()].concat(), false));
    assert_eq!(after(with("p", "1", "b")), ["h0 [Rare, New] 1/6"]);
    assert_eq!(after(with("p", "2", "b")), [""; 0]);
    assert_eq!(after(with("q", "1", "b")), [""; 0]);
}

#[test]
fn upgrade_of_an_accepted_package_is_not_rare() {
    let fleet = [vec![with_file("b", "p=2")], vec![host(&[]); 5]].concat();
    assert_eq!(lines(&judge(&[with_file("a", "p=1")], &fleet, false)), [""; 0]);
}

#[test]
fn damaged_database_leaves_no_command_against_the_system() {
    let file = |path| {
        (
            "unowned-setuid",
            json!({"path": path, "provenance": "unowned", "sha256": "a".repeat(64)}),
        )
    };
    let mut matches = host(&[file("/usr/bin/sudo"), file("/tmp/sh")]).matches;
    matches.iter_mut().for_each(remedy::withhold_from_system);
    let seen = matches
        .iter()
        .map(|found| (found.remedies.len(), found.provenance.as_deref()));
    assert_eq!(Vec::from_iter(seen), [(0, Some("unknown")), (1, Some("unowned"))]);
}

#[test]
fn change_is_unknown_without_a_baseline() {
    let judged = judge(&[], &[with_file("a", "p=1")], true);
    assert_eq!(
        (judged.verdict, &*judged.gaps[0].code),
        (Verdict::Incomplete, "no_baseline")
    );
}

#[test]
fn baseline_hides_a_high_finding_only_on_request_and_only_on_its_host() {
    let fleet = [with_root("toor"), with_root("toor")];
    assert_eq!(
        lines(&judge(&fleet[..1], &fleet, false)),
        ["h0 [Accepted] 2/2", "h1 [] 2/2"]
    );
    assert_eq!(lines(&judge(&fleet[..1], &fleet, true)), ["h1 [] 2/2"]);
}

#[test]
fn baseline_is_replaced_host_by_host() {
    let (mut baseline, before) = (Baseline::default(), with_root("toor"));
    baseline.accept("a", &before);
    baseline.accept("b", &before);
    baseline.clear(["a"]);
    assert_eq!(
        ["a", "b"].map(|host| baseline.has(host, &before.matches[0].digest)),
        [false, true]
    );
}

#[test]
fn group_has_the_line_the_file_the_process_and_the_socket() {
    let process = json!({"exe": "/opt/x", "pid": 7, "start_ticks": 9});
    let inventory = host(&[
        ("other-listener", process.clone()),
        ("other-process", process),
        (
            "other-program",
            json!({"path": "/opt/x", "sha256": "a".repeat(64)}),
        ),
        ("other-program", json!({"path": "/opt/unrelated"})),
        (
            "cron-job",
            json!({"kind": "cron", "path": "/etc/crontab", "text": "x", "foreign_program": "/opt/x"}),
        ),
    ]);
    let findings = judge(&[], &[inventory], false).findings;
    assert_eq!(Vec::from_iter(grouped(&findings).map(<[Finding]>::len)), [4]);
    assert_eq!(findings[0].r#match.check, "cron-job");
    let actions = remedy::of_group(&findings)
        .into_iter()
        .map(|remedy| remedy.action.as_str());
    assert_eq!(
        Vec::from_iter(actions),
        ["service.disable", "file.quarantine", "process.kill"]
    );
}

#[test]
fn group_leaves_the_other_lines_of_a_crontab_alone() {
    let line =
        |line: u32| json!({"kind": "cron", "path": "/etc/crontab", "line": line, "text": line.to_string()});
    let inventory = host(&[
        ("cron-job", line(1)),
        ("starts-download", line(2)),
        (
            "other-package-change",
            json!({"path": "/etc/crontab", "package_name": "cron"}),
        ),
    ]);
    let findings = judge(&[host(&[])], &[inventory], false).findings;
    let texts = grouped(&findings).map(|group| {
        assert_eq!(crate::on_host::of_group(group), [""; 0]);
        Vec::from_iter(
            remedy::of_group(group)
                .into_iter()
                .filter_map(|one| one.text.as_deref()),
        )
    });
    assert_eq!(Vec::from_iter(texts), [["2"], ["1"]]);
}

#[test]
fn judge_turns_a_malformed_match_into_a_gap_of_its_host() {
    let mut liar = with_root("a");
    liar.matches[0].title = "x".repeat(9_999);
    let judged = judge(&[], &[liar, with_root("b")], false);
    assert_eq!(lines(&judged), ["h1 [] 1/2"]);
    assert_eq!(judged.gaps[0].host, "h0");
}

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
        raised.forget_gone("h0", &inventory);
        judge(&[], &[inventory], false)
            .findings
            .iter()
            .filter(|finding| raised.insert(finding))
            .count()
    });
    assert_eq!(counts, [1, 0, 0, 0, 0, 1]);
}

#[test]
fn other_systems_are_named_or_are_gaps() {
    let with_folders = |count: usize| Inventory {
        not_searched: (0..count).map(|at| format!("/{at}/overlay2")).collect(),
        ..Inventory::default()
    };
    let judged = judge(&[], &[0, 1, 2].map(with_folders), false);
    let named = judged
        .not_searched
        .iter()
        .map(|one| (one.place.as_str(), one.hosts));
    assert_eq!(Vec::from_iter(named), [("/0/overlay2", 2), ("/1/overlay2", 1)]);
    assert_eq!(judged.verdict, Verdict::Clean);

    let judged = judge(&[], &[with_folders(NOT_SEARCHED_MAX + 1)], false);
    assert_eq!((judged.verdict, judged.gaps_total), (Verdict::Incomplete, 1));
}

#[test]
fn remedies_disable_a_socket_before_its_service() {
    let rows = ["a.service", "a.socket"].map(|name| {
        (
            "unowned-service",
            json!({"kind": "systemd_unit", "path": format!("/etc/{name}"), "name": name, "per_user": false}),
        )
    });
    let judged = judge(&[], &[host(&rows)], false);
    let units = remedy::of_group(&judged.findings)
        .into_iter()
        .filter_map(|remedy| remedy.unit.as_deref());
    assert_eq!(Vec::from_iter(units), ["a.socket", "a.service"]);
}

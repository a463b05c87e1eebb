mod alerts;
mod removal;
mod restoration;

use std::sync::LazyLock;

use serde_json::Value;

use super::*;
use crate::{Check, remedy};

/// Checks of each class. The judge never sees their conditions.
static CHECKS: LazyLock<Vec<Check>> = LazyLock::new(|| {
    const LINE: &str = "identity: [path, text]";
    let all = [
        ("second-root", "high", "accounts", "remove: true"),
        ("unowned-setuid", "high", "files", "remove: true"),
        ("odd-file", "medium", "files", ""),
        (
            "starts-download",
            "high",
            "startup",
            &format!("remove: true, {LINE}"),
        ),
        (
            "injected-library",
            "medium",
            "processes",
            "identity: [foreign_libraries]",
        ),
        (
            "rewritten-package",
            "high",
            "packages",
            "only_if: [rare, new], identity: [name, sha256]",
        ),
        (
            "startup-line",
            "medium",
            "startup",
            &format!("inventory: true, remove: true, {LINE}"),
        ),
        (
            "unowned-service",
            "medium",
            "startup",
            "inventory: true, remove: true",
        ),
        (
            "other-program",
            "medium",
            "files",
            "inventory: true, only_if: [rare, new, related], remove: true",
        ),
        ("other-startup-file", "medium", "startup", "only_if: [rare, new]"),
        (
            "other-listener",
            "medium",
            "sockets",
            "only_if: [rare, new, related], remove: true",
        ),
        (
            "foreign-root-service",
            "medium",
            "processes",
            "inventory: true, only_if: [rare, new, related]",
        ),
        (
            "other-process",
            "medium",
            "processes",
            "only_if: [rare, new, related], remove: true",
        ),
    ];
    let check = |(name, severity, table, more): &(&str, &str, &str, &str)| {
        let column = if matches!(*table, "processes" | "sockets") {
            "exe"
        } else {
            "path"
        };
        let text = format!(
            "{{check: {name}, title: T, severity: {severity}, technique: T1036, why: W, table: {table},
              where: {column} == 'a', fires: {{{column}: a}}, passes: {{{column}: b}}, {more}}}"
        );
        Check::parse(&text).unwrap()
    };
    all.iter().map(check).collect()
});

/// The inventory of a host with these rows, each for a check.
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
        inventory_checks: (CHECKS.iter().filter(|check| check.lists_inventory()))
            .map(|check| check.name().to_owned())
            .collect(),
        applications: ["/opt/shop".to_owned()].into(),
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
    judge_with(baseline_of(accepted, 1), now, since_baseline)
}

fn baseline_of(accepted: &[Inventory], version: u64) -> Baseline {
    let mut baseline = Baseline::default();
    for (at, inventory) in accepted.iter().enumerate() {
        baseline.accept(&format!("h{at}"), inventory, version);
    }
    Baseline::read(baseline.to_text().as_bytes()).unwrap()
}

fn judge_with(baseline: Baseline, now: &[Inventory], since_baseline: bool) -> Judged {
    let mut judge = Judge::new(baseline, since_baseline);
    let about = |at: usize| Host {
        id: format!("h{at}"),
        build_folders: "/srv/builds".to_owned(),
        ..Host::default()
    };
    for (at, inventory) in now.iter().enumerate() {
        judge.count(&about(at), inventory);
    }
    for (at, inventory) in now.iter().enumerate() {
        let mut packed = Vec::new();
        inventory.write(&mut packed).unwrap();
        judge.judge(&about(at), Inventory::read(&packed).unwrap());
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

fn file(check: &'static str, path: &str, content: &str) -> (&'static str, Value) {
    (
        check,
        json!({"path": path, "sha256": content.repeat(64), "provenance": "unowned"}),
    )
}

/// A line of a file that starts `program`.
fn line(check: &'static str, kind: &str, path: &str, text: &str, program: &str) -> (&'static str, Value) {
    let (name, sha256) = (path.rsplit('/').next(), "a".repeat(64));
    let row = json!({
        "kind": kind, "path": path, "name": name, "line": text.len(), "text": text, "foreign_program": program,
        "sha256": sha256, "per_user": kind.starts_with("systemd").then_some(false),
    });
    (check, row)
}

/// The printed actions, in short.
fn advice(judged: &Judged) -> Vec<String> {
    let remedies = grouped(&judged.findings).flat_map(remedy::of_group);
    remedies.map(|one| remedy::words(one, str::to_owned)).collect()
}

fn ranking(judged: &Judged) -> Vec<String> {
    let hosts = judged.hosts.iter().flatten();
    hosts
        .map(|one| format!("{} {}", one.host, one.verdict.as_str()))
        .collect()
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
fn refresh_of_a_snap_is_an_upgrade_of_its_own_things_only() {
    let with_snap = |revision: &str, script: &str| {
        let process = json!({"exe": format!("/snap/lxd/{revision}/bin/python3"), "foreign_program": script});
        let unit = file(
            "other-startup-file",
            "/etc/systemd/system/snap.lxd.daemon.service",
            revision,
        );
        let (mut inventory, mut snaps) = (host(&[("other-process", process), unit]), crate::Snaps::default());
        snaps.add(&json!({"path": "/snap/lxd/current", "target": revision}));
        snaps.attribute(&mut inventory);
        inventory
    };
    let after = |now| judge(&[with_snap("1", "")], &[now], true);
    let refreshed = after(with_snap("2", ""));
    assert_eq!(
        (refreshed.verdict, refreshed.upgraded),
        (Verdict::Clean, vec!["snap:lxd=2".to_owned()])
    );
    assert_eq!(lines(&after(with_snap("2", "/opt/x.py"))), ["h0 [New] 1/1"]);
}

#[test]
fn doubtful_sign_is_high_and_removed_only_with_independent_evidence() {
    let check = Check::parse(include_str!("../../../../../library/checks/unowned-setuid.yaml")).unwrap();
    let (_, row) = file("", "/usr/lib/a/helper", "a");
    let with_sign = |others: &[(&str, Value)]| {
        let (mut inventory, full) = (host(others), check.describe(&row, None));
        inventory.matches.push(check.doubted(&row, &full).unwrap());
        inventory.if_confirmed.push(full);
        inventory
    };
    let outcome = |accepted: &[Inventory], now| {
        let judged = judge(accepted, &[now], false);
        let sign = judged
            .findings
            .iter()
            .find(|one| one.r#match.check == check.name());
        sign.map(|sign| (sign.severity, sign.r#match.remedies.len()))
    };
    let (alone, confirmed) = (Some((Severity::Medium, 0)), Some((Severity::High, 1)));
    let job = |program| [line("starts-download", "cron", "/etc/cron.d/a", "x", program)];
    assert_eq!(outcome(&[], with_sign(&[])), alone);
    assert_eq!(outcome(&[], with_sign(&job("/opt/other"))), alone);
    assert_eq!(outcome(&[], with_sign(&job("/usr/lib/a/helper"))), confirmed);
    assert_eq!(outcome(&[host(&[])], with_sign(&[])), confirmed);
    assert_eq!(outcome(&[with_sign(&[])], with_sign(&[])), None);
    assert_eq!(
        check.doubted(&file("", "/var/tmp/a", "a").1, &check.describe(&row, None)),
        None
    );
}

#[test]
fn only_limits_that_no_check_can_overcome_can_be_accepted() {
    let with_gaps = |codes: &[&str]| {
        let (mut judge, host) = (Judge::default(), Host::default());
        judge.count(&host, &Inventory::default());
        for code in codes {
            judge.add_gap("", "/a", code);
        }
        judge.judge(&host, Inventory::default());
        is_clean_within_limits(&judge.finish(0))
    };
    assert!(with_gaps(&["directory_service", "command_not_run"]));
    assert!(!with_gaps(&["not_on_a_disk", "denied"]));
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
    baseline.accept("a", &before, 1);
    baseline.accept("b", &before, 1);
    baseline.clear(["a"]);
    assert_eq!(
        ["a", "b"].map(|host| baseline.has(host, &before.matches[0].digest)),
        [false, true]
    );
}

#[test]
fn inventory_is_summarised_and_is_no_finding() {
    let unit = line(
        "unowned-service",
        "systemd_unit",
        "/etc/shop.service",
        "ExecStart=a",
        "/opt/shop/a",
    );
    let rows = [
        unit,
        file("other-program", "/opt/shop/a", "a"),
        file("other-program", "/usr/local/bin/b", "b"),
        ("foreign-root-service", json!({"exe": "/var/c"})),
    ];
    let judged = judge(&[], &[host(&rows), host(&rows)], false);
    assert_eq!(
        (judged.verdict, ranking(&judged)),
        (
            Verdict::Clean,
            vec!["h0 nothing_found".into(), "h1 nothing_found".into()]
        )
    );
    let summary = judged
        .inventory
        .iter()
        .flatten()
        .map(|one| (one.name.as_str(), one.items, one.hosts));
    assert_eq!(
        Vec::from_iter(summary),
        [
            ("/var/c (runs as root)", 1, 2),
            ("/opt/shop", 2, 2),
            ("/usr/local", 1, 2)
        ]
    );
}

#[test]
fn changes_of_a_host_are_one_entry_without_commands() {
    let mut rows =
        Vec::from_iter((0..300).map(|n| file("other-program", &format!("/var/www/a/2/{n}.php"), "a")));
    rows.push(line("startup-line", "cron", "/etc/crontab", "a", "/a"));
    let judged = judge(&[host(&[])], &[host(&rows)], false);
    assert_eq!(
        (grouped(&judged.findings).count(), advice(&judged)),
        (1, Vec::new())
    );
    let seen = judged
        .findings
        .iter()
        .map(|one| (one.r#match.place.as_str(), one.if_hostile.is_some()));
    assert_eq!(
        BTreeSet::from_iter(seen),
        [("/etc/crontab:1", true), ("/var/www/a/2", false)].into()
    );
    assert_eq!(ranking(&judged), ["h0 suspicious"]);
}

#[test]
fn deployment_is_no_finding_but_a_host_that_differs_from_it_is() {
    let with = |content| host(&[file("other-program", "/opt/shop/a", content)]);
    let after = |last| {
        judge(
            &vec![with("a"); 6],
            &[vec![with("b"); 5], vec![with(last)]].concat(),
            false,
        )
    };
    let deployed = after("b");
    assert_eq!(deployed.verdict, Verdict::Clean);
    assert_eq!(
        Vec::from_iter(
            deployed
                .inventory
                .iter()
                .flatten()
                .map(|one| (one.deployed, one.hosts))
        ),
        [(true, 6)]
    );
    assert_eq!(lines(&after("c")), ["h5 [Provenance, Rare, New] 1/6"]);
    assert_eq!(lines(&after("a")), ["h5 [Provenance, Rare] 1/6"]);
    // An intruder may well have reached both hosts of a pair.
    assert_eq!(
        judge(&vec![with("a"); 2], &vec![with("b"); 2], false).verdict,
        Verdict::Found
    );
}

#[test]
fn host_with_something_of_its_own_ranks_before_what_all_share() {
    let shared = file("odd-file", "/etc/a", "a");
    let mut fleet = vec![host(std::slice::from_ref(&shared)); 6];
    fleet[3] = host(&[shared.clone(), file("other-program", "/var/www/a.php", "a")]);
    fleet[4] = host(&[shared, file("unowned-setuid", "/tmp/a", "a")]);
    let judged = judge(&[], &fleet, false);
    assert_eq!(
        ranking(&judged)[..3],
        ["h4 compromised", "h3 suspicious", "h0 suspicious"]
    );
    let places = judged.findings.iter().map(|one| one.r#match.place.as_str());
    assert_eq!(
        Vec::from_iter(places)[..3],
        ["/tmp/a", "/var/www/a.php", "/etc/a"]
    );
}

#[test]
fn only_a_high_sign_counts_in_a_folder_for_builds() {
    let rows = [("other-program", "a"), ("odd-file", "b"), ("unowned-setuid", "c")];
    let rows = rows.map(|(check, name)| file(check, &format!("/srv/builds/7/{name}"), "a"));
    let judged = judge(&[host(&[])], &[host(&rows)], false);
    assert_eq!(
        Vec::from_iter(judged.findings.iter().map(|one| &one.r#match.place)),
        ["/srv/builds/7/c"]
    );
    assert_eq!(judged.build_folders.unwrap()[0].place, "/srv/builds");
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

    // The folder for builds is named too.
    let judged = judge(&[], &[with_folders(NOT_SEARCHED_MAX)], false);
    assert_eq!((judged.verdict, judged.gaps_total), (Verdict::Incomplete, 1));
}

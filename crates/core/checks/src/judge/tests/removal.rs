use super::*;

#[test]
fn removal_has_the_line_the_file_and_the_process() {
    let process = json!({"exe": "/usr/x", "pid": 7, "start_ticks": 9});
    let inventory = host(&[
        ("other-listener", process.clone()),
        ("other-process", process),
        file("other-program", "/usr/x", "a"),
        file("other-program", "/usr/unrelated", "a"),
        line("starts-download", "cron", "/etc/crontab", "x", "/usr/x"),
        line(
            "startup-line",
            "cron",
            "/etc/crontab",
            "the team's",
            "/usr/unrelated",
        ),
    ]);
    let judged = judge(&[], &[inventory], false);
    assert_eq!(
        Vec::from_iter(grouped(&judged.findings).map(<[Finding]>::len)),
        [4]
    );
    assert_eq!(
        advice(&judged),
        [
            "Take the line out of /etc/crontab",
            "Quarantine /usr/x",
            "End process 7"
        ]
    );
}

#[test]
fn removal_takes_a_reference_before_its_object_and_leaves_the_file_of_that_reference() {
    for (kind, path, text) in [
        ("pam", "/etc/pam.d/common-session", "session required x.so"),
        ("systemd_unit", "/etc/shop.service", "ExecStartPre=/usr/x.so"),
    ] {
        let reference = |check| line(check, kind, path, text, "/usr/x.so");
        let rows = [
            file("unowned-setuid", "/usr/x.so", "a"),
            reference("unowned-service"),
            reference("startup-line"),
        ];
        let expected = [
            format!("Take the line out of {path}"),
            "Quarantine /usr/x.so".to_owned(),
        ];
        assert_eq!(advice(&judge(&[], &[host(&rows)], false)), expected);
    }
}

#[test]
fn removal_does_not_spread_to_what_the_team_may_own() {
    let unit = |program| {
        line(
            "unowned-service",
            "systemd_unit",
            "/etc/shop.service",
            "ExecStart=a",
            program,
        )
    };
    for program in [
        "/opt/shop/serve",
        "/usr/local/bin/python3.13",
        "/usr/local/bin/exporter",
    ] {
        let sign = line("starts-download", "cron", "/etc/crontab", "x", program);
        let rows = [sign, unit(program), file("other-program", program, "a")];
        assert_eq!(
            advice(&judge(&[], &[host(&rows)], false)),
            ["Take the line out of /etc/crontab"],
            "{program}"
        );
    }
    let loader = json!({"pid": 7, "start_ticks": 9, "exe": "/usr/a", "foreign_libraries": ["/usr/x.so", "/usr/own.so"]});
    let rows = [
        line(
            "starts-download",
            "preload",
            "/etc/ld.so.preload",
            "/usr/x.so",
            "/usr/x.so",
        ),
        ("injected-library", loader),
        unit("/usr/a"),
        file("other-program", "/usr/a", "a"),
        file("other-program", "/usr/x.so", "a"),
        file("other-program", "/usr/own.so", "a"),
    ];
    let judged = judge(&[], &[host(&rows)], false);
    assert_eq!(
        advice(&judged),
        ["Take the line out of /etc/ld.so.preload", "Quarantine /usr/x.so"]
    );
    assert_eq!(
        judged
            .findings
            .iter()
            .filter(|one| one.if_hostile.is_some())
            .count(),
        3
    );
}

#[test]
fn sign_without_a_remedy_gets_none_from_the_inventory() {
    let rows = [
        file("odd-file", "/usr/a", "a"),
        file("other-program", "/usr/a", "a"),
    ];
    let mut inventory = host(&rows);
    let remedies = inventory.matches[1].remedies.clone();
    inventory
        .if_hostile
        .insert(inventory.matches[0].digest.clone(), remedies.clone());
    let judged = judge(&[host(&[])], &[inventory], false);
    assert_eq!((judged.findings.len(), advice(&judged)), (1, Vec::new()));
    assert_eq!(judged.findings[0].if_hostile, Some(remedies));
}

#[test]
fn remedies_disable_a_socket_before_its_service() {
    let unit = |check, name| line(check, "systemd_unit", &format!("/etc/{name}"), "ExecStart=a", "");
    let judged = judge(
        &[],
        &[host(&[
            unit("starts-download", "a.service"),
            unit("unowned-service", "a.socket"),
        ])],
        false,
    );
    assert_eq!(advice(&judged)[..2], ["Disable a.socket", "Disable a.service"]);
}

#[test]
fn doubtful_sign_is_removed_if_it_is_new_on_a_compromised_host_and_in_no_application() {
    let advised = |accepted: &[Inventory], path: &str, is_compromised: bool| {
        let (_, row) = file("odd-file", path, "a");
        let mut inventory = host(&[("odd-file", row.clone())]);
        let digest = inventory.matches[0].digest.clone();
        inventory
            .if_hostile
            .insert(digest, remedy::Row::read("files", &row).remedies());
        inventory
            .matches
            .extend(with_root("a").matches.into_iter().filter(|_| is_compromised));
        advice(&judge(accepted, &[inventory], false)).contains(&format!("Quarantine {path}"))
    };
    assert!(advised(&[host(&[])], "/usr/a", true));
    assert!(!advised(&[host(&[])], "/usr/a", false));
    assert!(!advised(&[], "/usr/a", true));
    assert!(!advised(&[host(&[])], "/opt/shop/a", true));
}

#[test]
fn file_that_loses_a_line_in_another_group_is_not_quarantined() {
    let rows = [
        line("starts-download", "cron", "/etc/cron.d/a", "@daily root a", ""),
        file("other-program", "/etc/cron.d/a", "a"),
    ];
    let mut findings = judge(&[], &[host(&rows[..1])], false).findings;
    findings.push(Finding {
        group: "other".to_owned(),
        r#match: host(&rows[1..]).matches.remove(0),
        ..findings[0].clone()
    });
    remedy::keep_edited_files(&mut findings);
    let counts = findings.iter().map(|one| one.r#match.remedies.len());
    assert_eq!(Vec::from_iter(counts), [1, 0]);
}

#[test]
fn removal_of_a_unit_begins_with_the_line_that_requires_it() {
    let path = "/etc/systemd/system/shop.service.d/a.conf";
    let (check, mut row) = line(
        "startup-line",
        "service_variable",
        path,
        "Requires=evil.service",
        "",
    );
    (row["name"], row["per_user"]) = ("shop.service".into(), false.into());
    let rows = [
        line(
            "starts-download",
            "systemd_unit",
            "/etc/evil.service",
            "ExecStart=a",
            "",
        ),
        (check, row),
    ];
    assert_eq!(
        advice(&judge(&[], &[host(&rows)], false))[..2],
        [
            format!("Take the line out of {path}"),
            "Disable evil.service".to_owned()
        ]
    );
}

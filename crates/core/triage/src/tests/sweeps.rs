//! One cause is one incident, and it hides no other.

use super::*;

const SCAN: [(&str, u8, &str); 3] = [
    ("nmap", 4, "T1595"),
    ("guessing", 4, "T1110"),
    ("exploit", 4, "T1190"),
];
const UPDATE: [(&str, u8, &str); 4] = [
    ("package", 3, ""),
    ("deleted", 3, "T1070"),
    ("binary", 4, "T1543"),
    ("ports", 3, ""),
];
const ATTACK: [(&str, &str); 3] = [("web shell", "T1505"), ("shell", "T1059"), ("dump", "T1003")];

/// Each minute the rules reach one more of 100 hosts, each rule a minute after the one before. An attack on `victim`
/// begins at `attack_minute`, with a step every ten minutes. Returns the highest priority that a sweep alone ever had.
fn sweep(
    site: &mut Site,
    rules: &[(&str, u8, &str)],
    source: &str,
    (victim, attack_minute): (&str, u64),
) -> String {
    let mut highest = "P4".to_owned();
    for minute in 0..130 {
        for (step, (rule, uid)) in (0..).zip(ATTACK) {
            if minute == attack_minute + 10 * step {
                site.send(2 * DAY + minute, rule, 4, victim, technique(uid));
            }
        }
        for (lag, (rule, severity, uid)) in (0..).zip(rules) {
            if let Some(host) = minute.checked_sub(lag).filter(|host| *host < 100) {
                site.send(
                    2 * DAY + minute,
                    rule,
                    *severity,
                    &format!("h{host}"),
                    from(source, uid),
                );
            }
        }
        for change in site.triage.take_changes() {
            if !change.assessment.title.contains(&format!("on {victim}")) {
                highest = highest.min(change.assessment.priority);
            }
        }
    }
    highest
}

#[test]
fn sweep_is_one_incident_below_p1_and_hides_no_attack() {
    for (rules, source) in [
        (&SCAN[..], "10.0.8.4"),
        (&SCAN[..], "203.0.113.9"),
        (&UPDATE[..], ""),
    ] {
        // Before the sweep is recognised, after it has passed, and before it arrives.
        for attack in [("h1", 0), ("h7", 20), ("h90", 20)] {
            let mut site = Site::settled();
            assert_ne!(sweep(&mut site, rules, source, attack), "P1");
            let titles = site.titles();
            assert_eq!(
                (titles.len(), &titles[0]),
                (2, &format!("dump on {}", attack.0)),
                "{titles:?}"
            );
            assert!(site.group_with("dump").count() < 20, "{source} {attack:?}");
        }
    }
}

#[test]
fn scan_has_its_source_in_the_title_and_a_critical_one_is_p1() {
    let mut site = Site::settled();
    sweep(
        &mut site,
        &[SCAN[0], ("shellshock", 5, "T1190")],
        "203.0.113.9",
        ("none", DAY),
    );
    let [scan] = &site.queue()[..] else {
        panic!("{:?}", site.queue())
    };
    assert_eq!(
        [&scan.title, &scan.category, &scan.priority],
        [
            "shellshock from 203.0.113.9 on h0 and 99 more",
            "reconnaissance",
            "P1"
        ]
    );
}

#[test]
fn scanner_that_returns_continues_its_open_incident() {
    let mut site = Site::settled();
    sweep(&mut site, &SCAN, "203.0.113.9", ("none", DAY));
    for (rule, severity, uid) in SCAN {
        site.send(3 * DAY, rule, severity, "h0", from("203.0.113.9", uid));
    }
    assert_eq!(Vec::from_iter(site.incidents().iter().map(Group::count)), [303]);
}

#[test]
fn sweep_from_a_compromised_host_stays_in_its_incident() {
    for uid in ["T1595", "T1021"] {
        let mut site = Site::settled();
        site.send(2 * DAY, "implant", 5, "db", json!({}));
        sweep(&mut site, &[("spreading", 4, uid)], "10.0.0.9", ("none", DAY));
        assert_eq!(
            Vec::from_iter(site.incidents().iter().map(Group::count)),
            [101],
            "{uid}"
        );
    }
}

#[test]
fn worm_during_an_update_is_an_incident_of_its_own() {
    let mut site = Site::settled();
    for minute in 0..100 {
        site.send(
            2 * DAY + minute,
            "binary",
            4,
            &format!("h{minute}"),
            technique("T1543"),
        );
        if minute >= 50 && minute % 5 == 0 {
            site.send(
                2 * DAY + minute,
                "worm",
                4,
                &format!("h{}", minute * 7 % 100),
                technique("T1570"),
            );
        }
    }
    assert_eq!(
        ["binary", "worm"].map(|rule| site.group_with(rule).count()),
        [100, 10]
    );
    assert_eq!(site.incidents().len(), 2);
}

/// The cluster knows an incident only by its changes.
#[test]
fn changes_give_the_incidents_that_a_sweep_has_regrouped() {
    let (mut site, mut known) = (
        Site::settled(),
        std::collections::BTreeMap::<GroupId, Group>::new(),
    );
    for host in 0..20 {
        for (rule, severity, uid) in SCAN.iter().chain(&UPDATE) {
            site.send(
                2 * DAY + host,
                rule,
                *severity,
                &format!("h{host}"),
                technique(uid),
            );
            for change in site.triage.take_changes() {
                let mut group = Group::default();
                for id in &change.continues {
                    group.put(known.remove(id).unwrap().rows);
                }
                group.put(change.group.rows);
                group.id = change.group.id;
                known.insert(group.id, group);
            }
            assert_eq!(Vec::from_iter(known.values().cloned()), site.incidents());
        }
    }
    assert!(!known.is_empty());
}

#[test]
fn ransomware_takes_in_what_else_happens_on_its_hosts() {
    for victim in ["h1", "h7"] {
        let mut site = Site::settled();
        sweep(&mut site, &[("ransom", 5, "T1486")], "", (victim, 20));
        assert_eq!(site.titles(), ["ransom on h0 and 99 more"]);
    }
}

/// A scan of 40 hosts, with one further alert from the scanner on each of the `victims`.
fn scan_with(title: &str, severity: u8, victims: std::ops::Range<u64>) -> Site {
    let mut site = Site::settled();
    for host in 0..40 {
        let further = victims.contains(&host).then_some((title, severity, "T1190"));
        for (rule, severity, uid) in SCAN.into_iter().chain(further) {
            site.send(
                2 * DAY + host,
                rule,
                severity,
                &format!("h{host}"),
                from("203.0.113.9", uid),
            );
        }
    }
    site
}

#[test]
fn scan_does_not_take_in_the_request_that_succeeded() {
    let title = "Web attack succeeded";
    // Before any rule is a sweep, before the source is a scanner, and after both.
    for victim in [1, 9, 30] {
        for severity in [2, 4] {
            let site = scan_with(title, severity, victim..victim + 1);
            let group = site.group_with(title);
            let found = group.assess();
            assert!(
                found.title.starts_with(&format!("{title} on h{victim}")),
                "{found:?}"
            );
            assert!(group.count() < 20, "{victim} {found:?}");
            assert!(found.score >= THRESHOLD_DEFAULT * 2 / 3, "{found:?}");
            assert!(severity < 4 || site.incidents().len() == 2, "{found:?}");
        }
    }
}

#[test]
fn scan_keeps_a_denied_success_and_one_on_every_host() {
    for (title, victims) in [
        ("Exploit successfully blocked", 30..31),
        ("Web attack succeeded", 0..40),
    ] {
        let site = scan_with(title, 4, victims);
        assert_eq!(site.incidents(), [site.group_with(title).clone()]);
    }
}

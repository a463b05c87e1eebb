//! The strongest evidence sets the rank and the title.

use super::*;

#[test]
fn weak_signs_never_outrank_a_critical_alert() {
    for severity in 1..=3 {
        let mut site = Site::settled();
        site.send(2 * DAY, "ransom", 5, "files", technique("T1486"));
        site.send(2 * DAY, "guessing", 4, "db", technique("T1110"));
        for number in 0..200 {
            let uid = ["T1059", "T1003", "T1070", "T1021", "T1048"][number % 5];
            site.send(2 * DAY, &format!("rule {number}"), severity, "db", technique(uid));
        }
        let queue = site.queue();
        assert_eq!(
            (queue[0].title.as_str(), queue[1].priority.as_str()),
            ("ransom on files", "P2")
        );
        assert_eq!(
            queue[1].score,
            queue[1].reasons.iter().map(|reason| reason.points).sum::<u32>()
        );
    }
}

#[test]
fn strong_rule_counts_as_rare_before_a_day_was_seen() {
    for mut site in [Site::new(), Site::settled()] {
        site.send(2 * DAY, "web shell", 4, "web", technique("T1505"));
        assert!(site.incidents().is_empty());
        site.send(2 * DAY + 5, "reverse shell", 4, "web", technique("T1059"));
        site.send(2 * DAY + 9, "new account", 3, "web", technique("T1136"));
        assert_eq!(site.incidents().len(), 1);
    }
}

#[test]
fn notices_count_as_one_rule() {
    let mut site = Site::settled();
    for number in 0..50 {
        site.send(2 * DAY, &format!("notice {number}"), 1, "new", json!({}));
    }
    assert_eq!(site.group_with("notice 0").assess().score, 9);
}

#[test]
fn state_of_a_host_is_no_attack_unless_it_has_a_tactic() {
    let mut site = Site::settled();
    for (kind, uid, is_attack) in [
        ("vulnerability", "", false),
        ("Compliance", "", false),
        ("health", "T1499", false),
        ("health", "T1486", true),
        ("compliance", "T1003", true),
    ] {
        let mut event = technique(uid);
        event["finding_info"]["types"] = json!([kind]);
        assert_eq!(
            site.send(2 * DAY, kind, 5, "web", event) != Placement::NoAttack,
            is_attack,
            "{kind} {uid}"
        );
    }
}

#[test]
fn slow_attack_is_one_incident_without_the_noise_between() {
    for gap in [70, 5 * 60, 2 * DAY] {
        let mut site = Site::settled();
        site.send(2 * DAY, "shell", 4, "web", technique("T1059"));
        site.send(2 * DAY + 65, "notice", 2, "web", json!({}));
        site.send(2 * DAY + gap + 61, "cron", 3, "web", technique("T1053"));
        site.send(2 * DAY + 2 * gap + 61, "dump", 4, "web", technique("T1003"));
        assert_eq!(
            Vec::from_iter(site.incidents().iter().map(Group::count)),
            [3],
            "{gap}"
        );
    }
}

#[test]
fn rule_that_became_frequent_is_no_step_of_a_slow_attack() {
    let mut site = Site::settled();
    for hour in 0..6 {
        site.send(2 * DAY + hour * 120, "chatty", 4, &format!("h{hour}"), json!({}));
    }
    site.send(4 * DAY, "dump", 4, "h0", technique("T1003"));
    assert_eq!(site.group_with("dump").count(), 1);
}

#[test]
fn finding_of_cordon_opens_an_incident_however_often_it_returns() {
    let mut site = Site::settled();
    for day in 2..8 {
        site.triage.set_incidents([].into_iter());
        site.send(
            day * DAY,
            "implant",
            4,
            "web",
            json!({"metadata": {"product": {"name": PRODUCT}}}),
        );
        assert_eq!(site.titles(), ["implant on web"]);
    }
}

#[test]
fn title_names_the_break_in_and_not_the_attempts() {
    let mut site = Site::settled();
    site.send(2 * DAY, "many errors", 4, "web", technique("T1595"));
    site.send(2 * DAY, "odd URL", 2, "web", technique("T1055"));
    site.send(2 * DAY + 30, "sudo to root", 1, "web", technique("T1548"));
    let [incident] = &site.queue()[..] else {
        panic!("{:?}", site.queue())
    };
    assert_eq!(incident.title, "sudo to root on web, after reconnaissance");
    assert_eq!(incident.category, "privilege_escalation");
}

#[test]
fn title_names_the_target_of_a_source_inside() {
    let (mut site, mut event) = (Site::settled(), from("10.1.0.1", "T1210"));
    event["dst_endpoint"]["ip"] = json!("10.1.0.2");
    site.send(2 * DAY, "exploit", 5, "", event);
    assert_eq!(site.titles(), ["exploit from 10.1.0.1 to 10.1.0.2"]);
}

#[test]
fn category_of_a_network_scan_is_reconnaissance() {
    for (title, uid, category) in [
        ("sshd: insecure connection (scan)", "T1021", "reconnaissance"),
        ("Port scan", "", "reconnaissance"),
        ("A scan found a trojan", "", "other"),
        ("Remote login", "T1021", "lateral_movement"),
    ] {
        let mut site = Site::new();
        site.send(0, title, 4, "web", technique(uid));
        assert_eq!(site.group_with(title).assess().category, category, "{title}");
    }
}

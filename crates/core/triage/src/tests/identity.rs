//! What counts as the same host, the same account and the same alert.

use super::*;

fn are_joined(one: (&str, Value), other: (&str, Value)) -> bool {
    let mut site = Site::settled();
    site.send(2 * DAY, "one", 4, one.0, one.1);
    site.send(2 * DAY, "other", 4, other.0, other.1);
    site.group_with("one").count() == 2
}

#[test]
fn hosts_with_one_short_name_are_one_unless_their_domains_differ() {
    for (one, other, is_one) in [
        ("app", "APP.a.example", true),
        ("app.a.example.", "app", true),
        ("app.localdomain", "app.a.example", true),
        ("app.a.example", "app.b.example", false),
        ("db", "db.other.example", false),
    ] {
        assert_eq!(
            are_joined((one, json!({})), (other, json!({}))),
            is_one,
            "{one} {other}"
        );
    }
}

#[test]
fn short_name_of_two_hosts_joins_neither() {
    let mut site = Site::settled();
    for host in ["app.a.example", "app.b.example", "app"] {
        site.send(2 * DAY, host, 4, host, json!({}));
    }
    assert_eq!(site.group_with("app").count(), 1);
}

#[test]
fn host_is_one_under_the_address_that_an_earlier_alert_gave() {
    let mut site = Site::settled();
    site.send(
        DAY,
        "login",
        1,
        "app.a.example",
        json!({"device": {"network_interfaces": [{"ip": "10.1.0.7"}]}}),
    );
    site.send(2 * DAY, "shell", 4, "app", json!({}));
    site.send(
        2 * DAY,
        "beacon",
        4,
        "",
        json!({"src_endpoint": {"ip": "10.1.0.7"}}),
    );
    let group = site.group_with("shell");
    assert_eq!(group.count(), 2);
    assert!(
        !group
            .assess()
            .reasons
            .iter()
            .any(|reason| reason.text.contains("2 hosts"))
    );
}

#[test]
fn address_of_a_nat_joins_only_grave_alerts_near_in_time() {
    let mut site = Site::settled();
    let mut send = |minute: u64, rule: &str, severity, number: u64| {
        let mut event = peer(&format!("203.0.113.{number}"));
        event["src_endpoint"]["ip"] = json!("10.9.0.1");
        site.send(2 * DAY + minute, rule, severity, "", event);
    };
    (0..100).for_each(|number| send(number * 10, &format!("noise {}", number % 2), 2, number));
    send(1_000, "rare", 3, 200);
    send(1_001, "download", 4, 201);
    send(1_002, "beacon", 4, 202);
    send(1_000 + DAY, "upload", 4, 203);
    assert_eq!(
        ["rare", "download", "upload"].map(|rule| site.group_with(rule).count()),
        [1, 2, 1]
    );
}

#[test]
fn built_in_accounts_and_common_programs_join_nothing() {
    let user = |user: Value| json!({"user": user});
    let program = |path: &str| json!({"process": {"file": {"path": path, "hashes": [{"value": "ab12"}]}}});
    for (event, joins) in [
        (user(json!({"name": "NT-AUTORITÄT\\Netzwerkdienst"})), false),
        (
            user(json!({"name": "USŁUGA SIECIOWA", "domain": "ZARZĄDZANIE NT"})),
            false,
        ),
        (user(json!({"name": "СИСТЕМА"})), false),
        (
            user(json!({"name": "renamed", "uid": "S-1-5-21-1-2-3-500"})),
            false,
        ),
        (user(json!({"name": "DWM-2"})), false),
        (user(json!({"name": "ann", "uid": "S-1-5-21-1-2-3-1104"})), true),
        (user(json!({"name": "NT\\ann"})), true),
        (program(r"C:\Windows\System32\whoami.exe"), false),
        (
            program(r"\Device\HarddiskVolume3\Windows\System32\whoami.exe"),
            false,
        ),
        (program("/usr/bin/python3.11"), false),
        (program(r"C:\Users\Public\svchost.exe"), true),
        (
            json!({"file": {"path": "/usr/bin/implant", "hashes": [{"value": "ab12"}]}}),
            true,
        ),
    ] {
        assert_eq!(
            are_joined(("web", event.clone()), ("app", event.clone())),
            joins,
            "{event}"
        );
    }
}

#[test]
fn account_does_not_merge_two_attacks() {
    let (mut site, admin) = (Site::settled(), json!({"user": {"name": "dora"}}));
    site.send(2 * DAY, "ransom", 5, "web", json!({}));
    site.send(2 * DAY, "script", 4, "pc", admin.clone());
    site.send(2 * DAY, "cron", 3, "pc", admin.clone());
    site.send(2 * DAY, "dump", 4, "web", admin);
    assert_eq!(site.titles(), ["ransom on web", "script on pc"]);
}

#[test]
fn updates_of_an_upstream_incident_are_one_alert() {
    let mut site = Site::settled();
    let mut update = |minute, title, severity| {
        let event = json!({"finding_info": {"uid": "31", "modified_time": minute}});
        site.send(2 * DAY + minute, title, severity, "web", event)
    };
    let first = update(0, "Odd login", 3);
    assert_eq!(update(5, "Odd login, assigned", 3), Placement::Repeated);
    assert_eq!(update(DAY, "Ransomware", 5), first);
    assert_eq!(update(DAY + 5, "Ransomware", 1), Placement::Repeated);
    assert_eq!(site.titles(), ["Ransomware on web"]);
    assert_eq!(site.incidents()[0].count(), 1);
}

#[test]
fn alerts_that_only_share_an_id_are_two() {
    let mut site = Site::settled();
    for rule in ["one", "other"] {
        site.send(2 * DAY, rule, 4, "web", json!({"finding_info": {"uid": "1"}}));
    }
    assert_eq!(site.group_with("one").count(), 2);
}

#[test]
fn critical_alerts_without_a_title_are_no_outbreak() {
    let mut site = Site::new();
    for host in ["web", "mail", "web"] {
        site.send(0, "", 5, host, json!({}));
    }
    assert_eq!(Vec::from_iter(site.incidents().iter().map(Group::count)), [2, 1]);
}

#[test]
fn cleanup_ends_routine_and_repetition_but_not_for_a_resolved_alert() {
    let mut triage = Triage::new(THRESHOLD_DEFAULT);
    let mut send = |hour: u64, status: u8, cleaned_at_ms: u64| {
        let event = json!({
            "class_uid": 2004, "severity_id": 4, "status_id": status, "device": {"hostname": "web"},
            "finding_info": {"uid": hour, "title": "beacon"},
        });
        let mut alert = Alert::read(&event, hour * HOUR_MS, &Fleet).unwrap();
        alert.position = hour;
        alert.follow_cleanup(cleaned_at_ms);
        triage.add(&alert)
    };
    for hour in 0..30 {
        send(hour, 1, 0);
    }
    assert_eq!(send(30, 1, 0), Placement::Routine);
    assert_eq!(send(30, 4, 1), Placement::Repeated);
    assert_eq!(send(30, 1, 1), Placement::Row(30));
    assert_eq!(send(30, 1, 1), Placement::Repeated);
}

#[test]
fn use_of_a_credential_is_about_its_owner_and_is_no_probe() {
    let read = |user: Value| {
        let evidence = json!({"src_endpoint": {"ip": "203.0.113.9"}, "user": user});
        let event = json!({"class_uid": 2004, "severity_id": 4, "evidences": [evidence]});
        let alert = Alert::read(&event, 0, &Fleet).unwrap();
        (alert.subject.unwrap().kind(), alert.is_probe)
    };
    assert_eq!(
        read(json!({"name": "deploy", "credential_uid": "key-1"})),
        ("account", false)
    );
    assert_eq!(read(json!({"name": "deploy"})).0, "address");
}

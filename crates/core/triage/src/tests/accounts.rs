//! Incidents about accounts and keys.

use super::*;

const DANA: &str = "dana@corp.example";

fn about(user: &str, kind: &str) -> Value {
    let evidence = json!({"user": {"name": user}, "src_endpoint": {"ip": "203.0.113.9"}});
    json!({"finding_info": {"types": [kind]}, "evidences": [evidence]})
}

#[test]
fn theft_alone_opens_an_incident_named_after_its_victim() {
    for (user, victim) in [
        (json!({"name": DANA}), DANA),
        (json!({"name": "admin@corp.example"}), "admin@corp.example"),
        (json!({"credential_uid": "key-1"}), "key-1"),
    ] {
        let (mut site, mut event) = (Site::new(), about("", STOLEN_CREDENTIAL));
        event["evidences"][0] = json!({"user": user, "src_endpoint": {"ip": "10.0.0.5"}});
        site.send(0, "leak", 4, "", event);
        assert_eq!(site.titles(), [format!("leak on {victim}")]);
        assert_eq!(site.queue()[0].priority, "P3");
    }
}

#[test]
fn theft_never_becomes_routine() {
    let mut site = Site::new();
    for day in 0..6 {
        site.send(day * DAY, "leak", 3, "", about(DANA, STOLEN_CREDENTIAL));
        assert_eq!(site.incidents().len(), 1);
        site.triage.set_incidents(std::iter::empty());
    }
}

#[test]
fn theft_counts_when_an_update_confirms_it_but_not_when_it_is_resolved() {
    let mut site = Site::new();
    for (kind, activity, incidents) in [
        ("suspicious_login", 2, 0),
        (STOLEN_CREDENTIAL, 3, 0),
        (STOLEN_CREDENTIAL, 2, 1),
    ] {
        let mut event = about(DANA, kind);
        (event["finding_info"]["uid"], event["activity_id"]) = (json!("r1"), json!(activity));
        site.send(0, "risk", 4, "", event);
        assert_eq!(site.incidents().len(), incidents);
    }
}

#[test]
fn risky_sign_ins_open_an_incident_only_with_a_change_of_the_account() {
    let mut site = Site::settled();
    for user in [DANA, "eli@corp.example"] {
        site.send(2 * DAY, "risk", 4, "", about(user, "account_activity"));
        site.send(2 * DAY, "roaming", 3, "", about(user, "suspicious_login"));
    }
    assert!(site.incidents().is_empty());

    let mut factor = about(DANA, "account_activity");
    factor["attacks"] = technique("T1098")["attacks"].take();
    site.send(2 * DAY + 5, "new factor", 2, "", factor);
    let reasons = format!("{:?}", site.queue()[0].reasons);
    assert!(
        reasons.contains("on 2 accounts") && !reasons.contains("host"),
        "{reasons}"
    );
}

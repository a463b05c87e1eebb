//! The pages that run the cluster.

use serde_json::{Value, json};

use super::Console;
use crate::signed::{as_json, cluster};
use crate::up::Computer;

fn gaps(computer: &Computer) -> Vec<Value> {
    let status = as_json(computer, "status");
    let gaps = status["readiness"]["gaps"].as_array().unwrap();
    gaps.iter().map(|gap| gap["kind"].clone()).collect()
}

#[test]
fn console_closes_gaps_and_changes_the_settings_of_noticing() {
    let computer = cluster(0);
    let console = Console::start(&computer, "");
    let closes = |kind: &str, button: &str| {
        assert!(gaps(&computer).contains(&json!(kind)), "{kind}");
        console.get("readiness").has(&format!("action=\"{button}\""));
        console.post(button, "");
        assert!(!gaps(&computer).contains(&json!(kind)), "{kind}");
    };
    console.post("settings/noticing", "on=");
    console.post("settings/triage", "on=");
    closes("triage_off", "readiness/triage");
    closes("noticing_off", "readiness/noticing");
    closes("no_regular_check", "readiness/arm-check");
    console.refused("readiness/arm-check", "", "a regular check already");
    computer.ok("trigger disable regular-check/1 --reason test");
    closes("regular_check_off", "readiness/enable-check");

    for labels in ["", "role!%3Dweb", "role%3Dweb,role%3Ddb"] {
        console.refused("settings/hold", &format!("where=labels&labels={labels}"), "label");
    }
    console.post("settings/hold", "where=labels&labels=role%3Dweb");
    assert_eq!(
        as_json(&computer, "notice settings")["hold"],
        json!({"role": "web"})
    );
    console.refused("settings/contacts", "contacts=nowhere:x", "nowhere");
    console.refused("settings/escalation", "P1=soon", "P1");
    console.post("settings/escalation", "P1=7m");
    console
        .get("settings")
        .has("value=\"7m\"")
        .has("value=\"role=web\"");
}

#[test]
fn console_changes_roles_and_scopes_only_as_the_cluster_allows() {
    let computer = cluster(0);
    computer.ok("operator issue .local/share/cordon vic");
    computer.ok("user grant vic viewer --new");
    let vic = || {
        let users = as_json(&computer, "user list");
        let user = users
            .as_array()
            .unwrap()
            .iter()
            .find(|user| user["id"] == "vic")
            .unwrap();
        json!([user["roles"], user["scope"]])
    };
    let viewer = Console::start(
        &computer,
        "--config .local/share/cordon/operators/vic/config.toml",
    );
    viewer.get("people").has("people/vic");
    viewer.refused("people/vic/grant", "role=admin", "Not allowed");
    viewer.refused("settings/noticing", "on=", "Not allowed");

    let console = Console::start(&computer, "");
    console.post("people/vic/grant", "role=responder");
    console.post("people/vic/revoke", "role=viewer");
    console.refused("people/vic/revoke", "", "is empty");
    console.refused("people/vic/scope", "labels=", "is empty");
    // No host has the label, and the cluster's warning must not get lost.
    console
        .send("POST", "people/vic/scope", "labels=team%3Dshop")
        .has("notice warn");
    assert_eq!(vic(), json!([["responder"], {"team": "shop"}]));
    console.post("people/vic/scope", "all=true");
    assert_eq!(vic(), json!([["responder"], {}]));
    console
        .get("people/vic")
        .has("Revoke responder")
        .has("Grant viewer");
}

#[test]
fn console_shows_a_change_that_needs_approvers_as_waiting() {
    let computer = cluster(1);
    computer.ok("operator issue .local/share/cordon ann");
    computer.ok("user grant ann approver --new");
    let console = Console::start(&computer, "");
    let answer = console.send("POST", "settings/hold", "where=all");
    assert_eq!(answer.has("Waiting for approvers").status, 202);
    assert_eq!(as_json(&computer, "notice settings")["hold"], Value::Null);
    let page = console.get("settings");
    page.has("not in force yet").has("value=\"none\" selected");
}

#[test]
fn console_adds_tests_and_removes_a_connection_without_showing_its_secret() {
    let computer = cluster(0);
    let console = Console::start(&computer, "");
    // Nothing listens on this port of the loopback interface.
    let port = std::net::TcpListener::bind("127.0.0.1:0")
        .unwrap()
        .local_addr()
        .unwrap()
        .port();
    let form = format!("kind=http&name=cmdb&key.url=https://127.0.0.1:{port}&key.token_file=hunter2");
    console
        .get("connection?kind=http")
        .has("type=\"password\" name=\"key.token_file\"");
    let names = || as_json(&computer, "connection list").to_string();
    let failed = console.send("POST", "connection", &form);
    failed
        .has("nothing was changed")
        .has(&format!("value=\"https://127.0.0.1:{port}\""));
    assert!(!names().contains("cmdb"));

    let saved = console.send("POST", "connection", &format!("{form}&no_test=true"));
    saved.has("has this connection now").has("not tested");
    assert!(names().contains("cmdb"));
    let tested = console.send("POST", "connections/cmdb/test", "");
    tested.has("It fails from the coordinator");
    let again = console.get("connection?kind=http&name=cmdb&replace=true");
    for page in [failed, saved, tested, again, console.get("connections")] {
        assert!(!page.text.contains("hunter2"), "{page:?}");
    }
    console.refused("connections/cmdb/remove", "confirm=other", "othing was removed");
    console.post("connections/cmdb/remove", "confirm=cmdb");
    assert!(!names().contains("cmdb"));
}

#[test]
fn console_stores_an_unencrypted_address_only_if_that_is_allowed() {
    let computer = cluster(0);
    let console = Console::start(&computer, "");
    // Without a test, nothing is sent to that address.
    let form = "kind=http&name=cmdb&key.url=http://cmdb.test&no_test=true";
    let refused = console.send("POST", "connection", form);
    refused.has("use TLS").has("name=\"allow_plain\"");
    let saved = console.send("POST", "connection", &format!("{form}&allow_plain=true"));
    saved.has("has this connection now");
}

#[test]
fn console_confirms_a_new_host_and_lets_a_rebuilt_one_take_over() {
    let computer = cluster(0);
    let console = Console::start(&computer, "");
    console.get("enrol").has("No host waits");
    super::enroll(&computer, &["db-1".to_owned()]);
    let waiting = console.get("enrol").field("id");
    assert_eq!(waiting, "id=db-1");
    console.post("enrol/confirm", &waiting);
    assert_eq!(as_json(&computer, "agent show db-1")["unconfirmed"], false);
    console.refused("enrol", "uses=0", "no host");

    computer.ok("agent label db-1 role=db");
    std::fs::remove_dir_all(computer.home.path().join("db-1")).unwrap();
    super::enroll(&computer, &["db-1".to_owned()]);
    let page = console.get("enrol");
    page.has("Replace db-1");
    console.post(
        "enrol/confirm",
        &format!("{}&{}", page.field("id"), page.field("replaces")),
    );
    console.get("enrol").has("No host waits");
    let host = as_json(&computer, "agent show db-1");
    assert!(
        host["replaced_at_ms"] != 0 && host["labels"]["role"] == "db",
        "{host}"
    );
}

//! What Home, the hosts, the alerts and the search say about one incident.

use serde_json::json;

use super::{Console, enroll};
use crate::signed::{as_json, cluster};

#[test]
fn console_follows_an_alert_from_home_to_its_host_and_finds_it_by_what_it_names() {
    let computer = cluster(0);
    enroll(&computer, &["db-1".to_owned()]);
    let console = Console::start(&computer, "");
    let is_calm = || console.get("").text.contains("Nothing waits for you");
    wait::until_blocking("Home has read the fleet", is_calm);
    console
        .get("")
        .has("Would we notice?")
        .has("hosts?verdict=unknown");

    computer.ok("alert configure --on");
    let alert = json!({
        "class_uid": 2004, "severity_id": 5, "finding_info": {"uid": "1", "title": "<b>Odd</b> login"},
        "device": {"hostname": "web-1"}, "user": {"name": "deploy"},
        "evidences": [{"src_endpoint": {"ip": "203.0.113.66"}}],
    });
    std::fs::write(computer.home.path().join("alert.json"), alert.to_string()).unwrap();
    computer.ok("event send alert.json");
    wait::until_blocking("the alert has an incident", || {
        as_json(&computer, "incident list") != json!([])
    });
    let need = || console.get("").between("id=\"need-INC-1\"", "</li>").to_owned();
    assert!(need().contains("not acknowledged") && need().contains("hosts/web-1") && !is_calm());
    console.post("incidents/INC-1/acknowledge", "");
    assert!(
        !console
            .get("")
            .has("Open incidents in hand")
            .text
            .contains("need-INC-1")
    );
    console.post("incidents/INC-1", "task=call");
    assert!(need().contains("1 open to-do"));

    let hosts = console.get("hosts");
    let first = hosts.between("<tbody>", "</tr>");
    for words in [
        "hosts/web-1",
        ">in an incident<",
        "incidents/INC-1",
        env!("CARGO_PKG_VERSION"),
    ] {
        assert!(first.contains(words), "{words}: {first}");
    }
    assert!(!hosts.text.contains("badge good"));
    console.get("hosts/web-1").has("Online since");
    assert!(
        !console
            .get("alerts")
            .has("incidents/INC-1")
            .text
            .contains("Put it in an incident")
    );

    for text in ["WEB-1", "203.0.113.66", "deploy", "odd+login"] {
        let found = console.get(&format!("search?q={text}"));
        found.has("INC-1: ").has("<strong>&lt;b&gt;Odd");
    }
    console.get("search?q=db-").has("hosts/db-1");
    console
        .get("search?q=%3Cnobody%3E")
        .has("Nothing in Cordon")
        .has("&lt;nobody&gt;");
    let by_id = console.send("GET", "search?q=inc-1", "");
    assert!(by_id.between("location: ", "\r").ends_with("incidents/INC-1"));

    computer.ok("agent label db-1 role=db");
    computer.ok("operator issue .local/share/cordon vic");
    computer.ok("user grant vic viewer --scope role=db --new");
    let scoped = Console::start(
        &computer,
        "--config .local/share/cordon/operators/vic/config.toml",
    );
    for address in ["", "hosts", "alerts", "search?q=203.0.113.66", "search?q=web"] {
        let text = scoped.get(address).text;
        assert!(
            !text.contains("INC-1") && !text.contains("web-1"),
            "{address}: {text}"
        );
    }
}

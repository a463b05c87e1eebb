//! The pages about hosts, alerts, incidents, playbooks and evidence.

use serde_json::json;

use super::{Console, enroll, publish};
use crate::signed::{as_json, cluster};

#[test]
fn console_pages_through_hosts_and_names_those_that_do_not_answer() {
    let computer = cluster(0);
    enroll(
        &computer,
        &Vec::from_iter((10..61).map(|number| format!("db-{number}"))),
    );
    computer.ok("agent confirm --all --confirm");
    computer.ok("agent label web-1 role=web");
    computer.ok("agent label db-10 role=web");
    let console = Console::start(&computer, "");
    let rows = |query: &str| {
        console
            .get(&format!("hosts?{query}"))
            .text
            .matches("href=\"hosts/")
            .count()
    };
    console.get("hosts").has("skip=50");
    wait::until_blocking("the coverage is read", || {
        console.get("hosts").text.contains("no baseline")
    });
    let queries = [
        "",
        "after=db-59",
        "verdict=nothing_found",
        "verdict=unknown&skip=50",
        "gap=offline&skip=50",
        "state=online",
        "select=role%3Dweb&state=offline",
        "name=DB-2",
        "state=isolated",
        "state=revoked",
        "select=ROLE%21%3Dweb&name=db-1",
    ];
    assert_eq!(queries.map(rows), [50, 2, 0, 2, 1, 1, 1, 10, 0, 0, 9]);
    console.get("hosts?select=%3D").has("is not a test of a label");

    console.refused("ask", "table=accounts", "No host was chosen");
    console.refused("ask", "table=accounts&hosts=web-9", "Not found");
    let answer = console.post("ask", "table=accounts&select=role%3Dweb&where=uid+%3D%3D+0");
    wait::until_blocking("web-1 has answered", || {
        console.get(&answer).text.contains("from 1 of 2 hosts")
    });
    console
        .get(&answer)
        .has("1 of 2 hosts done")
        .has("INCOMPLETE")
        .has(">root<")
        .has("--group-by");
    console
        .get(&format!("{answer}?view=missing"))
        .has("hosts/db-10")
        .has("offline");
    console.get(&format!("{answer}?group-by=usernme")).has("username");
}

#[test]
fn console_hunts_previews_and_exports_within_an_incident() {
    let computer = cluster(0);
    let folder = computer.home.path().join("loot");
    std::fs::create_dir(&folder).unwrap();
    std::fs::write(folder.join("note"), "<b>pay</b>\n").unwrap();
    let (folder, console) = (folder.display(), Console::start(&computer, ""));
    let incident = console.post("incidents", "title=%3Ci%3Eransom&hosts=web-1");
    for change in ["task=2", "task=call", "done=2", "note=seen+at+three"] {
        console.post(&incident, change);
    }
    let tasks = &as_json(&computer, "incident show INC-1")["tasks"];
    assert!(
        tasks[0]["done_by"].is_null() && tasks[1]["done_by"].is_string(),
        "{tasks}"
    );

    let plan = console.post(
        "hosts/web-1/collect",
        &format!("path={folder}/note&reason=looks+odd&incident=INC-1"),
    );
    assert_eq!(as_json(&computer, "run list"), json!([]));
    let run = console.post(&plan, "confirm=1&incident=INC-1");
    computer.ok(&format!("run watch {}", run.trim_start_matches("runs/")));
    console.get(&incident).has("&lt;i&gt;ransom").has("seen at three");
    console.get(&format!("{incident}?view=evidence")).has("loot/note");
    console
        .get(&format!("{incident}?view=timeline"))
        .has("seen at three")
        .has(&run);
    console
        .get(&format!("{incident}/report"))
        .has("style-src 'sha256-");

    let sha256 = console
        .get("evidence?text=NOTE")
        .between("href=\"evidence/", "\"")
        .to_owned();
    console.get(&format!("evidence?text={sha256:.6}")).has(&sha256);
    console
        .get(&format!("search?q={sha256}"))
        .has("loot/note")
        .has("Hunt for it");
    for nothing in ["text=letter", "text=NOTE&skip=1"] {
        let page = console.get(&format!("evidence?{nothing}"));
        page.has("No evidence fits");
    }
    console.get(&format!("evidence/{sha256}")).has("&lt;b&gt;pay");
    console
        .get(&format!("evidence/{sha256}?as=hex&offset=3"))
        .has("00000003  70 61 79");
    let send = |address: &str, form| console.send("POST", &format!("evidence/{address}"), form);
    send(&format!("{sha256}/download"), "")
        .has("attachment")
        .has("\r\n\r\n<b>pay</b>\n");
    send(&format!("{sha256}/verify"), "").has("Every copy verifies");
    console.get("audit?action=evidence.read").has(&sha256);
    let mut export = Vec::new();
    std::io::copy(
        &mut console.connect("POST", "evidence/export", "incident=INC-1"),
        &mut export,
    )
    .unwrap();
    let export = String::from_utf8_lossy(&export);
    for part in ["filename=\"INC-1.tar\"", "<b>pay</b>\n", "INC-1/SHA256SUMS.sig"] {
        assert!(export.contains(part), "{part}");
    }

    let hunt = console.post(
        "ask/hunt",
        &format!("indicators={sha256}&all=true&only=files&root={folder}"),
    );
    wait::until_blocking("it is found", || {
        console.get(&hunt).text.contains("FOUND on 1 of 1 host")
    });
    console.get(&hunt).has("loot/note");
    console
        .send("POST", &incident, "verdict=benign&note=a+drill")
        .has("A task of INC-1 is still open");
    assert_eq!(as_json(&computer, "incident show INC-1")["verdict"], "benign");
    console
        .get("incidents/INC-1?view=timeline&q=DRILL")
        .has("a drill");
    console
        .get("incidents/INC-1?view=timeline&q=nowrap")
        .has("Nothing fits");
}

#[test]
fn console_says_what_each_alert_started_or_why_not() {
    let computer = cluster(0);
    let mut playbook = json!({
        "playbook": "look", "version": 1,
        "triggers": [{"event": "detection_finding", "when": "event.severity_id >= 4"}],
        "inputs": {"host": {"type": "host", "from": "${event.device.hostname}"}},
        "targets": {"all": {"hosts": "${[inputs.host]}"}}, "steps": {"look": {"targets": "all", "do": "host.info"}},
    });
    publish(&computer, &playbook);
    let console = Console::start(&computer, "");
    console.get("alerts").has("No alert was found");
    for (title, severity, host) in [
        ("grave", 5, "web-1"),
        ("mild", 1, "web-1"),
        ("astray", 5, "web-9"),
    ] {
        let event = json!({
            "class_uid": 2004, "severity_id": severity, "finding_info": {"title": title}, "device": {"hostname": host},
        });
        // The cluster stores another spelling than this one.
        let text = if title == "grave" {
            format!("{event:#}")
        } else {
            event.to_string()
        };
        std::fs::write(computer.home.path().join("event.json"), text).unwrap();
        computer.run("event send event.json");
    }
    let alerts = console.get("alerts?view=events");
    for (title, words) in [
        ("grave", ">started<"),
        ("mild", "does not hold"),
        ("astray", ">refused<"),
    ] {
        let row = alerts.between(&format!("<strong>{title}<"), "</tr>");
        assert!(row.contains(words), "{row}");
    }
    console.get("alerts?view=decisions").has(">started<").has("web-9");
    let by_severity = console.get("alerts?view=events&sort=Severity");
    assert!(
        by_severity
            .between("<tbody>", "<strong>mild<")
            .contains("<strong>grave<")
    );
    let oldest = console.get("alerts?view=decisions&sort=Oldest");
    assert!(oldest.between("<tbody>", "</tr>").contains(">started<"));
    console.get("audit?q=WEB-9").has("trigger.fire");
    console.get("audit?q=web-8").has("No record fits");

    playbook["version"] = 2.into();
    publish(&computer, &playbook);
    console
        .get("playbooks/look?view=versions")
        .has("Changes from version 1 to 2");
    console
        .get("playbooks/look?view=figures")
        .has("aria-label=\"Runs by day");
    console
        .get("playbooks/look?view=start")
        .has("name=\"input.host\"");
    console.get("cluster").has(">healthy<");
    console.get("readiness").has("cordon check --all --every 6h");
    for (name, _) in playbook::library::all() {
        for view in ["", "start", "text"] {
            let page = console.get(&format!("playbooks/{name}?view={view}"));
            assert!(page.text.len() < 100_000, "{name} {view}");
        }
    }
}

//! Triage in a cluster: from alerts to incidents, and what people do with them.

use anyhow::Result;
use serde_json::{Value, json};
use testbed::{Receiver, level};

use crate::harness::{Cordon, on_loopback};
use crate::support::desk::Desk;

const RESPOND: &str = r#"
playbook: respond
version: 1
triggers: [{event: detection_finding, when: event.finding_info.title == "ransom"}]
steps: {open: {do: incident.open, with: {title: Ransomware, category: ransomware, tasks: [rebuild far]}}}
"#;

const ENRICH: &str = r#"
playbook: enrich
version: 1
triggers: [{event: incident_finding, when: event.activity_id == 1}]
steps: {raise: {do: alert.raise, with: {title: listed, severity: high, indicator: 203.0.113.5, malicious: true}}}
"#;

const LOOK: &str = r#"
playbook: look
version: 1
triggers: [{event: scan_activity}]
steps: {raise: {do: alert.raise, with: {title: implant, severity: high, host: "${event.unmapped.hosts[0]}"}}}
"#;

const GATED: &str = r#"
playbook: gated
version: 1
triggers: [{event: incident_finding}]
steps:
  note:
    do: incident.update
    with: {incident: "${event.finding_info.uid}", note: agreed}
    gate: {approve: {roles: [approver], quorum: 1, not: requester, expires: 1h}}
"#;

fn alert(minute: u64, rule: &str, severity: u8, host: &str) -> Value {
    json!({
        "class_uid": 2004, "time": 1_700_000_000_000 + minute * 60_000, "severity_id": severity, "device": {"hostname": host},
        "finding_info": {"uid": format!("{rule}-{host}-{minute}"), "title": rule}, "user": {"name": format!("{host}-user")},
    })
}

fn write(desk: &Desk, alerts: &[Value]) {
    let lines = Vec::from_iter(alerts.iter().map(Value::to_string));
    std::fs::write(desk.folder().join("alerts.jsonl"), lines.join("\n")).unwrap();
}

fn send(desk: &Desk, alerts: &[Value]) {
    write(desk, alerts);
    desk.ok("event send alerts.jsonl");
}

fn publish(desk: &Desk, playbook: &str) {
    std::fs::write(desk.folder().join("playbook.yaml"), playbook).unwrap();
    desk.ok("playbook publish playbook.yaml");
}

/// The fields of each item of a list.
fn fields(list: &Value, names: &str) -> Value {
    let items = list.as_array().unwrap().iter();
    items
        .map(|item| Value::from_iter(names.split(' ').map(|name| item[name].clone())))
        .collect()
}

async fn until(desk: &Desk, command: &str, holds: impl Fn(&Value) -> bool) -> Result<()> {
    let look = async || {
        let seen = desk.json(command);
        Ok(holds(&seen).then_some(()).ok_or_else(|| seen.to_string()))
    };
    Ok(level(command, look).await?)
}

async fn listed(desk: &Desk, command: &str, names: &str, expected: Value) -> Result<()> {
    until(desk, command, |list| fields(list, names) == expected).await
}

#[test]
fn queue_after_a_killed_leader_is_that_of_alert_triage() {
    on_loopback(async |mut world| {
        let (cluster, desk) = Desk::with_cluster(&mut world, 3, "").await?;
        until(&desk, "alert settings", |settings| settings["on"] == true).await?;
        let mut all = Vec::from_iter((0..600).map(|step| alert(step * 5, "noise", 2, "mail")));
        for step in 0..8 {
            all.push(alert(3_000 + step, &format!("step-{step}"), 3, "web"));
            all.push(alert(3_000 + step, "ransom", 5, &format!("files-{step}")));
            all.push(alert(3_000 + step, "quiet", 1, "app"));
        }
        write(&desk, &all);
        let names = "title priority score alerts";
        let expected = fields(&desk.json("alert triage alerts.jsonl --all"), names);
        let (incidents, lower) = expected.as_array().unwrap().split_at(2);

        // One incident is open when the leader dies, and the other is still below the threshold.
        send(&desk, &all[..606]);
        listed(&desk, "incident list", "alerts", json!([[2]])).await?;
        let leader = cluster.leader(None).await?;
        send(&desk, &all[606..609]);
        leader.kill().await?;
        cluster.leader(Some(leader.name())).await?;
        send(&desk, &all[603..]);
        listed(&desk, "incident list", names, json!(incidents)).await?;
        assert_eq!(fields(&desk.json("alert groups"), names), json!(lower));
        assert_eq!(
            fields(&desk.json("incident list --all"), "id"),
            json!([["INC-2"], ["INC-1"]])
        );
        Ok(())
    });
}

#[test]
fn queue_keeps_what_people_decide() {
    on_loopback(async |mut world| {
        let (_cluster, desk) = Desk::with_cluster(&mut world, 1, "").await?;
        let approvers = ["ann", "ben"].map(|name| desk.appoint(name, "approver"));
        desk.approved_by(&approvers, "alert configure --off");
        desk.check("status", 0, "cordon alert configure --on");
        send(&desk, &[alert(0, "earlier", 5, "z")]);
        desk.ok("alert configure --on");
        send(&desk, &["a", "b", "c"].map(|host| alert(0, "worm", 5, host)));
        listed(&desk, "incident list", "id alerts", json!([["INC-1", 3]])).await?;

        desk.check("incident split 1 --rule worm", 7, "all of the alerts");
        desk.check("incident split 1 --host A", 0, "INC-2");
        desk.ok("incident set 1 --title mine --priority P4");
        send(&desk, &["a", "b"].map(|host| alert(1, "worm", 5, host)));
        let apart = json!([["worm on a", "P1", 2], ["mine", "P4", 3]]);
        listed(&desk, "incident list", "title priority alerts", apart).await?;
        desk.check("incident merge 1 2 9", 3, "INC-9");
        desk.ok("incident merge 1 2");
        desk.check("incident note 2 seen", 0, "INC-1 has the note");
        assert_eq!(desk.json("incident show 2")["story"]["alerts"], 5);
        assert_eq!(desk.json("alert show worm-a-1")["incident"], "INC-1");
        desk.ok("incident close 1 --verdict true-positive");

        send(&desk, &[alert(2, "worm", 5, "a"), alert(2, "drill", 5, "d")]);
        listed(&desk, "incident list", "id", json!([["INC-4"], ["INC-3"]])).await?;
        desk.check("incident close 3 9 --verdict benign", 3, "INC-9");
        desk.check(
            "incident close 3 4 --verdict false-positive",
            0,
            "cordon alert mute --rule=worm --host=a",
        );
        let mute = "alert mute --rule worm --host a --for 1d --reason drill";
        desk.check(mute, 6, "TRUE POSITIVE: INC-1");
        desk.check(&format!("{mute} --dry-run"), 0, "would have hidden 3");
        desk.approved_by(&approvers, &format!("{mute} --critical --confirm"));
        send(&desk, &["a", "b"].map(|host| alert(3, "worm", 5, host)));
        listed(&desk, "incident list", "title", json!([["worm on b"]])).await?;
        assert_eq!(
            fields(&desk.json("alert list --muted"), "uid"),
            json!([["worm-a-3"]])
        );
        assert_eq!(desk.json("alert unmute 1")["hidden"], 1);
        desk.check("audit list", 0, "alert.mute");
        let rules = &desk.json("report alerts")["rules"];
        assert_eq!(
            fields(rules, "rule alerts muted precision")[0],
            json!(["worm", 8, 1, 0.5])
        );
        Ok(())
    });
}

#[test]
fn queue_gets_what_a_mute_may_not_hide_or_no_longer_hides() {
    on_loopback(async |mut world| {
        let (_cluster, desk) = Desk::with_cluster(&mut world, 1, "").await?;
        let approvers = ["ann", "ben"].map(|name| desk.appoint(name, "approver"));
        let bob = desk.appoint("bob", "responder");
        bob.ok("alert mute --host a --for 1d --reason work --confirm");
        send(&desk, &[alert(0, "wiper", 5, "a")]);
        listed(
            &desk,
            "alert list",
            "incident spared_by_mute",
            json!([["INC-1", 1]]),
        )
        .await?;
        assert!(!desk.ok("status").contains("mute 1"));
        desk.check("user revoke bob responder", 0, "mute 1 by bob");
        desk.check("operator revoke bob --reason stolen", 0, "mute 1 by bob");

        // The product repeats one alert before, during and after the mute.
        let firing = [alert(0, "ransom", 5, "b")];
        send(&desk, &firing);
        listed(&desk, "incident list", "alerts", json!([[1], [1]])).await?;
        desk.ok("incident close 1 2 --verdict benign");
        desk.approved_by(
            &approvers,
            "alert mute --host b --critical --for 1d --reason work --confirm",
        );
        desk.check("status", 0, "mute 2 by");
        send(&desk, &firing);
        desk.ok("alert unmute 2");
        send(&desk, &firing);
        listed(&desk, "incident list", "id alerts", json!([["INC-3", 1]])).await
    });
}

#[test]
fn queue_gets_a_critical_alert_that_began_while_triage_was_off() {
    on_loopback(async |mut world| {
        let (_cluster, desk) = Desk::with_cluster(&mut world, 1, "").await?;
        let firing = [alert(0, "ransom", 5, "a")];
        let approvers = ["ann", "ben"].map(|name| desk.appoint(name, "approver"));
        desk.approved_by(&approvers, "alert configure --off");
        send(&desk, &firing);
        desk.ok("alert configure --on");
        send(&desk, &firing);
        listed(&desk, "incident list", "id alerts", json!([["INC-1", 1]])).await
    });
}

#[test]
fn queue_asks_about_a_host_just_below_the_threshold() {
    on_loopback(async |mut world| {
        let (cluster, desk) = Desk::with_cluster(&mut world, 1, "").await?;
        let operator = cluster.operator()?;
        let cordon = Cordon { operator, cluster };
        let _web = cordon.agent(&mut world, "web", "").await?;
        // Without a time, it counts as having just happened.
        let mut alerts = [alert(0, "shell", 4, "web")];
        alerts[0].as_object_mut().unwrap().remove("time");
        write(&desk, &alerts);
        let score = desk.json("alert triage alerts.jsonl --all")[0]["score"]
            .as_u64()
            .unwrap();
        desk.ok(&format!("alert configure --threshold {}", score + 1));
        publish(&desk, LOOK);
        send(&desk, &alerts);
        listed(&desk, "incident list", "alerts", json!([[2]])).await
    });
}

#[test]
fn queue_holds_scopes_while_runs_join() {
    on_loopback(async |mut world| {
        let (cluster, desk) = Desk::with_cluster(&mut world, 1, "").await?;
        let operator = cluster.operator()?;
        let cordon = Cordon { operator, cluster };
        let _near = cordon.agent(&mut world, "near", "").await?;
        desk.ok("agent label near site=berlin");
        let scoped = desk.appoint("scoped", "responder --scope site=berlin");
        publish(&desk, RESPOND);
        send(
            &desk,
            &["near", "far", "farther"].map(|host| alert(0, "ransom", 5, host)),
        );
        listed(&desk, "run list", "status", json!(vec![["succeeded"]; 3])).await?;
        listed(&desk, "incident list", "alerts runs", json!([[2, 2], [1, 1]])).await?;

        assert_eq!(fields(&scoped.json("incident list"), "id"), json!([["INC-1"]]));
        scoped.check("incident show 2", 5, "scope");
        scoped.check("incident merge 1 2", 5, "scope");
        for command in ["incident show 1", "incident report 1", "alert list"] {
            assert!(
                !scoped.check(command, 0, "near").contains("rebuild far"),
                "{command}"
            );
        }
        scoped.check("alert show ransom-far-0", 3, "no alert");
        let mute = "alert mute --rule worm --critical --for 1h --reason drill";
        scoped.check(&format!("{mute} --dry-run"), 0, "no stored alert");
        let approvers = ["ann", "ben"].map(|name| desk.appoint(name, "approver"));
        scoped.approved_by(&approvers, &format!("{mute} --confirm"));
        let run = desk.json("incident show 2")["runs"][0]["id"].clone();
        desk.ok(&format!("incident detach 2 {}", run.as_str().unwrap()));
        send(&desk, &["near", "far"].map(|host| alert(1, "worm", 5, host)));
        listed(&desk, "incident list", "alerts runs", json!([[3, 1], [1, 1]])).await?;
        let run = desk.json("incident show 1")["runs"][0]["id"].clone();
        desk.ok(&format!("incident detach 1 {}", run.as_str().unwrap()));
        assert!(!scoped.check("incident show 1", 0, "near").contains("rebuild far"));
        desk.check("incident merge 1 2", 0, "outside the scope of scoped");
        Ok(())
    });
}

#[test]
fn queue_triggers_playbooks_and_calls_until_acknowledged() {
    on_loopback(async |mut world| {
        let pager = Receiver::start(world.address(), 200, "{}").await?;
        let toml = format!("[connections.pager]\nkind = \"http\"\nurl = {:?}\n", pager.url());
        let (_cluster, desk) = Desk::with_cluster(&mut world, 1, &toml).await?;
        desk.check("alert configure --contact webhook:nobody", 7, "nobody");
        desk.ok("alert configure --threshold 20 --contact log:first --contact webhook:pager");
        send(&desk, &[alert(0, "seen", 4, "app")]);
        listed(&desk, "incident list", "priority", json!([["P4"]])).await?;
        until(&desk, "event search incident_finding", |found| {
            found["searched"] == 1
        })
        .await?;
        desk.ok("incident ack 1");
        publish(&desk, ENRICH);
        send(&desk, &[alert(0, "shell", 4, "web")]);
        listed(
            &desk,
            "incident list",
            "priority runs",
            json!([["P3", 1], ["P4", 0]]),
        )
        .await?;
        until(&desk, "event search incident_finding", |found| {
            found["events"][0]["activity_id"] == 2
        })
        .await?;
        assert!(pager.requests().is_empty());

        desk.ok("alert configure --ack P3=1ms --ack P4=1ms");
        until(&desk, "incident show 2", |incident| {
            incident.to_string().contains("told webhook:pager")
        })
        .await?;
        let [page] = &pager.requests()[..] else {
            panic!("expected one page")
        };
        for part in [
            "INC-2 (P3) is not acknowledged",
            "Hosts: web",
            "Accounts: web-user",
            "203.0.113.5 malicious",
        ] {
            assert!(page.body.contains(part), "{}", page.body);
        }
        assert!(!page.body.contains("severity ("), "it has points: {}", page.body);
        Ok(())
    });
}

#[test]
fn queue_bars_the_sender_of_an_alert_from_approving_its_response() {
    on_loopback(async |mut world| {
        let (_cluster, desk) = Desk::with_cluster(&mut world, 1, "").await?;
        let (sender, other) = (
            desk.appoint("sender", "responder"),
            desk.appoint("other", "approver"),
        );
        desk.ok("user grant sender approver");
        publish(&desk, GATED);
        send(&sender, &[alert(0, "worm", 5, "web")]);
        listed(&desk, "approval list", "id", json!([[1]])).await?;
        let approve = "approval approve 1 --reason seen";
        assert!(!sender.run(approve).status.success());
        other.ok(approve);
        Ok(())
    });
}

//! An incident at the pager, in chat and in a ticket system.

mod systems;

use anyhow::{Context as _, Result, ensure};
use rustix::process::Pid;
use serde_json::{Value, json};
use testbed::Cluster;

use self::systems::{Records, System, Systems};
use crate::harness::{eventually, on_loopback};
use crate::support::{desk::Desk, replay_all};

const ASK: &str = r#"
playbook: ask
version: 1
steps:
  ask: {do: person.ask, with: {to: "slack:@dana", question: "Was this you?", expires: 5m}}
outputs: {answer: "${steps.ask.output.answer}"}
"#;

const GATED: &str = r#"
playbook: gated
version: 1
steps:
  note:
    do: incident.update
    with: {incident: INC-1, note: agreed}
    gate: {approve: {roles: [approver], quorum: 1, not: requester, expires: 1h}}
"#;

/// Lets the admin link accounts without approvers.
fn work_alone(admin: &Desk) {
    admin.ok("policy sign cluster --approvers 0 --reason alone");
    admin.ok("policy apply policy-change.pem");
}

fn open_incident(admin: &Desk, number: u32) -> Result<()> {
    let alert = json!({
        "class_uid": 2004, "severity_id": 5, "time": jiff::Timestamp::now().as_millisecond(), "device": {"hostname": format!("web-{number}")},
        "finding_info": {"uid": number.to_string(), "title": format!("Miner {number}")},
    });
    std::fs::write(admin.folder().join("alert.json"), alert.to_string())?;
    admin.ok("event send alert.json");
    Ok(())
}

/// The first messages of Slack that have these words.
fn threads(records: &Records, words: &str) -> Vec<Value> {
    let first = records.messages.iter().filter(|one| one["thread_ts"].is_null());
    first
        .filter(|one| one["blocks"][0].to_string().contains(words))
        .cloned()
        .collect()
}

/// The statuses of an incident's alerts and tickets, and whether each of its threads begins with its closure.
fn copies(systems: &Systems, id: &str) -> Value {
    let records = systems.records.lock();
    let alerts = records.alerts.iter().filter(|alert| alert.summary.contains(id));
    let issues = records
        .issues
        .iter()
        .filter(|issue| issue.fields["summary"].to_string().contains(id));
    let is_closed = |thread: Value| thread["blocks"][0].to_string().to_lowercase().contains("closed");
    json!([
        Vec::from_iter(alerts.map(|alert| alert.status)),
        Vec::from_iter(issues.map(|issue| issue.category)),
        Vec::from_iter(threads(&records, id).into_iter().map(is_closed)),
    ])
}

async fn await_copies(systems: &Systems, id: &str, expected: Value) -> Result<()> {
    eventually(&format!("the copies of {id}"), async || {
        let found = copies(systems, id);
        ensure!(found == expected, "{found}");
        Ok(())
    })
    .await
}

/// Opens an incident, and kills the leader when `system` has made its copy but has not answered.
async fn open_and_lose_leader(
    cluster: &Cluster,
    admin: &Desk,
    systems: &Systems,
    number: u32,
    system: System,
) -> Result<()> {
    let leader = cluster.leader(None).await?;
    let pid = Pid::from_raw(leader.pid().context("the leader has no process")? as i32);
    systems.records.lock().trap = pid.map(|pid| (system, pid));
    open_incident(admin, number)?;
    eventually("the death of the leader", async || {
        ensure!(
            systems.records.lock().trap.is_none(),
            "{system:?} has created nothing"
        );
        Ok(())
    })
    .await?;
    leader.kill().await?;
    cluster.leader(Some(leader.name())).await?;
    Ok(leader.start().await?)
}

#[test]
fn incident_has_one_copy_in_each_system_under_leader_kills_and_closes_from_any_side() {
    on_loopback(async |mut world| {
        world.use_quick_failover();
        let systems = Systems::start(&mut world).await?;
        let (cluster, admin) = Desk::with_cluster(&mut world, 3, &systems.config).await?;
        work_alone(&admin);
        admin.ok("user grant dana responder --new");
        admin.ok("user grant vic viewer --new");
        for link in [
            "dana PDANA --connection oncall",
            "dana j-dana --connection jira",
            "vic j-vic --connection jira",
        ] {
            admin.ok(&format!("user link {link}"));
        }
        admin.ok("alert configure --on --contact pagerduty:oncall --mirror jira --mirror slack:#soc");
        for (number, system) in [(1, System::Tickets), (2, System::Pager), (3, System::Chat)] {
            open_and_lose_leader(&cluster, &admin, &systems, number, system).await?;
        }
        let ids = ["INC-1", "INC-2", "INC-3"];
        for id in ids {
            await_copies(&systems, id, json!([["triggered"], ["new"], [false]])).await?;
        }

        {
            let records = &mut *systems.records.lock();
            let alert = records
                .alerts
                .iter_mut()
                .find(|alert| alert.summary.contains(ids[0]));
            alert.unwrap().resolve("PDANA");
            for issue in &mut records.issues {
                if issue.fields["summary"].to_string().contains(ids[1]) {
                    issue.comment("j-dana", "Our own scanner");
                    issue.comment("j-vic", "A viewer writes");
                    issue.comment("j-stranger", "A stranger writes");
                    issue.resolution = Some("False Positive");
                    issue.move_to("j-dana", "done");
                }
            }
        }
        admin.ok("incident close INC-3 --verdict benign");
        for id in ids {
            await_copies(&systems, id, json!([["resolved"], ["done"], [true]])).await?;
        }
        let [paged, ticketed] = [ids[0], ids[1]].map(|id| admin.json(&format!("incident show {id}")));
        assert_eq!(
            json!([paged["closed_by"], paged["verdict"]]),
            json!(["operator/dana", "inconclusive"])
        );
        assert_eq!(
            json!([ticketed["closed_by"], ticketed["verdict"]]),
            json!(["operator/dana", "false_positive"])
        );
        let timeline = ticketed["timeline"].to_string();
        assert!(
            timeline.contains("Our own scanner") && !timeline.contains("writes"),
            "{timeline}"
        );
        let comments = json!(Vec::from_iter(
            systems.records.lock().issues.iter().map(|issue| &issue.comments)
        ));
        assert_eq!(
            comments.to_string().matches("Our own scanner").count(),
            1,
            "it was echoed: {comments:#}"
        );

        admin.ok("incident reopen INC-2 --reason again");
        await_copies(
            &systems,
            ids[1],
            json!([["resolved", "acknowledged"], ["new"], [false]]),
        )
        .await?;
        std::fs::write(admin.folder().join("screen.png"), "a picture")?;
        admin.ok("incident attach INC-2 --file screen.png");
        let reopened = admin.json("incident show INC-2");
        assert!(
            reopened["verdict"].is_null() && reopened["evidence_total"] == 1,
            "{reopened:#}"
        );
        replay_all(&cluster)
    });
}

#[test]
fn old_closure_does_not_undo_a_reopening_and_a_deleted_ticket_is_reported() {
    on_loopback(async |mut world| {
        let systems = Systems::start(&mut world).await?;
        let (cluster, admin) = Desk::with_cluster(&mut world, 1, &systems.config).await?;
        work_alone(&admin);
        admin.ok("user grant dana responder --new");
        admin.ok("user link dana j-dana --connection jira");
        admin.ok("alert configure --on --contact webhook:chat --mirror jira");
        open_incident(&admin, 1)?;
        await_copies(&systems, "INC-1", json!([[], ["new"], [false]])).await?;
        admin.ok("incident close INC-1 --verdict benign");
        await_copies(&systems, "INC-1", json!([[], ["done"], [true]])).await?;
        {
            let issue = &mut systems.records.lock().issues[0];
            issue.move_to("j-dana", "done");
            issue.is_final = true;
        }

        admin.ok("incident reopen INC-1 --reason again");
        let await_comment = async |text: &str| {
            systems.records.lock().issues[0].comment("j-dana", text);
            eventually(text, async || {
                let timeline = admin.json("incident show INC-1")["timeline"].to_string();
                ensure!(timeline.contains(text), "{timeline}");
                Ok(())
            })
            .await
        };
        // The first may be read before the reopening is sent, and the second only afterwards.
        await_comment("first comment").await?;
        await_comment("second comment").await?;

        systems.records.lock().issues.clear();
        eventually("the warning", async || {
            let status = admin.json("status").to_string();
            ensure!(status.contains("ticket is out of date"), "{status}");
            Ok(())
        })
        .await?;
        assert_eq!(admin.json("incident show INC-1")["verdict"], Value::Null);
        replay_all(&cluster)
    });
}

/// Waits for the message with these words, and returns it with the value of its first button.
async fn message_with_button(systems: &Systems, words: &str) -> Result<(Value, String)> {
    eventually(words, async || {
        let records = systems.records.lock();
        let message = threads(&records, words)
            .pop()
            .with_context(|| format!("{:#?}", records.messages))?;
        let value = message["blocks"][1]["elements"][0]["value"]
            .as_str()
            .context("it has no button")?
            .to_owned();
        Ok((message, value))
    })
    .await
}

async fn await_whisper(systems: &Systems, words: &str) -> Result<()> {
    eventually(words, async || {
        let whispers = &mut systems.records.lock().whispers;
        ensure!(
            whispers.last().is_some_and(|text| text.contains(words)),
            "{whispers:?}"
        );
        whispers.clear();
        Ok(())
    })
    .await
}

#[test]
fn click_in_chat_counts_once_and_only_for_a_linked_person_with_the_right() {
    on_loopback(async |mut world| {
        let systems = Systems::start(&mut world).await?;
        let config = format!(
            "[approvals]\nnotify = ['slack:#soc']\n[hooks]\nlisten = '{{address}}:0'\n{}",
            systems.config
        );
        let (cluster, admin) = Desk::with_cluster(&mut world, 1, &config).await?;
        let mut socket = systems.accept_socket().await?;
        work_alone(&admin);
        for (person, roles, account) in [("dana", "responder approver", "UDANA"), ("vic", "viewer", "UVIC")] {
            admin.ok(&format!("user grant {person} {roles} --new"));
            admin.ok(&format!("user link {person} {account} --connection chat"));
        }
        admin.ok("alert configure --on --contact slack:#soc");
        open_incident(&admin, 1)?;
        let (page, acknowledge) = message_with_button(&systems, "INC-1").await?;
        let forged = acknowledge.replace("\"round\":", "\"round\": ");
        for (user, value, why) in [
            ("UDANA", &forged, "not one of this cluster"),
            ("USTRANGER", &acknowledge, "linked to nobody"),
            ("UVIC", &acknowledge, "Nothing was done"),
        ] {
            socket.click(user, &page, value).await?;
            await_whisper(&systems, why).await?;
            assert!(admin.json("incident show INC-1")["acknowledged_by"].is_null());
        }
        socket.click("UDANA", &page, &acknowledge).await?;
        assert_eq!(admin.json("incident show INC-1")["acknowledged_by"], "dana");
        socket.click("UDANA", &page, &acknowledge).await?;
        await_whisper(&systems, "Nothing was done").await?;

        let operator = cluster.operator()?;
        let asked = operator.start_run(ASK, &json!({})).await?;
        let (question, yes) = message_with_button(&systems, "Was this you?").await?;
        assert_eq!(question["channel"], "DUDANA");
        socket.click("UVIC", &question, &yes).await?;
        await_whisper(&systems, "for somebody else").await?;
        socket.click("UDANA", &question, &yes).await?;
        assert_eq!(
            operator.ended(&asked.run_id).await?.outputs_json,
            r#"{"answer":"yes"}"#
        );
        socket.click("UDANA", &question, &yes).await?;
        await_whisper(&systems, "Nothing was done").await?;

        let set_policy = |setting: &str| {
            admin.ok(&format!(
                "policy sign cluster --chat-approvals {setting} --reason test"
            ));
            admin.ok("policy apply policy-change.pem");
        };
        set_policy("on");
        let gated = operator.start_run(GATED, &json!({})).await?;
        let (request, approve) = message_with_button(&systems, "Approval 3 is waiting").await?;
        set_policy("off");
        socket.click("UDANA", &request, &approve).await?;
        await_whisper(&systems, "cannot be answered in chat").await?;
        set_policy("on");
        socket.click("UDANA", &request, &approve).await?;
        assert_eq!(operator.ended(&gated.run_id).await?.status, "succeeded");
        replay_all(&cluster)
    });
}

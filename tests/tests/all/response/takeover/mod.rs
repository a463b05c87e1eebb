//! From a reported mail to the end of a takeover, in a cluster without agents.

mod tenant;

use std::sync::{Arc, Mutex};

use anyhow::{Context as _, Result, ensure};
use serde_json::{Value, json};
use testbed::{Receiver, World};

use self::tenant::Tenant;
use crate::harness::{Cordon, eventually, on_loopback};
use crate::support::same_state_everywhere;

const VICTIM: &str = "sales@corp.example";
const TRAVELLER: &str = "travel@corp.example";
const HOME: &str = "198.51.100.1";
const INTRUDER: &str = "203.0.113.66";
const MAIL_AGE_MINUTES: i64 = 300;
const MAIL: &str = "From: it@helpdesk.example\r\nTo: travel@corp.example\r\nSubject: Your password expires\r\n\
    Message-ID: <1@helpdesk.example>\r\nContent-Type: text/html\r\n\r\n<a href=\"https://helpdesk.example/login\">https://sso.corp.example/</a>\r\n";

fn company() -> Tenant {
    let mut tenant = Tenant::default();
    for (login, home) in [(VICTIM, HOME), (TRAVELLER, "198.51.100.2")] {
        tenant.sign_in(20_000, login, home);
        for minutes in [15_000, 10_000] {
            tenant.log(minutes, login, home, "user.authentication.sso");
        }
        tenant.add_factor(19_000, login, home, "own");
        tenant.user(login).has_mail = true;
    }
    tenant.sign_in(260, TRAVELLER, "192.0.2.80");
    tenant.sign_in(250, VICTIM, INTRUDER);
    tenant.add_factor(245, VICTIM, INTRUDER, "planted");
    tenant.add_token(240, VICTIM, INTRUDER, "00Tplanted");
    tenant.add_rule(235, VICTIM, INTRUDER, ".", "drop@helpdesk.example");
    tenant.add_rule(234, VICTIM, HOME, "Orders", "orders@partner.example");
    tenant.audit(
        230,
        VICTIM,
        INTRUDER,
        "Send",
        json!({"Item": {"Subject": "New bank details"}}),
    );
    tenant
}

#[test]
fn reported_mail_leads_to_a_takeover_that_one_plan_ends_across_leaders() {
    on_loopback(async |mut world| {
        let shared = Arc::new(Mutex::new(company()));
        let (served, tenant) = (shared.clone(), || shared.lock().unwrap());
        let server = Receiver::answering(world.address(), move |request| {
            served.lock().unwrap().answer(request)
        })
        .await?;
        let chat = Receiver::start(world.address(), 200, "").await?;
        let cordon = start(&mut world, &server, &chat).await?;
        let replace_waiting_leader = async || {
            eventually("a call that waits", async || {
                tenant().has_delayed.then_some(()).context("none")
            })
            .await?;
            cordon.replace_leader().await?;
            let mut tenant = tenant();
            (tenant.is_slow, tenant.has_delayed) = (false, false);
            anyhow::Ok(())
        };

        tenant().is_slow = true;
        let (mail, reporter) = (
            world.write("mail.eml", MAIL)?,
            world.write("by.json", &json!({"reporter": TRAVELLER}).to_string())?,
        );
        cordon.says(
            &format!(
                "event send --submission phishing-report --file {} --json {}",
                mail.display(),
                reporter.display()
            ),
            &[],
        )?;
        replace_waiting_leader().await?;
        eventually("the news of the takeover", async || {
            let all = chat.requests();
            ensure!(
                all.iter()
                    .any(|one| one.body.contains("took over the account sales@")),
                "{all:?}"
            );
            Ok(())
        })
        .await?;
        let story = cordon.says(
            "incident story 1",
            &[
                "malicious mail",
                "signed in",
                "added the factor",
                "API token",
                "drop@helpdesk.example",
                "New bank details",
            ],
        )?;
        ensure!(!story.contains("Orders"), "{story}");
        cordon.says(
            "incident contain 1 --dry-run -o wide",
            &["Disable the account", "late"],
        )?;

        tenant().is_slow = true;
        let started = cordon.json(&["incident", "contain", "1", "--confirm", "--no-wait"])?;
        let run = started["run_id"].as_str().context("the run")?;
        replace_waiting_leader().await?;
        let ended = cordon.operator.ended(run).await?;
        assert_eq!(ended.status, "succeeded", "{}", ended.reason);
        let state_of = |login: &str| {
            let user = &tenant().users[login];
            let column =
                |all: &[Value], name: &str| Value::from_iter(all.iter().map(|one| one[name].clone()));
            json!([
                user.has_mail,
                user.is_suspended,
                user.sessions,
                column(&user.factors, "id"),
                column(&user.rules, "isEnabled")
            ])
        };
        assert_eq!(state_of(VICTIM), json!([false, true, 0, ["own"], [false, true]]));
        assert_eq!(state_of(TRAVELLER), json!([false, false, 2, ["own"], []]));
        assert!(tenant().tokens.is_empty());

        // Only the delays of two providers are left, and a question about the owner's own forwarding.
        let attack = || anyhow::Ok(cordon.json(&["incident", "show", "1"])?["attack"].take());
        let after = attack()?;
        let statuses = Vec::from_iter(
            after["ways_back"]
                .as_array()
                .context("the ways")?
                .iter()
                .map(|way| &way["status"]),
        );
        assert_eq!(
            statuses,
            [&["unknown"; 3][..], &["closed"; 5]].concat(),
            "{after}"
        );
        assert_eq!(after["containment"], "unconfirmed");

        cordon.cli(&["run", "rollback", run, "--confirm", "--reason", "test"])?;
        eventually("the undo", async || {
            ensure!(
                state_of(VICTIM) == json!([false, false, 0, ["own"], [true, true]]),
                "{}",
                state_of(VICTIM)
            );
            ensure!(attack()?["containment"] == "not_contained");
            Ok(())
        })
        .await?;
        tenant().sign_in(0, VICTIM, INTRUDER);
        cordon
            .cluster
            .skip_time(std::time::Duration::from_secs(60))
            .await?;
        eventually("the watch", async || {
            (attack()?["containment"] == "returned")
                .then_some(())
                .context("no return")
        })
        .await?;
        assert_eq!(tenant().unexpected, [""; 0]);
        same_state_everywhere(&cordon.cluster).await
    });
}

async fn start(world: &mut World, tenant: &Receiver, chat: &Receiver) -> Result<Cordon> {
    let (url, key, list) = (
        tenant.url(),
        world.write("key", "made-up")?,
        world.write("bad.txt", "https://helpdesk.example/login\n")?,
    );
    let toml = format!(
        "[connections.okta]\nkind = 'okta'\nurl = '{url}'\nsecret_files = {{api_key = {key:?}}}\ncalls_per_minute = 6000\n\
         [connections.mail]\nkind = 'microsoft-365'\nurl = '{url}'\n\
         [connections.bad]\nkind = 'list'\nfile = {list:?}\n[connections.slack]\nurl = '{}'\n",
        chat.url()
    );
    let cordon = Cordon::start_with(world, 3, &toml).await?;
    for (name, value) in [
        ("mailboxes", "mail"),
        ("intel_providers", r#"["bad"]"#),
        ("check_sender", "false"),
        ("answer_reporter", "false"),
    ] {
        cordon.cli(&["constant", "set", name, value])?;
    }
    cordon.cli(&["playbook", "publish", "library:phishing-response"])?;
    Ok(cordon)
}

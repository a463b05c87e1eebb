//! Mailboxes on Postfix and Dovecot: search, purge, restore, reports and answers.

use anyhow::{Result, ensure};
use serde_json::{Value, json};
use testbed::servers::{Recipe, Server};

use crate::harness::{Cordon, Finished, eventually, on_loopback};

const DOVEADM: &str = "doveadm -c $DIR/dovecot.conf";

/// Runs a playbook whose only step is `only`.
pub async fn run_step(cordon: &Cordon, action: &str, with: &Value) -> Result<Finished> {
    cordon
        .playbook(
            &format!("playbook: one\nversion: 1\nsteps:\n  only: {{do: {action}, with: {with}}}\n"),
            json!({}),
        )
        .await
}

pub async fn roll_back(cordon: &Cordon, finished: &Finished) -> Result<()> {
    cordon.cli(&[
        "run",
        "rollback",
        &finished.run.id,
        "--reason",
        "false alarm",
        "--confirm",
    ])?;
    let run = cordon.operator.ended(&finished.run.id).await?;
    let tasks = cordon.operator.tasks(&run).await?;
    ensure!(
        tasks
            .iter()
            .any(|task| task.step == "undo-only" && task.status == "succeeded"),
        "{tasks:?}"
    );
    Ok(())
}

pub async fn error_code(cordon: &Cordon, action: &str, with: Value) -> Result<String> {
    Ok(cordon.failure(action, with).await?.error_code)
}

pub async fn expect_mails(server: &Server, query: &str, expected: usize) -> Result<()> {
    eventually(query, async || {
        let found = server
            .shell(&format!("{DOVEADM} search {query}"))
            .await?
            .lines()
            .count();
        ensure!(found == expected, "{found} mails instead of {expected}");
        Ok(())
    })
    .await
}

#[test]
fn a_campaign_is_purged_and_restored() {
    on_loopback(async |mut world| {
        let server = Server::start(&mut world, Recipe::Mail).await?;
        let address = server.address();
        let people = "user01@corp.example,user02@corp.example,user03@corp.example,user04@corp.example";
        let list = world.write("mailboxes", &format!("\u{feff}{}", people.replace(',', "\r\n")))?;
        let common = format!(
            "kind = 'imap', user = 'sweeper', password_file = {:?}, mailboxes_file = {list:?}",
            world.write("password", "sweep")?
        );
        let toml = format!(
            "[connections]
             mail = {{url = 'imap://{address}', ca_file = {:?}, {common}}}
             untrusted = {{url = 'imaps://{address}', {common}}}
             stale = {{url = 'imap://{address}', mailboxes = ['left@corp.example'], {common}}}",
            server.path("ca.pem")
        );
        let cordon = Cordon::start(&mut world, &toml).await?;
        assert!(cordon.cli(&["connection", "test", "mail"])?.contains("STARTTLS"));
        for prefix in ["", "RE:_"] {
            let subject = format!("=?utf-8?q?{prefix}Gr=C3=BC=C3=9Fe_\"now\"?=");
            server.shell(&format!("swaks -s $ADDRESS -f eve@example.net -t {people} --h-Subject '{subject}' --h-From 'boss@corp.example <eve@example.net>' --h-Message-Id '<1@a>'")).await?;
        }
        expect_mails(&server, "-A mailbox INBOX", 8).await?;
        let doveadm = async |command: &str| server.shell(&format!("{DOVEADM} {command}")).await;
        doveadm("mailbox create -u user01@corp.example 'Büro \"a\"'").await?;
        doveadm("move -u user01@corp.example 'Büro \"a\"' mailbox INBOX NOT subject RE:").await?;
        doveadm("copy -u user02@corp.example Junk mailbox INBOX NOT subject RE:").await?;
        doveadm("mailbox create -u user04@corp.example All").await?;
        doveadm("move -u user04@corp.example All mailbox INBOX NOT subject RE:").await?;

        let query = |connection| json!({"connection": connection, "sender": "eve@example.net", "subject": "GRÜßE \"now\"", "within": "1h"});
        let found = cordon.action("mail.search", query("mail")).await?;
        assert_eq!(
            (found["messages"].as_array().map(Vec::len), &found["truncated"]),
            (Some(5), &json!(false)),
            "{found}"
        );
        cordon.failure("mail.search", query("untrusted")).await?;
        let unlisted = json!({"connection": "mail", "messages": [{"id": found["messages"][0]["id"], "mailbox": "soc@corp.example"}]});
        assert_eq!(error_code(&cordon, "mail.purge", unlisted).await?, "denied");

        // While people decide, one owner files the mail and another deletes it.
        doveadm("move -u user03@corp.example Junk mailbox INBOX NOT subject RE:").await?;
        doveadm("expunge -u user04@corp.example mailbox All all").await?;
        let with = json!({"connection": "mail", "messages": found["messages"]});
        // The second step is what a new leader would do.
        let steps = format!(
            "only: {{do: mail.purge, with: {with}}}, again: {{needs: [only], do: mail.purge, with: {with}}}"
        );
        let first = cordon
            .playbook(
                &format!("playbook: twice\nversion: 1\nsteps: {{{steps}}}"),
                json!({}),
            )
            .await?;
        assert_eq!(first.output("only")?["purged"], 4);
        assert_eq!(first.output("only")?, first.output("again")?);
        let second = run_step(&cordon, "mail.purge", &with).await?;
        assert_eq!(second.output("only")?["purged"], 0);
        // The mail stays purged until both runs are rolled back.
        roll_back(&cordon, &first).await?;
        expect_mails(&server, "-A mailbox Recoverable/purged", 4).await?;
        assert_eq!(
            cordon.action("mail.search", query("mail")).await?["messages"],
            json!([])
        );

        roll_back(&cordon, &second).await?;
        let back = cordon.action("mail.search", query("stale")).await?;
        assert_eq!(
            back["messages"],
            json!(found["messages"].as_array().map(|all| &all[..4]))
        );
        assert_eq!(
            (&back["truncated"], &back["unsearched"][0]["mailbox"]),
            (&json!(true), &json!("left@corp.example"))
        );
        expect_mails(&server, "-A mailbox INBOX subject RE: unseen", 4).await
    });
}

const ANSWERING: &str = r#"
playbook: answer
version: 1
triggers: [{submission: report}]
inputs:
  message: {type: artifact, from: "${event.raw}"}
  reporter: {type: email, from: "${event.reporter}"}
steps:
  parse: {do: email.parse, with: {message: "${inputs.message}"}}
  answer:
    needs: [parse]
    notify: {to: ["email:${inputs.reporter}", "email:phish-report@corp.example"], text: "Sent by ${steps.parse.output.sender}"}
"#;

#[test]
fn a_report_starts_one_run_although_the_leader_dies_before_filing_it() {
    on_loopback(async |mut world| {
        let server = Server::start(&mut world, Recipe::Mail).await?;
        let address = server.address();
        let common = format!(
            "password_file = {:?}, ca_file = {:?}",
            world.write("password", "pw")?,
            server.path("ca.pem")
        );
        let toml = format!(
            "[connections]
             reports = {{kind = 'imap', url = 'imaps://{address}', user = 'phish-report@corp.example', submission = 'report', poll = '200ms', {common}}}
             email = {{kind = 'smtp', url = 'smtp://{address}', user = 'soc@corp.example', from = 'SOC <soc@corp.example>', {common}}}"
        );
        // Dovecot cannot write to the folder, so the report stays in the inbox after it was submitted.
        let (reports, processed) = (
            "-u phish-report@corp.example",
            "$DIR/mail/phish-report@corp.example/.Processed/tmp",
        );
        server
            .shell(&format!(
                "{DOVEADM} mailbox create {reports} Processed && chmod 500 {processed}"
            ))
            .await?;
        let original = world.write("original.eml", "From: eve@example.net\nSubject: Pay\n\nnow\n")?;
        let send = "swaks -s $ADDRESS -f user01@corp.example -t phish-report@corp.example";
        server
            .shell(&format!(
                "{send} --attach-type message/rfc822 --attach @{}",
                original.display()
            ))
            .await?;
        let cordon = Cordon::start_with(&mut world, 3, &toml).await?;
        cordon.cli(&["connection", "test", "email"])?;
        cordon.cli(&[
            "playbook",
            "publish",
            &world.write("answer.yaml", ANSWERING)?.to_string_lossy(),
        ])?;
        eventually("the run's end", async || {
            let runs = cordon.cli(&["run", "list"])?;
            ensure!(runs.contains("succeeded"), "{runs}");
            Ok(())
        })
        .await?;
        expect_mails(&server, &format!("{reports} mailbox INBOX from user01"), 1).await?;

        cordon.cluster.leader(None).await?.kill().await?;
        server
            .shell(&format!(
                "chmod 700 {processed} && {send} --add-header 'Auto-Submitted: auto-replied'"
            ))
            .await?;
        expect_mails(&server, &format!("{reports} mailbox Processed"), 1).await?;
        expect_mails(&server, &format!("{reports} mailbox Ignored"), 2).await?;
        assert_eq!(cordon.json(&["run", "list"])?.as_array().map(Vec::len), Some(1));
        expect_mails(
            &server,
            "-u user01@corp.example body eve@example.net header Message-ID cordon.",
            1,
        )
        .await
    });
}

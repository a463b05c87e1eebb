//! Mail servers as they really are: OAuth, other namespaces, closed folders, unreadable mails and large campaigns.

use anyhow::{Result, ensure};
use serde_json::{Value, json};
use testbed::World;
use testbed::servers::{Recipe, Server};

use crate::harness::{Cordon, eventually, on_loopback};
use crate::mailboxes::{expect_mails, roll_back, run_step};

const PEOPLE: &str = "mailboxes = ['user01@corp.example', 'user02@corp.example']";
const REPORTS: &str = "submission = 'report', report_mailbox = 'phish-report@corp.example', poll = '200ms'";

fn query(connection: &str) -> Value {
    json!({"connection": connection, "sender": "eve@example.net", "within": "1h"})
}

/// The keys of a connection as the master user.
fn master(world: &World, server: &Server) -> Result<String> {
    let (address, password) = (server.address(), world.write("password", "sweep")?);
    Ok(format!(
        "kind = 'imap', url = 'imap://{address}', allow_plain = true, starttls = false, user = 'sweeper', password_file = {password:?}"
    ))
}

/// Puts mails of Eve into a Maildir, and gives them to Dovecot.
async fn deliver(server: &Server, maildir: &str, count: usize) -> Result<()> {
    let script = format!(
        r#"mkdir -p "$DIR/{maildir}"/{{cur,new,tmp}} && for n in $(seq {count}); do
             printf 'Delivered-To: {maildir}\nFrom: eve@example.net\nSubject: Pay %s\n\nnow\n' "$n" >"$DIR/{maildir}/cur/$n.eve:2,"
           done && chown -R mail:mail "$DIR/{top}""#,
        top = maildir.split('/').next().unwrap_or_default()
    );
    server.shell(&script).await?;
    Ok(())
}

fn publish_trigger(world: &World, cordon: &Cordon) -> Result<()> {
    let yaml = "playbook: reported\nversion: 1\ntriggers: [{submission: report}]\n\
                steps: {tell: {notify: {to: ['log:soc'], text: reported}}}";
    cordon.cli(&[
        "playbook",
        "publish",
        &world.write("reported.yaml", yaml)?.to_string_lossy(),
    ])?;
    Ok(())
}

#[test]
fn mail_servers_take_oauth_tokens_and_a_revoked_one_is_replaced() {
    on_loopback(async |mut world| {
        let server = Server::start(&mut world, Recipe::Mail).await?;
        let (address, ca) = (server.address(), server.path("ca.pem"));
        let login = |secret: &str| -> Result<String> {
            let file = world.write(secret, secret)?;
            Ok(format!(
                "ca_file = {ca:?}, allow_plain = true, \
                 oauth = {{token_url = 'http://{address}:8081/token', client_id = 'cordon', client_secret_file = {file:?}}}"
            ))
        };
        let (good, wrong) = (login("app-secret")?, login("wrong-secret")?);
        let toml = format!(
            "[connections]
             mail = {{kind = 'imap', url = 'imaps://{address}', {PEOPLE}, {good}}}
             wrong = {{kind = 'imap', url = 'imaps://{address}', {PEOPLE}, {wrong}}}
             email = {{kind = 'smtp', url = 'smtp://{address}', user = 'soc@corp.example', from = 'soc@corp.example', {good}}}"
        );
        let cordon = Cordon::start(&mut world, &toml).await?;
        deliver(&server, "mail/user01@corp.example", 1).await?;
        deliver(&server, "mail/user02@corp.example", 1).await?;
        let tell = "playbook: tell\nversion: 1\nsteps: {only: {notify: {to: ['email:user03@corp.example'], text: hi}}}";
        for round in 1..=2 {
            let found = cordon.action("mail.search", query("mail")).await?;
            assert_eq!(found["messages"].as_array().map(Vec::len), Some(2), "{found}");
            assert_eq!(
                cordon.playbook(tell, json!({})).await?.task("only")?.status,
                "succeeded"
            );
            expect_mails(&server, "-u user03@corp.example mailbox INBOX", round).await?;
            std::fs::write(server.path("tokens"), "")?;
        }
        assert_eq!(
            cordon.failure("mail.search", query("wrong")).await?.error_code,
            "unauthorized"
        );
        Ok(())
    });
}

#[test]
fn mail_servers_with_a_prefix_get_folders_below_it() {
    on_loopback(async |mut world| {
        let settings = [(
            "DOVECOT_CONF",
            "namespace inbox {\n prefix = INBOX.\n separator = .\n}",
        )];
        let server = Server::start_with(&mut world, Recipe::Mail, &settings).await?;
        let toml = format!(
            "[connections]\nmail = {{{}, {PEOPLE}, {REPORTS}, purge_folder = 'Held/back'}}",
            master(&world, &server)?
        );
        let cordon = Cordon::start(&mut world, &toml).await?;
        publish_trigger(&world, &cordon)?;
        deliver(&server, "mail/phish-report@corp.example", 1).await?;
        deliver(&server, "mail/user01@corp.example", 1).await?;
        expect_mails(&server, "-u phish-report@corp.example mailbox INBOX.Processed", 1).await?;
        assert!(
            cordon
                .cli(&["connection", "test", "mail"])?
                .contains("can see the purge folder")
        );
        let found = cordon.action("mail.search", query("mail")).await?;
        let purge = run_step(
            &cordon,
            "mail.purge",
            &json!({"connection": "mail", "messages": found["messages"]}),
        )
        .await?;
        expect_mails(&server, "-u user01@corp.example mailbox INBOX.Held.back", 1).await?;
        assert_eq!(
            cordon.action("mail.search", query("mail")).await?["messages"],
            json!([])
        );
        roll_back(&cordon, &purge).await?;
        expect_mails(&server, "-u user01@corp.example mailbox INBOX", 1).await
    });
}

#[test]
fn mail_servers_are_read_past_closed_folders_and_unreadable_mails() {
    on_loopback(async |mut world| {
        let public = "namespace public {\n type = public\n prefix = Public/\n separator = /\n \
                      location = maildir:%h/../../public\n subscriptions = no\n}\n\
                      mail_plugins = acl\nplugin {\n acl = vfile\n acl_user = %u\n master_user = %u\n}";
        let server = Server::start_with(&mut world, Recipe::Mail, &[("DOVECOT_CONF", public)]).await?;
        for (maildir, count) in [
            ("mail/user01@corp.example", 3),
            ("mail/user02@corp.example", 1),
            ("mail/phish-report@corp.example", 3),
            ("public/.Closed", 1),
            ("public/.News", 1),
        ] {
            deliver(&server, maildir, count).await?;
        }
        server
            .shell(
                "cd $DIR && echo 'anyone l' >public/.Closed/dovecot-acl && echo 'anyone lr' >public/.News/dovecot-acl \
                 && chmod 0 mail/{user01,phish-report}@corp.example/cur/1.eve*",
            )
            .await?;
        let master = master(&world, &server)?;
        let toml = format!(
            "[connections]
             mail = {{{master}, {PEOPLE}, {REPORTS}}}
             second = {{{master}, mailboxes = ['user02@corp.example']}}
             skipping = {{{master}, mailboxes = ['user02@corp.example'], skip_folders = ['Public/Closed']}}"
        );
        let cordon = Cordon::start(&mut world, &toml).await?;
        let tested = cordon.try_cli(&["connection", "test", "second"])?;
        let said = String::from_utf8([tested.stdout, tested.stderr].concat())?;
        assert!(
            !tested.status.success() && said.contains("Public/Closed"),
            "{said}"
        );
        cordon.cli(&["connection", "test", "skipping"])?;

        let found = cordon.action("mail.search", query("mail")).await?;
        assert_eq!(found["messages"].as_array().map(Vec::len), Some(4), "{found}");
        let unsearched = &found["unsearched"];
        assert_eq!(
            [&unsearched[0]["folder"], &unsearched[1]["folder"]],
            ["INBOX", "Public/Closed"]
        );
        assert_eq!(
            (&found["truncated"], &found["unsearched_count"]),
            (&json!(true), &json!(2))
        );

        // The public copy cannot be moved.
        let purge = cordon
            .failure(
                "mail.purge",
                json!({"connection": "mail", "messages": found["messages"]}),
            )
            .await?;
        let output: Value = serde_json::from_str(&purge.output_json)?;
        assert_eq!([&output["purged"], &output["failed_count"]], [3, 1], "{output}");
        assert_eq!(
            [
                &*purge.status,
                output["failed"][0]["code"].as_str().unwrap_or_default()
            ],
            ["unknown", "not_moved"]
        );

        publish_trigger(&world, &cordon)?;
        expect_mails(&server, "-u phish-report@corp.example mailbox Processed", 2).await?;
        server
            .shell("chmod 644 $DIR/mail/phish-report@corp.example/cur/1.eve*")
            .await?;
        eventually("a run for each report", async || {
            let runs = cordon.cli(&["run", "list"])?;
            ensure!(runs.matches("reported v1").count() == 3, "{runs}");
            Ok(())
        })
        .await
    });
}

#[test]
fn mail_servers_purge_and_restore_five_thousand_copies() {
    on_loopback(async |mut world| {
        let server = Server::start(&mut world, Recipe::Mail).await?;
        deliver(&server, "mail/user01@corp.example", 4_000).await?;
        deliver(&server, "mail/user02@corp.example", 1_000).await?;
        let toml = format!("[connections]\nmail = {{{}, {PEOPLE}}}", master(&world, &server)?);
        let cordon = Cordon::start(&mut world, &toml).await?;
        let yaml = format!(
            r#"playbook: campaign
version: 1
steps:
  find: {{do: mail.search, with: {}}}
  only: {{needs: [find], do: mail.purge, with: {{connection: mail, messages: "${{steps.find.output.messages}}"}}}}"#,
            query("mail")
        );
        let purge = cordon.playbook(&yaml, json!({})).await?;
        assert_eq!(purge.output("only")?["purged"], 5_000);
        expect_mails(&server, "-A mailbox INBOX", 0).await?;
        roll_back(&cordon, &purge).await?;
        expect_mails(&server, "-A mailbox INBOX", 5_000).await?;

        // A mailbox whose purge folder is broken does not stop the other.
        server
            .shell("chmod 0 $DIR/recoverable/user01@corp.example")
            .await?;
        let purge = cordon.playbook(&yaml, json!({})).await?;
        let output: Value = serde_json::from_str(&purge.task("only")?.output_json)?;
        assert_eq!([&output["purged"], &output["failed_count"]], [1_000, 4_000]);
        Ok(())
    });
}

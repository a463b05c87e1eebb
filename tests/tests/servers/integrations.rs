//! The library's integrations against the servers that they describe. Each effect is verified on the server.

use anyhow::{Result, ensure};
use serde_json::json;
use testbed::World;
use testbed::servers::{Recipe, Server};

use crate::harness::{Cordon, eventually, on_loopback};

/// Starts a server, and a cluster whose connection `it` passes its preflight.
/// In `keys`, `ADDRESS` stands for the server, and `SECRET` for a file with `secret`.
async fn connect(world: &mut World, recipe: Recipe, keys: &[&str], secret: &str) -> Result<(Server, Cordon)> {
    let server = Server::start(world, recipe).await?;
    let file = world.write("secret", secret)?;
    let keys = keys
        .join("\n")
        .replace("ADDRESS", &server.address().to_string())
        .replace("SECRET", &format!("{file:?}"));
    let cordon = Cordon::start(world, &format!("[connections.it]\n{keys}\n")).await?;
    cordon.cli(&["connection", "test", "it"])?;
    Ok((server, cordon))
}

/// `reach` is a command that succeeds while the client `$FROM` gets through.
async fn check_blocks(
    server: &Server,
    cordon: &Cordon,
    reach: &str,
    [attacker, bystander]: [&str; 2],
) -> Result<()> {
    let reach = async |from: &str| server.shell(&format!("FROM={from}; {reach}")).await;
    let block = async |ttl: &str| {
        cordon
            .action(
                "net.block",
                json!({"connection": "it", "address": attacker, "ttl": ttl}),
            )
            .await
    };
    let first = block("1h30m").await?;
    assert_eq!(first["was_blocked"], false);
    let second = block("1s").await?;
    assert_eq!(second["was_blocked"], true);
    let [first_end, second_end] = [first, second].map(|output| output["until_ms"].as_u64().unwrap());
    assert!(
        second_end + 60_000 > first_end,
        "the second block shortened the first"
    );
    assert!(reach(attacker).await.is_err());
    reach(bystander).await?;

    for was_blocked in [true, false] {
        let output = cordon
            .action("net.unblock", json!({"connection": "it", "address": attacker}))
            .await?;
        assert_eq!(output["was_blocked"], was_blocked);
    }
    reach(attacker).await?;
    block("3s").await?;
    eventually("the block ends by itself", async || Ok(reach(attacker).await?)).await?;
    Ok(())
}

#[test]
fn haproxy_refuses_a_client_for_a_time() {
    on_loopback(async |mut world| {
        let keys = [
            "kind = 'haproxy'",
            "url = 'http://ADDRESS:8080'",
            "token_file = SECRET",
        ];
        let (server, cordon) = connect(&mut world, Recipe::Haproxy, &keys, "token").await?;
        let reach = "curl -fs --interface $FROM http://$ADDRESS:3128/";
        check_blocks(&server, &cordon, reach, ["127.0.102.66", "127.0.102.6"]).await
    });
}

#[test]
fn nftables_drops_packets_for_a_time() {
    on_loopback(async |mut world| {
        let keys = [
            "kind = 'nftables'",
            "url = 'http://ADDRESS:8080'",
            "token_file = SECRET",
        ];
        let (server, cordon) = connect(&mut world, Recipe::Firewall, &keys, "token").await?;
        check_blocks(&server, &cordon, "$DIR/reach $FROM", ["192.0.2.66", "192.0.2.67"]).await
    });
}

#[test]
fn glewlwyd_ends_the_sessions_of_one_user_and_disables_the_account() {
    on_loopback(async |mut world| {
        let keys = [
            "kind = 'glewlwyd'",
            "url = 'http://ADDRESS:4593/api'",
            "secret_files.password = SECRET",
        ];
        let (server, cordon) = connect(&mut world, Recipe::Glewlwyd, &keys, "password").await?;
        let sign_in = async |user: &str, device: &str| {
            let body = json!({"username": user, "password": "correct-horse"});
            server
                .shell(&format!(
                    "curl -fs -c $DIR/{device} --json '{body}' http://$ADDRESS:4593/api/auth"
                ))
                .await
        };
        let profile = async |device: &str| {
            server
                .shell(&format!(
                    "curl -fs -b $DIR/{device} http://$ADDRESS:4593/api/profile_list"
                ))
                .await
        };
        for (user, device) in [("alice", "laptop"), ("alice", "phone"), ("bob", "desktop")] {
            sign_in(user, device).await?;
            profile(device).await?;
        }
        let alice = json!({"connection": "it", "user": "alice"});
        for revoked in [2, 0] {
            assert_eq!(
                cordon.action("identity.revoke_sessions", alice.clone()).await?["revoked"],
                revoked
            );
        }
        assert!(profile("laptop").await.is_err() && profile("phone").await.is_err());
        profile("desktop").await?;

        for was_disabled in [false, true] {
            assert_eq!(
                cordon.action("account.disable", alice.clone()).await?["was_disabled"],
                was_disabled
            );
        }
        assert!(sign_in("alice", "laptop").await.is_err());
        cordon.action("account.enable", alice).await?;
        sign_in("alice", "laptop").await?;
        profile("laptop").await?;

        for user in ["nobody", "bob/", "bob?x"] {
            let task = cordon
                .failure(
                    "identity.revoke_sessions",
                    json!({"connection": "it", "user": user}),
                )
                .await?;
            assert_eq!(task.status, "failed", "{user}");
        }
        profile("desktop").await?;
        Ok(())
    });
}

#[test]
fn taxii_is_searched_to_its_last_page() {
    on_loopback(async |mut world| {
        let keys = [
            "kind = 'taxii'",
            "url = 'http://ADDRESS:5000/api1/'",
            "user = 'cordon'",
            "password_file = SECRET",
            "settings.collection = '91a7b528-80eb-42ed-a74d-c6fbd5a26116'",
        ];
        let (_server, cordon) = connect(&mut world, Recipe::Taxii, &keys, "taxii").await?;
        for (kind, value, verdict) in [
            ("ip", "127.0.67.30", "malicious"),
            ("url", "https://login.example.org/", "malicious"),
            ("ip", "127.0.67.31", "unknown"),
        ] {
            let output = cordon
                .action(
                    "intel.lookup",
                    json!({"type": kind, "value": value, "providers": ["it"]}),
                )
                .await?;
            assert_eq!(output["verdict"], verdict, "{output}");
        }
        Ok(())
    });
}

#[test]
fn rdap_gives_the_time_of_registration() {
    on_loopback(async |mut world| {
        let server = Server::start(&mut world, Recipe::Intel).await?;
        let toml = format!("[it]\nkind = 'rdap'\nurl = 'http://{}/rdap'", server.address());
        let connections = connect::Connections::from_toml(".".as_ref(), &toml)?;
        let look_up = async |domain: &str| {
            let call = connect::Call {
                action: "domain.lookup",
                parameters: &json!({"domain": domain}),
                idempotency_key: "k",
                read_deadline: connect::ReadDeadline::default(),
                evidence: None,
            };
            connections
                .call("it", &call)
                .await
                .map(|output| output["registered_at_ms"].as_u64().unwrap())
        };
        let days =
            (look_up("example.org").await.unwrap() - look_up("example.com").await.unwrap()) / 86_400_000;
        assert_eq!(days / 365, 10);
        assert_eq!(look_up("unknown.example").await.unwrap_err().code, "not_found");
        Ok(())
    });
}

#[test]
fn alertmanager_fires_an_alert_for_a_message() {
    on_loopback(async |mut world| {
        let keys = [
            "kind = 'alertmanager'",
            "url = 'http://ADDRESS:9093'",
            "settings.labels.team = 'soc'",
        ];
        let (server, cordon) = connect(&mut world, Recipe::Alertmanager, &keys, "").await?;
        let playbook = "{playbook: p, version: 1, steps: {tell: {notify: {to: ['webhook:it'], severity: high, text: Blocked}}}}";
        assert_eq!(
            cordon.playbook(playbook, json!({})).await?.task("tell")?.status,
            "succeeded"
        );
        let alerts = server
            .shell("amtool --alertmanager.url=http://$ADDRESS:9093 alert query team=soc severity=high")
            .await?;
        ensure!(alerts.matches("Blocked").count() == 1, "{alerts}");
        Ok(())
    });
}

#[test]
fn dovecot_purges_exact_copies_and_restores_them_to_their_folders() {
    on_loopback(async |mut world| {
        let keys = [
            "kind = 'dovecot'",
            "url = 'http://ADDRESS:8080'",
            "user = 'doveadm'",
            "password_file = SECRET",
        ];
        let (server, cordon) = connect(&mut world, Recipe::Mail, &keys, "api-pw").await?;
        for (user, folder, subject) in [
            ("user01", "INBOX", "=?utf-8?q?Geb=C3=BChr?="),
            ("user02", "Junk", "GEBÜHR"),
            ("user01", "INBOX", "RE: Gebühr"),
        ] {
            let save = format!("doveadm -c $DIR/dovecot.conf save -u {user}@corp.example -m {folder}");
            server
                .shell(&format!(
                    "printf 'From: Boss <CEO@evil.example>\\nSubject: {subject}\\n\\nPay.\\n' | {save}"
                ))
                .await?;
        }
        let visible = async || {
            server
                .shell("doveadm -c $DIR/dovecot.conf -f flow fetch -A 'mailbox guid' all | sort")
                .await
        };
        let before = visible().await?;
        let search =
            json!({"connection": "it", "sender": "ceo@evil.example", "subject": "gebühr", "within": "1h"});
        let found = cordon.action("mail.search", search).await?;
        let messages = json!({"connection": "it", "messages": found["messages"]});
        // A new leader repeats a call.
        for _ in 0..2 {
            assert_eq!(cordon.action("mail.purge", messages.clone()).await?["purged"], 2);
        }
        assert_eq!(visible().await?.lines().count(), 1);
        for _ in 0..2 {
            assert_eq!(
                cordon.action("mail.restore", messages.clone()).await?["restored"],
                2
            );
        }
        assert_eq!(visible().await?, before);
        let nobody = json!({"connection": "it", "messages": [{"id": "1", "mailbox": "nobody@corp.example"}]});
        cordon.failure("mail.purge", nobody).await?;
        Ok(())
    });
}

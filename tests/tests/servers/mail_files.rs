//! One mail or file: its sender against Knot, its attachments against YARA and clamd, and their quarantine.

use std::path::Path;

use anyhow::Result;
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};
use testbed::servers::{Recipe, Server};

use crate::harness::{Cordon, on_loopback};
use crate::mailboxes::{error_code, roll_back, run_step};

fn submit(cordon: &Cordon, file: &Path) -> Result<String> {
    cordon.cli(&[
        "event",
        "send",
        "--submission",
        "sample",
        "--file",
        &file.to_string_lossy(),
    ])?;
    Ok(hex::encode(Sha256::digest(std::fs::read(file)?)))
}

fn results(output: &Value) -> String {
    format!(
        "spf={} dkim={} dmarc={}",
        output["spf"], output["dkim"], output["dmarc"]
    )
    .replace('"', "")
}

#[test]
fn senders_are_authenticated() {
    on_loopback(async |mut world| {
        let knot = Server::start(&mut world, Recipe::Dns).await?;
        let registry = Server::start(&mut world, Recipe::Intel).await?;
        let (dns, rdap) = (knot.address(), registry.address());
        let toml = format!(
            "[connections]
             dns = {{kind = 'dns', url = 'dns://{dns}', rdap = 'rdap', block_lists = ['bl.example'], trusted_relays = ['192.0.2.1']}}
             dead = {{kind = 'dns', url = 'dns://{dns}', block_lists = ['bl.example', 'dead.example.org']}}
             all = {{kind = 'dns', url = 'dns://{dns}', block_lists = ['all.example']}}
             zen = {{kind = 'dns', url = 'dns://{dns}', block_lists = ['zen.spamhaus.org']}}
             mild = {{kind = 'dns', url = 'dns://{dns}', block_lists = ['bl.example'], scores = {{'bl.example=127.0.0.2' = 40}}}}
             rdap = {{kind = 'rdap', url = 'http://{rdap}/rdap'}}"
        );
        let cordon = Cordon::start(&mut world, &toml).await?;
        cordon.cli(&["connection", "test", "dns"])?;
        assert!(cordon.cli(&["connection", "test", "dead"]).is_err());
        assert!(cordon.cli(&["connection", "test", "all"]).is_err());
        let check = async |text: &str| {
            let message = submit(&cordon, &world.write("mail.eml", text)?)?;
            cordon
                .action(
                    "email.authenticate",
                    json!({"message": message, "connection": "dns"}),
                )
                .await
        };
        let mail = |name| std::fs::read_to_string(knot.path(&format!("mails/{name}.eml")));
        for name in "good ed25519 forwarded changed unsigned not-aligned soft nothing loop dead".split(' ') {
            let text = mail(name)?;
            let output = check(&text).await?;
            assert!(
                text.contains(&format!("X-Expect: {}\r", results(&output))),
                "{name}: {output}"
            );
            assert_eq!(
                output["domain_age_known"],
                output["domain"] != "example.net",
                "{output}"
            );
            assert_eq!(
                output["domain_age_days"].as_u64() > Some(3000),
                output["domain"] == "example.com"
            );
        }
        let relayed = format!(
            "Received: from gate ([192.0.2.1]) by store\n{}",
            mail("good")?.replace('\r', "")
        );
        assert_eq!(results(&check(&relayed).await?), "spf=pass dkim=pass dmarc=pass");
        let forged = mail("unsigned")?.replace(
            "X-Expect",
            "Received: from a ([127.0.66.10]) by mail.corp.example\r\nX",
        );
        assert_eq!(results(&check(&forged).await?), "spf=fail dkim=none dmarc=fail");
        assert_eq!(
            check(&format!("From: ceo@example.com\r\n{}", mail("good")?)).await?["dmarc"],
            "permerror"
        );

        let lookup = |provider, ip| json!({"type": "ip", "value": ip, "providers": [provider]});
        assert_eq!(
            cordon
                .action("intel.lookup", lookup("dead", "127.0.66.6"))
                .await?["verdict"],
            "malicious"
        );
        assert_eq!(
            cordon.action("intel.lookup", lookup("dns", "127.0.66.7")).await?["verdict"],
            "unknown"
        );
        cordon
            .failure("intel.lookup", lookup("dead", "127.0.66.7"))
            .await?;
        for (provider, ip, verdict) in [
            ("zen", "127.0.66.6", "malicious"),
            ("zen", "127.0.66.7", "unknown"),
            ("mild", "127.0.66.6", "suspicious"),
        ] {
            assert_eq!(
                cordon.action("intel.lookup", lookup(provider, ip)).await?["verdict"],
                verdict
            );
        }
        Ok(())
    });
}

#[test]
fn attachments_are_scanned_and_quarantined() {
    on_loopback(async |mut world| {
        const MALWARE: &str = "CORDON-TEST-MALWARE";
        let clamd = Server::start(&mut world, Recipe::Clamd).await?;
        let artifact = hex::encode(Sha256::digest(MALWARE));
        let toml = format!(
            "[connections]
             av = {{kind = 'clamd', url = 'tcp://{}'}}
             local = {{kind = 'clamd', url = 'unix://{}'}}
             hashes = {{kind = 'list', file = {:?}}}",
            clamd.address(),
            clamd.path("clamd.sock").display(),
            world.write("hashes.txt", &artifact)?,
        );
        let cordon = Cordon::start(&mut world, &toml).await?;
        cordon.cli(&["connection", "test", "local"])?;
        let filler: String = (0..900)
            .map(|n| format!("https://h{n}.example/{n:0200}\n"))
            .collect();
        let mail = format!(
            "From: a@example.net\nSubject: x\nContent-Type: multipart/mixed; boundary=b\n\n--b\n\n{filler}--b\nContent-Type: a/b; name=a.docm\n\n{MALWARE}\n--b--\n"
        );
        let message = submit(&cordon, &world.write("mail.eml", &mail)?)?;
        let parsed = cordon.action("email.parse", json!({"message": message})).await?;
        assert_eq!(
            (&parsed["attachments"][0]["id"], &parsed["truncated"]),
            (&json!(artifact), &json!(true))
        );
        assert_eq!(
            error_code(&cordon, "email.parse", json!({"message": artifact})).await?,
            "invalid_mail"
        );

        let rule = |name| {
            format!("rule {name} {{ strings: $a = \"MALWARE\" condition: $a and extension == \".docm\" }}")
        };
        let publish = |text: &str| {
            cordon.cli(&[
                "ruleset",
                "publish",
                "doc",
                &world.write("doc.yar", text)?.to_string_lossy(),
            ])
        };
        publish(&rule("old"))?;
        publish(&rule("new"))?;
        assert!(publish("rule {").is_err());
        assert!(
            cordon
                .cli(&["ruleset", "list"])?
                .contains(&hex::encode(Sha256::digest(rule("new"))))
        );
        let pinned = format!(
            "ruleset://doc@sha256:{:.8}",
            hex::encode(Sha256::digest(rule("old")))
        );
        let agent = cordon.agent(&mut world, "web-1", "").await?;
        std::fs::write(agent.disk_outside.join("a.docm"), MALWARE)?;
        for (rules, name) in [("ruleset://doc", "new"), (&pinned, "old")] {
            let with = json!({"artifact": artifact, "yara": rules, "clamd": "av", "hash_lookup": ["hashes", "absent"]});
            let scanned = cordon.action("file.scan", with).await?;
            let matches = &scanned["matches"];
            assert_eq!(
                [&matches[0]["source"], &matches[1]["name"], &matches[2]["name"]],
                ["hashes", name, "Test.Marker-1.UNOFFICIAL"]
            );
            assert_eq!(scanned["unanswered"], json!(["absent"]));
            let scanned = cordon
                .action_on(
                    "web-1",
                    "scan.yara",
                    json!({"rules": rules, "roots": [agent.disk]}),
                )
                .await?;
            assert_eq!(scanned["matches"][0]["rule"], name);
        }
        let large = submit(&cordon, &world.write("large", &"x".repeat(3 << 20))?)?;
        let scan = |rules| json!({"artifact": large, "yara": rules, "clamd": "av"});
        assert_eq!(
            error_code(&cordon, "file.scan", scan("ruleset://doc")).await?,
            "too_large"
        );
        assert_eq!(
            error_code(&cordon, "file.scan", scan("ruleset://doc@sha256:0000")).await?,
            "not_found"
        );

        let with = json!({"artifact": artifact});
        let first = run_step(&cordon, "artifact.quarantine", &with).await?;
        assert_eq!(
            cordon.action("artifact.quarantine", with.clone()).await?["was_quarantined"],
            true
        );
        roll_back(&cordon, &first).await?;
        cordon.cluster.nodes[0].stop().await?;
        cordon.cluster.launch().await?;
        let get = ["evidence", "get", &artifact, "--to", "-"];
        assert!(format!("{:#}", cordon.cli(&get).unwrap_err()).contains("in quarantine"));
        cordon.cli(&[
            "evidence",
            "get",
            &artifact,
            "--zip",
            "--to",
            &clamd.path("a.zip").to_string_lossy(),
        ])?;
        let unzip = format!(
            "python3 -c \"import zipfile; print(zipfile.ZipFile('$DIR/a.zip').read('{artifact}', b'infected'))\""
        );
        assert!(clamd.shell(&unzip).await?.contains(MALWARE));
        assert_eq!(
            cordon.action("artifact.release", with).await?["was_quarantined"],
            true
        );
        assert_eq!(cordon.cli(&get)?, MALWARE);
        Ok(())
    });
}

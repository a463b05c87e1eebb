//! `host.scan` and `host.collect`.

use serde_json::json;

use super::Host;
use crate::harness::eventually;
use crate::support::in_real_world;

#[test]
fn a_host_is_scanned_and_collected_and_says_what_it_cannot_do() {
    in_real_world(async |mut world| {
        let host = Host::start(&mut world, "[policy]\nroots = [\"/home\", \"/var/log\"]\n").await?;
        host.shell(
            "mkdir /home/disk; mount -t tmpfs tmpfs /home/disk; echo PAY-US >/home/disk/README.txt; by_key true
            echo line | tee /var/log/syslog{,.1,.2}; touch -d '30 days ago' /var/log/syslog.2",
        ).await?;
        eventually("the login's record", async || {
            host.shell("journalctl | grep Accepted").await
        })
        .await?;
        let rules = world.write(
            "ransom.yar",
            r#"rule note { strings: $a = "PAY-US" condition: $a }"#,
        )?;
        host.cordon
            .cli(&["ruleset", "publish", "ransom", &rules.to_string_lossy()])?;

        let ruleset = "ruleset://ransom";
        let scan = host
            .output(
                "host.scan",
                json!({"yara": ruleset, "sigma": "ruleset://logs", "max_cpu": "30%"}),
            )
            .await?;
        assert_eq!(scan["matches"][0]["path"], "/home/disk/README.txt");
        assert_eq!(
            scan["skipped"],
            json!([{"path": "sigma:ruleset://logs", "code": "not_found"}])
        );
        host.fails("host.scan", json!({"sigma": "ruleset://logs"}), "not_found")
            .await?;
        host.fails(
            "host.scan",
            json!({"yara": ruleset, "paths": ["/etc"]}),
            "incomplete",
        )
        .await?;

        let logs = ["security", "system", "sysmon", "powershell"];
        let with =
            json!({"files": ["**/README*"], "logs": logs, "max_bytes": "1MiB", "chain_of_custody": true});
        let collected = host.output("host.collect", with).await?;
        let names: Vec<_> = collected["logs"]
            .as_array()
            .into_iter()
            .flatten()
            .map(|log| &log["name"])
            .collect();
        // The old mtime of `syslog.2` does not hide it.
        assert_eq!(names, ["security", "system", "system", "system"]);
        assert_eq!(
            collected["skipped"],
            json!([{"path": "log:powershell", "code": "unsupported"}, {"path": "log:sysmon", "code": "not_found"}])
        );
        let signed = &collected["signed_hashes"];
        for (name, hash) in [
            ("list", &signed["list"]),
            ("signature", &signed["signature"]),
            ("certificate", &signed["certificate"]),
            ("security", &collected["logs"][0]["sha256"]),
        ] {
            let to = world.folder().join(name);
            host.cordon.cli(&[
                "evidence",
                "get",
                hash.as_str().unwrap_or_default(),
                "--to",
                &to.to_string_lossy(),
            ])?;
        }
        host.shell(&format!(
            "cd {:?}; grep 'Accepted publickey' security; grep README list | sha256sum --check
            openssl x509 -inform DER -in certificate -pubkey -noout >key.pem
            openssl dgst -sha256 -verify key.pem -signature signature list",
            world.folder()
        ))
        .await?;

        let cut = host
            .output("host.collect", json!({"logs": ["journal"], "max_bytes": 3000}))
            .await?;
        assert_eq!(cut["truncated"], true);
        host.fails(
            "host.collect",
            json!({"logs": ["sysmon"], "max_bytes": "1MiB"}),
            "incomplete",
        )
        .await?;
        Ok(())
    });
}

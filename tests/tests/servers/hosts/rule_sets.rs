//! Sigma rules and artifacts, from `ruleset publish` to a host with a real journald.

use serde_json::{Value, json};

use super::Host;
use crate::harness::eventually;
use crate::support::in_real_world;

const LOGIN: &str = "title: Login by key
logsource: {product: linux, service: sshd}
detection: {keywords: ['Accepted publickey for *'], condition: keywords}
";

#[test]
fn sigma_rules_and_artifacts_are_published_as_folders_and_used() {
    in_real_world(async |mut world| {
        let host = Host::start(&mut world, "").await?;
        let folder = world.folder().join("rules");
        std::fs::create_dir_all(folder.join("deep/.git"))?;
        let ftp = LOGIN.replace("Login by key", "FTP").replace("sshd", "vsftpd");
        for (name, text) in [
            ("login.yml", format!("\u{feff}{}", LOGIN.replace('\n', "\r\n"))),
            ("deep/ftp.YAML", ftp.trim_end().to_owned()),
            ("deep/macos.yml", LOGIN.replace("linux", "macos")),
            ("deep/.git/x.yml", "[".to_owned()),
            ("README.md", "Ours".to_owned()),
        ] {
            std::fs::write(folder.join(name), text)?;
        }
        let publish = |name, path: &std::path::Path| {
            let arguments = ["ruleset", "publish", name, &path.to_string_lossy(), "-o", "json"];
            anyhow::Ok(serde_json::from_str::<Value>(&host.cordon.cli(&arguments)?)?)
        };
        let published = publish("linux", &folder)?;
        assert_eq!(published["loaded"], 2);
        assert_eq!(
            published["refused"],
            json!([{"file": folder.join("deep/macos.yml"), "name": "Login by key", "reason": "it is for `macos`, not for Linux or Windows"}])
        );
        assert!(publish("none", &folder.join("deep/macos.yml")).is_err());

        host.shell("by_key true").await?;
        eventually("the login's record", async || {
            host.shell("journalctl | grep Accepted").await
        })
        .await?;
        let with = json!({"sigma": "ruleset://linux", "max_cpu": "100%"});
        let scan = host.output("host.scan", with.clone()).await?;
        assert_eq!(scan["matches"][0]["path"], "log:journal", "{scan:#}");
        assert_eq!(
            scan["sigma"]["not_evaluated"],
            json!([{"rule": "FTP", "source": "vsftpd", "code": "no_log"}])
        );
        // A syslog daemon copies the journal's records. Each still counts once.
        host.shell("journalctl -o short-iso-precise | grep Accepted >/var/log/auth.log")
            .await?;
        let scan = host.output("host.scan", with).await?;
        assert_eq!(scan["matches"].as_array().map(Vec::len), Some(1), "{scan:#}");
        assert_eq!(scan["matches"][0]["path"], "/var/log/auth.log");

        let definitions =
            "name: Notes\nsources:\n- {type: FILE, attributes: {paths: ['%%users.homedir%%/notes/*']}}\n";
        publish("artifacts", &world.write("artifacts.yaml", definitions)?)?;
        host.shell(
            "mkdir -p /home/gone /home/.store; echo x >/home/.store/a; ln -s /home/.store /home/gone/notes",
        )
        .await?;
        let arguments = ["collect", "web-1", "--artifact", "Notes", "-o", "json"];
        let collected: Value = serde_json::from_str(&host.cordon.cli(&arguments)?)?;
        assert_eq!(collected["rows"][0]["path"], "/home/.store/a", "{collected:#}");
        Ok(())
    });
}

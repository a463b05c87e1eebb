//! Removing an intruder's things through a cluster, `cordon active`, and the rollback.

use anyhow::{Result, ensure};
use serde_json::{Value, json};

use super::Host;
use crate::harness::eventually;
use crate::support::in_real_world;

const PLANT: &str = r#"mkdir -p /etc/cron.d /etc/systemd/system
    printf '@daily root true\n* * * * * root /home/bob/x\n' >/etc/cron.d/jobs
    printf '[Service]\nExecStart=/home/bob/x\n[Install]\nWantedBy=multi-user.target\n' >/etc/systemd/system/x.service
    systemctl --root=/ enable x.service
    echo implant >/home/bob/x; chown bob /home/bob/x; chmod 4755 /home/bob/x
    sed -i 's/^/no-pty,environment="A=b \\"c" /' /home/alice/.ssh/authorized_keys"#;
const LOOK: &str = "find /etc/cron.d /etc/systemd /home | sort; stat -c '%u %a %y' /home/bob/x
    cat /etc/cron.d/jobs /home/bob/x /home/alice/.ssh/authorized_keys /etc/shadow | sha256sum";

impl Host {
    /// Waits until `cordon active` has these kinds, each with its observed state.
    async fn active(&self, expected: &[(&str, &str)]) -> Result<Value> {
        eventually("the measures", async || {
            let all = self.cordon.json(&["active"])?;
            let shown = all.as_array().into_iter().flatten();
            let shown = shown.map(|one| json!([one["kind"], one["observed"]["state"]]));
            ensure!(Value::from_iter(shown) == json!(expected), "{all:#}");
            Ok(all)
        })
        .await
    }

    async fn word(&self, script: &str, number: usize) -> Result<String> {
        let output = self.shell(script).await?;
        Ok(output
            .split_whitespace()
            .nth(number)
            .unwrap_or_default()
            .to_owned())
    }
}

#[test]
fn removals_are_listed_and_one_rollback_restores_the_host() {
    in_real_world(async |mut world| {
        let host = Host::start(&mut world, "").await?;
        host.shell(PLANT).await?;
        host.shell("by_key true").await?;
        let before = host.shell(LOOK).await?;
        let sha256 = host.word("sha256sum /home/bob/x", 0).await?;
        let unit_sha256 = host.word("sha256sum /etc/systemd/system/x.service", 0).await?;
        let fingerprint = host
            .word("ssh-keygen -lf /home/alice/.ssh/authorized_keys", 1)
            .await?;
        host.fails(
            "service.disable",
            json!({"unit": "x.service", "sha256": sha256}),
            "changed",
        )
        .await?;

        let step = |action: &str, with: Value| json!({"do": action, "targets": "host", "with": with});
        let playbook = json!({
            "playbook": "remove",
            "version": 1,
            "targets": {"host": {"hosts": ["web-1"]}},
            "steps": {
                "act": step("file.quarantine", json!({"path": "/home/bob/x", "sha256": sha256})),
                "unit": step("service.disable", json!({"unit": "x.service", "sha256": unit_sha256})),
                "cron": step("service.disable", json!({"path": "/etc/cron.d/jobs", "text": "* * * * * root /home/bob/x"})),
                "key": step("ssh_key.remove", json!({"user": "alice", "fingerprint": fingerprint})),
                "account": step("account.disable", json!({"user": "bob"})),
                "block": step("net.block", json!({"address": "203.0.113.9", "ttl": "1h"})),
            },
        });
        let removed = host.cordon.playbook(&format!("{playbook:#}"), json!({})).await?;
        assert_eq!(removed.run.status, "succeeded", "{:#?}", removed.tasks);
        host.shell("! by_key true && test ! -e /home/bob/x && ! grep bob /etc/cron.d/jobs")
            .await?;
        assert_eq!(
            host.word("systemctl --root=/ is-enabled x.service || true", 0)
                .await?,
            "masked"
        );
        assert!(
            host.cordon
                .cli(&["evidence", "list", "-o", "json"])?
                .contains(&sha256)
        );

        let kinds = ["account", "service", "service", "key", "file", "block"];
        let active = host.active(&kinds.map(|kind| (kind, "in_force"))).await?;
        for measure in active.as_array().into_iter().flatten() {
            assert_eq!(measure["asked"][0]["run_id"], removed.run.id, "{measure}");
            assert_eq!(
                measure["observed"]["run_ids"],
                json!([removed.run.id]),
                "{measure}"
            );
        }
        assert!(
            active[5]["left_ms"]
                .as_u64()
                .is_some_and(|ms| (3_000_000..3_610_000).contains(&ms))
        );
        let table = host
            .cordon
            .cli(&["active", "--host", "web-1", "--kind", "file"])?;
        assert!(
            table.contains("/home/bob/x") && table.lines().count() == 2,
            "{table}"
        );

        host.roll_back(&removed).await?;
        assert_eq!(host.shell(LOOK).await?, before);
        host.shell("by_key true").await?;
        host.active(&[]).await?;
        Ok(())
    });
}

#[test]
fn removals_and_diagnostics_keep_to_the_policy_of_the_host() {
    in_real_world(async |mut world| {
        let policy = "[policy]\nprotected_users = ['alice']\nprotected_units = ['ssh*']\n\
                      diagnostics = [['/usr/bin/id', '-u']]\n";
        let host = Host::start(&mut world, policy).await?;
        let keys = "/home/alice/.ssh/authorized_keys";
        let config = host.agent.config().display().to_string();
        for path in [keys, &config, "/etc/passwd"] {
            let sha256 = host.word(&format!("sha256sum {path}"), 0).await?;
            host.fails(
                "file.quarantine",
                json!({"path": path, "sha256": sha256}),
                "protected",
            )
            .await?;
        }
        let fingerprint = host.word(&format!("ssh-keygen -lf {keys}"), 1).await?;
        for (user, code) in [("alice", "protected"), ("bob", "not_found")] {
            host.fails(
                "ssh_key.remove",
                json!({"user": user, "fingerprint": fingerprint}),
                code,
            )
            .await?;
        }
        host.shell(&format!("ln -s {keys} /home/bob/.ssh/authorized_keys"))
            .await?;
        host.fails(
            "ssh_key.remove",
            json!({"user": "bob", "fingerprint": fingerprint}),
            "symlink",
        )
        .await?;
        for (unit, code) in [
            ("ssh.service", "protected"),
            ("cordon-agent.service", "protected"),
            ("absent.service", "not_found"),
        ] {
            host.fails("service.disable", json!({"unit": unit}), code).await?;
        }
        let init = json!({"processes": [{"pid": 1, "start_ticks": i64::MAX}]});
        host.fails("process.pause", init, "protected").await?;
        host.shell("by_key true").await?;

        let listed = json!({"program": "/usr/bin/id", "arguments": ["-u"]});
        assert_eq!(host.output("host.diagnose", listed).await?["stdout"], "0\n");
        host.fails("host.diagnose", json!({"program": "/usr/bin/id"}), "denied")
            .await?;
        Ok(())
    });
}

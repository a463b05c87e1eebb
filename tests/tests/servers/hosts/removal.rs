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

/// Starts a real systemd that knows only the test's units. It is init of a PID namespace within the machine's, and
/// answers only there, so the agent gets a `systemctl` that enters it.
const SYSTEMD: &str = r#"set -e
    for folder in /usr/local/sbin /etc/systemd/system /lib/systemd/system /lib/systemd/system-generators; do
        mount -t tmpfs tmpfs $folder
    done
    printf '#!/bin/sh\nexec nsenter -t $(pgrep -xo systemd) -p -m /usr/bin/systemctl "$@"\n' >/usr/local/sbin/systemctl
    chmod +x /usr/local/sbin/systemctl
    cd /etc/systemd/system
    unit() { printf "[Unit]\nDefaultDependencies=no\n$2\n" >$1; }
    unit default.target 'Wants=x.service other.service'
    unit other.service 'Requires=x.service\n[Service]\nExecStart=/bin/sleep 601'
    unit x.service 'RefuseManualStop=yes\n[Service]\nExecStart=/bin/sleep 602\nExecStop=/bin/touch /run/wiped\nRestart=always'
    ln -s x.service alias.service
    mkdir /run/cgroups; mount -t cgroup2 none /run/cgroups
    own=$(mktemp -d /run/cgroups$(sed -n 's/^0:://p' /proc/self/cgroup)/cordon-test-XXXXXX)
    inside='mount -o bind,ro /proc/sys /proc/sys; mount -t tmpfs tmpfs /sys; mkdir -p /sys/fs/cgroup
        mount -t cgroup2 none /sys/fs/cgroup; mount -t tmpfs tmpfs /tmp; mount -t tmpfs tmpfs /var
        exec env -i container=test setpriv --bounding-set=-sys_boot,-sys_module,-sys_time /lib/systemd/systemd'
    sh -c "echo 0 >$own/cgroup.procs; exec unshare --cgroup --ipc --pid --fork --mount-proc sh -ec '$inside'" || true
    find $own -depth -type d -delete"#;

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
fn removed_key_is_absent_once_another_file_of_the_account_has_it() {
    in_real_world(async |mut world| {
        let host = Host::start(&mut world, "").await?;
        let keys = "/home/alice/.ssh/authorized_keys";
        let fingerprint = host.word(&format!("ssh-keygen -lf {keys}"), 1).await?;
        host.shell(&format!("cp {keys} /home/alice/copy")).await?;
        let key = json!({"user": "alice", "fingerprint": fingerprint});
        host.output("ssh_key.remove", key).await?;
        host.active(&[("key", "in_force")]).await?;

        host.shell(&format!("cp /home/alice/copy {keys}2")).await?;
        // The agent looks again after each change.
        host.output("account.disable", json!({"user": "bob"})).await?;
        host.active(&[("account", "in_force"), ("key", "absent")]).await?;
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

#[test]
fn removal_stops_a_unit_of_a_running_systemd_and_the_undo_starts_it() {
    in_real_world(async |mut world| {
        let host = Host::start(&mut world, "").await?;
        let machine = &host.agent.machine;
        machine.spawn("systemd", host.script(SYSTEMD)).await?;
        let runs = async || {
            host.shell("pgrep -fx '/bin/sleep 601' && pgrep -fx '/bin/sleep 602'")
                .await
        };
        eventually("the services", &runs).await?;

        let disabled = host
            .run("service.disable", json!({"unit": "alias.service"}))
            .await?;
        assert_eq!(
            disabled.output("act")?,
            json!({"unit": "x.service", "was_running": true, "was_disabled": false})
        );
        host.shell(
            "! /usr/local/sbin/systemctl start x.service && ! /usr/local/sbin/systemctl start alias.service \
             && ! pgrep -fx '/bin/sleep 602' && pgrep -fx '/bin/sleep 601' && test ! -e /run/wiped",
        )
        .await?;
        host.active(&[("service", "in_force")]).await?;
        host.roll_back(&disabled).await?;
        eventually("the services", &runs).await?;

        // systemd deletes the file of such a unit when it stops.
        host.shell(
            "nsenter -t $(pgrep -xo systemd) -p -m systemd-run -u shell -p DefaultDependencies=no /bin/sleep 603",
        )
        .await?;
        host.output("service.disable", json!({"unit": "shell.service"}))
            .await?;
        host.shell("! /usr/local/sbin/systemctl start shell.service && ! pgrep -fx '/bin/sleep 603'")
            .await?;
        host.active(&[("service", "in_force")]).await?;

        host.shell("kill -KILL $(pgrep -xo systemd)").await?;
        machine.wait("systemd").await?;
        Ok(())
    });
}

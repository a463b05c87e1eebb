//! One intrusion from the first look to the rollback, with commands of one line and no playbook.
//!
//! What is planted is harmless: nothing on the machine starts it, and it names a program that does not exist.

use std::collections::BTreeSet;

use anyhow::{Context, Result, ensure};
use serde_json::Value;

use super::Host;
use crate::harness::eventually;
use crate::support::in_real_world;

const IMPLANT: &str = "/nonexistent/implant";
const SYSTEM_PROGRAM: &str = "/usr/bin/tac";
const SHELL: &str = "/dev/shm/kworker";

/// Each kind of persistence: its file, and what is appended to it. `@@` stands for the implant.
const PLANTED: [(&str, &str); 31] = [
    ("/etc/crontab", "* * * * * root @@"),
    ("/etc/cron.d/update", "@reboot root @@"),
    ("/etc/cron.daily/update", "@@"),
    ("/var/spool/cron/crontabs/alice", "*/5 * * * * @@"),
    ("/etc/anacrontab", "1 5 update @@"),
    ("/var/spool/cron/atjobs/a0000101c0ffee", "@@"),
    ("/etc/systemd/system/update.service", "[Service]\nExecStart=@@"),
    (
        "/usr/lib/systemd/system/update.timer",
        "[Timer]\nOnCalendar=hourly",
    ),
    (
        "/etc/systemd/system/ssh.service.d/update.conf",
        "[Service]\nExecStartPost=@@",
    ),
    (
        "/home/alice/.config/systemd/user/update.service",
        "[Service]\nExecStart=@@",
    ),
    ("/usr/lib/systemd/system-generators/update", "@@"),
    ("/etc/init.d/update", "@@"),
    ("/etc/rc.local", "@@"),
    ("/etc/profile.d/update.sh", "alias sudo=@@"),
    ("/home/alice/.bashrc", "@@"),
    ("/home/bob/.zshrc", "@@"),
    (
        "/home/bob/.config/autostart/update.desktop",
        "[Desktop Entry]\nExec=@@",
    ),
    (
        "/etc/udev/rules.d/99-update.rules",
        "ACTION==\"add\", RUN+=\"@@\"",
    ),
    ("/etc/modprobe.d/update.conf", "install update @@"),
    ("/etc/modules-load.d/update.conf", "nonexistent_implant"),
    ("/etc/update-motd.d/99-update", "@@"),
    (
        "/etc/apt/apt.conf.d/99update",
        "APT::Update::Pre-Invoke {\"@@\";};",
    ),
    ("/etc/dpkg/dpkg.cfg.d/update", "post-invoke=@@"),
    ("/etc/pam.d/update", "auth optional pam_exec.so @@"),
    ("/etc/ld.so.preload", "@@.so"),
    ("/etc/ld.so.conf.d/update.conf", "@@"),
    ("/home/alice/.ssh/rc", "@@"),
    ("/etc/NetworkManager/dispatcher.d/update", "@@"),
    ("/etc/sysctl.d/99-update.conf", "kernel.core_pattern=|@@"),
    ("/etc/sudoers.d/update", "bob ALL=NOPASSWD: @@"),
    (
        "/home/alice/.ssh/authorized_keys",
        "command=\"@@\" ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA intruder",
    ),
];

/// The recipe has made `/etc`, `/home`, `/run` and `/dev` private. The script ends at once if that is not so.
const MAKE_PRIVATE: &str = "set -e; for folder in /etc /home /run /dev; do mountpoint -q $folder; done
    grep -q ^alice:x:4001: /etc/passwd
    mkdir /run/layer; mount -t tmpfs layer /run/layer; mkdir /run/layer/{upper,work}
    mount -t overlay -o lowerdir=/usr,upperdir=/run/layer/upper,workdir=/run/layer/work layer /usr
    mount -t tmpfs spool /var/spool
    echo '17 * * * * root true' >/etc/crontab";

/// A responder whose runs all belong to one incident.
struct Responder<'a> {
    host: &'a Host,
    incident: String,
    /// The runs that can be rolled back.
    removals: Vec<String>,
}

#[test]
fn an_intrusion_is_found_removed_reported_and_rolled_back() {
    in_real_world(async |mut world| {
        let host = Host::start(&mut world, "").await?;
        host.shell(MAKE_PRIVATE).await?;
        let incident = host
            .cordon
            .json(&["incident", "open", "An intruder", "--host", "web-1"])?;
        let mut responder = Responder {
            host: &host,
            incident: text(&incident, "id"),
            removals: Vec::new(),
        };
        let since = host.shell("sleep 1; date -u +%FT%TZ; sleep 0.1").await?;
        let recent = ["--changed-since", since.trim()];
        plant(&host).await?;
        let before = state(&host).await?;

        // Look.
        let startup = responder.query("startup", &recent)?;
        let found: BTreeSet<String> = startup.iter().map(|row| text(row, "path")).collect();
        assert_eq!(found, PLANTED.map(|(path, _)| path.to_owned()).into());
        let changed = responder.query(
            "package_changes",
            &[&recent[..], &["--where", "!config && 'content' in changes"]].concat(),
        )?;
        assert_eq!(
            Vec::from_iter(changed.iter().map(|row| text(row, "path"))),
            [SYSTEM_PROGRAM]
        );
        let is_shell = ["--where", "state == 'established' && fd == 0"];
        let shell = eventually("the shell's connection", async || {
            let found = responder.query("sockets", &is_shell)?;
            found
                .into_iter()
                .find(|row| row["exe"] == SHELL)
                .context("no shell")
        })
        .await?;
        let keys = responder.query("ssh_keys", &["--where", "comment == 'intruder'"])?;
        let dropped = responder.query("files", &["--path", "/dev/shm", "--include", "hash"])?;

        // Remove, each by what its row says.
        let pid = shell["pid"].to_string();
        responder.run(&["kill", "web-1", &pid, "--exe", SHELL, "--confirm"])?;
        responder.remove("ssh_key.remove", &keys[0], &["user", "fingerprint"])?;
        for row in changed.iter().chain(&dropped) {
            responder.remove("file.quarantine", row, &["path", "sha256"])?;
        }
        for row in &startup {
            match text(row, "kind").as_str() {
                "cron" | "anacron" if text(row, "command") == IMPLANT => {
                    responder.remove("service.disable", row, &["path", "text"])?;
                }
                "cron" | "anacron" | "ssh_key" => {}
                "systemd_unit" | "systemd_timer" if row["per_user"] == false => {
                    let unit = serde_json::json!({"unit": row["name"], "sha256": row["sha256"]});
                    responder.remove("service.disable", &unit, &["unit", "sha256"])?;
                }
                _ => responder.remove("file.quarantine", row, &["path", "sha256"])?,
            }
        }

        // What is left are masked units, and the host's own lines in the files that were edited.
        let left = responder.query("startup", &recent)?;
        let left = left.iter().filter(|row| row["masked"] != true);
        let left: Vec<_> = left
            .map(|row| format!("{} {}", text(row, "path"), text(row, "command")))
            .collect();
        let expected = [
            "/etc/crontab true",
            "/etc/cron.d/update ",
            "/var/spool/cron/crontabs/alice ",
            "/etc/anacrontab ",
            "/home/alice/.ssh/authorized_keys ",
        ];
        assert_eq!(left, expected);
        assert!(
            responder
                .query("sockets", &is_shell)?
                .iter()
                .all(|row| row["exe"] != SHELL)
        );
        host.shell(&format!(
            "test ! -e {SYSTEM_PROGRAM} && test ! -e {SHELL} && by_key true"
        ))
        .await?;

        let report = host.cordon.cli(&["incident", "report", &responder.incident])?;
        let fingerprint = text(&keys[0], "fingerprint");
        let removed = PLANTED.map(|(path, _)| match path.rsplit_once("/system/") {
            Some((_, unit)) if !unit.contains('/') => unit,
            _ if path.ends_with("authorized_keys") => &fingerprint,
            _ => path,
        });
        for object in removed.into_iter().chain([SYSTEM_PROGRAM, SHELL, "process.kill"]) {
            ensure!(
                report.replace('\\', "").contains(object),
                "the report lacks {object}:\n{report}"
            );
        }

        for run in responder.removals.iter().rev() {
            host.cordon
                .cli(&["run", "rollback", run, "--reason", "an exercise", "--confirm"])?;
        }
        for run in &responder.removals {
            host.cordon.operator.ended(run).await?;
        }
        assert_eq!(state(&host).await?, before);
        Ok(())
    });
}

/// Every planted file gets an old mtime, as an intruder would give it.
async fn plant(host: &Host) -> Result<()> {
    let mut script = "set -e; rm -f /etc/anacrontab\n".to_owned();
    for (path, content) in PLANTED {
        let content = content.replace("@@", IMPLANT);
        script +=
            &format!("mkdir -p $(dirname {path}); echo '{content}' >>{path}; touch -d 2020-01-01 {path}\n");
    }
    script += &format!(
        "chown alice: /home/alice/.bashrc; chmod 750 /etc/init.d/update
        echo changed >>{SYSTEM_PROGRAM}; touch -r /usr/bin/cat {SYSTEM_PROGRAM}; cp /usr/bin/sleep {SHELL}"
    );
    host.shell(&script).await?;
    // Like a reverse shell, it has a connection as its standard input and output. But it only sleeps.
    let shell = format!(
        "exec python3 -c 'import os, socket
server = socket.create_server((\"127.0.0.1\", 0))
client = socket.create_connection(server.getsockname())
server.set_inheritable(True)
os.dup2(client.fileno(), 0); os.dup2(client.fileno(), 1)
os.execv(\"{SHELL}\", [\"sleep\", \"600\"])'"
    );
    host.agent.machine.spawn("shell", host.script(&shell)).await?;
    Ok(())
}

/// The bytes, owners and modes of all that is removed, and the names of all files in `/etc`.
async fn state(host: &Host) -> Result<String> {
    let files = format!(
        "{} {SYSTEM_PROGRAM} {SHELL}",
        PLANTED.map(|(path, _)| path).join(" ")
    );
    host.shell(&format!(
        "set -e; sha256sum {files}; stat -c '%n %U %G %a' {files}; find /etc /home | sort"
    ))
    .await
}

fn text(row: &Value, column: &str) -> String {
    row[column].as_str().unwrap_or_default().to_owned()
}

impl Responder<'_> {
    fn run(&self, arguments: &[&str]) -> Result<Value> {
        let flags = ["--incident", &self.incident, "-o", "json"];
        let (command, rest) = arguments.split_at(1);
        Ok(serde_json::from_str(
            &self.host.cordon.cli(&[command, &flags, rest].concat())?,
        )?)
    }

    fn query(&self, table: &str, flags: &[&str]) -> Result<Vec<Value>> {
        let result = self.run(&[&["query", table, "web-1"], flags].concat())?;
        result["rows"].as_array().cloned().context("no rows")
    }

    /// Carries out an action whose parameters are these cells of a row.
    fn remove(&mut self, action: &str, row: &Value, columns: &[&str]) -> Result<()> {
        let parameters: Vec<String> = columns
            .iter()
            .map(|column| format!("{column}={}", text(row, column)))
            .collect();
        let mut arguments = vec!["do", action, "web-1", "--confirm", "--"];
        arguments.extend(parameters.iter().map(String::as_str));
        let result = self.run(&arguments)?;
        self.removals.push(text(&result, "run_id"));
        Ok(())
    }
}

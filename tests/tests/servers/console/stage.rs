//! A cluster with two hosts and an armed playbook, the console of one responder, and that person's browser.

use std::io::{BufRead as _, BufReader};
use std::net::SocketAddr;
use std::process::{Child, Command, Stdio};
use std::time::UNIX_EPOCH;

use anyhow::{Context as _, Result, ensure};
use serde_json::json;
use testbed::{AgentProcess, HookClient, Launch, Node, World, all_online};

use super::chromium::Chromium;
use crate::harness::{Cordon, eventually};
use crate::support::desk::Desk;

/// Chooses the text of a field, from the field's name and the text that people would give it.
pub type Text = fn(&str, &str) -> String;

const PLAYBOOK: &str = r#"playbook: contain-host
version: 1
info: {category: malware, description: DESCRIPTION}
triggers:
  - {event: detection_finding, when: event.severity_id >= 4}
inputs:
  host: {type: host, from: "${event.device}"}
  file: {type: path, from: "${event.unmapped.path}"}
  account: {type: string, from: "${event.user.name}"}
targets:
  infected: {hosts: "${[inputs.host]}"}
steps:
  incident:
    do: incident.open
    with:
      title: "${event.finding_info.title}"
      description: "${event.finding_info.desc}"
      category: malware
      severity: high
      finding: "${event}"
      observables: [{type: file-name, value: "${event.unmapped.name}"}]
      tasks: [TASK]
  keep:
    needs: [incident]
    targets: infected
    do: file.collect
    with: {paths: ["${inputs.file}"], max_bytes: 1MiB}
  isolate:
    needs: [keep]
    targets: infected
    do: host.isolate
    with: {mode: network, ttl: 4h}
    gate: {approve: {roles: [on-call], expires: 30m}}
"#;

/// A running `cordon ui` or `cordon demo --ui`.
pub struct Served {
    process: Child,
    /// The one-time link, or the URL of a team's console.
    pub link: String,
}

impl Served {
    pub fn start(mut command: Command) -> Result<Served> {
        let mut served = Served {
            process: command.stdout(Stdio::piped()).spawn()?,
            link: String::new(),
        };
        let mut lines = BufReader::new(served.process.stdout.take().unwrap())
            .lines()
            .map_while(Result::ok);
        let link = lines.find_map(|line| Some(line[line.find("http")?..].trim().to_owned()));
        served.link = link.context("the console has ended without a link")?;
        std::thread::spawn(move || lines.count());
        Ok(served)
    }

    /// Starts `cordon ui --listen` with these further words, on a desk without a configuration or a key.
    pub fn for_team(admin: &Desk, node: &Node, words: &str) -> Result<Served> {
        let (endpoint, pin) = (
            node.enroll_endpoint(),
            admin.json("auth whoami")["ca_sha256"].take(),
        );
        let line = format!(
            "ui --endpoint {endpoint} --ca-sha256 {} --listen {words}",
            pin.as_str().unwrap()
        );
        Served::start(admin.beside("console").command(&line))
    }

    pub fn address(&self) -> SocketAddr {
        self.link.split('/').nth(2).unwrap().parse().unwrap()
    }

    /// Ends it as a service manager would.
    pub fn stop(&mut self) -> Result<()> {
        if self.process.try_wait()?.is_none() {
            let pid = rustix::process::Pid::from_child(&self.process);
            rustix::process::kill_process(pid, rustix::process::Signal::TERM)?;
        }
        Ok(self.process.wait().map(drop)?)
    }
}

impl Drop for Served {
    fn drop(&mut self) {
        let stopped = self.stop();
        assert!(stopped.is_ok() || std::thread::panicking(), "{stopped:?}");
    }
}

pub struct Stage {
    pub browser: Chromium,
    _console: Served,
    pub web: AgentProcess,
    _db: AgentProcess,
    pub admin: Desk,
    pub cordon: Cordon,
    pub text: Text,
}

impl Stage {
    /// The browser shows the Home of bob, who is on call.
    pub async fn start(world: &mut World, text: Text) -> Result<Stage> {
        let (cluster, admin) = Desk::with_cluster(world, 1, HookClient::LISTENER).await?;
        let operator = cluster.operator()?;
        let cordon = Cordon { operator, cluster };
        let db = cordon.agent(world, "db-1", "").await?;
        let web = AgentProcess::prepare(world, &cordon.cluster, "web-1", "").await?;
        web.enroll(&cordon.cluster, &cordon.operator).await?;
        // The machine has a host name of its own, which holds at most 64 bytes.
        let hostname = hex::encode(text("hostname", "web-1"));
        let rename =
            format!("python3 -c 'import socket; socket.sethostname(bytes.fromhex(\"{hostname}\")[:64])'");
        web.machine.shell(&rename).await?;
        web.start().await?;
        all_online(&cordon.operator, std::slice::from_ref(&web)).await?;
        // The last word is only the script's name, which the table of processes shows.
        let arguments = ["-c", "sleep 3600; :", &text("process", "upload.sh")];
        web.machine
            .spawn("planted", Launch::program("/bin/sh", arguments))
            .await?;
        cordon.cli(&[
            "agent",
            "label",
            "web-1",
            "role=web",
            &format!("site={}", text("label", "berlin")),
        ])?;
        cordon.cli(&["agent", "label", "db-1", "role=db"])?;

        let bob = admin.appoint("bob", "responder");
        admin.ok("role grant bob on-call");
        let playbook = PLAYBOOK
            .replace(
                "DESCRIPTION",
                &json!(text("about", "Keeps the file and isolates the host")).to_string(),
            )
            .replace("TASK", &json!(text("task", "Find how it came in")).to_string());
        let file = world.write("contain-host.yaml", &playbook)?;
        let note = text("version_note", "first version");
        cordon.cli(&["playbook", "publish", &file.to_string_lossy(), "--note", &note])?;

        let console = Served::start(bob.command("ui --no-open --port 0"))?;
        let mut browser = Chromium::start(world.folder())?;
        browser.open(&console.link)?;
        Ok(Stage {
            browser,
            _console: console,
            web,
            _db: db,
            admin,
            cordon,
            text,
        })
    }

    /// Plants a file on web-1, and sends the alert about it to a hook.
    pub async fn alert(&self) -> Result<()> {
        let text = self.text;
        let name = text("file_name", "shell.php").replace('/', "");
        std::fs::write(
            self.web.disk_outside.join(&name),
            text("file_content", "harmless\n"),
        )?;
        let alert = json!({
            "class_uid": 2004, "severity_id": 4, "time": UNIX_EPOCH.elapsed()?.as_millis(),
            "device": {"hostname": "web-1"},
            "user": {"name": text("account", "www-data")},
            "finding_info": {
                "uid": "1", "title": text("title", "Web shell on web-1"),
                "desc": text("description", "The web server wrote a script and ran it."),
            },
            "unmapped": {"path": self.web.disk.join(&name), "name": text("indicator", "shell.php")},
        });
        let hook = self.admin.json("hook create edr");
        let sender = HookClient::at(
            &self.cordon.cluster.nodes[0],
            "edr",
            hook["secret"].as_str().unwrap(),
        )?;
        let (status, answer) = sender.post(alert).await?;
        ensure!(status / 100 == 2, "{status}: {answer}");
        Ok(())
    }

    /// Whether web-1 reaches a port that an isolated host does not.
    pub async fn wait_until_reachable(&self, is_reachable: bool) -> Result<()> {
        let node = &self.cordon.cluster.nodes[0];
        let outside = SocketAddr::new(node.machine.address(), node.member.operator_port);
        eventually("the host's firewall", async || {
            let probe = self.web.machine.probe(outside).await?;
            ensure!(probe.reachable == is_reachable, "{probe:?}");
            Ok(())
        })
        .await
    }
}

//! Alerts of other products: hooks, mappings and dry runs. The sender is curl, with openssl for its keys.

pub mod credentials;
pub mod delivery;
pub mod senders;

use std::process::Command;

use anyhow::{Context as _, Result, ensure};
use serde_json::{Value, json};
use testbed::{HookClient, World};

use crate::harness::Cordon;

/// Starts a run for each critical finding. The run needs the address of the finding's source.
const PLAYBOOK: &str = r#"
playbook: respond
version: 1
triggers:
  - {event: detection_finding, when: event.severity_id >= 5}
inputs:
  ip: {type: ip, from: "${event.evidences[0].src_endpoint.ip}"}
steps:
  tell: {notify: {to: ["log:soc"], text: "${inputs.ip}"}}
"#;
const SENDER: &[&str] = &["curl", "openssl"];
const EVENT: &str = r#"{"class_uid":3002}"#;

struct Site {
    cordon: Cordon,
    world: World,
}

#[derive(Debug)]
struct Answer {
    status: u16,
    retry_after: String,
    body: Value,
}

impl Site {
    async fn start(mut world: World, coordinators: usize) -> Result<Site> {
        let cordon = Cordon::start_with(&mut world, coordinators, HookClient::LISTENER).await?;
        std::fs::copy(
            cordon.cluster.nodes[0].home().join("roots/coordinator.pem"),
            world.folder().join("server-ca.pem"),
        )?;
        let site = Site { cordon, world };
        site.write("respond.yaml", PLAYBOOK)?;
        site.json("playbook publish @respond.yaml")?;
        Ok(site)
    }

    /// The exit code, the JSON and the messages of `cordon`. `@NAME` is a file in the world's folder.
    fn cli(&self, line: &str) -> Result<(i32, Value, String)> {
        let line = line.replace('@', &format!("{}/", self.world.folder().display())) + " -o json";
        let output = self.cordon.try_cli(&Vec::from_iter(line.split(' ')))?;
        let json = serde_json::from_slice(&output.stdout).unwrap_or_default();
        Ok((
            output.status.code().context("cordon was killed")?,
            json,
            String::from_utf8(output.stderr)?,
        ))
    }

    fn json(&self, line: &str) -> Result<Value> {
        let (code, json, messages) = self.cli(line)?;
        ensure!(code == 0, "cordon {line}: {messages}");
        Ok(json)
    }

    fn secret(&self, line: &str) -> Result<String> {
        Ok(self.json(line)?["secret"]
            .as_str()
            .context("no secret")?
            .to_owned())
    }

    /// Posts to the first coordinator. `options` are more arguments of curl, as a shell reads them.
    fn post(&self, hook: &str, body: impl AsRef<[u8]>, options: &str) -> Result<Answer> {
        self.write("body", body)?;
        let url = format!(
            "https://{}:7443/hooks/{hook}",
            self.cordon.cluster.nodes[0].member.host
        );
        let curl = "curl -sS --noproxy '*' --cacert server-ca.pem --data-binary @body -w '%{http_code}%header{retry-after}'";
        let output = shell(&self.world, &format!("{curl} {options} {url}"))?;
        let (body, tail) = output
            .rsplit_once('\n')
            .with_context(|| format!("no body: {output}"))?;
        Ok(Answer {
            status: tail[..3].parse()?,
            retry_after: tail[3..].to_owned(),
            body: serde_json::from_str(body)?,
        })
    }

    fn write(&self, name: &str, content: impl AsRef<[u8]>) -> Result<()> {
        Ok(std::fs::write(self.world.folder().join(name), content)?)
    }

    fn runs(&self) -> Result<usize> {
        Ok(self.json("run list")?.as_array().context("no list")?.len())
    }
}

fn shell(world: &World, script: &str) -> Result<String> {
    let output = Command::new("bash")
        .args(["-ec", script])
        .current_dir(world.folder())
        .output()?;
    ensure!(
        output.status.success(),
        "{script}: {}",
        String::from_utf8_lossy(&output.stderr)
    );
    Ok(String::from_utf8(output.stdout)?)
}

fn bearer(token: &str) -> String {
    format!("-H 'Authorization: Bearer {token}'")
}

/// One line of Wazuh's alerts.json.
fn alert(level: u8, source: &str) -> String {
    let rule = json!({"level": level, "id": "5712", "description": "Brute force"});
    format!(
        "{}\n",
        json!({"timestamp": "2026-03-02T10:00:00.250+0000", "rule": rule, "data": {"srcip": source}})
    )
}

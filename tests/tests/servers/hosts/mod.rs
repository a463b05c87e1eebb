//! The agent's actions on a machine with private accounts, processes and firewall, and a real sshd and journald.

mod accounts;
mod backups;
mod intrusion;
mod removal;
mod rule_sets;
mod system_tables;
mod triage;

use std::path::PathBuf;

use anyhow::{Result, ensure};
use serde_json::{Value, json};
use testbed::servers::{self, Recipe};
use testbed::{AgentProcess, Launch, World, all_online};

use crate::harness::{Cordon, Finished};

struct Host {
    cordon: Cordon,
    agent: AgentProcess,
    sshd_folder: PathBuf,
}

impl Host {
    async fn start(world: &mut World, agent_toml: &str) -> Result<Host> {
        let cordon = Cordon::start(world, "").await?;
        let agent = AgentProcess::prepare(world, &cordon.cluster, "web-1", agent_toml).await?;
        let sshd_folder = servers::start_on(world, &agent.machine, Recipe::Sshd, &[]).await?;
        agent.enroll(&cordon.cluster, &cordon.operator).await?;
        agent.start().await?;
        all_online(&cordon.operator, std::slice::from_ref(&agent)).await?;
        Ok(Host {
            cordon,
            agent,
            sshd_folder,
        })
    }

    /// Defines `by_key COMMAND` for alice, and `by_password USER COMMAND`.
    fn script(&self, script: &str) -> Launch {
        let ssh = "ssh -F none -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null -o NumberOfPasswordPrompts=1";
        let (address, folder) = (self.agent.machine.address(), self.sshd_folder.display());
        Launch::shell(&format!(
            r#"by_key() {{ {ssh} -o BatchMode=yes -i {folder}/alice_key alice@{address} "$@"; }}
            by_password() {{ sshpass -p correct-horse {ssh} -o PubkeyAuthentication=no "$1@{address}" "$2"; }}
            {script}"#
        ))
    }

    async fn shell(&self, script: &str) -> Result<String> {
        Ok(self.agent.machine.stdout_of(self.script(script)).await?)
    }

    async fn run(&self, action: &str, with: Value) -> Result<Finished> {
        let playbook = json!({
            "playbook": "on-host",
            "version": 1,
            "targets": {"host": {"hosts": ["web-1"]}},
            "steps": {"act": {"do": action, "targets": "host", "with": with}},
        });
        self.cordon.playbook(&format!("{playbook:#}"), json!({})).await
    }

    async fn output(&self, action: &str, with: Value) -> Result<Value> {
        self.run(action, with).await?.output("act")
    }

    /// Expects a failure with this code, and returns its message.
    async fn fails(&self, action: &str, with: Value, code: &str) -> Result<String> {
        let task = self.run(action, with).await?.task("act")?.clone();
        ensure!(
            task.status == "failed" && task.error_code == code,
            "not {code}: {task:?}"
        );
        Ok(task.error_message)
    }

    /// Returns the output of the undo.
    async fn roll_back(&self, finished: &Finished) -> Result<Value> {
        let id = &finished.run.id;
        self.cordon
            .cli(&["run", "rollback", id, "--reason", "a mistake", "--confirm"])?;
        let run = self.cordon.operator.ended(id).await?;
        let tasks = self.cordon.operator.tasks(&run).await?;
        Finished { run, tasks }.output("undo-act")
    }
}

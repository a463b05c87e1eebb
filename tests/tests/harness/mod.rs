//! A cluster with given connections, on which a test runs one action or one playbook.

#![allow(dead_code, reason = "each test binary uses its own part of this")]

pub mod metrics;

use std::process::{Command, Output};

use anyhow::{Context as _, Result, ensure};
use proto::v1;
use serde_json::{Value, json};
use testbed::{AgentProcess, Cluster, OperatorClient, World, all_online, run_summary_line};

pub use crate::support::on_loopback;
use crate::support::{self};

/// The name of the step in a playbook of one action.
const STEP: &str = "only";

/// A running cluster with roles off. Dropping it stops the coordinators.
pub struct Cordon {
    pub operator: OperatorClient,
    pub cluster: Cluster,
}

/// A run that has ended, in whatever way.
#[derive(Debug)]
pub struct Finished {
    pub run: v1::Run,
    pub tasks: Vec<v1::Task>,
}

impl Cordon {
    /// Starts one coordinator. See [`Cluster::configure`] for `toml`.
    pub async fn start(world: &mut World, toml: &str) -> Result<Cordon> {
        Cordon::start_with(world, 1, toml).await
    }

    pub async fn start_with(world: &mut World, coordinators: usize, toml: &str) -> Result<Cordon> {
        let cluster = Cluster::prepare(world, coordinators).await?;
        cluster.configure(toml)?;
        cluster.launch().await?;
        let operator = cluster.operator()?;
        Ok(Cordon { operator, cluster })
    }

    /// Adds an agent and waits until it is online. `toml` is appended to its configuration.
    pub async fn agent(&self, world: &mut World, id: &str, toml: &str) -> Result<AgentProcess> {
        let agent = AgentProcess::prepare(world, &self.cluster, id, toml).await?;
        agent.enroll(&self.cluster, &self.operator).await?;
        agent.start().await?;
        all_online(&self.operator, std::slice::from_ref(&agent)).await?;
        Ok(agent)
    }

    /// Runs an action on the coordinators, and returns its output. It must succeed.
    pub async fn action(&self, name: &str, with: Value) -> Result<Value> {
        self.one_action(None, name, with).await?.output(STEP)
    }

    /// Runs an action on a host, and returns its output. It must succeed.
    pub async fn action_on(&self, host: &str, name: &str, with: Value) -> Result<Value> {
        self.one_action(Some(host), name, with).await?.output(STEP)
    }

    /// Runs an action on the coordinators, and returns its task. It must not succeed.
    pub async fn failure(&self, name: &str, with: Value) -> Result<v1::Task> {
        let task = self.one_action(None, name, with).await?.task(STEP)?.clone();
        ensure!(
            task.status != "succeeded",
            "{name} succeeded: {}",
            task.output_json
        );
        Ok(task)
    }

    /// Runs a playbook to its end.
    pub async fn playbook(&self, yaml: &str, inputs: Value) -> Result<Finished> {
        let started = self.operator.start_run(yaml, &inputs).await?;
        let run = self.operator.ended(&started.run_id).await?;
        let tasks = self.operator.tasks(&run).await?;
        Ok(Finished { run, tasks })
    }

    /// Runs `cordon` and returns its standard output. It must succeed.
    pub fn cli(&self, arguments: &[&str]) -> Result<String> {
        support::cordon(&self.config(), arguments)
    }

    /// Runs a command whose words are separated by spaces. It may fail, but must print each of these texts.
    pub fn says(&self, line: &str, parts: &[&str]) -> Result<String> {
        let output = self.try_cli(&Vec::from_iter(line.split(' ')))?;
        let said = String::from_utf8([output.stdout, output.stderr].concat())?;
        ensure!(
            parts.iter().all(|part| said.contains(part)),
            "`{line}` lacks one of {parts:?}:\n{said}"
        );
        Ok(said)
    }

    /// Kills the leader, and starts it again once another leads.
    pub async fn replace_leader(&self) -> Result<()> {
        let leader = self.cluster.leader(None).await?;
        leader.kill().await?;
        self.cluster.leader(Some(leader.name())).await?;
        Ok(leader.start().await?)
    }

    /// Like `cli`, with `-o json`.
    pub fn json(&self, arguments: &[&str]) -> Result<Value> {
        let text = self.cli(&[arguments, &["-o", "json"]].concat())?;
        serde_json::from_str(&text).with_context(|| format!("cordon {arguments:?} printed no JSON: {text}"))
    }

    /// Runs `cordon`, which may fail.
    pub fn try_cli(&self, arguments: &[&str]) -> Result<Output> {
        let mut command = Command::new(support::executable());
        Ok(command
            .args(["--config", &self.config()])
            .args(arguments)
            .output()?)
    }

    fn config(&self) -> String {
        self.cluster
            .operator_home()
            .join("config.toml")
            .display()
            .to_string()
    }

    async fn one_action(&self, host: Option<&str>, name: &str, with: Value) -> Result<Finished> {
        let mut playbook =
            json!({"playbook": "one-action", "version": 1, "steps": {STEP: {"do": name, "with": with}}});
        if let Some(host) = host {
            playbook["targets"] = json!({"chosen": {"select": format!("agent.id == '{host}'"), "max": 1}});
            playbook["steps"][STEP]["targets"] = json!("chosen");
        }
        self.playbook(&format!("{playbook:#}"), json!({})).await
    }
}

impl Finished {
    /// The first task of a step.
    pub fn task(&self, step: &str) -> Result<&v1::Task> {
        let task = self.tasks.iter().find(|task| task.step == step);
        task.with_context(|| format!("{step} has no task: {}", run_summary_line(&self.run)))
    }

    /// The output of the first task of a step, which must have succeeded.
    pub fn output(&self, step: &str) -> Result<Value> {
        let task = self.task(step)?;
        ensure!(
            task.status == "succeeded",
            "{} {}: {}: {}",
            task.action,
            task.status,
            task.error_code,
            task.error_message
        );
        Ok(serde_json::from_str(&task.output_json)?)
    }
}

/// [`wait::try_until`] with `anyhow`'s errors, so that `check` can use `?` and `ensure!`.
pub async fn eventually<T>(what: &str, check: impl AsyncFnMut() -> Result<T>) -> Result<T> {
    Ok(wait::try_until(what, check).await?)
}

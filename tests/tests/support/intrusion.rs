//! A cluster with three real agents, each with a root folder of its own, across which an intrusion has happened.

use anyhow::Result;
use serde_json::Value;
use testbed::intrusion::{self, Disk, HOSTS};
use testbed::{AgentProcess, Cluster, World, all_online, level};

use super::desk::Desk;

pub struct Site {
    pub cluster: Cluster,
    pub desk: Desk,
    pub agents: Vec<AgentProcess>,
    pub alert: Value,
}

impl Site {
    pub async fn start(world: &mut World, coordinators: usize) -> Result<Site> {
        let (cluster, desk) = Desk::with_cluster(world, coordinators, "").await?;
        let mut site = Site::before_intrusion(world, cluster, desk, "").await?;
        let disks = [0, 1, 2].map(|at| site.disk(at));
        site.alert = intrusion::write_first_visit(disks.each_ref(), HOSTS[2])?;
        intrusion::come_back(&disks[1]).await?;
        Ok(site)
    }

    /// The hosts have only their habits, and `alert` is null.
    /// `agent_toml` is added to the configuration of each agent, which can name the operators' CA by its path on this computer.
    pub async fn before_intrusion(
        world: &mut World,
        cluster: Cluster,
        desk: Desk,
        agent_toml: &str,
    ) -> Result<Site> {
        let (operator, mut agents) = (cluster.operator()?, Vec::new());
        for name in HOSTS {
            agents.push(AgentProcess::prepare(world, &cluster, name, agent_toml).await?);
        }
        let disks = [0, 1, 2].map(|at| Disk::of(&agents[at]));
        // The hosts get their packages first, so that a package owns the programs that they borrow from this computer.
        intrusion::write_habits(disks.each_ref())?;
        for agent in &agents {
            agent.enroll(&cluster, &operator).await?;
            let authority = cluster.init_folder().join("ca/operator.crt");
            if agent_toml.contains(&*authority.to_string_lossy()) {
                let copy = agent.disk_outside.join(authority.strip_prefix("/")?);
                std::fs::create_dir_all(copy.with_file_name(""))?;
                std::fs::copy(authority, copy)?;
            }
            agent.start_in_own_root(world).await?;
        }
        all_online(&operator, &agents).await?;
        desk.ok("alert configure --on");
        Ok(Site {
            cluster,
            desk,
            agents,
            alert: Value::Null,
        })
    }

    pub fn disk(&self, at: usize) -> Disk {
        Disk::of(&self.agents[at])
    }

    /// Sends an alert, and waits for the incident that it opens.
    pub async fn send(&self, alert: &Value, incident: &str) -> Result<Value> {
        std::fs::write(self.desk.folder().join("alert.json"), alert.to_string())?;
        self.desk.ok("event send alert.json");
        self.incident(incident, |_| true).await
    }

    pub async fn incident(&self, id: &str, is_ready: impl Fn(&Value) -> bool) -> Result<Value> {
        let look = async || {
            Ok(match self.answer(&format!("incident show {id}")) {
                Ok(incident) if incident["id"].is_string() && is_ready(&incident) => Ok(incident),
                other => Err(format!("{other:#?}")),
            })
        };
        Ok(level(id, look).await?)
    }

    /// What a command prints as JSON, whatever its exit code is.
    pub fn answer(&self, line: &str) -> Result<Value> {
        let output = self.desk.run(&format!("-o json {line}"));
        serde_json::from_slice(&output.stdout).map_err(|_| anyhow::anyhow!("{line}: {output:?}"))
    }
}

//! Keeps a fleet scanning. One real agent uses the processors, and a swarm gives the coordinators the work of the rest.

use std::path::Path;

use proto::v1;
use serde_json::{Value, json};
use tokio::task::JoinSet;

use crate::deployment::{self, Deployment};
use crate::fanout::ATTACH_MAX;
use crate::scan;
use crate::swarm::Swarm;

const SWARM_AGENTS: usize = 1_000;
const RULES: usize = 100;

pub struct Scans {
    swarm: Swarm,
    /// Over all hosts.
    fleet: Runs,
    /// The real host is done long before the swarm, so it gets further scans.
    host: Runs,
}

/// Runs of one kind that are under way.
struct Runs {
    inputs: Value,
    at_once: usize,
    running: JoinSet<anyhow::Result<v1::Run>>,
}

impl Scans {
    /// Attaches the swarm. No other agent may be online yet.
    pub async fn prepare(deployment: &Deployment, host: &str, folder: &Path) -> anyhow::Result<Scans> {
        let mut swarm = Swarm::enroll(deployment, SWARM_AGENTS).await?;
        swarm.attach(deployment, ATTACH_MAX).await?;
        let runs = |hosts: Vec<&str>, at_once| Runs {
            inputs: json!({"hosts": hosts, "rules": scan::rules_text(RULES), "folder": folder}),
            at_once,
            running: JoinSet::new(),
        };
        Ok(Scans {
            fleet: runs(swarm.ids().chain([host]).collect(), 1),
            host: runs(vec![host], 2),
            swarm,
        })
    }

    /// Replaces the scans that have ended. Fails if one did not succeed.
    pub async fn keep_up(&mut self, deployment: &Deployment) -> anyhow::Result<()> {
        for runs in [&mut self.fleet, &mut self.host] {
            while let Some(ended) = runs.running.try_join_next() {
                ended??;
            }
            while runs.running.len() < runs.at_once {
                let mut api = deployment.api(0).await?;
                let run = deployment::start(&mut api, scan::PLAYBOOK, &runs.inputs).await?;
                runs.running
                    .spawn(async move { deployment::succeeded(&mut api, &run).await });
            }
        }
        Ok(())
    }

    /// Waits for the last scans, which must succeed too.
    pub async fn finish(self) -> anyhow::Result<()> {
        for runs in [self.fleet, self.host] {
            for ended in runs.running.join_all().await {
                ended?;
            }
        }
        self.swarm.stop().await
    }
}

//! A whole cluster as it is deployed: three coordinators, each a process of its own on an address of the
//! loopback, and an operator.

use std::time::Duration;

use anyhow::{Context, bail};
use proto::v1;
use testbed::{
    Api, Cluster, HookClient, IsolationSupport, OperatorClient, World, has_ended, request_id,
    run_summary_line,
};

/// Members of the cluster.
const NODES: usize = 3;
/// The timeout for a run without injected faults.
const RUN_MAX: Duration = Duration::from_secs(600);

/// Running coordinators; everything ends with it.
pub struct Deployment {
    pub world: World,
    pub cluster: Cluster,
    pub operator: OperatorClient,
}

impl Deployment {
    /// Starts a fresh cluster and waits for its leader.
    pub async fn start() -> anyhow::Result<Deployment> {
        Deployment::start_in(loopback()).await
    }

    /// The same with roles and the policy on, for a team of one. `config` is added to each coordinator's file.
    pub async fn start_with_policy(config: &str) -> anyhow::Result<Deployment> {
        let mut world = new_world(loopback()).await?;
        let cluster = Cluster::prepare_with(&mut world, NODES, testbed::Roles::On).await?;
        for node in &cluster.nodes {
            let path = cluster
                .init_folder()
                .join(format!("coordinators/{}/coordinator.toml", node.member.name));
            let mut config: toml::Table = std::fs::read_to_string(&path)?.parse()?;
            let table = config.get_mut("cluster").and_then(toml::Value::as_table_mut);
            table
                .context("a coordinator has no [cluster]")?
                .insert("approvers".into(), 0.into());
            std::fs::write(path, config.to_string())?;
        }
        cluster.configure(config)?;
        Deployment::launch(world, cluster).await
    }

    /// As [`Deployment::start`]. `config` is added to each coordinator's file.
    pub async fn start_with(config: &str) -> anyhow::Result<Deployment> {
        let mut world = new_world(loopback()).await?;
        let cluster = Cluster::prepare(&mut world, NODES).await?;
        cluster.configure(config)?;
        Deployment::launch(world, cluster).await
    }

    /// The same in a world of this kind.
    pub async fn start_in(support: IsolationSupport) -> anyhow::Result<Deployment> {
        let mut world = new_world(support).await?;
        let cluster = Cluster::prepare(&mut world, NODES).await?;
        Deployment::launch(world, cluster).await
    }

    async fn launch(world: World, cluster: Cluster) -> anyhow::Result<Deployment> {
        cluster.configure(HookClient::LISTENER)?;
        cluster.launch().await?;
        let operator = cluster.operator()?;
        Ok(Deployment {
            world,
            cluster,
            operator,
        })
    }

    /// As [`Deployment::start`], with other programs as coordinators.
    pub async fn start_as(change: impl Fn(testbed::Launch) -> testbed::Launch) -> anyhow::Result<Deployment> {
        let mut world = new_world(loopback()).await?;
        let cluster = Cluster::prepare(&mut world, NODES).await?;
        for node in &cluster.nodes {
            node.start_with(&change).await?;
        }
        futures::future::try_join_all(cluster.nodes.iter().map(testbed::Node::ready)).await?;
        cluster.leader(None).await?;
        let operator = cluster.operator()?;
        Ok(Deployment {
            world,
            cluster,
            operator,
        })
    }

    /// A connection to the node at this place in the cluster.
    pub async fn api(&self, node: usize) -> anyhow::Result<Api> {
        let node = &self.cluster.nodes[node % self.cluster.nodes.len()];
        self.cluster
            .operator_at(node)?
            .api()
            .await
            .map_err(anyhow::Error::msg)
    }

    /// Waits until the cluster records exactly `count` agents as online.
    pub async fn online(&self, count: usize) -> anyhow::Result<()> {
        let what = format!("{count} agents online");
        testbed::level(&what, async || {
            let online = self.operator.status().await?.agents_online;
            Ok(match online as usize == count {
                true => Ok(()),
                false => Err(format!("{online} online")),
            })
        })
        .await?;
        Ok(())
    }

    /// Waits until exactly `count` runs are active.
    pub async fn active(&self, count: usize) -> anyhow::Result<()> {
        testbed::level(&format!("{count} active runs"), async || {
            let active = self.operator.status().await?.runs_active;
            Ok(match active as usize == count {
                true => Ok(()),
                false => Err(format!("{active} active")),
            })
        })
        .await?;
        Ok(())
    }

    /// Ends all processes.
    pub async fn stop(self) -> anyhow::Result<()> {
        Ok(self.cluster.shut_down().await?)
    }
}

pub fn loopback() -> IsolationSupport {
    IsolationSupport::Loopback {
        why: "a benchmark isolates nothing".to_owned(),
        nft: None,
    }
}

/// What a deployment has used.
#[derive(Clone, Copy)]
pub struct Usage {
    /// Of the coordinators, and of this process with its clients and its swarm.
    pub processor_us: u64,
    /// Of the coordinators alone.
    pub coordinators_us: u64,
}

impl Usage {
    pub fn of(deployment: &Deployment) -> anyhow::Result<Usage> {
        let nodes = deployment.cluster.nodes.iter();
        Ok(Usage {
            processor_us: crate::processor::used_us(nodes.clone().map(testbed::Node::pid))?,
            coordinators_us: crate::processor::used_by_others_us(nodes.map(testbed::Node::pid))?,
        })
    }

    pub fn since(self, before: Usage) -> Usage {
        Usage {
            processor_us: self.processor_us - before.processor_us,
            coordinators_us: self.coordinators_us - before.coordinators_us,
        }
    }
}

/// Starts a run.
pub async fn start(api: &mut Api, playbook: &str, inputs: &serde_json::Value) -> anyhow::Result<String> {
    let request = v1::StartRunRequest {
        incident_id: String::new(),
        playbook_yaml: playbook.to_owned(),
        inputs_json: inputs.to_string(),
        request_id: request_id(),
        plan_sha256: String::new(),
        ..Default::default()
    };
    let reply = api.start_run(request).await.context("the run does not start")?;
    Ok(reply.into_inner().run_id)
}

/// Waits for the end of a run, which must be a success.
pub async fn succeeded(api: &mut Api, run_id: &str) -> anyhow::Result<v1::Run> {
    let watched = async {
        let request = v1::WatchRunRequest {
            run_id: run_id.to_owned(),
            after_revision: u64::MAX,
        };
        let mut events = api.watch_run(request).await?.into_inner();
        while let Some(event) = events.message().await? {
            match event.run {
                Some(run) if has_ended(&run) => return anyhow::Ok(run),
                Some(_) | None => {}
            }
        }
        bail!("the watch of run {run_id} ended before the run")
    };
    let run = tokio::time::timeout(RUN_MAX, watched)
        .await
        .with_context(|| format!("run {run_id} did not end within {} s", RUN_MAX.as_secs()))??;
    if run.status != "succeeded" {
        bail!("run {run_id}: {}", run_summary_line(&run));
    }
    Ok(run)
}

/// A world whose coordinators have the timing that users get.
pub async fn new_world(support: IsolationSupport) -> anyhow::Result<World> {
    let mut world = World::new(support, std::env::current_exe()?).await?;
    world.use_quick_failover();
    Ok(world)
}

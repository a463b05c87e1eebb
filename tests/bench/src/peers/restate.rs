//! Durable steps of a registered service in three nodes of Restate, each step on two disks, without TLS.

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::{Context as _, ensure};
use serde_json::{Value, json};
use tokio::process::Command;

use super::{NODES, Servers, find_program, free_addresses};
use crate::python_client;
use crate::steps::{CHAINS, Load, STEPS, check_info};

const SERVICE: &str = include_str!("restate.cjs");
/// One for each node. Restate's default of 24 is meant for more cores.
const PARTITIONS: usize = NODES;
/// Node's compiler needs some work before it is fast.
const WARM_UP: Duration = Duration::from_secs(3);

/// An installation by npm.
pub struct Installed {
    node: PathBuf,
    modules: PathBuf,
    server: PathBuf,
}

/// A running cluster with the service.
struct Restate {
    servers: Servers,
    http: reqwest::Client,
    ingresses: Vec<String>,
}

/// Looks for the server and its SDK in the folder where `npm install` ran.
pub fn find(folder: &Path) -> Option<Installed> {
    let modules = std::fs::canonicalize(folder.join("node_modules")).ok()?;
    let packages = std::fs::read_dir(modules.join("@restatedev")).ok()?;
    let mut servers = packages
        .flatten()
        .map(|package| package.path().join("bin/restate-server"));
    let has_sdk = modules.join("@restatedev/restate-sdk").is_dir();
    Some(Installed {
        node: find_program("node")?,
        server: servers.find(|server| has_sdk && server.is_file())?,
        modules,
    })
}

/// Returns the same lines as [`crate::steps::measure`].
pub async fn measure(installed: &Installed, load: Load<'_>) -> anyhow::Result<Vec<Value>> {
    let restate = Restate::start(installed).await?;
    check_info(
        &post(
            &restate.http,
            &format!("{}/info", restate.ingresses[0]),
            &json!({}),
        )
        .await?,
    )?;
    restate.repeat(load.runs, WARM_UP).await?;
    let mut lines = vec![
        restate.chains(load.chain).await?,
        restate.many(load.runs, load.lasting).await?,
    ];
    if let Some(python) = load.python {
        let server = json!({"server": "restate", "endpoints": restate.ingresses});
        lines.extend(python_client::measure(python, load, server).await?);
    }
    restate.servers.stop().await?;
    Ok(lines)
}

impl Restate {
    async fn start(installed: &Installed) -> anyhow::Result<Restate> {
        let mut servers = Servers::new()?;
        let addresses = free_addresses(3 * NODES + 1)?;
        let (service, nodes) = addresses.split_last().context("no addresses")?;
        let (fabric, admin, ingress) = (&nodes[..NODES], &nodes[NODES..2 * NODES], &nodes[2 * NODES..]);
        for n in 0..NODES {
            let file = servers.folder().join(format!("n{n}.toml"));
            std::fs::write(&file, configuration(n, fabric, &admin[n], &ingress[n]))?;
            let mut command = Command::new(&installed.server);
            command
                .current_dir(servers.folder())
                .arg("--config-file")
                .arg(file);
            servers.spawn(command.env("DO_NOT_TRACK", "1"))?;
        }
        let script = servers.folder().join("service.cjs");
        std::fs::write(&script, SERVICE)?;
        let mut command = Command::new(&installed.node);
        command
            .arg(script)
            .arg(service)
            .env("NODE_PATH", &installed.modules);
        servers.spawn(
            command
                .env("NODE_ENV", "production")
                .env("RESTATE_LOGGING", "ERROR"),
        )?;

        let http = reqwest::Client::builder()
            .no_proxy()
            .http2_prior_knowledge()
            .build()?;
        let ingresses: Vec<String> = ingress.iter().map(|at| format!("http://{at}/bench")).collect();
        let deployments = format!("http://{}/deployments", admin[0]);
        let uri = json!({"uri": format!("http://{service}")});
        servers
            .ready(async || post(&http, &deployments, &uri).await)
            .await?;
        for ingress in &ingresses {
            let steps = format!("{ingress}/steps");
            servers
                .ready(async || post(&http, &steps, &json!(1)).await)
                .await?;
        }
        Ok(Restate {
            servers,
            http,
            ingresses,
        })
    }

    /// Steps a second, while each client asks for one chain of [`STEPS`] after another.
    async fn many(&self, clients: usize, lasting: Duration) -> anyhow::Result<Value> {
        let (executed, processor_us) = (self.count("executed").await?, self.servers.processor_us()?);
        let service_us = self.count("used").await?;
        let (nodes_us, began) = (self.servers.nodes_us()?, Instant::now());
        let steps = self.repeat(clients, lasting).await?;
        let nodes_us = self.servers.nodes_us()? - nodes_us;
        let (lasted, processor_us) = (began.elapsed(), self.servers.processor_us()? - processor_us);
        let service_us = self.count("used").await? - service_us;
        self.check(executed, steps).await?;
        Ok(json!({
            "per_s": (steps as f64 / lasted.as_secs_f64()).round(),
            "processor_us": processor_us / steps.max(1),
            "servers_us": nodes_us / steps.max(1),
            "service_cores": service_us as f64 / lasted.as_micros() as f64,
        }))
    }

    /// The mean time from the end of one step to the end of the next.
    async fn chains(&self, steps: usize) -> anyhow::Result<Value> {
        let (executed, processor_us) = (self.count("executed").await?, self.servers.processor_us()?);
        let mut took_us = 0;
        for _ in 0..CHAINS {
            let ends = post(&self.http, &format!("{}/steps", self.ingresses[0]), &json!(steps)).await?;
            let ends: Vec<u64> = serde_json::from_value(ends)?;
            ensure!(ends.len() == steps, "Restate did {} of {steps} steps", ends.len());
            took_us += ends[steps - 1] - ends[0];
        }
        let processor_us = self.servers.processor_us()? - processor_us;
        self.check(executed, (CHAINS * steps) as u64).await?;
        Ok(json!({
            "step_us": took_us / (CHAINS * (steps - 1)) as u64,
            "processor_us": processor_us / (CHAINS * steps) as u64,
        }))
    }

    /// Returns the number of steps that were answered.
    async fn repeat(&self, clients: usize, lasting: Duration) -> anyhow::Result<u64> {
        let until = Instant::now() + lasting;
        let mut tasks = tokio::task::JoinSet::new();
        for client in 0..clients {
            let (http, url) = (
                self.http.clone(),
                format!("{}/steps", self.ingresses[client % NODES]),
            );
            tasks.spawn(async move {
                let mut steps = 0;
                while Instant::now() < until {
                    let times = post(&http, &url, &json!(STEPS)).await?;
                    steps += times.as_array().map_or(0, Vec::len) as u64;
                }
                anyhow::Ok(steps)
            });
        }
        tasks.join_all().await.into_iter().sum()
    }

    /// A counter of the service: the steps that it `executed`, or the microseconds of processor time that it `used`.
    async fn count(&self, what: &str) -> anyhow::Result<u64> {
        let count = post(&self.http, &format!("{}/{what}", self.ingresses[0]), &json!({})).await?;
        count
            .as_u64()
            .context("the service does not answer with a number")
    }

    async fn check(&self, before: u64, answered: u64) -> anyhow::Result<()> {
        let executed = self.count("executed").await? - before;
        ensure!(
            executed == answered,
            "Restate answered for {answered} steps, and its service executed {executed}"
        );
        Ok(())
    }
}

async fn post(http: &reqwest::Client, url: &str, body: &Value) -> anyhow::Result<Value> {
    let response = http.post(url).json(body).send().await?;
    let (status, text) = (response.status(), response.text().await?);
    ensure!(status.is_success(), "{url}: {status} {text}");
    Ok(serde_json::from_str(&text)?)
}

fn configuration(node: usize, fabric: &[String], admin: &str, ingress: &str) -> String {
    let members: Vec<String> = fabric.iter().map(|address| format!("http://{address}")).collect();
    format!(
        r#"
node-name = "n{node}"
auto-provision = {is_first}
default-replication = 2
default-num-partitions = {PARTITIONS}
disable-telemetry = true
disable-prometheus = true
log-filter = "error"
listen-mode = "tcp"
bind-ip = "127.0.0.1"
advertised-host = "127.0.0.1"
bind-address = "{own}"
advertised-address = "http://{own}"
metadata-client.addresses = {members:?}
admin.bind-address = "{admin}"
admin.disable-web-ui = true
ingress.bind-address = "{ingress}"
"#,
        is_first = node == 0,
        own = fabric[node],
    )
}

//! Bare gRPC over mutual TLS: the sessions and messages of agents, with nothing behind them. No log, no state, no
//! journal. It is the limit of attaching, of a task on every agent, and of a coordinator's memory for an agent.

pub mod server;

use std::time::Instant;

use anyhow::{Context as _, bail};
use certs::Role;
use certs::tls::{ClientTls, ConnectOptions};
use futures::channel::mpsc::{UnboundedSender, unbounded};
use proto::v1;
use proto::v1::agent_message::Body;
use proto::v1::agent_service_client::AgentServiceClient;
use proto::v1::coordinator_message::Body as Received;
use serde_json::{Value, json};
use tokio::process::Command;
use tonic::Streaming;

use super::tls::{DOMAIN, each, issue};
use super::{Servers, free_addresses};
use crate::memory::resident_kib;
use crate::percentile;

/// About the size of the answer to `host.info` in a swarm.
const OUTPUT_BYTES: usize = 160;

struct Session {
    outgoing: UnboundedSender<v1::AgentMessage>,
    incoming: Streaming<v1::CoordinatorMessage>,
}

/// Opens the sessions, and has each do one task in each round. Returns one line.
pub async fn measure(count: usize, rounds: usize) -> anyhow::Result<Value> {
    let (identity, coordinators) = issue(Role::Coordinator)?;
    let (client, agents) = issue(Role::Agent)?;
    let tls = ClientTls::new(Some(client), &coordinators.roots()?, DOMAIN)?;
    let mut servers = Servers::new()?;
    let folder = servers.folder().join("identity");
    identity.save(&folder)?;
    agents.roots()?.save(&folder.join(server::ROOTS_FILE))?;
    let endpoint = free_addresses(1)?.remove(0);
    let mut command = Command::new(std::env::current_exe()?);
    servers.spawn(command.args(["grpc-server", &endpoint]).arg(&folder))?;
    let open = || Session::open(endpoint.clone(), tls.clone());
    servers.ready(async || open().await).await?;

    let resident = |servers: &Servers| anyhow::Ok(resident_kib(servers.children[0].id())?.0);
    let before_kib = resident(&servers)?;
    let began = Instant::now();
    let mut sessions = each(0..count, |_| open()).await?;
    let opened_s = began.elapsed().as_secs_f64();
    let grown_kib = resident(&servers)?.saturating_sub(before_kib);

    let (before_us, mut took_us) = (servers.processor_us()?, Vec::new());
    for _ in 0..rounds {
        let began = Instant::now();
        let first = sessions.first().context("there are no sessions")?;
        first.send(Body::Heartbeat(v1::Heartbeat::default()))?;
        let working = sessions.into_iter().map(|session| tokio::spawn(session.work()));
        let ended = futures::future::try_join_all(working).await?;
        sessions = ended.into_iter().collect::<anyhow::Result<_>>()?;
        took_us.push(began.elapsed().as_micros() as u64);
    }
    let used_us = servers.processor_us()? - before_us;
    servers.stop().await?;
    took_us.sort_unstable();
    Ok(json!({
        "per_agent_kib": (grown_kib as f64 / count as f64 * 10.0).round() / 10.0,
        "sessions_per_s": (count as f64 / opened_s).round(),
        "tasks_per_s": (count as f64 * 1e6 / percentile(&took_us, 50) as f64).round(),
        "processor_us": used_us / (count * rounds) as u64,
    }))
}

impl Session {
    async fn open(endpoint: String, tls: ClientTls) -> anyhow::Result<Session> {
        let channel =
            certs::tls::connect(&endpoint, &tls, Role::Coordinator, ConnectOptions::default()).await?;
        let (outgoing, messages) = unbounded();
        let incoming = AgentServiceClient::new(channel)
            .session(messages)
            .await?
            .into_inner();
        let mut session = Session { outgoing, incoming };
        session.send(Body::Hello(v1::Hello::default()))?;
        match session.receive().await? {
            Received::Welcome(_) => Ok(session),
            other => bail!("expected a welcome, got {other:?}"),
        }
    }

    /// Takes one task, reports its end, and waits for the acknowledgement.
    async fn work(mut self) -> anyhow::Result<Session> {
        let Received::Assign(assign) = self.receive().await? else {
            bail!("expected a task");
        };
        let ended = v1::Ended {
            output_json: "x".repeat(OUTPUT_BYTES),
            ..Default::default()
        };
        let reports = vec![v1::Report {
            key: assign.key,
            body: Some(v1::report::Body::Ended(ended)),
        }];
        self.send(Body::Reports(v1::Reports { reports }))?;
        match self.receive().await? {
            Received::Committed(_) => Ok(self),
            other => bail!("expected an acknowledgement, got {other:?}"),
        }
    }

    fn send(&self, body: Body) -> anyhow::Result<()> {
        Ok(self
            .outgoing
            .unbounded_send(v1::AgentMessage { body: Some(body) })?)
    }

    async fn receive(&mut self) -> anyhow::Result<Received> {
        let message = self.incoming.message().await?;
        message
            .and_then(|message| message.body)
            .context("the session has ended")
    }
}

//! Assembles a running node from its configuration.
//!
//! `listeners` binds the ports, `node` builds the parts, `servers` joins the two, and `reload` applies a changed
//! configuration. `members` and `rotation` follow the replicated state.

mod error;
mod listeners;
mod members;
mod node;
pub(crate) mod offline_backup;
mod reload;
mod rotation;
mod servers;

use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;

pub use self::error::StartError;
use self::listeners::Listeners;
use self::node::Node;
use crate::config::Config;
use crate::identity::CredentialsError;
use crate::monitor::Monitor;
use crate::monitor::listener::Endpoints;
use crate::raft::{Halted, RaftHandle};

/// How long sessions get to say goodbye when a node stops.
const GOODBYE: Duration = Duration::from_millis(300);

/// A running node.
pub(crate) struct App {
    node: Node,
    addresses: [SocketAddr; 4],
    signals: Signals,
    tasks: Tasks,
    /// Closes the listeners.
    closing: CancellationToken,
}

impl App {
    /// Starts everything. When it returns, the node serves, though the cluster may have no leader yet.
    pub async fn start(config: Config) -> Result<App, StartError> {
        let (config, mut tasks) = (Arc::new(config), Tasks::default());
        let signals = Signals::watch().map_err(StartError::internal)?;
        let mut listeners = Listeners::bind(&config)?;
        let addresses = listeners.addresses().map_err(StartError::internal)?;
        let endpoints = Endpoints::new();
        if let Some(listener) = listeners.metrics.take() {
            tasks.spawn("the listener for metrics", endpoints.clone().serve(listener));
        }
        let (node, replication) = Node::start(&config, &mut tasks).await?;
        let monitor = Monitor::new(node.actions.clone(), node.hub.clone(), node.credentials.clone());
        tasks.spawn("the monitor", monitor.clone().run());
        let closing = servers::start(&node, &config, replication, listeners, &mut tasks)?;
        endpoints.attach(monitor);
        Ok(App {
            node,
            addresses,
            signals,
            tasks,
            closing,
        })
    }

    /// The line printed to stdout once the node is serving.
    pub(crate) fn ready_line(&self) -> String {
        let [operator, agent, peer, enroll] = self.addresses.map(|addr| addr.to_string());
        serde_json::json!({"ready": true, "operator": operator, "agent": agent, "peer": peer, "enroll": enroll}).to_string()
    }

    /// Runs until it is told to stop, Raft halts, the node is revoked or a background task ends. SIGHUP reloads `file`.
    pub async fn run(mut self, file: &Path) -> Result<(), StartError> {
        let (node, raft) = (&self.node, self.node.control.raft());
        let name = node.config.borrow().name.clone();
        let reloading = async {
            while self.signals.reload.recv().await.is_some() {
                node.reload(file).await;
            }
        };
        let outcome = tokio::select! {
            _ = self.signals.terminate.recv() => Ok(()),
            _ = self.signals.interrupt.recv() => Ok(()),
            () = reloading => Err(StartError::internal("SIGHUP is no longer delivered")),
            why = raft.halted() => Err(halt(why)),
            () = members::revoked(raft, &name) => Err(CredentialsError::Revoked(name.clone()).into()),
            why = self.tasks.first_end() => Err(why),
        };
        tracing::info!("stopping");
        if outcome.is_ok() {
            transfer(raft).await;
        }
        node.hub.close_all("this node stops");
        self.closing.cancel();
        if outcome.is_ok() {
            tokio::time::sleep(GOODBYE).await;
        }
        self.tasks.0.shutdown().await;
        raft.clone().shutdown().await;
        outcome
    }
}

/// Background tasks. None should return; if one does, the node stops.
#[derive(Default)]
struct Tasks(JoinSet<&'static str>);

impl Tasks {
    fn spawn(&mut self, name: &'static str, work: impl Future<Output = ()> + Send + 'static) {
        self.0.spawn(async move {
            work.await;
            name
        });
    }

    async fn first_end(&mut self) -> StartError {
        StartError::Internal(match self.0.join_next().await {
            Some(Ok(name)) => format!("{name} ended unexpectedly"),
            Some(Err(error)) => format!("a task failed: {error}"),
            None => "no task is left".into(),
        })
    }
}

/// The signals that a node obeys. They are watched from the start, so that an early one waits instead of killing it.
struct Signals {
    terminate: Signal,
    interrupt: Signal,
    reload: Signal,
}

impl Signals {
    fn watch() -> std::io::Result<Signals> {
        Ok(Signals {
            terminate: signal(SignalKind::terminate())?,
            interrupt: signal(SignalKind::interrupt())?,
            reload: program::daemon::reload_requests()?,
        })
    }
}

fn halt(why: Halted) -> StartError {
    let message = format!("this node has halted: {}", why.reason);
    match why.of_data {
        true => StartError::Data(message),
        false => StartError::Internal(message),
    }
}

/// Transfers leadership before a graceful stop, to avoid an election timeout.
async fn transfer(raft: &RaftHandle) {
    let status = raft.status();
    if status.leader != Some(status.id) {
        return;
    }
    let Some(target) = status.transfer_target() else {
        return;
    };
    match raft.transfer_leader(target).await {
        Ok(()) => tracing::info!(to = target, "handed the leadership over"),
        Err(error) => tracing::info!(%error, "could not hand the leadership over"),
    }
}

/// Builds a runtime with one worker per core, up to 16. There are at least two, so that one long closure cannot block
/// heartbeats.
pub fn runtime() -> std::io::Result<tokio::runtime::Runtime> {
    let cores = std::thread::available_parallelism().map_or(2, usize::from);
    tokio::runtime::Builder::new_multi_thread()
        .worker_threads(cores.clamp(2, 16))
        .thread_name("cordon")
        .enable_all()
        .build()
}

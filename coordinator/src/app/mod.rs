//! Assembles a running node from its configuration and listeners.

mod error;
mod listeners;
mod members;

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use certs::tls::ServerTls;
use connect::Connections;
use futures::TryStreamExt;
use proto::v1::agent_service_server::AgentServiceServer;
use proto::v1::enroll_service_server::EnrollServiceServer;
use proto::v1::event_store_service_server::EventStoreServiceServer;
use proto::v1::operator_service_server::OperatorServiceServer;
use proto::v1::peer_service_server::PeerServiceServer;
use proto::v1::raft_service_server::RaftServiceServer;
use proto::v1::source_service_server::SourceServiceServer;
use tokio::net::TcpListener;
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;
use tonic::transport::server::Router;
use tower::layer::util::{Identity, Stack};

pub use self::error::StartError;
pub use self::listeners::Listeners;
use self::members::{raft_members, revoked, sync_address_book};
use crate::api::agents::Agents;
use crate::api::auth::Authorizer;
use crate::api::enroll::Enroll;
use crate::api::limits::{self, Party};
use crate::api::operator::{NodeMetadata, Operators};
use crate::api::peers::Peers;
use crate::api::sizes::NamedLimit;
use crate::api::sources::{self, HostSources};
use crate::config::Config;
use crate::control::Control;
use crate::evidence::Evidence;
use crate::evidence::store::Store;
use crate::hooks::Hooks;
use crate::hub::presence::Presence;
use crate::hub::reports::Reports;
use crate::hub::{Hub, presence, reports};
use crate::identity::{Credentials, CredentialsError};
use crate::intake::Intake;
use crate::leader::{LeaderShell, LoadList};
use crate::peers::PeerClients;
use crate::protocol;
use crate::raft::{self, Halted, PeerDirectory, RaftConfig, RaftHandle};
use crate::sources::Sources;
use crate::storage::FirstStart;

/// How long sessions get to say goodbye when a node stops.
const GOODBYE: Duration = Duration::from_millis(300);

/// A running node.
pub(crate) struct App {
    name: String,
    addresses: [SocketAddr; 4],
    hub: Hub,
    raft: RaftHandle,
    /// Background tasks. None should return; if one does, the node stops.
    tasks: JoinSet<&'static str>,
    /// Closes the listeners.
    closing: CancellationToken,
}

impl App {
    /// Starts everything. When it returns, the node serves.
    pub async fn start(config: Config, listeners: Listeners) -> Result<App, StartError> {
        let config = Arc::new(config);
        let addresses = listeners
            .addresses()
            .map_err(|error| StartError::Internal(error.to_string()))?;
        let credentials = Credentials::load(&config)?;
        let directory = PeerDirectory::new(credentials.client.clone(), raft_members(&config.members));
        let connections = Connections::load(&config.home, &config.connections)?;
        let raft_config = raft_config(&config);
        let first_start = FirstStart::check(&config.home, &raft_config.data_dir)
            .map_err(|error| StartError::Data(error.to_string()))?;
        let (raft, raft_service) = raft::start(raft_config, directory.clone())
            .await
            .map_err(|error| StartError::Data(error.to_string()))?;
        first_start
            .spend()
            .map_err(|error| StartError::Data(error.to_string()))?;
        let peers = PeerClients::new(
            config.node,
            config.cluster,
            credentials.client.clone(),
            &config.members,
        );
        let control = Control::new(config.node, raft.clone(), peers.clone());
        let intake = Intake::new(control.clone());
        let hook_address = listeners
            .hooks
            .as_ref()
            .and_then(|listener| listener.local_addr().ok());
        let hook_authority = hook_address.and_then(|address| config.hook_authority(address.port()));
        let hooks = Hooks::new(
            control.clone(),
            intake.clone(),
            credentials.hook_sealer(),
            hook_authority,
        );
        let authorizer = Authorizer::new(control.clone());
        credentials.deny_by(authorizer.denial_hook());
        let (standard, health) = crate::api::standard::services(raft.clone())
            .map_err(|error| StartError::Internal(error.to_string()))?;
        let store = Store::open(&config.data.join("evidence"), config.disk)
            .map_err(|error| StartError::Data(error.to_string()))?;
        let evidence = Evidence::new(
            config.node,
            store,
            control.clone(),
            peers.clone(),
            config.evidence.size_bytes_max,
        );
        let actions =
            crate::actions::Context::new(control.clone(), evidence.clone(), config.clone(), connections);
        let lists = connect::list::keep_fresh(actions.connections());
        let (presence, presence_queue) = Presence::new();
        let (reports, report_queue) = Reports::new();
        let hub = Hub::new(
            control.clone(),
            presence,
            reports,
            credentials.agent_issuer.clone(),
            config.name.clone(),
            config.agents,
        );

        let closing = CancellationToken::new();
        let mut tasks = JoinSet::new();
        let sources = Sources::new(control.clone(), intake);
        spawn(&mut tasks, "log sources", sources.clone().run());
        let sources = SourceServiceServer::new(HostSources {
            control: control.clone(),
            sources,
        })
        .max_decoding_message_size(sources::MESSAGE_BYTES_MAX);
        spawn(&mut tasks, "the event store", actions.events.clone().run_upkeep());
        let about = NodeMetadata {
            cluster: config.cluster,
            trust_domain: config.trust_domain.clone(),
            node_name: config.name.clone(),
            ca_sha256: credentials.coordinator_roots.pin(),
        };
        let operator = OperatorServiceServer::new(Operators::new(
            control.clone(),
            evidence.clone(),
            peers.clone(),
            actions.clone(),
            hooks.clone(),
            authorizer.clone(),
            about,
        ))
        .max_decoding_message_size(limits::REQUEST_BYTES_MAX);
        let agent = AgentServiceServer::new(Agents::new(hub.clone(), evidence.clone(), control.clone()))
            .max_decoding_message_size(protocol::CHUNK_MESSAGE_BYTES_MAX);
        let peer = Arc::new(Peers::new(
            config.cluster,
            control.clone(),
            evidence.clone(),
            actions.outbox.clone(),
            config.evidence.size_bytes_max,
        ));
        let event_store = EventStoreServiceServer::from_arc(peer.clone());
        let peer = PeerServiceServer::from_arc(peer)
            .max_decoding_message_size(protocol::PEER_MESSAGE_BYTES_MAX)
            .max_encoding_message_size(protocol::PEER_MESSAGE_BYTES_MAX);
        let replication = RaftServiceServer::new(raft_service)
            .max_decoding_message_size(protocol::RAFT_MESSAGE_BYTES_MAX)
            .max_encoding_message_size(protocol::RAFT_MESSAGE_BYTES_MAX);
        let enroll = EnrollServiceServer::new(Enroll::new(
            control.clone(),
            &credentials,
            Duration::from_secs(config.agents.renewal_grace_days * 86_400),
        )?)
        .max_decoding_message_size(64 << 10);
        let mut serve = |name, router: AuthRouter, listener, tls: &ServerTls| {
            tasks.spawn(serve(
                name,
                router,
                listener,
                tls.clone(),
                authorizer.clone(),
                closing.clone(),
            ));
        };
        serve(
            "the operators' server",
            limits::server(Party::Operator)
                .layer(authorizer.clone())
                .add_routes(standard)
                .add_service(NamedLimit(operator)),
            listeners.operator,
            &credentials.operator,
        );
        serve(
            "the agents' server",
            limits::server(Party::Agent)
                .layer(authorizer.clone())
                .add_service(NamedLimit(agent))
                .add_service(sources),
            listeners.agent,
            &credentials.agent,
        );
        serve(
            "the peers' server",
            limits::server(Party::Peer)
                .layer(authorizer.clone())
                .add_service(peer)
                .add_service(event_store)
                .add_service(replication),
            listeners.peer,
            &credentials.peer,
        );
        serve(
            "the enrolment server",
            limits::server(Party::Enroll)
                .layer(authorizer.clone())
                .add_service(NamedLimit(enroll)),
            listeners.enroll,
            &credentials.enroll,
        );

        spawn(
            &mut tasks,
            "presence",
            presence::run(presence_queue, control.clone()),
        );
        if let Some(listener) = listeners.hooks {
            spawn(
                &mut tasks,
                "the listener for hooks",
                hooks.serve(listener, credentials.hooks.clone()),
            );
        }
        spawn(&mut tasks, "reports", reports::run(report_queue, control.clone()));
        spawn(&mut tasks, "authorisation", authorizer.run());
        spawn(&mut tasks, "the health service", health);
        spawn(&mut tasks, "the hub", hub.clone().run());
        spawn(
            &mut tasks,
            "the leader's work",
            LeaderShell::new(
                control.clone(),
                config.clone(),
                actions,
                list_loader(evidence.clone()),
            )
            .run(),
        );
        spawn(&mut tasks, "lists of indicators", lists);
        spawn(&mut tasks, "evidence upkeep", evidence.run_repairs());
        spawn(
            &mut tasks,
            "certificate renewal",
            credentials.keep_renewed(raft.clone()),
        );
        spawn(
            &mut tasks,
            "the address book",
            sync_address_book(control, peers, directory),
        );
        Ok(App {
            name: config.name.clone(),
            addresses,
            hub,
            raft,
            tasks,
            closing,
        })
    }

    /// The line printed to stdout once the node is serving.
    pub(crate) fn ready_line(&self) -> String {
        let [operator, agent, peer, enroll] = self.addresses.map(|addr| addr.to_string());
        serde_json::json!({"ready": true, "operator": operator, "agent": agent, "peer": peer, "enroll": enroll}).to_string()
    }

    /// Runs until `stop` completes, Raft halts, the node is revoked or a background task ends.
    pub async fn run(mut self, stop: impl Future<Output = ()>) -> Result<(), StartError> {
        let halted = self.raft.clone();
        let outcome = tokio::select! {
            () = stop => Ok(()),
            why = halted.halted() => Err(halt(why)),
            () = revoked(&halted, &self.name) => Err(CredentialsError::Revoked(self.name.clone()).into()),
            ended = self.tasks.join_next() => Err(StartError::Internal(match ended {
                Some(Ok(name)) => format!("{name} ended by itself"),
                Some(Err(error)) => format!("a task failed: {error}"),
                None => "no task is left".into(),
            })),
        };
        tracing::info!("stopping");
        if outcome.is_ok() {
            transfer(&self.raft).await;
        }
        self.hub.close_all("this node stops");
        self.closing.cancel();
        if outcome.is_ok() {
            tokio::time::sleep(GOODBYE).await;
        }
        self.tasks.shutdown().await;
        self.raft.shutdown().await;
        outcome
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

/// Completes on the first SIGTERM or SIGINT.
pub(crate) fn stop_signal() -> Result<impl Future<Output = ()>, String> {
    use tokio::signal::unix::{SignalKind, signal};
    let mut terminate =
        signal(SignalKind::terminate()).map_err(|error| format!("cannot watch for SIGTERM: {error}"))?;
    let mut interrupt =
        signal(SignalKind::interrupt()).map_err(|error| format!("cannot watch for SIGINT: {error}"))?;
    Ok(async move {
        tokio::select! {
            _ = terminate.recv() => {}
            _ = interrupt.recv() => {}
        }
    })
}

type AuthRouter = Router<Stack<Authorizer, Identity>>;

async fn serve(
    name: &'static str,
    router: AuthRouter,
    listener: TcpListener,
    tls: ServerTls,
    authorizer: Authorizer,
    closing: CancellationToken,
) -> &'static str {
    let incoming = certs::tls::incoming(listener, tls).map_ok(|stream| authorizer.supervise(stream));
    if let Err(error) = router
        .serve_with_incoming_shutdown(incoming, closing.cancelled_owned())
        .await
    {
        tracing::error!(server = name, %error, "a server failed");
    }
    name
}

fn spawn(
    tasks: &mut JoinSet<&'static str>,
    name: &'static str,
    work: impl Future<Output = ()> + Send + 'static,
) {
    tasks.spawn(async move {
        work.await;
        name
    });
}

fn raft_config(config: &Config) -> RaftConfig {
    let voters = config.members.iter().map(|member| member.node.0).collect();
    RaftConfig {
        tick_ms: config.raft.tick_ms,
        election_ticks: config.raft.election_ticks,
        heartbeat_ticks: config.raft.heartbeat_ticks,
        disk: config.disk,
        ..RaftConfig::new(
            config.node.0,
            config.cluster,
            config.data.join("raft"),
            (!config.join).then_some(voters),
        )
    }
}

fn list_loader(evidence: Evidence) -> LoadList {
    Arc::new(move |request| {
        let evidence = evidence.clone();
        Box::pin(async move { evidence.load_list(request).await })
    })
}

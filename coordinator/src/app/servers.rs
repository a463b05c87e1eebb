//! Joins the gRPC services to their listeners: one server for each kind of client.

use std::sync::Arc;
use std::time::Duration;

use futures::TryStreamExt;
use proto::v1::agent_service_server::AgentServiceServer;
use proto::v1::archive_service_server::ArchiveServiceServer;
use proto::v1::credential_service_server::CredentialServiceServer;
use proto::v1::enroll_service_server::EnrollServiceServer;
use proto::v1::event_store_service_server::EventStoreServiceServer;
use proto::v1::operator_service_server::OperatorServiceServer;
use proto::v1::peer_service_server::PeerServiceServer;
use proto::v1::raft_service_server::RaftServiceServer;
use proto::v1::source_service_server::SourceServiceServer;
use tokio_util::sync::CancellationToken;
use tonic::service::Routes;

use super::node::Node;
use super::{Listeners, StartError, Tasks};
use crate::api::agents::Agents;
use crate::api::credentials::Certifier;
use crate::api::enroll::Enroll;
use crate::api::installer::InstallerFiles;
use crate::api::limits::{self, Party};
use crate::api::operator::{NodeMetadata, Operators};
use crate::api::peers::Peers;
use crate::api::signals::SignalIntake;
use crate::api::sizes::NamedLimit;
use crate::api::sources::{self, HostSources};
use crate::config::Config;
use crate::identity::Credentials;
use crate::protocol;
use crate::raft::RaftService;

/// Starts the servers. Cancelling the returned token closes their listeners.
pub(super) fn start(
    node: &Node,
    config: &Config,
    replication: RaftService,
    listeners: Listeners,
    tasks: &mut Tasks,
) -> Result<CancellationToken, StartError> {
    let tls = node.credentials.lock();
    let operator = operator_routes(node, config, &tls, tasks)?;
    let (agent, peer) = (agent_routes(node, &tls), peer_routes(node, config, replication));
    let enroll = enroll_routes(node, config, &tls);
    let closing = CancellationToken::new();
    for (party, routes, listener, tls) in [
        (Party::Operator, operator, listeners.operator, &tls.operator),
        (Party::Agent, agent, listeners.agent, &tls.agent),
        (Party::Peer, peer, listeners.peer, &tls.peer),
        (Party::Enroll, enroll, listeners.enroll, &tls.enroll),
    ] {
        let authorizer = node.authorizer.clone();
        let router = limits::server(party).layer(authorizer.clone()).add_routes(routes);
        let admission = match party {
            Party::Agent => certs::tls::Limits::for_fleet(),
            _ => certs::tls::Limits::default(),
        };
        let incoming = certs::tls::incoming_with(listener, tls.clone(), admission)
            .map_ok(move |stream| authorizer.supervise(stream));
        let serving = router.serve_with_incoming_shutdown(incoming, closing.clone().cancelled_owned());
        tasks.spawn("a gRPC server", async move {
            if let Err(error) = serving.await {
                tracing::error!(?party, %error, "a server failed");
            }
        });
    }
    node.hooks.listen_on(listeners.hooks);
    Ok(closing)
}

fn operator_routes(
    node: &Node,
    config: &Config,
    credentials: &Credentials,
    tasks: &mut Tasks,
) -> Result<Routes, StartError> {
    let (standard, health) =
        crate::api::standard::services(node.control.raft().clone()).map_err(StartError::internal)?;
    tasks.spawn("the health service", health);
    let about = NodeMetadata {
        cluster: config.cluster,
        trust_domain: config.trust_domain.clone(),
        node_name: config.name.clone(),
        authorities: credentials.authorities.clone(),
    };
    let operators = Operators::new(
        node.control.clone(),
        node.evidence.clone(),
        node.health.clone(),
        node.actions.clone(),
        node.hooks.clone(),
        node.authorizer.clone(),
        about,
    );
    let watchers = operators.watchers.clone();
    tasks.spawn("the watchers of runs", watchers.dispatch(node.control.watch()));
    let operators = OperatorServiceServer::new(operators.into_service())
        .max_decoding_message_size(limits::REQUEST_BYTES_MAX);
    Ok(standard.add_service(NamedLimit(operators)))
}

fn agent_routes(node: &Node, credentials: &Credentials) -> Routes {
    let agents = Agents::new(
        node.hub.clone(),
        node.evidence.clone(),
        node.control.clone(),
        credentials.authorities.clone(),
    );
    let agents = AgentServiceServer::new(agents).max_decoding_message_size(protocol::CHUNK_MESSAGE_BYTES_MAX);
    let sources = SourceServiceServer::new(HostSources {
        control: node.control.clone(),
        events: node.actions.events.clone(),
        signals: SignalIntake::new(node.actions.clone()),
        sources: node.sources.clone(),
    });
    Routes::new(NamedLimit(agents)).add_service(sources.max_decoding_message_size(sources::MESSAGE_BYTES_MAX))
}

fn peer_routes(node: &Node, config: &Config, replication: RaftService) -> Routes {
    let peers = Arc::new(Peers::new(
        config.cluster,
        node.actions.clone(),
        node.health.clone(),
        config.evidence.size_bytes_max,
    ));
    let events = EventStoreServiceServer::from_arc(peers.clone());
    let archive = ArchiveServiceServer::from_arc(peers.clone());
    let peers = PeerServiceServer::from_arc(peers)
        .max_decoding_message_size(protocol::PEER_MESSAGE_BYTES_MAX)
        .max_encoding_message_size(protocol::PEER_MESSAGE_BYTES_MAX);
    let replication = RaftServiceServer::new(replication)
        .max_decoding_message_size(protocol::RAFT_MESSAGE_BYTES_MAX)
        .max_encoding_message_size(protocol::RAFT_MESSAGE_BYTES_MAX);
    Routes::new(peers)
        .add_service(events)
        .add_service(archive)
        .add_service(replication)
}

fn enroll_routes(node: &Node, config: &Config, credentials: &Credentials) -> Routes {
    let authorities = &credentials.authorities;
    let grace = Duration::from_secs(config.agents.renewal_grace_days * 86_400);
    let enroll = EnrollServiceServer::new(Enroll::new(node.control.clone(), authorities.clone(), grace));
    let certifier = Certifier::new(
        node.control.clone(),
        node.authorizer.clone(),
        node.config.subscribe(),
        authorities.clone(),
    );
    let certifier = CredentialServiceServer::new(certifier).max_decoding_message_size(64 << 10);
    Routes::new(NamedLimit(enroll.max_decoding_message_size(64 << 10)))
        .add_service(NamedLimit(certifier))
        .add_service(InstallerFiles::new(node.control.clone(), node.evidence.clone()))
}

//! The server of bare gRPC. It is a process of its own, so that its memory can be measured.

use std::net::SocketAddr;
use std::path::Path;

use certs::tls::ServerTls;
use certs::{Identity, Role, Roots};
use futures::stream::BoxStream;
use futures::{StreamExt as _, TryStreamExt as _, future, stream};
use proto::v1;
use proto::v1::agent_message::Body as Received;
use proto::v1::agent_service_server::{AgentService, AgentServiceServer};
use proto::v1::coordinator_message::Body;
use tokio::sync::watch;
use tonic::{Request, Response, Status, Streaming};

use crate::peers::tls::DOMAIN;

/// The roots of the clients, in the folder of the server's identity.
pub const ROOTS_FILE: &str = "clients.pem";

type Reply<T> = Result<Response<T>, Status>;

/// A heartbeat of any session hands a task to all.
struct Bare {
    rounds: watch::Sender<()>,
}

/// Serves until the process is killed.
pub async fn run(address: SocketAddr, folder: &Path) -> anyhow::Result<()> {
    let roots = Roots::load(&folder.join(ROOTS_FILE))?;
    let tls = ServerTls::new(Identity::load(folder)?, Some(roots), Some(Role::Agent), DOMAIN)?;
    let incoming = certs::tls::incoming(certs::tls::listen(address)?, tls);
    let service = AgentServiceServer::new(Bare {
        rounds: watch::Sender::new(()),
    });
    Ok(tonic::transport::Server::builder()
        .serve_with_incoming(service, incoming)
        .await?)
}

fn task() -> Body {
    let key = v1::AttemptKey {
        run_id: uuid::Uuid::nil().to_string(),
        ..Default::default()
    };
    Body::Assign(v1::Assign {
        key: Some(key),
        action: "host.info".to_owned(),
        ..Default::default()
    })
}

fn answer(message: v1::AgentMessage, rounds: &watch::Sender<()>) -> Option<Body> {
    match message.body? {
        Received::Hello(_) => Some(Body::Welcome(v1::Welcome::default())),
        Received::Reports(reports) => Some(Body::Committed(v1::ReportsCommitted {
            ended: reports
                .reports
                .into_iter()
                .filter_map(|report| report.key)
                .collect(),
            ..Default::default()
        })),
        Received::Heartbeat(_) => {
            rounds.send_replace(());
            None
        }
        Received::Renew(_) => None,
    }
}

fn only_sessions<T>() -> Reply<T> {
    Err(Status::unimplemented("this server has only sessions"))
}

#[tonic::async_trait]
impl AgentService for Bare {
    type SessionStream = BoxStream<'static, Result<v1::CoordinatorMessage, Status>>;
    type PutListStream = BoxStream<'static, Result<v1::PutListReply, Status>>;
    type GetNamedEvidenceStream = BoxStream<'static, Result<v1::NamedEvidenceData, Status>>;

    async fn session(&self, request: Request<Streaming<v1::AgentMessage>>) -> Reply<Self::SessionStream> {
        let tasks = stream::unfold(self.rounds.subscribe(), |mut rounds| async {
            rounds.changed().await.ok()?;
            Some((Ok(task()), rounds))
        });
        let (messages, rounds) = (request.into_inner(), self.rounds.clone());
        let answers = messages.try_filter_map(move |message| future::ok(answer(message, &rounds)));
        let all = stream::select(tasks, answers).map_ok(|body| v1::CoordinatorMessage { body: Some(body) });
        Ok(Response::new(all.boxed()))
    }

    async fn resolve_member(&self, _: Request<v1::ResolveMemberRequest>) -> Reply<v1::ResolveMemberReply> {
        Err(Status::unimplemented("this server has no members"))
    }

    async fn evidence_offset(&self, _: Request<v1::EvidenceOffsetRequest>) -> Reply<v1::EvidenceOffsetReply> {
        only_sessions()
    }

    async fn put_evidence(&self, _: Request<Streaming<v1::EvidenceChunk>>) -> Reply<v1::EvidenceReceipt> {
        only_sessions()
    }

    async fn put_list(&self, _: Request<Streaming<v1::PutListRequest>>) -> Reply<Self::PutListStream> {
        only_sessions()
    }

    async fn put_unchanged(&self, _: Request<v1::EvidenceOffer>) -> Reply<v1::EvidenceReceipt> {
        only_sessions()
    }

    async fn get_named_evidence(
        &self,
        _: Request<v1::NamedEvidenceRequest>,
    ) -> Reply<Self::GetNamedEvidenceStream> {
        only_sessions()
    }

    async fn sync_roots(&self, _: Request<v1::SyncRootsRequest>) -> Reply<v1::SyncRootsReply> {
        only_sessions()
    }
}

//! An agent whose certificate ended while it was away comes back by itself.

use std::sync::Arc;
use std::time::{Duration, SystemTime};

use agent::context::Context;
use agent::renew::Renewal;
use agent::runner::Executor;
use agent::session::driver;
use certs::expired_renewal::LapsedVerifier;
use certs::tls::ServerTls;
use certs::{Identity, Role, SpiffeId, Validity};
use futures::future::BoxFuture;
use host::ActionError;
use proto::v1;
use proto::v1::enroll_service_server::{EnrollService, EnrollServiceServer};
use serde_json::Value;
use tokio_util::sync::CancellationToken;
use tonic::{Request, Response, Status};

use crate::common::{Authorities, Node, Store, TRUST_DOMAIN, parts};

const DAY: Duration = Duration::from_secs(86_400);

struct Idle;

impl Executor for Idle {
    fn run(&self, _action: String, _context: Context) -> BoxFuture<'static, Result<Value, ActionError>> {
        Box::pin(async { Ok(Value::Null) })
    }
}

/// Renews whoever proves the old key, under this id.
struct Renewing {
    authorities: Arc<Authorities>,
    id: &'static str,
}

#[tonic::async_trait]
impl EnrollService for Renewing {
    async fn enroll(&self, _: Request<v1::EnrollRequest>) -> Result<Response<v1::EnrollReply>, Status> {
        Err(Status::permission_denied("nobody is enrolled here"))
    }

    async fn renew(
        &self,
        request: Request<v1::RenewIdentityRequest>,
    ) -> Result<Response<v1::EnrollReply>, Status> {
        let request = request.into_inner();
        let roots = self.authorities.agents.roots().unwrap();
        LapsedVerifier::new(&roots, certs::Role::Agent, TRUST_DOMAIN)
            .unwrap()
            .verify(
                &request.chain_der[0],
                &request.csr_der,
                &request.signature,
                SystemTime::now(),
                90 * DAY,
            )
            .map_err(|error| Status::permission_denied(error.to_string()))?;
        let name = SpiffeId::new(TRUST_DOMAIN, Role::Agent, self.id).unwrap();
        let chain = self
            .authorities
            .agents
            .issue_from_csr(&request.csr_der, &name, DAY)
            .unwrap();
        Ok(Response::new(v1::EnrollReply {
            agent_id: self.id.into(),
            trust_domain: TRUST_DOMAIN.into(),
            chain_der: chain.into_iter().map(Into::into).collect(),
            ..v1::EnrollReply::default()
        }))
    }
}

/// Starts an agent that was away for a week, at a cluster that knows it as `id`. What it says first, and what it keeps.
async fn after_a_week(id: &'static str) -> (v1::Hello, Identity) {
    let (authorities, store) = (Arc::new(Authorities::new()), Store::default());
    let mut node = Node::start(&authorities, &store).await;
    let listener = certs::tls::listen("127.0.0.1:0".parse().unwrap()).unwrap();
    let endpoint = listener.local_addr().unwrap().to_string();
    let shown = authorities.identity(Role::Coordinator, "c1", Validity::lasting(DAY));
    let tls = ServerTls::new(shown, None, None, TRUST_DOMAIN).unwrap();
    let service = Renewing {
        authorities: authorities.clone(),
        id,
    };
    tokio::spawn(
        tonic::transport::Server::builder()
            .add_service(EnrollServiceServer::new(service))
            .serve_with_incoming(certs::tls::incoming(listener, tls)),
    );

    let week_ago = SystemTime::now() - 7 * DAY;
    let ended = Validity {
        not_before: week_ago - DAY,
        not_after: week_ago,
    };
    let identity = authorities.identity(Role::Agent, "web-1", ended);
    let folder = tempfile::tempdir().unwrap();
    let kept = folder.path().join("identity");
    identity.save(&kept).unwrap();
    let mut parts = parts(&authorities, &identity, &[&node], Arc::new(Idle));
    parts.renewal = Some(Renewal::new(identity.clone(), Some(kept.clone()), 1));
    parts.cluster.enrolment.store_endpoints(vec![endpoint]);
    let agent = tokio::spawn(driver::run(parts, CancellationToken::new()));
    let (hello, _, key) = node.session().await;
    let now = Identity::load(&kept).unwrap();
    assert_ne!(now.key_sha256(), identity.key_sha256());
    assert_eq!(now.key_sha256(), key);
    agent.abort();
    (hello, now)
}

#[tokio::test]
async fn a_week_away_costs_a_renewal_and_nothing_else() {
    let (hello, identity) = after_a_week("web-1").await;
    assert_eq!(
        (hello.agent_id.as_str(), identity.spiffe().id()),
        ("web-1", "web-1")
    );
}

#[tokio::test]
async fn a_copy_takes_the_identity_that_it_was_given() {
    let (hello, identity) = after_a_week("web-1-2").await;
    assert_eq!(
        (hello.agent_id.as_str(), identity.spiffe().id()),
        ("web-1-2", "web-1-2")
    );
}

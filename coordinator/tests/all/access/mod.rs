//! Authorisation over the wire, against real coordinators.

mod clients;
mod events;
mod guards;
mod ids;
mod matrix;
mod objects;
mod packs;
mod raw;
mod revocation;
mod shares;

use std::time::Duration;

use crate::common::{self, Cluster, retry};
use certs::{Identity, Role};
use proto::v1;
use proto::v1::operator_service_client::OperatorServiceClient;
use tonic::transport::Channel;

type Api = OperatorServiceClient<Channel>;

const HOUR: Duration = Duration::from_secs(3_600);

/// A new person with a role, and limited to a site unless that is empty.
async fn person(cluster: &Cluster, id: &str, role: &str, site: &str) -> Identity {
    let grant = v1::GrantUserRequest {
        id: id.into(),
        roles: vec![role.into()],
        new: true,
        scope: [("site".to_owned(), site.to_owned())]
            .into_iter()
            .filter(|_| !site.is_empty())
            .collect(),
        ..Default::default()
    };
    let admin = cluster.operator(cluster.alive()[0]).await;
    retry(async || admin.clone().grant_user(grant.clone()).await).await;
    cluster.issue(Role::Operator, id, HOUR)
}

async fn channel(cluster: &Cluster, at: usize, identity: &Identity) -> Channel {
    let member = &cluster.members[at];
    common::connect(
        &member.endpoint(member.operator_port),
        Some(identity.clone()),
        &cluster.roots(),
    )
    .await
}

async fn revoke(admin: &mut Api, party: &str, id: &str, only: Option<v1::revocation::Only>) {
    let revocation = v1::Revocation {
        party: party.into(),
        id: id.into(),
        only,
        reason: "a test".into(),
        ..Default::default()
    };
    let request = v1::RevokeCertificatesRequest {
        revocation: Some(revocation),
        new: true,
        ..Default::default()
    };
    retry(async || admin.clone().revoke_certificates(request.clone()).await).await;
}

/// Waits for an audit record of a person with this verb, whose detail contains a text.
async fn audited(admin: &mut Api, person: &str, verb: &str, text: &str) {
    let request = v1::ListAuditRequest {
        person: person.into(),
        action: verb.into(),
        limit: 1_000,
        ..Default::default()
    };
    wait::until(&format!("{verb} of {person} with {text}"), async || {
        let reply = retry(async || admin.clone().list_audit(request.clone()).await).await;
        reply
            .records
            .iter()
            .any(|record| record.detail_json.contains(text))
    })
    .await;
}

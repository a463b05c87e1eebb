//! Revocation and expiry reach handshakes, calls and open streams, on every node.

use std::time::{Duration, SystemTime};

use certs::{Identity, Role};
use proto::v1;
use proto::v1::revocation::Only;
use tonic::{Status, Streaming};

use super::{Api, HOUR, channel, person, raw, revoke};
use crate::common::{Cluster, code, retry};

/// The error that ends a stream.
pub async fn end_of<T>(mut stream: Streaming<T>) -> Status {
    loop {
        match tokio::time::timeout(wait::limit(), stream.message())
            .await
            .expect("the stream ends")
        {
            Ok(Some(_)) => {}
            Ok(None) => panic!("the stream ended without an error"),
            Err(status) => return status,
        }
    }
}

/// A stream of ours, and one that only the end of its connection can stop.
async fn open_streams(
    cluster: &Cluster,
    at: usize,
    identity: &Identity,
) -> (Streaming<v1::Approval>, Streaming<bytes::Bytes>) {
    let channel = channel(cluster, at, identity).await;
    let approvals = retry(async || {
        Api::new(channel.clone())
            .watch_approvals(v1::WatchApprovalsRequest {})
            .await
    })
    .await;
    (
        approvals,
        raw::call(&channel, "/grpc.health.v1.Health/Watch", Vec::new())
            .await
            .unwrap(),
    )
}

/// On a busy machine the connection may close before the stream says why.
fn assert_ended_as(status: &Status, expected: &str) {
    assert!(
        code(status) == expected || std::error::Error::source(status).is_some(),
        "{status:?}"
    );
}

async fn is_served(cluster: &Cluster, at: usize, identity: &Identity) -> bool {
    match raw::try_connect(cluster, cluster.members[at].operator_port, Some(identity.clone())).await {
        Some(channel) => Api::new(channel)
            .list_runs(v1::ListRunsRequest::default())
            .await
            .is_ok(),
        None => false,
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn each_kind_of_revocation_ends_streams_on_every_node() {
    let cluster = Cluster::start(3);
    let mut admin = cluster.operator(0).await;
    for id in ["by-id", "by-key", "by-serial", "by-date"] {
        let newer = person(&cluster, id, "viewer", "").await;
        let issued = SystemTime::now() - Duration::from_secs(60);
        let stolen = cluster.issue(Role::Operator, id, certs::Validity::lasting_from(issued, HOUR));
        let mut streams = Vec::new();
        for at in 0..3 {
            streams.push(open_streams(&cluster, at, &stolen).await);
        }
        let only = match id {
            "by-key" => Some(Only::KeySha256(hex::encode_upper(stolen.key_sha256()))),
            "by-serial" => Some(Only::Serial(stolen.serial().to_string())),
            "by-date" => Some(Only::IssuedBeforeMs(
                issued.duration_since(SystemTime::UNIX_EPOCH).unwrap().as_millis() as u64 + 1,
            )),
            _ => None,
        };
        revoke(&mut admin, "operator", id, only).await;
        for (at, (approvals, health)) in streams.into_iter().enumerate() {
            assert!(!is_served(&cluster, at, &stolen).await, "{id}");
            assert_ended_as(&end_of(approvals).await, "revoked");
            end_of(health).await;
            assert_eq!(is_served(&cluster, at, &newer).await, id != "by-id", "{id}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn streams_end_with_the_certificate_and_with_the_role() {
    let cluster = Cluster::start(1);
    let lasting = person(&cluster, "viewer", "viewer", "").await;
    let (by_role, _) = open_streams(&cluster, 0, &lasting).await;
    let brief = cluster.issue(Role::Operator, "viewer", Duration::from_secs(4));
    let (approvals, health) = open_streams(&cluster, 0, &brief).await;
    assert_ended_as(&end_of(approvals).await, "certificate_expired");
    end_of(health).await;

    let request = v1::RevokeUserRequest {
        id: "viewer".into(),
        ..Default::default()
    };
    cluster.operator(0).await.revoke_user(request).await.unwrap();
    assert_eq!(code(&end_of(by_role).await), "not_allowed");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_that_missed_a_revocation_serves_nothing_by_its_old_state() {
    let mut cluster = Cluster::start(3);
    let left = person(&cluster, "left", "responder", "").await;
    wait::until("node 2 knows the role", async || {
        is_served(&cluster, 2, &left).await
    })
    .await;
    cluster.stop(2);
    revoke(&mut cluster.operator(0).await, "operator", "left", None).await;
    cluster.kill(0);
    cluster.kill(1);
    cluster.launch(2);
    // Without a leader, a node still says what it knows of the cluster.
    let mut admin = cluster.operator(2).await;
    admin.status(v1::StatusRequest {}).await.unwrap();
    admin
        .cluster_status(v1::ClusterStatusRequest::default())
        .await
        .unwrap();

    let mut api = Api::new(channel(&cluster, 2, &left).await);
    let waiting = tokio::spawn(async move { api.list_runs(v1::ListRunsRequest::default()).await });
    cluster.launch(0);
    waiting
        .await
        .unwrap()
        .expect_err("the call was made before the node knew, and is judged after");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_revoked_leader_ends_and_the_others_go_on() {
    let mut cluster = Cluster::start(3);
    let leader = cluster.leader().await;
    let mut admin = cluster.operator((leader + 1) % 3).await;
    revoke(&mut admin, "coordinator", &cluster.members[leader].name, None).await;
    wait::until("the revoked node ends", async || {
        cluster.exit_code(leader).is_some_and(|code| code != 0)
    })
    .await;
    assert!(cluster.log(leader).contains("was revoked"));
    let remove = v1::RemoveMemberRequest {
        raft_id: leader as u64 + 1,
        ..Default::default()
    };
    retry(async || admin.clone().remove_member(remove.clone()).await).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_revocation_never_takes_the_majority_away() {
    let mut cluster = Cluster::start(3);
    cluster.stop(2);
    person(&cluster, "viewer", "viewer", "").await;
    let revocation = v1::Revocation {
        party: "coordinator".into(),
        id: "c2".into(),
        reason: "a typo".into(),
        ..Default::default()
    };
    let request = v1::RevokeCertificatesRequest {
        revocation: Some(revocation),
        ..Default::default()
    };
    let mut admin = cluster.operator(0).await;
    let refusal = admin.revoke_certificates(request).await.unwrap_err();
    assert!(refusal.message().contains("c3 cannot be reached"), "{refusal:?}");
    revoke(&mut admin, "coordinator", "c3", None).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_coordinator_whose_key_is_revoked_makes_a_new_one() {
    let cluster = Cluster::start(3);
    let viewer = person(&cluster, "viewer", "viewer", "").await;
    let at = (cluster.leader().await + 1) % 3;
    wait::until("it has caught up", async || {
        is_served(&cluster, at, &viewer).await
    })
    .await;
    let key = || Identity::load(&cluster.home(at).join("identity")).map(|identity| identity.key_sha256());
    let stolen = key().unwrap();
    let only = Some(Only::KeySha256(hex::encode(stolen)));
    revoke(
        &mut cluster.operator(0).await,
        "coordinator",
        &cluster.members[at].name,
        only,
    )
    .await;
    wait::until("a new key", async || key().is_ok_and(|key| key != stolen)).await;
    wait::until("it serves again", async || is_served(&cluster, at, &viewer).await).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_revocation_that_misses_says_so() {
    let cluster = Cluster::start(1);
    let used = person(&cluster, "viewer", "viewer", "").await;
    assert!(is_served(&cluster, 0, &used).await);
    let request = |only| v1::RevokeCertificatesRequest {
        revocation: Some(v1::Revocation {
            party: "operator".into(),
            id: "viewer".into(),
            only: Some(only),
            reason: "lost".into(),
            ..Default::default()
        }),
        ..Default::default()
    };
    let (mut admin, serial) = (cluster.operator(0).await, used.serial().to_string());
    let cut_short = admin
        .revoke_certificates(request(Only::Serial(serial[..8].into())))
        .await;
    assert!(cut_short.unwrap_err().message().contains(&serial));
    let too_early = admin
        .revoke_certificates(request(Only::IssuedBeforeMs(1)))
        .await
        .unwrap();
    assert!(too_early.get_ref().warnings[0].contains(&serial));
}

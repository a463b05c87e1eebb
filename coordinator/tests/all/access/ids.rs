//! Short ids and the filters of runs keep to the caller's scope.

use proto::v1;

use super::objects::site;
use super::{Api, channel, person};
use crate::common::{Cluster, code};

async fn find(api: &mut Api, kind: &str, text: &str) -> Result<Vec<String>, tonic::Status> {
    let request = v1::FindIdsRequest {
        kind: kind.into(),
        text: text.into(),
        to_complete: false,
    };
    let found = api.find_ids(request).await?.into_inner().found;
    Ok(found.into_iter().map(|found| found.id).collect())
}

#[tokio::test(flavor = "multi_thread")]
async fn short_ids_find_only_what_is_within_the_scope() {
    let cluster = Cluster::start(1);
    let (own, other) = (site(&cluster, "berlin").await, site(&cluster, "bern").await);
    let scoped = person(&cluster, "scoped", "responder", "berlin").await;
    let mut scoped = Api::new(channel(&cluster, 0, &scoped).await);
    let mut admin = cluster.operator(0).await;

    let approvals = [own.approval.to_string(), other.approval.to_string()];
    let (runs, hashes) = ([&*own.run, &*other.run], [&*own.evidence, &*other.evidence]);
    let cases: [(&str, &str, &[&str], &[&str]); 10] = [
        ("run", &own.run[..2], &[runs[1], runs[0]], &[runs[0]]),
        ("run", &other.run[28..], &[runs[1]], &[]),
        ("run", "last", &[runs[1]], &[runs[0]]),
        ("host", "BER", &["berlin", "bern"], &["berlin"]),
        ("host", "last", &["bern"], &["berlin"]),
        ("host", "bern", &[], &[]),
        ("evidence", &other.evidence[..12], &[hashes[1]], &[]),
        ("evidence", "", &[hashes[1], hashes[0]], &[hashes[0]]),
        ("evidence", "last", &[hashes[1]], &[hashes[0]]),
        ("approval", "last", &[&approvals[1]], &[&approvals[0]]),
    ];
    for (kind, text, all, within) in cases {
        assert_eq!(find(&mut admin, kind, text).await.unwrap(), all, "{kind} {text}");
        assert_eq!(
            find(&mut scoped, kind, text).await.unwrap(),
            within,
            "{kind} {text}"
        );
    }
    // A host outside the scope does not change what its name is short for.
    let before = find(&mut scoped, "host", "berl").await.unwrap();
    cluster.enroll(0, "berl").await;
    assert_eq!(find(&mut scoped, "host", "berl").await.unwrap(), before);
    assert_eq!(before, ["berlin"]);
    assert!(find(&mut admin, "host", "berl").await.unwrap().is_empty());

    assert_eq!(find(&mut admin, "token", "t-").await.unwrap().len(), 3);
    let refusal = find(&mut scoped, "token", "t-").await.unwrap_err();
    assert_eq!(refusal.code(), tonic::Code::PermissionDenied);

    let of = |host: &str| v1::ListRunsRequest {
        hosts: vec![host.into()],
        ..Default::default()
    };
    let runs = admin.list_runs(of("bern")).await.unwrap().into_inner().runs;
    assert_eq!(
        runs.into_iter().map(|run| run.id).collect::<Vec<_>>(),
        [other.run]
    );
    for host in ["bern", "nowhere"] {
        assert_eq!(
            code(&scoped.list_runs(of(host)).await.unwrap_err()),
            "out_of_scope"
        );
    }
}

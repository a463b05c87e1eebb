//! Playbooks that are listed, read, previewed and started by their names.

use proto::v1;
use tonic::Code;

use crate::common::{Cluster, retry};

const OWN: &str = "{playbook: own, version: 1, steps: {say: {notify: {to: ['log:soc'], text: hello}}}}";

#[tokio::test(flavor = "multi_thread")]
async fn library_is_listed_read_and_started_by_name() {
    let cluster = Cluster::start(1);
    cluster.enroll(0, "web-1").await;
    let mut operator = cluster.operator(0).await;
    let list = v1::ListPlaybooksRequest {
        with_library: true,
        ..Default::default()
    };
    let library = operator.list_playbooks(list).await.unwrap().into_inner().library;
    assert_eq!(library.len(), playbook::library::all().len());
    assert!(
        library
            .iter()
            .all(|one| one.version > 0 && !one.description.is_empty()),
        "{library:?}"
    );

    let get = v1::GetPlaybookRequest {
        name: "library:check".into(),
        version: 0,
    };
    let read = operator.get_playbook(get).await.unwrap().into_inner();
    assert_eq!(
        Some(read.playbook_yaml.as_str()),
        playbook::library::find("check")
    );

    let preview = v1::PlanRunRequest {
        playbook: "library:check".into(),
        inputs_json: r#"{"hosts": ["web-1"]}"#.into(),
        ..Default::default()
    };
    let plan = operator.plan_run(preview.clone()).await.unwrap().into_inner();
    assert_eq!(plan.manifest_sha256, read.manifest_sha256);
    let start = v1::StartRunRequest {
        playbook: preview.playbook,
        playbook_yaml: OWN.into(),
        inputs_json: preview.inputs_json,
        plan_sha256: plan.sha256,
        ..Default::default()
    };
    let started = retry(async || operator.start_run(start.clone()).await).await;
    assert_eq!(
        started.manifest_sha256, read.manifest_sha256,
        "the name counts, and not the text"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn name_chooses_a_published_version_or_is_refused() {
    let cluster = Cluster::start(1);
    let mut operator = cluster.operator(0).await;
    for version in ["version: 1", "version: 2"] {
        let publish = v1::PublishPlaybookRequest {
            playbook_yaml: OWN.replace("version: 1", version),
            ..Default::default()
        };
        operator.publish_playbook(publish).await.unwrap();
    }
    for (name, expected) in [
        ("published:own", Ok(2)),
        ("published:own@1", Ok(1)),
        ("published:own@3", Err(Code::NotFound)),
        ("published:own@0", Err(Code::InvalidArgument)),
        ("library:own", Err(Code::NotFound)),
        ("own", Err(Code::InvalidArgument)),
    ] {
        let request = v1::PlanRunRequest {
            playbook: name.into(),
            ..Default::default()
        };
        let planned = operator.plan_run(request).await;
        let found = planned
            .map(|plan| plan.get_ref().version)
            .map_err(|status| status.code());
        assert_eq!(found, expected, "{name}");
    }
}

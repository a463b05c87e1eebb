//! What an agent may send as a log source, and who may find it.

use proto::v1;
use proto::v1::source_service_client::SourceServiceClient;

use super::{Api, channel, objects, person};
use crate::common::{self, Cluster, retry};

const LINE: &str =
    "2099-01-01T00:00:00+00:00 berlin sshd[1]: Failed password for bob from 192.0.2.9 port 22 ssh2";

#[tokio::test(flavor = "multi_thread")]
async fn lines_count_once_and_belong_to_the_host_that_sent_them() {
    let cluster = Cluster::start(1);
    let sites = [
        objects::site(&cluster, "berlin").await,
        objects::site(&cluster, "paris").await,
    ];
    let mut admin = cluster.operator(0).await;
    let text = "{source: logins, hosts: {ids: [berlin, paris]}, file: /var/log/auth.log, mapping: sshd}";
    let publish = v1::PublishDocumentRequest {
        accepted_actions: Vec::new(),
        replaces_version: None,
        kind: "source".into(),
        name: "logins".into(),
        text: text.into(),
        ..Default::default()
    };
    admin.publish_document(publish).await.unwrap();

    let batch = v1::LineBatch {
        lines: vec![LINE.into()],
        cursor: "after".into(),
        ..Default::default()
    };
    let request = v1::SendLinesRequest {
        source: "logins".into(),
        version: 1,
        batch: Some(batch),
    };
    let send = async |agent: &common::Enrolled| {
        let channel = common::connect(
            &cluster.agent_endpoint(0),
            Some(agent.identity.clone()),
            &cluster.roots(),
        )
        .await;
        SourceServiceClient::new(channel)
            .send_lines(request.clone())
            .await
    };
    wait::until("the source is known", async || {
        send(&sites[0].agent).await.is_ok()
    })
    .await;
    for site in sites.iter().chain(&sites) {
        let reply = retry(async || send(&site.agent).await).await;
        assert_eq!((reply.sequence, reply.cursor.as_str()), (1, "after"));
    }
    send(&cluster.enroll(0, "not-chosen").await).await.unwrap_err();
    let claimed = r#"{"class_uid": 3002, "device": {"uid": "berlin", "hostname": "berlin"}}"#;
    admin
        .send_events(v1::SendEventsRequest {
            events: vec![claimed.into()],
            ..Default::default()
        })
        .await
        .unwrap();

    let mut scoped = Api::new(
        channel(
            &cluster,
            0,
            &person(&cluster, "scoped", "responder", "berlin").await,
        )
        .await,
    );
    let search = v1::SearchEventsRequest {
        class: "authentication".into(),
        within_ms: 3_600_000,
        limit: 10,
        ..Default::default()
    };
    for (api, events, hosts) in [(&mut admin, 3, 2), (&mut scoped, 1, 1)] {
        let found = api.search_events(search.clone()).await.unwrap().into_inner();
        assert_eq!((found.events_json.len() as u64, found.searched), (events, events));
        let listed = api
            .list_sources(v1::ListSourcesRequest {
                name: "logins".into(),
            })
            .await
            .unwrap();
        assert_eq!(listed.get_ref().sources[0].hosts.len(), hosts);
    }
    let elsewhere = v1::SearchEventsRequest {
        connections: vec!["siem".into()],
        ..search
    };
    assert_eq!(
        scoped.search_events(elsewhere).await.unwrap_err().code(),
        tonic::Code::PermissionDenied
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn lines_of_one_attempt_count_once_across_coordinators() {
    let cluster = Cluster::start(3);
    let agent = cluster.enroll(0, "berlin").await;
    let mut admin = cluster.operator(0).await;
    let publish = v1::PublishDocumentRequest {
        accepted_actions: Vec::new(),
        replaces_version: None,
        kind: "source".into(),
        name: "logins".into(),
        text: "{source: logins, hosts: {ids: [berlin]}, file: /var/log/auth.log, mapping: sshd}".into(),
        ..Default::default()
    };
    retry(async || admin.publish_document(publish.clone()).await).await;

    let closed = |port: u16| {
        let (header, _) = LINE.split_once("Failed").unwrap();
        format!("{header}Connection closed by authenticating user bob 192.0.2.9 port {port} [preauth]")
    };
    for (node, line) in [LINE.to_owned(), closed(22), closed(23)].into_iter().enumerate() {
        let request = v1::SendLinesRequest {
            source: "logins".into(),
            version: 1,
            batch: Some(v1::LineBatch {
                sequence: node as u64,
                lines: vec![line],
                ..Default::default()
            }),
        };
        wait::until("the line is taken", async || {
            let (endpoint, identity) = (cluster.agent_endpoint(node), agent.identity.clone());
            let channel = common::connect(&endpoint, Some(identity), &cluster.roots()).await;
            let reply = SourceServiceClient::new(channel)
                .send_lines(request.clone())
                .await;
            reply.is_ok_and(|reply| reply.get_ref().sequence > node as u64)
        })
        .await;
    }
    let name = "logins".to_owned();
    let listed = retry(async || {
        admin
            .list_sources(v1::ListSourcesRequest { name: name.clone() })
            .await
    })
    .await;
    let host = &listed.sources[0].hosts[0];
    assert_eq!((host.lines, host.events), (3, 2));
}

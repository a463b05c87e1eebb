//! One certificate cannot starve the others. These tests compare counts and the order of answers.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use proto::v1;
use proto::v1::agent_message::Body as AgentBody;
use tokio::task::JoinSet;

use super::{Api, audited, channel, person, raw};
use crate::common::{Cluster, message};

/// As in docs/reference/limits.md.
const CONNECTIONS_MAX: usize = 128;

#[tokio::test(flavor = "multi_thread")]
async fn connections_beyond_a_certificates_share_are_closed() {
    let cluster = Cluster::start(1);
    let greedy = person(&cluster, "greedy", "viewer", "").await;
    let connect = async || {
        let channel =
            raw::try_connect(&cluster, cluster.members[0].operator_port, Some(greedy.clone())).await;
        let mut api = Api::new(channel?);
        api.status(v1::StatusRequest {}).await.ok().map(|_| api)
    };
    let mut open = Vec::new();
    for _ in 0..CONNECTIONS_MAX {
        open.push(connect().await.expect("a connection within the share"));
    }
    assert!(connect().await.is_none());
    audited(
        &mut cluster.operator(0).await,
        "greedy",
        "refused",
        "connections already",
    )
    .await;
    open.pop();
    wait::until("the place is free again", async || connect().await.is_some()).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn plan_overtakes_the_backlog_of_another_certificate() {
    const BACKLOG: usize = 256;
    let cluster = Cluster::start(1);
    let greedy = person(&cluster, "greedy", "viewer", "").await;
    let mut admin = cluster.operator(0).await;
    let steps: String = (0..100)
        .map(|n| format!("  s{n}: {{notify: {{to: ['log:soc'], text: '${{{n} + 1}}'}}}}\n"))
        .collect();
    let request = v1::PlanRunRequest {
        playbook_yaml: format!("playbook: long\nversion: 1\nsteps:\n{steps}"),
        ..Default::default()
    };
    admin.plan_run(request.clone()).await.unwrap();
    let mut plans = JoinSet::new();
    let mut connections = Vec::new();
    for _ in 0..8 {
        connections.push(Api::new(channel(&cluster, 0, &greedy).await));
    }
    for mut api in connections.into_iter().cycle().take(BACKLOG) {
        let request = request.clone();
        plans.spawn(async move { api.plan_run(request).await.map(drop) });
    }
    // By now the backlog has arrived.
    for _ in 0..16 {
        plans.join_next().await.unwrap().unwrap().unwrap();
    }
    admin.plan_run(request).await.unwrap();
    while plans.try_join_next().is_some() {}
    assert!(plans.len() > BACKLOG / 4, "only {} were overtaken", plans.len());
}

#[tokio::test(flavor = "multi_thread")]
async fn agent_that_floods_its_session_is_read_at_its_rate() {
    let cluster = Cluster::start(1);
    let endpoint = cluster.agent_endpoint(0);
    let (loud, quiet) = (cluster.enroll(0, "loud").await, cluster.enroll(0, "quiet").await);
    let begun = std::time::Instant::now();
    let crate::common::Session { say, mut told } = loud.attach(&endpoint).await;
    let heartbeat = || message(AgentBody::Heartbeat(v1::Heartbeat::default()));
    let (answered, mut flood) = (Arc::new(AtomicUsize::new(0)), JoinSet::new());
    flood.spawn(async move { while say.send(heartbeat()).await.is_ok() {} });
    let count = answered.clone();
    flood.spawn(async move {
        while let Ok(Some(_)) = told.message().await {
            count.fetch_add(1, Ordering::Relaxed);
        }
    });
    wait::until("the burst is spent", async || {
        answered.load(Ordering::Relaxed) > 150
    })
    .await;
    let mut session = quiet.attach(&endpoint).await;
    session.say.send(heartbeat()).await.unwrap();
    session.told.message().await.unwrap().unwrap();
    // 50 messages a second, and two seconds ahead. A slow machine reads fewer, never more.
    let read = answered.load(Ordering::Relaxed) as u128;
    assert!(
        read <= 110 + begun.elapsed().as_millis() / 20,
        "{read} in {:?}",
        begun.elapsed()
    );
}

//! How fast an emergency stop and a revocation take effect while every agent of a swarm is at work.

use std::time::{Duration, Instant};

use proto::v1;
use serde_json::json;
use testbed::{Api, request_id};

use crate::deployment::{self, Deployment};
use crate::fanout::ATTACH_MAX;
use crate::percentile;
use crate::swarm::{ENDLESS, Swarm};

/// How often progress is looked at.
const LOOK_EVERY: Duration = Duration::from_millis(2);
/// How long one round may take.
const ROUND_MAX: Duration = Duration::from_secs(60);

/// Prints one line each for the stop, the revocation, and the stop's baseline: assigning one task to every agent.
pub async fn run(agents: usize, rounds: usize) -> anyhow::Result<()> {
    let deployment = Deployment::start().await?;
    let mut swarm = Swarm::enroll(&deployment, agents).await?;
    swarm.attach(&deployment, ATTACH_MAX).await?;
    let playbook = format!(
        "{{playbook: bench-emergency, version: 1, targets: {{all: {{select: agent.online}}}}, \
         steps: {{work: {{do: {ENDLESS}, targets: all}}}}}}"
    );
    let run = deployment::start(&mut deployment.api(0).await?, &playbook, &json!({})).await?;
    let mut took_us = [
        ("hand_out", Vec::new()),
        ("revoke", Vec::new()),
        ("stop", Vec::new()),
    ];
    for round in 0..rounds {
        let mut api = deployment.api(round).await?;
        let measured = async {
            let begun = Instant::now();
            if round > 0 {
                api.lift_stop(v1::LiftStopRequest::default()).await?;
            }
            while swarm.log().len() < agents * (round + 1) {
                tokio::time::sleep(LOOK_EVERY).await;
            }
            anyhow::Ok([
                begun.elapsed(),
                revoke(&deployment, &mut api, round).await?,
                stop(&mut api).await?,
            ])
        };
        let times = tokio::time::timeout(ROUND_MAX, measured).await??;
        for ((_, all), time) in took_us.iter_mut().zip(times) {
            all.push(time.as_micros() as u64);
        }
    }
    let left = deployment.operator.run(&run).await?.steps[0]
        .tasks
        .unwrap_or_default();
    anyhow::ensure!(
        left.waiting as usize == agents,
        "not all tasks wait for the stop to be lifted: {left:?}"
    );
    swarm.stop().await?;
    deployment.stop().await?;
    for (what, mut all) in took_us {
        all.sort_unstable();
        let ms = |percent| percentile(&all, percent) / 1_000;
        println!(
            "{}",
            json!({"bench": "emergency", "what": what, "agents": agents, "p50_ms": ms(50), "p99_ms": ms(99), "n": rounds})
        );
    }
    Ok(())
}

/// Measures the time from the command until every agent's stop report is committed.
async fn stop(api: &mut Api) -> anyhow::Result<Duration> {
    let begun = Instant::now();
    api.stop_all(v1::StopAllRequest {
        reason: "a benchmark".into(),
        request_id: request_id(),
    })
    .await?;
    while api.status(v1::StatusRequest {}).await?.get_ref().tasks_stopping > 0 {
        tokio::time::sleep(LOOK_EVERY).await;
    }
    Ok(begun.elapsed())
}

/// From the command until a new person's streams have ended on all nodes.
async fn revoke(deployment: &Deployment, api: &mut Api, round: usize) -> anyhow::Result<Duration> {
    let id = format!("viewer-{round}");
    deployment.operator.grant(&id, &["viewer"]).await?;
    let mut streams = Vec::new();
    for node in &deployment.cluster.nodes {
        let mut own = deployment
            .cluster
            .another_operator(&id, node)?
            .api()
            .await
            .map_err(anyhow::Error::msg)?;
        streams.push(
            own.watch_approvals(v1::WatchApprovalsRequest {})
                .await?
                .into_inner(),
        );
    }
    let revocation = v1::Revocation {
        party: "operator".into(),
        id,
        reason: "a benchmark".into(),
        ..Default::default()
    };
    let begun = Instant::now();
    api.revoke_certificates(v1::RevokeCertificatesRequest {
        revocation: Some(revocation),
        ..Default::default()
    })
    .await?;
    for mut stream in streams {
        anyhow::ensure!(
            stream.message().await.is_err(),
            "a stream of a revoked person went on"
        );
    }
    Ok(begun.elapsed())
}

//! How much one hostile agent slows the others: the same fan-out with and without its flood, in turn.

use std::time::{Duration, Instant};

use certs::Role;
use certs::tls::{ClientTls, ConnectOptions, connect};
use futures::{StreamExt as _, stream};
use proto::v1;
use proto::v1::agent_message::Body;
use proto::v1::agent_service_client::AgentServiceClient;
use serde_json::json;
use tokio::task::JoinSet;

use crate::deployment::{self, Deployment};
use crate::fanout::ATTACH_MAX;
use crate::percentile;
use crate::swarm::Swarm;

const PLAYBOOK: &str = "
playbook: bench-neighbour
version: 1
inputs: {hostile: {type: string}}
targets:
  others: {select: agent.online && agent.id != inputs.hostile}
steps:
  noop: {do: host.info, targets: others}
";

/// The calls that the hostile agent keeps under way on each coordinator, beside its session.
const CALLS: usize = 64;
/// A flood is measured once it has spent the burst that its certificate is allowed.
const SETTLE: Duration = Duration::from_millis(500);

/// Prints one line. A task's time is from the request until its agent carries it out.
pub async fn run(agents: usize, rounds: usize) -> anyhow::Result<()> {
    let deployment = Deployment::start().await?;
    let mut swarm = Swarm::enroll(&deployment, agents).await?;
    let (hostile, tls) = swarm.take_one()?;
    swarm.attach(&deployment, ATTACH_MAX).await?;
    let (mut runs, mut quiet_us, mut flooded_us) = (Vec::new(), Vec::new(), Vec::new());
    for round in 0..2 * rounds {
        let (took_us, mut floods) = match round % 2 {
            0 => (&mut quiet_us, JoinSet::new()),
            _ => (&mut flooded_us, flood(&deployment, &hostile, &tls).await?),
        };
        tokio::time::sleep(SETTLE).await;
        let mut api = deployment.api(round / 2).await?;
        let began = Instant::now();
        let run = deployment::start(&mut api, PLAYBOOK, &json!({"hostile": hostile})).await?;
        deployment::succeeded(&mut api, &run).await?;
        floods.shutdown().await;
        let done = swarm.log().of(&run);
        took_us.extend(done.iter().map(|done| (done.at - began).as_micros() as u64));
        runs.push(run);
    }
    let verdict = swarm.log().check(&deployment.operator, &runs).await?;
    swarm.stop().await?;
    deployment.stop().await?;
    let [quiet_us, flooded_us] = [quiet_us, flooded_us].map(|mut took_us| {
        took_us.sort_unstable();
        percentile(&took_us, 99)
    });
    let line = json!({
        "bench": "neighbour",
        "agents": agents,
        "quiet_p99_ms": quiet_us / 1_000,
        "flooded_p99_ms": flooded_us / 1_000,
        "ratio": (flooded_us as f64 / quiet_us as f64 * 100.0).round() / 100.0,
        "n": rounds,
        "tasks_checked": verdict.tasks,
    });
    println!("{line}");
    Ok(())
}

/// Floods every coordinator with sessions that change their facts, and with calls. Refusals are the expected answer.
async fn flood(deployment: &Deployment, id: &str, tls: &ClientTls) -> anyhow::Result<JoinSet<()>> {
    let hello = v1::Hello {
        agent_id: id.to_owned(),
        trust_domain: deployment.cluster.info().trust_domain.clone(),
        facts_json: "{}".to_owned(),
        protocol: 1,
        ..Default::default()
    };
    let mut floods = JoinSet::new();
    for endpoint in deployment.cluster.agent_endpoints() {
        let channel = connect(&endpoint, tls, Role::Coordinator, ConnectOptions::default()).await?;
        let client = AgentServiceClient::new(channel);
        for mut client in vec![client.clone(); CALLS] {
            floods.spawn(async move {
                loop {
                    drop(client.evidence_offset(v1::EvidenceOffsetRequest::default()).await);
                }
            });
        }
        floods.spawn(sessions(client, hello.clone()));
    }
    Ok(floods)
}

async fn sessions(mut client: AgentServiceClient<tonic::transport::Channel>, hello: v1::Hello) {
    loop {
        let heartbeats = (0_u64..).map(|number| {
            Body::Heartbeat(v1::Heartbeat {
                facts_json: json!({"number": number}).to_string(),
                ..Default::default()
            })
        });
        let bodies = stream::iter([Body::Hello(hello.clone())].into_iter().chain(heartbeats));
        let messages = bodies.map(|body| v1::AgentMessage { body: Some(body) });
        if let Ok(answers) = client.session(messages).await {
            let mut answers = answers.into_inner();
            while let Ok(Some(_)) = answers.message().await {}
        }
    }
}

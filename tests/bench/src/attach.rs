//! Measures a whole fleet connecting at once, without the usual jitter: from the first dial until the last session is
//! in the replicated state.

use std::time::Instant;

use serde_json::json;

use crate::deployment::{Deployment, Usage};
use crate::fanout::ATTACH_MAX;
use crate::swarm::Swarm;

/// Prints agents attached per second, including the mutual TLS handshake, Hello and the committed presence record.
pub async fn run(agents: usize) -> anyhow::Result<()> {
    let deployment = Deployment::start().await?;
    let began = Instant::now();
    let mut swarm = Swarm::enroll(&deployment, agents).await?;
    swarm.without_pause();
    let enrolled_s = began.elapsed().as_secs_f64();
    let before = Usage::of(&deployment).await?;
    let began = Instant::now();
    swarm.attach(&deployment, ATTACH_MAX).await?;
    let attached_s = began.elapsed().as_secs_f64();
    let used = Usage::of(&deployment).await?.since(before);
    swarm.stop().await?;
    deployment.stop().await?;
    let line = json!({
        "bench": "attach",
        "agents": agents,
        "per_s": (agents as f64 / attached_s).round(),
        "enrolled_per_s": (agents as f64 / enrolled_s).round(),
        "processor_us": used.processor_us / agents as u64,
        "n": agents,
    });
    println!("{line}");
    Ok(())
}

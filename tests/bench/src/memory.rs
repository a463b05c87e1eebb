//! Resident memory of an agent that has nothing to do.

use std::path::PathBuf;
use std::time::Duration;

use anyhow::Context;
use serde_json::json;
use testbed::{AgentProcess, Launch, all_online};

use crate::deployment::Deployment;

/// Prints one line. `program` is the agent's executable, by default this one.
pub async fn run(settle: Duration, program: Option<PathBuf>) -> anyhow::Result<()> {
    let mut deployment = Deployment::start().await?;
    let process = AgentProcess::prepare(&mut deployment.world, &deployment.cluster, "idle", "").await?;
    process.enroll(&deployment.cluster, &deployment.operator).await?;
    match &program {
        None => process.start().await?,
        Some(program) => {
            let config = process.config().to_string_lossy().into_owned();
            let launch = Launch::program(program, ["run", "--config", &config]);
            process.start_with(|_own| launch).await?;
        }
    }
    let processes = [process];
    all_online(&deployment.operator, &processes).await?;
    tokio::time::sleep(settle).await;
    let [process] = processes;
    let status = status_of(process.pid())?;
    let line = json!({
        "bench": "memory",
        "of": "agent",
        "program": program.as_ref().and_then(|path| path.file_name()).unwrap_or("bench".as_ref()).to_string_lossy(),
        "rss_kib": status.vmrss,
        "anonymous_kib": status.rssanon,
    });
    println!("{line}");
    process.shut_down().await?;
    deployment.stop().await
}

/// What the kernel says of a process.
pub fn status_of(pid: Option<u32>) -> anyhow::Result<procfs::process::Status> {
    let pid = pid.context("the process was never started")?;
    Ok(procfs::process::Process::new(pid.try_into()?)?.status()?)
}

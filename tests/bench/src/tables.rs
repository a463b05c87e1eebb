//! The processor time of a table of `host.query`, beside the host's own tool for the same question.

use std::net::{TcpListener, TcpStream};
use std::os::fd::OwnedFd;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;

use anyhow::{Context, ensure};
use proto::v1;
use serde_json::{Value, json};
use testbed::{AgentProcess, Launch, all_online};
use tokio::process::{Child, Command};

use crate::deployment::{self, Deployment};

/// Each table and its tool.
const PAIRS: [(&str, &[&str]); 2] = [("sockets", &["ss", "-anp"]), ("processes", &["ps", "-ef"])];
/// The agent keeps a child for a second, and its time is counted only once it is reaped.
const REAPED_WITHIN: Duration = Duration::from_millis(1_500);

/// Prints one line for each table. The host gets `processes` more processes, each with a connection. `program` is the
/// agent's executable, by default this one.
pub async fn run(processes: usize, rounds: u32, program: Option<PathBuf>) -> anyhow::Result<()> {
    let _load = load(processes)?;
    let mut deployment = Deployment::start().await?;
    let agent = AgentProcess::prepare(&mut deployment.world, &deployment.cluster, "asked", "").await?;
    crate::scan::allow(agent.config(), Path::new("/"))?;
    agent.enroll(&deployment.cluster, &deployment.operator).await?;
    let config = agent.config().to_string_lossy().into_owned();
    match &program {
        None => agent.start().await?,
        Some(program) => {
            agent
                .start_with(|_own| Launch::program(program, ["run", "--config", &config]))
                .await?;
        }
    }
    all_online(&deployment.operator, std::slice::from_ref(&agent)).await?;
    let pid = agent.pid().context("the agent does not run")?;

    for (table, tool) in PAIRS {
        // This round is not counted: it fills the kernel's caches, for the tool too.
        let output = query(&deployment, table).await?;
        tokio::time::sleep(REAPED_WITHIN).await;
        let (agent_before, tool_before) = (cpu_ms(pid)?, cpu_ms(std::process::id())?);
        for _ in 0..rounds {
            query(&deployment, table).await?;
            let mut command = Command::new(tool[0]);
            command
                .args(&tool[1..])
                .stdout(Stdio::null())
                .stderr(Stdio::null());
            let status = command
                .status()
                .await
                .with_context(|| format!("running {}", tool[0]))?;
            ensure!(status.success(), "{}: {status}", tool.join(" "));
        }
        tokio::time::sleep(REAPED_WITHIN).await;
        let (agent_after, tool_after) = (cpu_ms(pid)?, cpu_ms(std::process::id())?);
        let each = |after: u64, before: u64| (after - before) as f64 / f64::from(rounds);
        let table_ms = each(agent_after.children, agent_before.children);
        let delivery_ms = each(agent_after.own, agent_before.own);
        let tool_ms = each(tool_after.children, tool_before.children);
        let ratio = |ms: f64| (100.0 * ms / tool_ms).round() / 100.0;
        let rows = output["whole_list"]["entries"].as_u64();
        let line = json!({
            "bench": "tables", "table": table, "tool": tool.join(" "), "n": rounds,
            "rows": rows.or(output["rows"].as_array().map(|rows| rows.len() as u64)),
            "complete": output["complete"],
            "table_cpu_ms": table_ms, "tool_cpu_ms": tool_ms, "ratio": ratio(table_ms),
            "delivery_cpu_ms": delivery_ms, "ratio_with_delivery": ratio(table_ms + delivery_ms),
        });
        println!("{line}");
    }
    agent.shut_down().await?;
    deployment.stop().await
}

/// Processes that each hold one end of a connection. They end when they are dropped.
fn load(processes: usize) -> anyhow::Result<Vec<(Child, TcpStream)>> {
    let listener = TcpListener::bind("127.0.0.1:0")?;
    let start = |_| {
        let theirs = OwnedFd::from(TcpStream::connect(listener.local_addr()?)?);
        let child = Command::new("cat").stdin(theirs).kill_on_drop(true).spawn()?;
        Ok((child, listener.accept()?.0))
    };
    (0..processes).map(start).collect()
}

async fn query(deployment: &Deployment, table: &str) -> anyhow::Result<Value> {
    let playbook = format!(
        "playbook: bench-table\nversion: 1\ntargets:\n  host: {{hosts: [asked]}}\n\
         steps:\n  ask: {{targets: host, do: host.query, with: {{table: {table}}}}}\n"
    );
    let mut api = deployment.api(0).await?;
    let run = deployment::start(&mut api, &playbook, &json!({})).await?;
    deployment::succeeded(&mut api, &run).await?;
    let request = v1::ListTasksRequest {
        run_id: run,
        step: "ask".to_owned(),
        limit: 1,
        ..Default::default()
    };
    let tasks = api.list_tasks(request).await?.into_inner().tasks;
    Ok(serde_json::from_str(
        &tasks.first().context("the run has no task")?.output_json,
    )?)
}

/// Processor time. The agent's child reads the table; the agent itself journals the task and delivers the rows.
struct Used {
    own: u64,
    children: u64,
}

fn cpu_ms(pid: u32) -> anyhow::Result<Used> {
    let stat = procfs::process::Process::new(i32::try_from(pid)?)?.stat()?;
    Ok(Used {
        own: host::process::ticks_to_ms(stat.utime + stat.stime),
        children: host::process::ticks_to_ms(u64::try_from(stat.cutime + stat.cstime)?),
    })
}

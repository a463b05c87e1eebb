//! A grouped query and a repeated check of a swarm, each from the start of the command to its end.

use std::io::Read as _;
use std::path::Path;
use std::process::{ExitCode, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Instant;

use anyhow::{Context as _, ensure};
use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;

use super::rounds::Rounds;
use crate::answers::{COMMON_ROWS, OWN_ROWS};
use crate::deployment::{Deployment, Usage};
use crate::swarm::Swarm;

/// The first argument with which this program is `cordon`.
const COMMAND: &str = "__command";
/// The memory that the command should stay below.
const LIMIT_MIB: u64 = 200;

/// Runs `cordon` if the first argument says so. The last line on standard error is then its peak memory in KiB.
pub fn run_if_command() -> Option<ExitCode> {
    let words = Vec::from_iter(std::env::args_os().skip(1));
    let code = (words.first()? == COMMAND).then(|| cordon::run(&mut cordon::command(), &words))?;
    match procfs::process::Process::myself().and_then(|process| process.status()) {
        Ok(status) => eprintln!("{}", status.vmhwm.unwrap_or_default()),
        Err(error) => eprintln!("cannot read the peak memory: {error}"),
    }
    Some(code.into())
}

pub async fn query(agents: usize, count: u16) -> anyhow::Result<()> {
    let (large, small) = (Deployment::start().await?, Deployment::start().await?);
    let mut swarms = Vec::new();
    for (deployment, agents) in [(&large, agents), (&small, agents / 10)] {
        let mut swarm = Swarm::enroll(deployment, agents).await?;
        swarm.attach(deployment).await?;
        swarms.push(swarm);
    }
    let work = format!(
        "a grouped query of {} rows from each of {agents} simulated agents",
        COMMON_ROWS + OWN_ROWS
    );
    Rounds::alternate(count, async |rounds| {
        let (info, table) = command(&large, "do host.info --all").await?;
        ensure!(
            table.lines().count() == agents + 1,
            "not every host gave its `host.info`"
        );
        let (all, tenth) = (
            grouped(&large, agents).await?,
            grouped(&small, agents / 10).await?,
        );
        for figure in ["took_ms", "coordinators_us"] {
            rounds.record(&work, "`cordon do host.info`", figure, &all, &Ok(info.clone()))?;
        }
        rounds.record(&work, "a tenth of the hosts", "took_ms", &all, &Ok(tenth))?;
        rounds.record(
            &work,
            "its end",
            "first_rows_ms",
            &all,
            &Ok(json!({"first_rows_ms": all["took_ms"]})),
        )?;
        rounds.record(
            &work,
            "the command's limit",
            "peak_mib",
            &all,
            &Ok(json!({"peak_mib": LIMIT_MIB})),
        )
    })
    .await?;
    for swarm in swarms {
        swarm.stop().await?;
    }
    small.stop().await?;
    large.stop().await
}

/// One round, on a new cluster. The bytes sent include TLS and heartbeats. Those stored are of all coordinators.
pub async fn check(agents: usize, rounds: &mut Rounds) -> anyhow::Result<()> {
    let deployment = Deployment::start().await?;
    let mut swarm = Swarm::enroll(&deployment, agents).await?;
    let (sent, mut relays, mut endpoints) = (Arc::new(AtomicU64::new(0)), JoinSet::new(), Vec::new());
    for coordinator in deployment.cluster.agent_endpoints() {
        let listener = TcpListener::bind("127.0.0.1:0").await?;
        endpoints.push(listener.local_addr()?.to_string());
        relays.spawn(relay(listener, coordinator, sent.clone()));
    }
    swarm.dial(endpoints);
    swarm.attach(&deployment).await?;
    let check = async || {
        let before = stored_bytes(&deployment)?;
        sent.store(0, Ordering::Relaxed);
        let (_, text) = command(&deployment, "check --all -o json").await?;
        let sent_bytes = sent.load(Ordering::Relaxed);
        let judged: Value = serde_json::from_str(&text)?;
        ensure!(
            judged["checked"] == agents && judged["verdict"] == "clean",
            "the check gave {text}"
        );
        anyhow::Ok(
            json!({"sent_bytes": sent_bytes, "stored_bytes": stored_bytes(&deployment)?.saturating_sub(before)}),
        )
    };
    let (first, second) = (Ok(check().await?), check().await?);
    let work = format!("a check of {agents} simulated agents on which nothing changed");
    for figure in ["sent_bytes", "stored_bytes"] {
        rounds.record(&work, "the first check", figure, &second, &first)?;
    }
    swarm.stop().await?;
    deployment.stop().await
}

/// Runs and verifies one grouped query. Returns its figures.
pub async fn grouped(deployment: &Deployment, agents: usize) -> anyhow::Result<Value> {
    let (figures, table) = command(deployment, "query startup --all --group-by path,command").await?;
    let on = |hosts: usize| {
        let hosts = hosts.to_string();
        table
            .lines()
            .filter(|line| line.split_whitespace().take(2).eq([&hosts, &hosts]))
            .count()
    };
    let (rare, common) = (on(1), on(agents));
    ensure!(
        (rare, common) == (agents * OWN_ROWS, COMMON_ROWS),
        "{agents} hosts gave {rare} rare groups and {common} common ones"
    );
    Ok(figures)
}

/// Runs `cordon`, which must succeed. Returns its figures and its standard output.
pub async fn command(deployment: &Deployment, line: &str) -> anyhow::Result<(Value, String)> {
    let (stdout, before) = (tempfile::NamedTempFile::new()?, Usage::of(deployment)?);
    let began = Instant::now();
    let mut child = tokio::process::Command::new(std::env::current_exe()?)
        .args([COMMAND, "--config"])
        .arg(deployment.cluster.operator_home().join("config.toml"))
        .args(line.split(' '))
        .stdout(stdout.reopen()?)
        .stderr(Stdio::piped())
        .spawn()?;
    let mut stderr = BufReader::new(child.stderr.take().context("the command has no pipe")?).lines();
    let (mut said, mut first_rows) = (Vec::new(), None);
    while let Some(line) = stderr.next_line().await? {
        first_rows = first_rows.or(line.ends_with("The first rows:").then(|| began.elapsed()));
        said.push(line);
    }
    ensure!(
        child.wait().await?.success(),
        "cordon {line}: {}",
        said.join("\n")
    );
    let (took, peak) = (began.elapsed(), said.pop().unwrap_or_default());
    let used = Usage::of(deployment)?.since(before);
    let figures = json!({
        "took_ms": took.as_millis(), "first_rows_ms": first_rows.unwrap_or(took).as_millis(),
        "peak_mib": peak.parse::<u64>().context(peak)? / 1024,
        "processor_us": used.processor_us, "coordinators_us": used.coordinators_us,
    });
    Ok((figures, std::fs::read_to_string(stdout.path())?))
}

/// Passes connections on to a coordinator, and counts the bytes towards it.
async fn relay(listener: TcpListener, coordinator: String, sent: Arc<AtomicU64>) -> std::io::Result<()> {
    let mut directions = JoinSet::new();
    loop {
        let (mut from_agent, mut to_agent) = listener.accept().await?.0.into_split();
        let (mut from_node, mut to_node) = TcpStream::connect(&coordinator).await?.into_split();
        directions.spawn(async move { tokio::io::copy(&mut from_node, &mut to_agent).await.map(drop) });
        let (sent, mut buffer) = (sent.clone(), vec![0; 16 << 10]);
        directions.spawn(async move {
            while let length @ 1.. = from_agent.read(&mut buffer).await? {
                sent.fetch_add(length as u64, Ordering::Relaxed);
                to_node.write_all(&buffer[..length]).await?;
            }
            Ok(())
        });
    }
}

/// The data of all coordinators.
pub fn stored_bytes(deployment: &Deployment) -> anyhow::Result<u64> {
    let nodes = deployment.cluster.nodes.iter();
    nodes.map(|node| used_bytes(&node.home().join("data"))).sum()
}

/// The bytes of the files below a path, without the blocks of zeros with which the log and the databases reserve room.
pub fn used_bytes(path: &Path) -> anyhow::Result<u64> {
    const ZEROS: [u8; 512] = [0; 512];
    if path.is_dir() {
        return std::fs::read_dir(path)?
            .map(|entry| used_bytes(&entry?.path()))
            .sum();
    }
    let mut file = match std::fs::File::open(path) {
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok(0),
        file => file?,
    };
    // A file can have gigabytes. Reading it whole would stall the machine, and with it the cluster that is measured.
    let (mut buffer, mut used) = (vec![0; 128 * ZEROS.len()], 0);
    loop {
        let length = file.read(&mut buffer)?;
        if length == 0 {
            return Ok(used);
        }
        let blocks = buffer[..length].chunks(ZEROS.len());
        used += blocks
            .filter(|block| *block != ZEROS)
            .map(|block| block.len() as u64)
            .sum::<u64>();
    }
}

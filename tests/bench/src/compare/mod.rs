//! Cordon and its peers in turn, over the same work.
//!
//! Each side checks that its work was done. Simulated agents share a process, keep their journals in memory, and make up
//! their answers.

pub mod rounds;
pub mod rows;
mod steps;

use std::io::Read as _;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::{Duration, Instant};

use anyhow::{Context as _, ensure};
use clap::ValueEnum;
use serde_json::{Value, json};
use testbed::{IsolationSupport, namespace};

use crate::peers::{grpc, tls};
use rounds::Rounds;

/// The name of the peer that [`grpc`] measures.
const BARE_GRPC: &str = "bare gRPC";
/// Files for a scan: what they are called, their number and their size.
const LARGE_FILES: (&str, usize, usize) = ("large", 32, 16 << 20);
const SMALL_FILES: (&str, usize, usize) = ("small", 20_000, 4 << 10);

#[derive(clap::Args)]
pub struct Options {
    /// The parts to measure; by default all.
    #[arg(long, value_delimiter = ',')]
    only: Vec<Part>,
    #[command(flatten)]
    steps: steps::Options,
    /// The simulated agents of the grouped query.
    #[arg(long, default_value_t = 10_000, value_parser = clap::value_parser!(u16).range(200..))]
    query_agents: u16,
    /// The simulated agents of the repeated check.
    #[arg(long, default_value_t = 200, value_parser = clap::value_parser!(u16).range(1..))]
    check_agents: u16,
    /// The fleet of an outbreak. A tenth of it gets an alert.
    #[arg(long, default_value_t = 10_000, value_parser = clap::value_parser!(u32).range(10..=50_000))]
    outbreak_agents: u32,
    /// Stored events, among which one address is searched.
    #[arg(long, default_value_t = 10_000_000, value_parser = clap::value_parser!(u64).range(1_000..))]
    events: u64,
    /// For how long each rate is measured.
    #[arg(long, default_value_t = 4, value_parser = clap::value_parser!(u64).range(1..))]
    seconds: u64,
    /// Times that each side is measured. A published figure needs at least five.
    #[arg(long, default_value_t = 5, value_parser = clap::value_parser!(u16).range(1..))]
    rounds: u16,
}

#[derive(Clone, Copy, PartialEq, ValueEnum)]
enum Part {
    Steps,
    Fleet,
    Query,
    Check,
    Alert,
    Outbreak,
    Address,
    Scan,
    Collect,
    Memory,
}

/// Prints the lines of each part as soon as it is measured.
pub async fn run(options: Options) -> anyhow::Result<()> {
    let count = options.rounds;
    let is_wanted = |part: &&Part| options.only.is_empty() || options.only.contains(part);
    for part in Part::value_variants().iter().filter(is_wanted) {
        match part {
            Part::Steps => {
                Rounds::alternate(count, async |rounds| {
                    steps::round(&options.steps, options.seconds, rounds).await
                })
                .await?;
            }
            Part::Fleet => Rounds::alternate(count, async |rounds| fleet(rounds).await).await?,
            Part::Query => Box::pin(rows::query(options.query_agents.into(), count)).await?,
            Part::Check => {
                Rounds::alternate(count, async |rounds| {
                    rows::check(options.check_agents.into(), rounds).await
                })
                .await?;
            }
            Part::Alert => alert(count).await?,
            Part::Outbreak => Box::pin(crate::outbreak::compare(options.outbreak_agents, count)).await?,
            Part::Address => crate::search::compare(options.events, count).await?,
            Part::Scan => Rounds::alternate(count, async |rounds| scan(rounds).await).await?,
            Part::Collect => Rounds::alternate(count, async |rounds| collect(rounds).await).await?,
            Part::Memory => Rounds::alternate(count, async |rounds| memory(rounds).await).await?,
        }
    }
    Ok(())
}

async fn fleet(rounds: &mut Rounds) -> anyhow::Result<()> {
    let handshakes = tls::measure(5_000).await?;
    let [attach] = cordon(&["attach", "--agents", "5000"]).await?;
    let work = "5000 simulated agents attach at once";
    rounds.record(work, "bare TLS handshakes", "per_s", &attach, &Ok(handshakes))?;
    let bare = json!({"per_s": grpc::measure(5_000, 1).await?["sessions_per_s"]});
    rounds.record(work, BARE_GRPC, "per_s", &attach, &Ok(bare))?;
    let work = "one task on each of 10000 simulated agents";
    let [fanout] = cordon(&["fanout", "--agents", "10000", "--rounds", "3"]).await?;
    let bare = grpc::measure(10_000, 3).await?;
    rounds.record(work, BARE_GRPC, "tasks_per_s", &fanout, &Ok(bare))
}

async fn alert(count: u16) -> anyhow::Result<()> {
    if let IsolationSupport::Loopback { why, .. } = namespace::survey_with(&std::env::current_exe()?, false) {
        let missing = format!("isolation needs root, namespaces and nft: {why}");
        println!(
            "{}",
            json!({"work": "an alert", "peer": "without a scan", "ratio": null, "missing": missing})
        );
        return Ok(());
    }
    let folder = files(LARGE_FILES)?;
    Rounds::alternate(count, async |rounds| {
        let [idle] = cordon(&["alert"]).await?;
        let [busy] = cordon(&["alert", "--scanning", &folder.path().to_string_lossy()]).await?;
        for (until, figure) in [
            ("its host is cut off", "p50_us"),
            ("the cluster knows", "reported_p50_us"),
        ] {
            let work = format!("an alert until {until}, while it and 1000 simulated agents scan");
            rounds.record(&work, "without a scan", figure, &busy, &Ok(idle.clone()))?;
        }
        Ok(())
    })
    .await
}

async fn scan(rounds: &mut Rounds) -> anyhow::Result<()> {
    for kind @ (name, count, size_bytes) in [LARGE_FILES, SMALL_FILES] {
        let folder = files(kind)?;
        let path = folder.path().to_string_lossy();
        let [ours, theirs] = cordon(&["scan", "--folder", &path, "--rounds", "3"]).await?;
        let scanned = &ours["found"]["files"];
        ensure!(*scanned == count, "the agent scanned {scanned} of {count} files");
        let rate = |line: &Value| {
            let mib = (count * size_bytes) as f64 / f64::from(1 << 20);
            let took_us = line["p50_us"].as_f64()?;
            Some(json!({"mib_per_s": (mib / took_us * 1e6).round()}))
        };
        let ours = rate(&ours).context("the scan has no time")?;
        let theirs = rate(&theirs).ok_or_else(|| "install the package yara".to_owned());
        let work = format!("scan.yara over {name} files");
        rounds.record(&work, "yara", "mib_per_s", &ours, &theirs)?;
        let reading = rate(&json!({"p50_us": read_all(folder.path())?.as_micros() as u64}));
        rounds.record(
            &work,
            "only reading them",
            "mib_per_s",
            &ours,
            &Ok(reading.context("the reading has no time")?),
        )?;
    }
    Ok(())
}

async fn collect(rounds: &mut Rounds) -> anyhow::Result<()> {
    let [one, two, cluster] = cordon(&["collect", "--hosts", "10", "--mib", "64"]).await?;
    let work = "collecting 64 MiB from each of ten hosts";
    rounds.record(
        work,
        "writing and hashing locally",
        "mib_per_s",
        &cluster,
        &Ok(one),
    )?;
    rounds.record(
        work,
        "writing and hashing two copies locally",
        "mib_per_s",
        &cluster,
        &Ok(two),
    )
}

async fn memory(rounds: &mut Rounds) -> anyhow::Result<()> {
    let arguments = ["memory", "--agents", "5000", "--settle-s", "12"];
    let [_agent, coordinator] = cordon(&arguments).await?;
    let work = "a coordinator's memory for each of 5000 simulated agents";
    let bare = grpc::measure(5_000, 1).await?;
    rounds.record(work, BARE_GRPC, "per_agent_kib", &coordinator, &Ok(bare))
}

/// Runs a benchmark in a process of its own, and returns the lines that carry its name.
async fn cordon<const LINES: usize>(arguments: &[&str]) -> anyhow::Result<[Value; LINES]> {
    let what = format!("bench {}", arguments.join(" "));
    let mut command = tokio::process::Command::new(std::env::current_exe()?);
    let child = command.args(arguments).stdout(Stdio::piped()).spawn();
    let output = child.with_context(|| what.clone())?.wait_with_output().await?;
    ensure!(output.status.success(), "{what}: {}", output.status);
    let lines = serde_json::Deserializer::from_slice(&output.stdout).into_iter();
    let mut lines: Vec<Value> = lines.collect::<Result<_, _>>().with_context(|| what.clone())?;
    lines.retain(|line| line["bench"] == arguments[0]);
    lines
        .try_into()
        .map_err(|lines| anyhow::anyhow!("`{what}` printed {lines:?}, expected {LINES} lines"))
}

/// A folder with pieces of this program, which has the code, tables and text of what hosts keep.
fn files((_, count, size_bytes): (&str, usize, usize)) -> anyhow::Result<tempfile::TempDir> {
    let program = std::fs::read(std::env::current_exe()?)?;
    let room = program
        .len()
        .checked_sub(size_bytes)
        .context("this program is too small to fill a file")?;
    let folder = tempfile::tempdir()?;
    for number in 0..count {
        let piece = &program[room / count * number..][..size_bytes];
        std::fs::write(folder.path().join(number.to_string()), piece)?;
    }
    // Otherwise the kernel would write them during the measurement.
    rustix::fs::syncfs(std::fs::File::open(folder.path())?)?;
    Ok(folder)
}

/// How long it takes to read each file of a folder, on all cores.
pub fn read_all(folder: &Path) -> anyhow::Result<Duration> {
    let began = Instant::now();
    let paths = std::fs::read_dir(folder)?.map(|entry| Ok(entry?.path()));
    let paths = paths.collect::<std::io::Result<Vec<_>>>()?;
    let share = paths.len().div_ceil(std::thread::available_parallelism()?.get());
    std::thread::scope(|scope| {
        let read = |paths: &[PathBuf]| {
            let mut buffer = vec![0; 128 << 10];
            for path in paths {
                let mut file = std::fs::File::open(path)?;
                while file.read(&mut buffer)? > 0 {}
            }
            anyhow::Ok(())
        };
        let threads = Vec::from_iter(paths.chunks(share).map(|paths| scope.spawn(move || read(paths))));
        let mut ended = threads.into_iter().map(|thread| thread.join());
        ended.try_for_each(|read| read.unwrap_or_else(|panic| std::panic::resume_unwind(panic)))
    })?;
    Ok(began.elapsed())
}

//! `cargo run --release -p cordon-bench -- NAME` prints one JSON line per measurement. docs/design/benchmarks.md records
//! results and their hardware.
//!
//! There are deliberately no thresholds, because machines are noisy. Compare each figure with the physical limit that
//! the same run prints.

mod aged;
mod alert;
mod answers;
mod attach;
mod collect;
mod compare;
mod console;
mod deployment;
mod disk;
mod door;
mod emergency;
mod failover;
mod fanout;
mod fleet;
mod mail;
mod memory;
mod neighbour;
mod outbreak;
mod peers;
mod processor;
mod queue;
mod runner;
mod scan;
mod search;
mod signatures;
mod steps;
mod swarm;
mod tables;

use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

use anyhow::Context;
use clap::{Parser, Subcommand};

/// Measures Cordon.
#[derive(Parser)]
struct Args {
    #[command(subcommand)]
    bench: Bench,
}

#[derive(Subcommand)]
enum Bench {
    /// Cordon and its peers in turn, over the same work: one line with a ratio for each.
    Compare(compare::Options),
    /// One task on every agent of a swarm, until all results are committed.
    Fanout {
        /// Agents, one measurement each.
        #[arg(long, value_delimiter = ',', default_values_t = [5_000, 10_000])]
        agents: Vec<usize>,
        /// Runs over all of them.
        #[arg(long, default_value_t = 5)]
        rounds: usize,
    },
    /// Bytes and time of the console's pages and live updates, during a run over a swarm.
    Console {
        /// Agents, one measurement each.
        #[arg(long, value_delimiter = ',', default_values_t = [100, 1_000, 10_000])]
        agents: Vec<usize>,
        /// Times that each page is loaded.
        #[arg(long, default_value_t = 9)]
        rounds: usize,
    },
    /// Processor time of tables of `host.query`, beside `ss -anp` and `ps -ef`. It needs root.
    Tables {
        /// Processes that are added to the host, each with a connection.
        #[arg(long, default_value_t = 300)]
        processes: usize,
        /// Times that each quick table and its tool run.
        #[arg(long, default_value_t = 50, value_parser = clap::value_parser!(u32).range(1..))]
        rounds: u32,
        /// The agent's executable, such as target/release/cordon-agent; by default this one is the agent too.
        #[arg(long, value_name = "FILE")]
        agent: Option<PathBuf>,
    },
    /// The p99 of a fan-out while one agent floods the coordinators, beside the p99 without it.
    Neighbour {
        /// Agents, with the hostile one.
        #[arg(long, default_value_t = 1_000)]
        agents: usize,
        /// Runs with the flood, and as many without.
        #[arg(long, default_value_t = 9)]
        rounds: usize,
    },
    /// A fleet that attaches all at once.
    Attach {
        /// Agents.
        #[arg(long, default_value_t = 5_000)]
        agents: usize,
    },
    /// Resident memory of an idle agent, and of a coordinator for each agent.
    Memory {
        /// Agents.
        #[arg(long, default_value_t = 5_000)]
        agents: usize,
        /// How long everything rests before it is looked at.
        #[arg(long, default_value_t = 15)]
        settle_s: u64,
        /// The agent's executable, such as target/endpoint/cordon-agent; by default this one is the agent too.
        #[arg(long, value_name = "FILE")]
        agent: Option<PathBuf>,
    },
    /// What `email.parse` does with a mail, on one core, beside the bare parser `mail-parser`.
    Mail {
        /// Saved mails to read instead of the built-in ones.
        files: Vec<PathBuf>,
        /// Times that each is read.
        #[arg(long, default_value_t = 500)]
        rounds: u32,
    },
    /// Searches over stored events, in this process. Ten million events take about 1 GB of temporary files.
    Search {
        /// Events in the store.
        #[arg(long, default_value_t = 10_000_000)]
        events: u64,
        /// Events that arrive together.
        #[arg(long, default_value_t = 20)]
        batch: u64,
        /// Searches for each condition.
        #[arg(long, default_value_t = 3)]
        rounds: usize,
    },
    /// What it costs an agent to verify a signed order, beside bare signature checks, in this process.
    Signatures {
        /// Tasks of the signed request.
        #[arg(long, default_value_t = 10_000)]
        tasks: u32,
        /// Orders that are verified.
        #[arg(long, default_value_t = 500)]
        rounds: u32,
    },
    /// Scanning files with YARA rules through an agent, beside the `yara` command.
    Scan {
        /// What is scanned.
        #[arg(long, value_name = "FOLDER", default_value = "/usr/lib")]
        folder: PathBuf,
        /// Rules, made up.
        #[arg(long, default_value_t = 100)]
        rules: usize,
        /// Scans by each.
        #[arg(long, default_value_t = 5)]
        rounds: usize,
    },
    /// One file from each of several agents into evidence, beside writing and hashing the same bytes.
    Collect {
        /// Agents, each a process.
        #[arg(long, default_value_t = 10)]
        hosts: usize,
        /// The size of each file.
        #[arg(long, default_value_t = 64, value_parser = clap::value_parser!(u16).range(1..=1_024))]
        mib: u16,
    },
    /// An emergency stop, and the revocation of a person, while every agent is at work.
    Emergency {
        /// Agents.
        #[arg(long, default_value_t = 1_000)]
        agents: usize,
        /// Stops and revocations.
        #[arg(long, default_value_t = 100)]
        rounds: usize,
    },
    /// Events through the HTTPS listener until they are committed, singly and in batches.
    Door {
        /// Events in one request.
        #[arg(long, default_value_t = 500)]
        batch: usize,
        /// For how long each measurement runs.
        #[arg(long, default_value_t = 5)]
        seconds: u64,
    },
    /// Intake with and without triage, and the memory of triage under a flood.
    Triage {
        /// For how long each measurement runs.
        #[arg(long, default_value_t = 10)]
        seconds: u64,
        /// Alerts that all name new addresses.
        #[arg(long, default_value_t = 10_000_000)]
        flood: u32,
    },
    /// From an alert by HTTPS to its isolated host. It needs root.
    Alert {
        /// Alerts, one after another.
        #[arg(long, default_value_t = 30)]
        rounds: usize,
        /// All the while, the host scans this folder with YARA rules, and 1,000 more agents report on scans.
        #[arg(long, value_name = "FOLDER")]
        scanning: Option<PathBuf>,
    },
    /// Commits, memory and start of a cluster with a long history, beside an empty one.
    Aged {
        /// Finished runs, one measurement each. A million take about 10 GB of temporary files.
        #[arg(long, value_delimiter = ',', default_values_t = [100_000, 1_000_000])]
        runs: Vec<usize>,
        /// Agents.
        #[arg(long, default_value_t = 10_000)]
        agents: usize,
        /// For how long commands are committed.
        #[arg(long, default_value_t = 30)]
        seconds: u64,
    },
    /// The server of bare gRPC, which `compare` starts.
    #[command(hide = true)]
    GrpcServer {
        address: std::net::SocketAddr,
        identity: PathBuf,
    },
    /// SIGKILL of the leader to the next task that is done.
    Failover {
        /// Agents that are kept at work.
        #[arg(long, default_value_t = 100)]
        agents: usize,
        /// Leaders that die.
        #[arg(long, default_value_t = 10)]
        rounds: usize,
    },
}

fn main() -> anyhow::Result<ExitCode> {
    // The coordinators and agents of a deployment are this executable too.
    if let Some(code) = cordon::hidden().or_else(compare::rows::run_if_command) {
        return Ok(code);
    }
    let bench = Args::parse().bench;
    raise_open_file_limit()?;
    let runtime = tokio::runtime::Runtime::new()?;
    runtime.block_on(async {
        match bench {
            Bench::Compare(options) => Box::pin(compare::run(options)).await,
            Bench::Collect { hosts, mib } => Box::pin(collect::run(hosts, mib.into())).await,
            Bench::Fanout { agents, rounds } => fanout::run(&agents, rounds).await,
            Bench::Console { agents, rounds } => Box::pin(console::run(&agents, rounds)).await,
            Bench::Tables {
                processes,
                rounds,
                agent,
            } => Box::pin(tables::run(processes, rounds, agent)).await,
            Bench::Neighbour { agents, rounds } => Box::pin(neighbour::run(agents, rounds)).await,
            Bench::Attach { agents } => attach::run(agents).await,
            Bench::Memory {
                agents,
                settle_s,
                agent,
            } => Box::pin(memory::run(agents, Duration::from_secs(settle_s), agent)).await,
            Bench::Mail { files, rounds } => mail::run(&files, rounds),
            Bench::Search {
                events,
                batch,
                rounds,
            } => search::run(events, batch, rounds),
            Bench::Signatures { tasks, rounds } => signatures::run(tasks, rounds).await,
            Bench::Scan {
                folder,
                rules,
                rounds,
            } => Box::pin(scan::run(&folder, rules, rounds)).await,
            Bench::Emergency { agents, rounds } => {
                disk::run(3)?;
                Box::pin(emergency::run(agents, rounds)).await
            }
            Bench::Door { batch, seconds } => {
                disk::run(seconds.min(3))?;
                Box::pin(door::run(batch, seconds)).await
            }
            Bench::Triage { seconds, flood } => Box::pin(queue::run(seconds, flood)).await,
            Bench::Alert { rounds, scanning } => {
                disk::run(3)?;
                alert::run(rounds, scanning)
            }
            Bench::Aged {
                runs,
                agents,
                seconds,
            } => Box::pin(aged::run(&runs, agents, Duration::from_secs(seconds))).await,
            Bench::GrpcServer { address, identity } => {
                Box::pin(peers::grpc::server::run(address, &identity)).await
            }
            Bench::Failover { agents, rounds } => Box::pin(failover::run(agents, rounds)).await,
        }
    })?;
    Ok(ExitCode::SUCCESS)
}

/// Raises the open-file limit to its maximum. The swarm needs one descriptor per agent, and so do the coordinators,
/// which inherit the limit.
fn raise_open_file_limit() -> anyhow::Result<()> {
    use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
    let maximum = getrlimit(Resource::Nofile).maximum;
    let limit = Rlimit {
        current: maximum,
        maximum,
    };
    setrlimit(Resource::Nofile, limit).context("the limit of open files cannot be raised")
}

/// A percentile of sorted measurements, in microseconds.
fn percentile(sorted_us: &[u64], percent: usize) -> u64 {
    sorted_us
        .get((sorted_us.len() * percent / 100).min(sorted_us.len().saturating_sub(1)))
        .copied()
        .unwrap_or(0)
}

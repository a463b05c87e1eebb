//! `cargo run --release -p cordon-bench -- NAME` prints one JSON line per measurement. docs/design/benchmarks.md records
//! results and their hardware.
//!
//! There are deliberately no thresholds, because machines are noisy. Compare figures of the same run.

mod alert;
mod answers;
mod backtest;
mod compare;
mod deployment;
mod door;
mod failover;
mod fanout;
mod logs;
mod memory;
mod noticing;
mod outbreak;
mod peers;
mod processor;
mod python_client;
mod reconnect;
mod recorder;
mod search;
mod steps;
mod storm;
mod swarm;
mod trace;
mod watching;

#[path = "../../../library/embed/mod.rs"]
mod embedded_library;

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
    /// One task on every agent of a swarm, and what a coordinator needs for that swarm.
    Fanout {
        /// Agents, one measurement each.
        #[arg(long, value_delimiter = ',', default_values_t = [100, 1_000, 10_000])]
        agents: Vec<usize>,
        /// Runs over all of them.
        #[arg(long, default_value_t = 5)]
        rounds: usize,
    },
    /// A trace of one disk with many logs, against reading them once with journalctl and zgrep.
    Logs(logs::Options),
    /// What the recorder costs, beside no recorder and beside auditd. It needs root.
    Recorder(recorder::Options),
    /// A trace of three hosts in a swarm, beside one task on every agent.
    Trace {
        #[arg(long, default_value_t = 10_000, value_parser = clap::value_parser!(u32).range(3..))]
        agents: u32,
        /// Runs of each.
        #[arg(long, default_value_t = 5)]
        rounds: usize,
    },
    /// What the ordinary signals of a large fleet cost its coordinators, and what they store.
    Noticing(noticing::Options),
    /// An idle agent and the trace of a login on a booted host, beside an earlier version. It needs root.
    Watching(watching::Options),
    /// Resident memory of an idle agent.
    Memory {
        /// How long the agent rests before it is looked at.
        #[arg(long, default_value_t = 15)]
        settle_s: u64,
        /// The agent's executable, such as target/endpoint/cordon-agent; by default this one is the agent too.
        #[arg(long, value_name = "FILE")]
        agent: Option<PathBuf>,
    },
    /// From an alert by HTTPS to its isolated host. It needs root.
    Alert {
        /// Alerts, one after another.
        #[arg(long, default_value_t = 30)]
        rounds: usize,
    },
    /// Alerts at once against a service with a rate limit, while leaders are killed and hosts are isolated.
    Storm(storm::Options),
    /// The backtest of a changed threshold over 30 days, beside reading those runs.
    Backtest {
        #[arg(long, default_value_t = 10_000)]
        runs: usize,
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
    if let Some(ended) = recorder::run_if_role() {
        return ended;
    }
    let bench = Args::parse().bench;
    raise_open_file_limit()?;
    let runtime = tokio::runtime::Runtime::new()?;
    runtime.block_on(async {
        match bench {
            Bench::Compare(options) => Box::pin(compare::run(options)).await,
            Bench::Fanout { agents, rounds } => Box::pin(fanout::run(&agents, rounds)).await,
            Bench::Logs(options) => logs::run(&options),
            Bench::Recorder(options) => recorder::run(options).await,
            Bench::Memory { settle_s, agent } => {
                Box::pin(memory::run(Duration::from_secs(settle_s), agent)).await
            }
            Bench::Trace { agents, rounds } => Box::pin(trace::run(agents as usize, rounds)).await,
            Bench::Noticing(options) => Box::pin(noticing::run(options)).await,
            Bench::Watching(options) => watching::run(options).await,
            Bench::Alert { rounds } => alert::run(rounds),
            Bench::Backtest { runs } => Box::pin(backtest::run(runs)).await,
            Bench::Storm(options) => Box::pin(storm::run(options)).await,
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

//! Steps of `host.info` on real agents, beside Restate and an earlier version.

use std::path::PathBuf;
use std::time::Duration;

use super::rounds::Rounds;
use crate::peers::restate;
use crate::steps::{self, Load};

/// Of statfs(2).
const TMPFS_MAGIC: rustix::fs::FsWord = 0x0102_1994;

#[derive(clap::Args)]
#[group(skip)]
pub struct Options {
    /// The folder in which `npm install @restatedev/restate-server @restatedev/restate-sdk` ran.
    #[arg(long, value_name = "FOLDER", default_value = ".")]
    restate: PathBuf,
    /// The folder with `cordon-agent` and `cordon-coordinator`, for steps; by default this program is both.
    #[arg(long, value_name = "FOLDER")]
    programs: Option<PathBuf>,
    /// The folder with these two programs of an earlier version.
    #[arg(long, value_name = "FOLDER")]
    earlier: Option<PathBuf>,
    /// A Python interpreter with aiohttp and grpcio-tools. A Python client then repeats the work, and times whole runs.
    #[arg(long, value_name = "FILE")]
    python: Option<PathBuf>,
    /// Runs at once, each on an agent of its own.
    #[arg(long, default_value_t = 100, value_parser = clap::value_parser!(u8).range(1..=250))]
    runs: u8,
    /// The length of a chain of steps.
    #[arg(long, default_value_t = 200, value_parser = clap::value_parser!(u16).range(10..=500))]
    chain: u16,
}

/// Only one side runs at a time, because idle servers take processor time too.
pub async fn round(options: &Options, seconds: u64, rounds: &mut Rounds) -> anyhow::Result<()> {
    let load = Load {
        chain: options.chain.into(),
        runs: options.runs.into(),
        lasting: Duration::from_secs(seconds),
        python: options.python.as_deref(),
    };
    let ours = Box::pin(steps::measure(options.programs.as_deref(), load)).await?;
    let restate = match restate::find(&options.restate) {
        Some(installed) => Ok(restate::measure(&installed, load).await?),
        None => Err(
            "run `npm install @restatedev/restate-server @restatedev/restate-sdk` in a folder, and give it as --restate",
        ),
    };
    let mut peers = vec![("Restate", restate)];
    if let Some(folder) = &options.earlier {
        peers.push((
            "an earlier version",
            Ok(Box::pin(steps::measure(Some(folder), load)).await?),
        ));
    }
    let medium = match rustix::fs::statfs(std::env::temp_dir())?.f_type {
        TMPFS_MAGIC => "in memory, because TMPDIR is a tmpfs",
        _ => "on disk",
    };
    let many = format!(
        "{} runs of {} host.info at once (other actions start a child for each run)",
        load.runs,
        steps::STEPS
    );
    let many_from_python = format!("from Python: {many}");
    let rows = [
        (0, "one host.info after another", "step_us"),
        (1, &many, "per_s"),
        (1, &many, "servers_us"),
        (2, "from Python: one host.info after another", "step_us"),
        (3, &many_from_python, "per_s"),
    ];
    for (row, work, figure) in rows.into_iter().filter(|(row, ..)| *row < ours.len()) {
        let work = format!("{work}, real agents, journals {medium}");
        for (peer, lines) in &peers {
            let theirs = lines
                .clone()
                .map(|lines| lines[row].clone())
                .map_err(str::to_owned);
            rounds.record(&work, peer, figure, &ours[row], &theirs)?;
        }
    }
    Ok(())
}

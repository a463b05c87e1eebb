//! What a trace costs on a host with many logs. Only other programs are timed, so this one need not be optimised.
//!
//! Needs GNU time, gzip, journalctl and systemd-journal-remote.

mod disk;

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::{Context as _, ensure};
use serde_json::json;

#[derive(clap::Args)]
pub struct Options {
    /// The folder with `cordon` and `cordon-agent`.
    programs: PathBuf,
    /// The size of the unpacked text logs and the journal's files together, roughly.
    #[arg(long, default_value_t = 1_000)]
    megabytes: usize,
    /// Of each program, the round with the median time counts.
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u8).range(1..))]
    rounds: u8,
    /// Also time plaso's `log2timeline`, once. Use it with a few megabytes.
    #[arg(long, value_name = "PROGRAM")]
    plaso: Option<PathBuf>,
    /// Write the disk to this new folder, and keep it.
    #[arg(long, value_name = "FOLDER")]
    keep: Option<PathBuf>,
}

/// Of a program and its children.
#[derive(Clone, Copy)]
struct Cost {
    processor_s: f64,
    /// Of the largest process.
    peak_mib: f64,
}

pub fn run(options: &Options) -> anyhow::Result<()> {
    let work = tempfile::tempdir()?;
    let root = options.keep.clone().unwrap_or(work.path().join("disk"));
    fs::create_dir(&root).with_context(|| format!("cannot create {}", root.display()))?;
    let written = disk::write(&root, options.megabytes)?;
    let (journal, aside) = (root.join(disk::JOURNAL), root.join("var/log/aside"));

    let mut trace = Command::new(options.programs.join("cordon"));
    trace.args(["trace", "--address", disk::INTRUDER, "-o", "json", "--root"]);
    trace.arg(format!("web@{}={}", disk::HOST, root.display()));
    let mut zgrep = Command::new("zgrep");
    zgrep.args(["-F", disk::INTRUDER]).args(&written.texts);
    let mut journalctl = Command::new("journalctl");
    journalctl
        .args(["--grep", disk::INTRUDER, "--directory"])
        .arg(&journal);

    let mut rounds = Vec::new();
    for _ in 0..options.rounds {
        let time = |command, expected| measure(command, expected, work.path());
        // journalctl is the slower peer by far, so a host without a journal is the harder case.
        fs::rename(&journal, &aside)?;
        let of_texts = time(&trace, &disk::STEPS)?;
        fs::rename(&aside, &journal)?;
        rounds.push([
            time(&trace, &disk::STEPS)?,
            of_texts,
            time(&zgrep, &[disk::INTRUDER])?,
            time(&journalctl, &[disk::INTRUDER])?,
        ]);
    }
    let [trace, of_texts, zgrep, journalctl] = std::array::from_fn(|program| {
        rounds.sort_by(|one, other| one[program].processor_s.total_cmp(&other[program].processor_s));
        rounds[rounds.len() / 2][program]
    });
    let plaso = options.plaso.as_ref().map(|program| {
        let mut plaso = Command::new(program);
        plaso.args([
            "--unattended",
            "--single_process",
            "--status_view=none",
            "--hashers=none",
            "--parsers=text,systemd_journal",
        ]);
        plaso.arg("--logfile").arg(work.path().join("plaso.log.gz"));
        plaso
            .arg("--storage_file")
            .arg(work.path().join("plaso"))
            .arg(root.join("var/log"));
        measure(&plaso, &["Processing completed"], work.path())
    });
    let rounded = |number: f64| (number * 100.0).round() / 100.0;
    let shown =
        |cost: Cost| json!({"processor_s": rounded(cost.processor_s), "peak_mib": cost.peak_mib.round()});
    let line = json!({
        "bench": "logs", "text_bytes": written.text_bytes, "journal_bytes": written.journal_bytes,
        "trace": shown(trace), "trace_without_journal": shown(of_texts),
        "zgrep": shown(zgrep), "journalctl": shown(journalctl), "plaso": plaso.transpose()?.map(shown),
        "ratio": rounded(trace.processor_s / (zgrep.processor_s + journalctl.processor_s)),
        "ratio_without_journal": rounded(of_texts.processor_s / zgrep.processor_s),
    });
    println!("{line}");
    Ok(())
}

/// A run counts only if its output has all that is `expected`. The exit code of a trace is its verdict.
fn measure(command: &Command, expected: &[&str], work: &Path) -> anyhow::Result<Cost> {
    let (report, mut time) = (work.join("time"), Command::new("time"));
    time.args(["--quiet", "--format=%U %S %M", "--output"])
        .arg(&report);
    time.arg(command.get_program()).args(command.get_args());
    let output = time
        .stderr(Stdio::inherit())
        .output()
        .context("cannot start GNU time: install the package `time`")?;
    let output = String::from_utf8_lossy(&output.stdout);
    for text in expected {
        ensure!(
            output.contains(text),
            "the output of {} lacks `{text}`: {output}",
            command.get_program().display()
        );
    }
    let numbers: Result<Vec<f64>, _> = fs::read_to_string(report)?
        .split_whitespace()
        .map(str::parse)
        .collect();
    let [user_s, system_s, peak_kib] = numbers?[..].try_into()?;
    Ok(Cost {
        processor_s: user_s + system_s,
        peak_mib: peak_kib / 1024.0,
    })
}

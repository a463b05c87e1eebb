//! What the recorder costs, beside no recorder and beside auditd.
//!
//! This program is also the recorder. It records only new PID namespaces and an emulated machine, never this computer.

mod search;
mod watchers;
mod work;

use std::process::{Command, ExitCode, Stdio};

use anyhow::{Context as _, bail, ensure};
use clap::ValueEnum;
use serde_json::{Value, json};

use crate::compare::rounds::Rounds;
use watchers::{Auditd, Recorder};
use work::Work;

/// The first argument of this program when it plays one of the roles of [`play`].
const ROLE: &str = "--recorder-role";
const MEMORY_MIB_MAX: u32 = 32;

#[derive(clap::Args)]
pub struct Options {
    /// Measures only these parts.
    #[arg(long, value_delimiter = ',')]
    only: Vec<Part>,
    /// Rounds of the parts that measure time.
    #[arg(long, default_value_t = 9)]
    rounds: u16,
    /// Processes that start before the memory is measured.
    #[arg(long, default_value_t = 1_000_000)]
    processes: u32,
    /// The release of Debian whose kernel the emulated machine has: forky has Linux 7, and bookworm has 6.1.
    #[arg(long, default_value = "forky")]
    suite: String,
}

#[derive(Clone, Copy, PartialEq, ValueEnum)]
enum Part {
    /// Processor time on this kernel. It needs gcc and nginx.
    Time,
    /// Instructions and bytes beside auditd. It needs what tests/testbed/machines/kernel needs.
    Machine,
    Memory,
    Search,
}

pub async fn run(options: Options) -> anyhow::Result<()> {
    let wants = |part| options.only.is_empty() || options.only.contains(&part);
    if wants(Part::Time) {
        Rounds::alternate(options.rounds, async |rounds| {
            compare_with_nothing(rounds, "processor_ns", &in_namespaces(&["time"])?)
        })
        .await?;
    }
    if wants(Part::Machine) {
        // Counts of instructions hardly vary, so one round is enough.
        let measured = in_machine(&options.suite)?;
        Rounds::alternate(1, async |rounds| compare_in_machine(rounds, &measured)).await?;
        check_no_skips(serde_json::from_value(measured["skipped_probes"].clone())?)?;
    }
    if wants(Part::Memory) {
        let memory = in_namespaces(&["memory", &options.processes.to_string()])?;
        let work = format!("memory after {} processes", options.processes);
        Rounds::alternate(1, async |rounds| {
            compare(
                rounds,
                &work,
                "its budget",
                "mib",
                [memory["mib"].clone(), json!(MEMORY_MIB_MAX)],
            )
        })
        .await?;
        println!("{memory}");
    }
    if wants(Part::Search) {
        let record = search::fill_record()?;
        Rounds::alternate(options.rounds, async |rounds| {
            search::measure(rounds, record.path())
        })
        .await?;
    }
    Ok(())
}

/// Call this before any thread starts. None: this process has no role.
pub fn run_if_role() -> Option<anyhow::Result<ExitCode>> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    match &Vec::from_iter(arguments.iter().map(String::as_str))[..] {
        [ROLE, role @ ..] => Some(play(role).map(|()| ExitCode::SUCCESS)),
        _ => None,
    }
}

fn play(role: &[&str]) -> anyhow::Result<()> {
    let is_test_machine = std::fs::read_to_string("/proc/cmdline")?.contains("cordon.test");
    let is_in_namespaces = std::process::id() == 1;
    match role {
        ["recorder", agent_pid] if is_test_machine || *agent_pid == "1" => {
            recorder::run(recorder::Settings {
                folder: recording::FOLDER.into(),
                budget_bytes: search::BUDGET_BYTES,
                agent_pid: Some(agent_pid.parse()?),
                redact: values::redact,
                self_test_arguments: vec![ROLE.into(), "self-test".into()],
            })?;
        }
        ["self-test"] => recorder::cause_test_events()?,
        ["connections", count] => work::connect(count.parse()?)?,
        ["time"] if is_in_namespaces => println!("{}", measure_time()?),
        ["machine"] if is_test_machine => println!("{}", measure_machine()?),
        ["memory", count] if is_in_namespaces => println!("{}", measure_memory(count.parse()?)?),
        _ => bail!("{role:?} is not a valid role here; run `bench recorder`"),
    }
    Ok(())
}

fn compare_with_nothing(rounds: &mut Rounds, figure: &str, measured: &Value) -> anyhow::Result<()> {
    Work::ALL.iter().try_for_each(|work| {
        let sides = ["recorder", "nothing"].map(|side| measured[side][work.name()]["ns"].clone());
        compare(rounds, work.name(), "no recorder", figure, sides)
    })
}

fn check_no_skips(skipped_probes: u64) -> anyhow::Result<()> {
    ensure!(
        skipped_probes == 0,
        "the record has gaps: the kernel skipped a probe {skipped_probes} times"
    );
    Ok(())
}

fn in_machine(suite: &str) -> anyhow::Result<Value> {
    let mut boot = Command::new(concat!(env!("CARGO_MANIFEST_DIR"), "/../testbed/machines/kernel"));
    boot.envs([
        ("VM_ICOUNT", "1"),
        ("VM_PACKAGES", "auditd,coreutils,dash,gcc,libc6-dev,nginx"),
    ]);
    json_of(
        boot.args([suite, "amd64"])
            .arg(std::env::current_exe()?)
            .args([ROLE, "machine"]),
    )
}

fn compare_in_machine(rounds: &mut Rounds, measured: &Value) -> anyhow::Result<()> {
    compare_with_nothing(rounds, "instructions", measured)?;
    for work in [Work::Execution, Work::Connection].map(Work::name) {
        let cost = |side: &str| measured[side][work]["ns"].as_f64();
        let sides = ["recorder", "auditd"];
        let added = sides.map(|side| {
            json!(
                cost(side)
                    .zip(cost("nothing"))
                    .map(|(with, without)| with - without)
            )
        });
        compare(rounds, work, "auditd", "added_instructions", added)?;
        compare(
            rounds,
            work,
            "auditd",
            "stored_bytes",
            sides.map(|side| measured[side][work]["bytes"].clone()),
        )?;
    }
    Ok(())
}

fn compare(
    rounds: &mut Rounds,
    work: &str,
    peer: &str,
    figure: &str,
    [ours, theirs]: [Value; 2],
) -> anyhow::Result<()> {
    rounds.record(
        work,
        peer,
        figure,
        &json!({figure: ours}),
        &Ok(json!({figure: theirs})),
    )
}

/// The two sides of each work follow each other directly, so that they meet the same noise.
fn measure_time() -> anyhow::Result<Value> {
    work::prepare()?;
    let mut measured = json!({});
    for work in Work::ALL {
        measured["nothing"][work.name()] = work.measure(10, None)?;
        let mut recorder = Recorder::start()?;
        measured["recorder"][work.name()] = work.measure(10, Some(&mut recorder))?;
        check_no_skips(recorder.skipped_probes()?)?;
        recorder.stop()?;
    }
    Ok(measured)
}

fn measure_machine() -> anyhow::Result<Value> {
    work::prepare()?;
    let mut measured = json!({});
    for work in Work::ALL {
        measured["nothing"][work.name()] = work.measure(1, None)?;
    }
    let mut recorder = Recorder::start()?;
    for work in Work::ALL {
        measured["recorder"][work.name()] = work.measure(1, Some(&mut recorder))?;
    }
    measured["skipped_probes"] = json!(recorder.skipped_probes()?);
    recorder.stop()?;
    // auditd is last, because processes stay slower once auditing has been on.
    let mut auditd = Auditd::start()?;
    for work in [Work::Execution, Work::Connection] {
        measured["auditd"][work.name()] = work.measure(1, Some(&mut auditd))?;
    }
    Ok(measured)
}

/// Each process writes a file, so each is stored. Every twentieth also executes a program.
fn measure_memory(count: u32) -> anyhow::Result<Value> {
    use watchers::Watcher as _;

    work::prepare()?;
    let mut recorder = Recorder::start()?;
    work::repeat(
        count,
        "(: >>file-$((n % 1000)); [ $((n % 20)) != 0 ] || exec /bin/true $n)",
    )?;
    let memory = recorder.memory()?;
    recorder.settle()?;
    ensure!(
        recorder.count(recording::ActionKind::Write)? >= count,
        "the record lacks processes"
    );
    check_no_skips(recorder.skipped_probes()?)?;
    recorder.stop()?;
    Ok(memory)
}

fn in_namespaces(role: &[&str]) -> anyhow::Result<Value> {
    let (folder, mut unshare) = (tempfile::tempdir()?, Command::new("unshare"));
    unshare
        .args(["--pid", "--net", "--kill-child", "--mount-proc"])
        .current_dir(&folder);
    json_of(unshare.arg(std::env::current_exe()?).arg(ROLE).args(role))
}

fn json_of(command: &mut Command) -> anyhow::Result<Value> {
    let output = command
        .stderr(Stdio::inherit())
        .output()
        .with_context(|| format!("cannot start {command:?}"))?;
    let text = String::from_utf8_lossy(&output.stdout);
    let line = text
        .lines()
        .find(|line| line.starts_with('{'))
        .filter(|_| output.status.success());
    Ok(serde_json::from_str(
        line.with_context(|| format!("{command:?} failed: {text}"))?,
    )?)
}

//! Files scanned with YARA rules through an agent, from the start of the run to its committed result, beside the `yara`
//! command over the same files.

use std::fmt::Write as _;
use std::io::ErrorKind;
use std::path::Path;
use std::process::Command;
use std::time::Instant;

use anyhow::{Context, bail};
use proto::v1;
use serde_json::{Value, json};
use testbed::{AgentProcess, all_online};

use crate::deployment::{self, Deployment};
use crate::percentile;

/// The host that is scanned.
const HOST: &str = "scanned";

pub const PLAYBOOK: &str = "
playbook: bench-scan
version: 1
inputs:
  hosts: {type: list<host>}
  rules: {type: string}
  folder: {type: path}
targets:
  hosts: {hosts: \"${inputs.hosts}\"}
steps:
  scan:
    targets: hosts
    do: scan.yara
    with: {rules: \"${inputs.rules}\", roots: [\"${inputs.folder}\"], max_file_bytes: 1GiB, memory_max: 4GiB}
";

/// Prints one line for the agent, and one for the `yara` command if it is installed.
pub async fn run(folder: &Path, rules: usize, rounds: usize) -> anyhow::Result<()> {
    let folder = std::fs::canonicalize(folder).with_context(|| folder.display().to_string())?;
    let text = rules_text(rules);
    let mut deployment = Deployment::start().await?;
    let process = AgentProcess::prepare(&mut deployment.world, &deployment.cluster, HOST, "").await?;
    allow(process.config(), &folder)?;
    process.enroll(&deployment.cluster, &deployment.operator).await?;
    process.start().await?;
    let processes = [process];
    all_online(&deployment.operator, &processes).await?;
    let mut api = deployment.api(0).await?;
    let inputs = json!({"hosts": [HOST], "rules": text, "folder": folder});
    let mut took_us = Vec::new();
    let mut output = Value::Null;
    // The first round is not counted: it fills the cache of files, for the command too.
    for round in 0..=rounds {
        let began = Instant::now();
        let run = deployment::start(&mut api, PLAYBOOK, &inputs).await?;
        deployment::succeeded(&mut api, &run).await?;
        if round > 0 {
            took_us.push(began.elapsed().as_micros() as u64);
        }
        let request = v1::ListTasksRequest {
            run_id: run,
            step: "scan".to_owned(),
            after: 0,
            limit: 1,
        };
        let tasks = api.list_tasks(request).await?.into_inner().tasks;
        output = serde_json::from_str(&tasks.first().context("the run has no task")?.output_json)?;
    }
    let [process] = processes;
    process.shut_down().await?;
    deployment.stop().await?;
    let matches = output["matches"].as_array().map_or(0, Vec::len);
    print(
        "agent",
        rules,
        &mut took_us,
        &json!({
            "files": output["scanned"], "matches": matches, "truncated": output["truncated"],
        }),
    );

    let file = tempfile::NamedTempFile::new()?;
    std::fs::write(file.path(), &text)?;
    let mut took_us = Vec::new();
    let mut matches = 0;
    for _ in 0..rounds {
        let began = Instant::now();
        let command = Command::new("yara")
            .args(["--recursive", "--no-follow-symlinks", "--no-warnings"])
            .args([file.path(), &folder])
            .output();
        let output = match command {
            Err(error) if error.kind() == ErrorKind::NotFound => {
                println!(
                    "{}",
                    json!({"bench": "scan", "by": "yara", "error": "the command is not installed"})
                );
                return Ok(());
            }
            output => output.context("running yara")?,
        };
        if !output.status.success() {
            bail!("yara: {}", String::from_utf8_lossy(&output.stderr));
        }
        took_us.push(began.elapsed().as_micros() as u64);
        matches = output
            .stdout
            .split(|byte| *byte == b'\n')
            .filter(|line| !line.is_empty())
            .count();
    }
    print("yara", rules, &mut took_us, &json!({"matches": matches}));
    Ok(())
}

/// Lets the agent look into the folder, which is outside of its own.
pub fn allow(config: &Path, folder: &Path) -> anyhow::Result<()> {
    let mut agent: toml::Table = std::fs::read_to_string(config)?.parse()?;
    let policy = agent.get_mut("policy").and_then(toml::Value::as_table_mut);
    let roots = vec![folder.to_string_lossy().into_owned()];
    policy
        .context("the agent has no policy")?
        .insert("roots".to_owned(), roots.into());
    Ok(std::fs::write(config, agent.to_string())?)
}

fn print(by: &str, rules: usize, took_us: &mut [u64], found: &Value) {
    took_us.sort_unstable();
    let line = json!({
        "bench": "scan", "by": by, "rules": rules, "p50_us": percentile(took_us, 50),
        "max_us": took_us.last(), "n": took_us.len(), "found": found,
    });
    println!("{line}");
}

/// Generates rules that resemble published ones. Each has text, hex and regex patterns that rarely match.
pub fn rules_text(rules: usize) -> String {
    let mut state = 0x9e37_79b9_7f4a_7c15_u64;
    let mut next = || {
        // xorshift: the same rules each time.
        state ^= state << 13;
        state ^= state >> 7;
        state ^= state << 17;
        state
    };
    let mut text = String::new();
    for rule in 0..rules {
        let (a, b, c, d) = (next(), next(), next(), next());
        // Writing to a String does not fail.
        let _ = writeln!(
            text,
            "rule r{rule} {{ strings: $a = \"cmd-{a:x}\" $b = \"{b:016x}\" wide ascii nocase $c = {{ {} ?? {} }} \
             $d = /key_{:04x}[0-9a-f]{{4,8}}=/ condition: any of them }}",
            spaced(c),
            spaced(d),
            a >> 48,
        );
    }
    text
}

/// Formats eight bytes for a YARA hex string.
fn spaced(bytes: u64) -> String {
    bytes.to_be_bytes().map(|byte| format!("{byte:02X}")).join(" ")
}

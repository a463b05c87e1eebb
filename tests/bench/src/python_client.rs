//! The work of `steps`, started and timed by a Python program. It shares the cores, and waits for whole runs.

use std::path::Path;
use std::process::Stdio;

use anyhow::{Context as _, ensure};
use serde_json::{Value, json};

use crate::steps::{CHAINS, Load, STEPS};

const CLIENT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/src/python_client.py");
pub const PROTOS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../proto");

/// Returns a line for long chains and one for many runs. `server` says how to reach Cordon or Restate.
pub async fn measure(python: &Path, load: Load<'_>, server: Value) -> anyhow::Result<[Value; 2]> {
    let mut order = server;
    order["chains"] = json!(CHAINS);
    order["chain"] = json!(load.chain);
    order["steps"] = json!(STEPS);
    order["runs"] = json!(load.runs);
    order["seconds"] = json!(load.lasting.as_secs_f64());
    let mut command = tokio::process::Command::new(python);
    command
        .args([CLIENT, &order.to_string()])
        .stderr(Stdio::inherit());
    let output = command.output().await;
    let output = output.with_context(|| format!("cannot start {}", python.display()))?;
    ensure!(
        output.status.success(),
        "the Python client failed; it needs the packages aiohttp and grpcio-tools"
    );
    serde_json::from_slice(&output.stdout).context("the Python client has printed no figures")
}

//! What a cluster notices and repairs by itself, and what `cordon status` says about the rest.

mod archive;
mod audit;
mod certificates;
mod copies;
mod load;
mod retention;
mod rotation;
mod settings;
mod sites;
mod upgrade;

use std::path::Path;
use std::time::Duration;

use serde_json::Value;
use testbed::{Cluster, Node, level};

use crate::support::cordon;

/// The shortest retention time and rollback window that the policy allows.
const MINUTE: Duration = Duration::from_secs(60);

/// Runs the first admin's command, which must succeed, and returns its JSON.
fn json(cluster: &Cluster, line: &str) -> Value {
    let config = cluster.operator_home().join("config.toml").display().to_string();
    let arguments = Vec::from_iter(["-o", "json"].into_iter().chain(line.split(' ')));
    serde_json::from_str(&cordon(&config, &arguments).unwrap()).unwrap()
}

/// Waits until a list of `cordon status` has one sentence for each of these parts, and nothing else.
async fn status_shows(cluster: &Cluster, list: &str, parts: &[&str]) -> anyhow::Result<()> {
    level(&format!("the {list} {parts:?}"), async || {
        let shown: Vec<String> = serde_json::from_value(json(cluster, "status")[list].take()).unwrap();
        let is_shown = |part: &&str| shown.iter().any(|sentence| sentence.contains(part));
        Ok(match shown.len() == parts.len() && parts.iter().all(is_shown) {
            true => Ok(()),
            false => Err(format!("{shown:?}")),
        })
    })
    .await?;
    Ok(())
}

/// Replaces a text in a coordinator's configuration.
fn reconfigure(node: &Node, from: &str, to: &str) -> anyhow::Result<()> {
    let file = node.home().join("coordinator.toml");
    let text = std::fs::read_to_string(&file)?;
    anyhow::ensure!(text.contains(from), "{from} is not in {text}");
    Ok(std::fs::write(file, text.replacen(from, to, 1))?)
}

fn write_secret(file: &Path, text: &str) -> anyhow::Result<()> {
    Ok(certs::files::replace(
        file,
        text.as_bytes(),
        certs::files::SECRET_MODE,
    )?)
}

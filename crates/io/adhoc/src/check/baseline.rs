//! Makes the next baseline from the current one and a check that a person has read.

use std::collections::BTreeMap;

use catalogue::Json;
use catalogue::findings::{CHECK, Checked, Severity};
use checks::{Baseline, Inventory};
use client::view::Run;
use client::{Api, Client, ErrorKind, Result};
use proto::v1::GetDocumentRequest;

use crate::{bare_invalid, invalid, results};

/// A baseline that can be published.
pub struct Accepted {
    pub text: String,
    /// The hosts whose baseline is replaced.
    pub hosts: Vec<String>,
    /// The hosts of which the run has no inventory. Their baseline stays.
    pub left_out: Vec<String>,
    /// How many findings of high severity it accepts.
    pub high: u32,
}

/// Accepts what a run saw on the chosen hosts, or on all its hosts. No host is asked again.
///
/// # Errors
/// None of these hosts has answered, or a call failed.
pub async fn accept(client: &mut Client, run: &Run, chosen: Option<Vec<String>>) -> Result<Accepted> {
    let tasks = results::tasks(client, &run.id, &super::step_of(run, CHECK)?.name).await?;
    let chosen = chosen.unwrap_or_else(|| tasks.iter().map(|task| task.agent_id.clone()).collect());
    let inventories = tasks.iter().filter_map(|task| {
        Some((
            &task.agent_id,
            Checked::from_json(&task.output.value()).ok()?.inventory?,
        ))
    });
    let inventories = BTreeMap::from_iter(inventories);
    let (hosts, left_out): (Vec<_>, Vec<_>) = chosen
        .into_iter()
        .partition(|host| inventories.contains_key(host));
    if hosts.is_empty() {
        return Err(invalid(
            "the run has no answer of these hosts",
            "check them again, and accept that run",
        ));
    }
    let mut high = 0;
    let mut baseline = current(client).await?;
    baseline.clear(hosts.iter().map(String::as_str));
    for host in &hosts {
        let inventory = Inventory::read(&download(client, &inventories[host]).await?).map_err(|error| {
            invalid(
                format!("the inventory of {host} cannot be read: {error}"),
                "accept only the other hosts",
            )
        })?;
        baseline.accept(host, &inventory);
        let certain = inventory.matches.iter().filter(|found| found.only_if.is_none());
        high += certain.filter(|found| found.severity == Severity::High).count() as u32;
    }
    Ok(Accepted {
        text: baseline.to_text(),
        hosts,
        left_out,
        high,
    })
}

async fn current(client: &mut Client) -> Result<Baseline> {
    let request = GetDocumentRequest {
        kind: "ruleset".to_owned(),
        name: Baseline::NAME.to_owned(),
    };
    let versions = match client.call(Api::get_document, &request).await {
        Err(error) if error.kind == ErrorKind::NotFound => return Ok(Baseline::default()),
        found => found?.text,
    };
    Baseline::read(&download(client, versions.lines().last().unwrap_or_default()).await?)
        .map_err(bare_invalid)
}

pub(super) async fn download(client: &mut Client, sha256: &str) -> Result<Vec<u8>> {
    let mut content = Vec::new();
    let keep = |piece: &[u8]| {
        content.extend_from_slice(piece);
        match content.len() <= yara::TEXT_BYTES_MAX {
            true => Ok(()),
            false => Err(bare_invalid(format!(
                "the evidence {sha256} is too large for a baseline"
            ))),
        }
    };
    client.download(sha256, false, keep).await?;
    Ok(content)
}

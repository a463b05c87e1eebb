//! Makes the next baseline from the current one and a check that a person has read, and publishes it.

use std::collections::BTreeMap;

use catalogue::Json;
use catalogue::findings::{CHECK, Checked, Severity};
use checks::{Baseline, Inventory};
use client::view::Run;
use client::{Api, Client, ErrorKind, Result, request_id};
use playbook::YaraRules;
use proto::v1::{Document, GetDocumentRequest, PublishDocumentRequest, SubmitHeader};

use crate::{bare_invalid, invalid, results};

const KIND: &str = "ruleset";
/// How often a baseline is made again, because somebody else has published one meanwhile.
const TRIES_MAX: usize = 20;

/// A baseline that was published.
pub struct Accepted {
    pub version: u64,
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
    let (mut newest, mut tries) = (newest_document(client).await?, 1);
    loop {
        let mut baseline = match newest.text.lines().last() {
            Some(sha256) => Baseline::read(&download(client, sha256).await?).map_err(bare_invalid)?,
            None => Baseline::default(),
        };
        let high = replace_hosts(client, &mut baseline, &hosts, &inventories, newest.version + 1).await?;
        match publish(client, baseline.to_text(), newest.version).await {
            Ok(version) => {
                return Ok(Accepted {
                    version,
                    hosts,
                    left_out,
                    high,
                });
            }
            Err(error) if error.kind == ErrorKind::Refused && tries < TRIES_MAX => {
                let replaced = std::mem::replace(&mut newest, newest_document(client).await?);
                if newest.version == replaced.version {
                    return Err(error);
                }
                tries += 1;
            }
            Err(error) => return Err(error),
        }
    }
}

/// Returns how many findings of high severity the hosts have.
async fn replace_hosts(
    client: &mut Client,
    baseline: &mut Baseline,
    hosts: &[String],
    inventories: &BTreeMap<&String, String>,
    version: u64,
) -> Result<u32> {
    let mut high = 0;
    baseline.clear(hosts.iter().map(String::as_str));
    for host in hosts {
        let inventory = Inventory::read(&download(client, &inventories[host]).await?).map_err(|error| {
            invalid(
                format!("the inventory of {host} cannot be read: {error}"),
                "accept only the other hosts",
            )
        })?;
        if inventory.is_partial {
            return Err(invalid(
                format!("the run has checked only some containers of {host}"),
                format!("a baseline is of a whole host: run `cordon check {host}`, and accept that"),
            ));
        }
        baseline.accept(host, &inventory, version);
        let certain = inventory.matches.iter().filter(|found| found.only_if.is_none());
        high += certain.filter(|found| found.severity == Severity::High).count() as u32;
    }
    Ok(high)
}

/// Without a baseline, the document is empty and has the version 0.
async fn newest_document(client: &mut Client) -> Result<Document> {
    let request = GetDocumentRequest {
        kind: KIND.to_owned(),
        name: Baseline::NAME.to_owned(),
    };
    match client.call(Api::get_document, &request).await {
        Err(error) if error.kind == ErrorKind::NotFound => Ok(Document::default()),
        found => found,
    }
}

/// Returns the new version. The cluster refuses it unless `replaces` is still the newest.
async fn publish(client: &mut Client, text: String, replaces: u64) -> Result<u64> {
    let header = SubmitHeader {
        submission: YaraRules::SUBMISSION.to_owned(),
        file: format!("{}.json", Baseline::NAME),
        media: "text/plain".to_owned(),
        size_bytes: text.len() as u64,
        request_id: request_id(),
        keep_only: true,
        ..SubmitHeader::default()
    };
    let stored = client::evidence::submit(client, &header, &text.into_bytes().into()).await?;
    let request = PublishDocumentRequest {
        kind: KIND.to_owned(),
        name: Baseline::NAME.to_owned(),
        text: stored.sha256,
        request_id: request_id(),
        accepted_actions: Vec::new(),
        replaces_version: Some(replaces),
    };
    let reply = client.call(Api::publish_document, &request).await?;
    Ok(reply.document.unwrap_or_default().version)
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

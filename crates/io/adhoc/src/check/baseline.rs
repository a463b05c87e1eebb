//! Makes the next baseline from the current one and a check that a person has read, and publishes it.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use catalogue::Json;
use catalogue::findings::{CHECK, Checked, Match, Severity};
use checks::{Baseline, Inventory};
use client::view::Run;
use client::{Api, Client, ErrorKind, Result, request_id};
use playbook::YaraRules;
use proto::v1::{Document, GetDocumentRequest, ListIncidentsRequest, PublishDocumentRequest, SubmitHeader};

use crate::{bare_invalid, invalid, results};

const KIND: &str = "ruleset";
/// How often a baseline is made again, because somebody else has published one meanwhile.
const TRIES_MAX: usize = 20;
/// The most open incidents of one host that are named.
const INCIDENTS_MAX: u32 = 5;

/// What a person should know before a baseline is published.
#[derive(Default)]
pub struct Preview {
    /// The signs, the gravest first, and then the accounts and keys.
    pub additions: Vec<Addition>,
    /// The hosts of each open incident, by its id.
    pub open_incidents: BTreeMap<String, Vec<String>>,
}

/// A sign, an account or a key that the baseline of these hosts lacks.
pub struct Addition {
    pub found: Match,
    pub hosts: Vec<String>,
}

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

/// Accepts what a run saw on the chosen hosts, or on all its hosts. No host is asked again. Nothing is published
/// before `confirm` has agreed.
///
/// # Errors
/// None of these hosts has answered, `confirm` refused, or a call failed.
pub async fn accept<E: From<client::Error>>(
    client: &mut Client,
    run: &Run,
    chosen: Option<Vec<String>>,
    confirm: impl FnOnce(&Preview) -> std::result::Result<(), E>,
) -> std::result::Result<Accepted, E> {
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
        )
        .into());
    }
    let (mut newest, mut tries) = (newest_document(client).await?, 1);
    let mut confirm = Some(confirm);
    loop {
        let mut baseline = match newest.text.lines().last() {
            Some(sha256) => Baseline::read(&download(client, sha256).await?).map_err(bare_invalid)?,
            None => Baseline::default(),
        };
        let (high, additions) =
            replace_hosts(client, &mut baseline, &hosts, &inventories, newest.version + 1).await?;
        if let Some(confirm) = confirm.take() {
            let open_incidents = open_incidents(client, &hosts).await?;
            confirm(&Preview {
                additions,
                open_incidents,
            })?;
        }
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
                    return Err(error.into());
                }
                tries += 1;
            }
            Err(error) => return Err(error.into()),
        }
    }
}

/// Returns how many findings of high severity the hosts have, and what is new to the baseline.
async fn replace_hosts(
    client: &mut Client,
    baseline: &mut Baseline,
    hosts: &[String],
    inventories: &BTreeMap<&String, String>,
    version: u64,
) -> Result<(u32, Vec<Addition>)> {
    let (mut high, mut additions, before) = (0, BTreeMap::new(), baseline.clone());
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
        for found in before.lacking(host, &inventory) {
            let addition = additions.entry(found.digest.clone()).or_insert_with(|| Addition {
                found: found.clone(),
                hosts: Vec::new(),
            });
            // Several checks can hold for one thing.
            if addition.hosts.last() != Some(host) {
                addition.hosts.push(host.clone());
            }
            if rank(found) < rank(&addition.found) {
                addition.found = found.clone();
            }
        }
        baseline.accept(host, &inventory, version);
        let certain = inventory.matches.iter().filter(|found| found.only_if.is_none());
        high += certain.filter(|found| found.severity == Severity::High).count() as u32;
    }
    let mut additions = Vec::from_iter(additions.into_values());
    additions.sort_by_cached_key(|one| (rank(&one.found), one.hosts.len(), one.found.place.clone()));
    additions.dedup_by_key(|one| {
        (
            one.found.place.clone(),
            one.found.detail.clone(),
            one.hosts.clone(),
        )
    });
    Ok((high, additions))
}

/// The lowest is named first. The many accounts that every system has must not push a key off the list.
fn rank(found: &Match) -> (bool, Reverse<Severity>) {
    (
        found.only_if.is_some() && found.table != "ssh_keys",
        Reverse(found.severity),
    )
}

/// The hosts of each open incident, among these.
async fn open_incidents(client: &mut Client, hosts: &[String]) -> Result<BTreeMap<String, Vec<String>>> {
    let mut by_incident: BTreeMap<String, Vec<String>> = BTreeMap::new();
    let mut request = ListIncidentsRequest {
        limit: INCIDENTS_MAX,
        ..ListIncidentsRequest::default()
    };
    // Mostly no incident is open, and no host needs a call of its own.
    let all = client.call(Api::list_incidents, &request).await?;
    for host in hosts.iter().filter(|_| !all.incidents.is_empty()) {
        request.host.clone_from(host);
        for incident in client.call(Api::list_incidents, &request).await?.incidents {
            by_incident.entry(incident.id).or_default().push(host.clone());
        }
    }
    Ok(by_incident)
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

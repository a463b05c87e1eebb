//! The two runs that end an intrusion: one proposes items, and the other carries the chosen ones out.

use std::collections::BTreeSet;

use catalogue::contain::{HostFiles, Item, Proposal};
use client::{ErrorKind, Result};
use serde_json::json;

use crate::job::Job;
use crate::library::Library;
use crate::{invalid, refusal};

/// The library's playbooks.
pub const PROPOSE: &str = "contain-propose";
pub const CONTAIN: &str = "contain";
/// An older proposal says too little about the hosts as they are now.
pub const PROPOSAL_AGE_MS_MAX: u64 = 3_600_000;

/// The run that gives an incident a new proposal.
///
/// # Errors
/// The cluster is too old for it.
pub fn propose(library: Library, incident: &str) -> Result<Job> {
    require_level(library)?;
    let mut job = Job::library(library, PROPOSE)?;
    job.set_input("incident", incident.into());
    Ok(job)
}

/// # Errors
/// The cluster is too old to keep the attack of an incident.
pub fn require_level(library: Library) -> Result<()> {
    let hint = "upgrade all coordinators, so that the cluster has feature level 4";
    (library.is_current().then_some(()))
        .ok_or_else(|| refusal(ErrorKind::Refused, "this cluster cannot do that yet", hint))
}

/// The default items, with those to `include` and without those to `skip`.
///
/// # Errors
/// The proposal lacks one of these ids, or both lists have it.
pub fn choose<'a>(proposal: &'a Proposal, include: &[String], skip: &[String]) -> Result<Vec<&'a Item>> {
    if let Some(id) = include
        .iter()
        .chain(skip)
        .find(|id| proposal.items.iter().all(|item| item.id != **id))
    {
        return Err(invalid(
            format!("the plan has no item `{id}`"),
            "`--dry-run` lists the items with their ids",
        ));
    }
    if let Some(id) = include.iter().find(|id| skip.contains(id)) {
        return Err(invalid(
            format!("the item {id} is both included and skipped"),
            "name it only once",
        ));
    }
    let is_chosen =
        |item: &&Item| (item.is_default() || include.contains(&item.id)) && !skip.contains(&item.id);
    Ok(proposal.items.iter().filter(is_chosen).collect())
}

/// The run that carries out some items of the proposal that is stored as `sha256`. `watch` is a duration.
///
/// # Errors
/// The library lacks the playbook.
pub fn job(
    library: Library,
    incident: &str,
    sha256: &str,
    proposal: &Proposal,
    chosen: &[&Item],
    watch: &str,
) -> Result<Job> {
    let items = chosen.iter().enumerate().map(|(number, item)| {
        // Approvers read this beside the task's parameters.
        let why = format!(
            "{}. {} {}",
            item.text,
            item.why,
            item.breaks.as_deref().unwrap_or_default()
        );
        json!({
            "number": number, "id": item.id, "step": item.change.step().name(), "hosts": item.hosts,
            "parameters": item.change.parameters(), "why": why.trim_end(),
        })
    });
    let with_evidence = proposal
        .files
        .iter()
        .map(|files| &files.host)
        .chain(&proposal.hosts);
    let hosts = BTreeSet::from_iter(chosen.iter().flat_map(|item| &item.hosts).chain(with_evidence));
    let mut job = Job::library(library, CONTAIN)?;
    let mut files = proposal.files.clone();
    if library.knows_ways_back() {
        job.set_input("secret_files", json!(take_secret_files(&mut files)));
    }
    for (name, value) in [
        ("incident", json!(incident)),
        ("proposal", json!(sha256)),
        ("hosts", json!(hosts)),
        ("items", items.collect()),
        ("log_hosts", json!(proposal.hosts)),
        ("log_days", json!(proposal.log_days)),
        ("files", json!(files)),
        ("watch", json!(watch)),
    ] {
        job.set_input(name, value);
    }
    Ok(job)
}

/// Moves the files out of the list that a host may hand out only against signatures.
pub fn take_secret_files(files: &mut Vec<HostFiles>) -> Vec<HostFiles> {
    let secret = files.iter_mut().map(|own| HostFiles {
        host: own.host.clone(),
        paths: own
            .paths
            .extract_if(.., |path| approval::secrets::is_secret(path.as_bytes(), &[]))
            .collect(),
    });
    let secret = secret.filter(|own| !own.paths.is_empty()).collect();
    files.retain(|own| !own.paths.is_empty());
    secret
}

/// # Errors
/// The cluster is too old to keep the ways back, or to let a part of a plan go ahead.
pub fn require_ways_back(library: Library) -> Result<()> {
    let hint = "upgrade all coordinators, so that the cluster has feature level 5";
    (library.knows_ways_back().then_some(()))
        .ok_or_else(|| refusal(ErrorKind::Refused, "this cluster cannot do that yet", hint))
}

/// Leaves out of a plan the steps that have no item, so that it does not speak of what will not happen.
pub fn trim_plan(plan: &mut client::view::Plan, inputs: &serde_json::Map<String, serde_json::Value>) {
    let items = inputs
        .get("items")
        .and_then(|items| items.as_array())
        .into_iter()
        .flatten();
    let used = BTreeSet::from_iter(items.filter_map(|item| item["step"].as_str()));
    plan.steps.retain(|step| {
        matches!(step.impact.as_str(), "observe" | "collect") || used.contains(step.name.as_str())
    });
    // `look` and `examine` start playbooks that only observe.
    let is_shown =
        |name: &str| plan.steps.iter().any(|step| step.name == name) && !["look", "examine"].contains(&name);
    plan.warnings
        .retain(|warning| crate::sent_problems::step_of(warning).is_none_or(is_shown));
    plan.above_observe.retain(|action| {
        plan.steps
            .iter()
            .any(|step| step.impact != "observe" && action.contains(&step.action))
    });
}

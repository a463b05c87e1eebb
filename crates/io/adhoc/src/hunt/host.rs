//! The answer of one host to a hunt: its matches and its gaps.

use std::collections::{BTreeMap, BTreeSet};

use client::{Client, Result, view, words::named};
use serde_json::Value;

use crate::{invalid, output::read_list, results};

/// The answer of one host.
pub struct Host {
    pub id: String,
    /// The output of `scan.indicators`. Null if the host was not searched.
    pub output: Value,
    /// The things that were not searched, in words.
    pub gaps: Vec<String>,
    /// Why the evidence with all matches could not be read.
    pub list_error: Option<String>,
}

impl Host {
    /// The number of matches, with those that are not listed.
    pub fn found(&self) -> u64 {
        number(&self.output["found"])
    }

    /// The number of matches that were only counted.
    pub fn not_listed(&self) -> u64 {
        self.found()
            .saturating_sub(items(&self.output["matches"]).len() as u64)
    }

    /// `complete`, `partial` or `none`.
    pub fn coverage(&self) -> &'static str {
        match self.output["complete"].as_bool() {
            Some(true) => "complete",
            Some(false) => "partial",
            None => "none",
        }
    }
}

/// The step that searches.
///
/// # Errors
/// The run is not a hunt.
pub fn search_step(run: &view::Run) -> Result<&view::Step> {
    let mut steps = run.steps.iter().filter(|step| step.action == "scan.indicators");
    let (Some(step), None) = (steps.next(), steps.next()) else {
        let what = format!(
            "run {} is not a hunt: it must have one step `scan.indicators`",
            run.id
        );
        return Err(invalid(what, "`cordon run show` shows any run"));
    };
    Ok(step)
}

/// Every target of the run, also those without a task.
///
/// # Errors
/// The run is not a hunt, or a call failed.
pub async fn load_all(client: &mut Client, run: &view::Run) -> Result<Vec<Host>> {
    let tasks = results::tasks(client, &run.id, &search_step(run)?.name).await?;
    let tasks: BTreeMap<_, _> = tasks.iter().map(|task| (&task.agent_id, task)).collect();
    let ids: BTreeSet<_> = run.targets.iter().flat_map(|set| &set.agent_ids).collect();
    let mut hosts = Vec::new();
    for id in ids {
        hosts.push(load(client, run, id, tasks.get(id).copied()).await);
    }
    Ok(hosts)
}

/// One target, with all its matches.
pub async fn load(client: &mut Client, run: &view::Run, id: &str, task: Option<&view::Task>) -> Host {
    let mut output = task.map_or(Value::Null, |task| task.output.value());
    let (mut gaps, mut list_error) = (gaps(&output), None);
    if !output["matches"].is_array() {
        output = Value::Null;
        gaps.push(format!("everything: {}", failure(run, task)));
    } else if let Some(sha256) = output["whole_list"]["sha256"].as_str() {
        match read_list(client, sha256).await {
            Ok(matches) => output["matches"] = matches.into(),
            Err(error) => list_error = Some(error.message),
        }
    }
    Host {
        id: id.to_owned(),
        output,
        gaps,
        list_error,
    }
}

/// Whether the task may still answer.
pub fn is_open(task: &view::Task) -> bool {
    matches!(task.status.as_str(), "waiting" | "gated" | "assigned" | "running")
}

fn failure(run: &view::Run, task: Option<&view::Task>) -> String {
    match task {
        None => format!(
            "the run has no result of this host ({})",
            format!("{} {}", run.status, run.reason).trim()
        ),
        Some(task) if task.status == "expired" => "the host was offline".to_owned(),
        Some(task) if task.status == "cancelled" || (is_open(task) && run.status == "cancelling") => {
            "the hunt was cancelled".to_owned()
        }
        Some(task) if is_open(task) => "the host has not answered yet".to_owned(),
        Some(task) => match &task.error {
            Some(error) if error.code == "heartbeat" => "the host went offline during the search".to_owned(),
            Some(error) if !error.message.is_empty() => format!("{} ({})", error.message, error.code),
            _ => format!("the task ended as {}", task.status),
        },
    }
}

fn gaps(output: &Value) -> Vec<String> {
    let mut by_code: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for place in items(&output["skipped"]) {
        by_code
            .entry(text(&place["code"]))
            .or_default()
            .push(text(&place["path"]));
    }
    let mut gaps: Vec<_> = by_code
        .iter()
        .map(|(code, paths)| format!("{}: {}", named(paths), explain(code, paths)))
        .collect();
    let unnamed = number(&output["skipped_total"]).saturating_sub(items(&output["skipped"]).len() as u64);
    if unnamed > 0 {
        gaps.push(format!("{unnamed} further places"));
    }
    let kinds: Vec<_> = items(&output["kinds_not_searched"]).iter().map(text).collect();
    if !kinds.is_empty() {
        gaps.push(format!(
            "indicators of the kinds {}: no place for them was searched",
            kinds.join(", ")
        ));
    }
    if output["stopped"] == true {
        gaps.push(
            "the rest: a limit on matches or files ended the search; split the list or the folders"
                .to_owned(),
        );
    }
    gaps
}

fn explain<'a>(code: &'a str, paths: &[&str]) -> &'a str {
    match code {
        "outside_policy" => "outside the host's policy",
        "partly_outside_policy" => "partly outside the host's policy",
        "not_found" if paths.iter().any(|path| path.contains(['*', '?'])) => {
            "no such file or folder; patterns are not expanded, so name the folder"
        }
        "not_found" => "no such file or folder",
        "journal_compressed" => {
            "journald's compressed messages; save the output of `journalctl` and name it with --log"
        }
        "journal_damaged" => "a damaged file of journald, searched only in part",
        "limit" => "too many different indicators match; split the list",
        "ambiguous" => "several containers have this name; use the id",
        "no_files" => "no file was read there",
        "denied" => "the agent may not read it",
        "too_large" => "larger than --max-file-size",
        "other_mount" => "another mount; name it with --root or --log",
        "symlink" | "link_outside" | "not_regular" => {
            "a link or a special file; name its target with --root or --log"
        }
        "compressed" => "compressed, and not with gzip",
        "utf16" => "a log in UTF-16",
        other => other,
    }
}

/// The items of a list in an output. Anything else has none.
pub fn items(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

/// A text in an output. Anything else is empty.
pub fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

pub(super) fn number(value: &Value) -> u64 {
    value.as_u64().unwrap_or(0)
}

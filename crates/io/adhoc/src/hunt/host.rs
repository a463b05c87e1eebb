//! The answer of one host to a hunt: its matches and its gaps.

use std::collections::{BTreeMap, BTreeSet};

use catalogue::{
    Json,
    coverage::{self, Coverage},
    indicators::{Match, Scanned},
};
use client::{
    Client, Result,
    view::{self, RunStatus, TaskStatus},
    words::named,
};

use crate::{invalid, output::read_list, results};

/// The answer of one host.
pub struct Host {
    pub id: String,
    /// The output of `scan.indicators`. None if the host was not searched.
    pub output: Option<Scanned>,
    /// The things that were not searched, in words.
    pub gaps: Vec<String>,
    /// Why the evidence with all matches could not be read.
    pub list_error: Option<String>,
}

impl Host {
    /// The number of matches, with those that are not listed.
    pub fn found(&self) -> u64 {
        self.output.as_ref().map_or(0, |output| output.found)
    }

    /// The matches that are listed.
    pub fn matches(&self) -> &[Match] {
        self.output.as_ref().map_or(&[], |output| &output.matches)
    }

    /// The number of matches that were only counted.
    pub fn not_listed(&self) -> u64 {
        self.found().saturating_sub(self.matches().len() as u64)
    }

    /// Whether everything was searched.
    pub fn is_complete(&self) -> bool {
        self.gaps.is_empty()
    }
}

/// The step that searches.
///
/// # Errors
/// The run is not a hunt.
pub fn search_step(run: &view::Run) -> Result<&view::Step> {
    let mut steps = run
        .steps
        .iter()
        .filter(|step| step.action == catalogue::SCAN_INDICATORS.name);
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
    let answered = task.filter(|task| !task.output.text.is_empty());
    // The coverage names an output that cannot be read.
    let mut output = answered.and_then(|task| Scanned::from_json(&task.output.value()).ok());
    let gaps = match answered.and_then(|task| task.coverage.as_ref()) {
        Some(coverage) if output.is_some() || task.is_some_and(|task| task.error.is_none()) => {
            describe(coverage)
        }
        _ => vec![format!("everything: {}", failure(run, task))],
    };
    let mut list_error = None;
    if let Some(output) = &mut output
        && let Some(list) = &output.whole_list
    {
        match read_list(client, &list.sha256).await {
            Ok(matches) => output.matches = matches,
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

fn failure(run: &view::Run, task: Option<&view::Task>) -> String {
    match task {
        None => format!(
            "the run has no result of this host ({})",
            format!("{} {}", run.status, run.reason).trim()
        ),
        Some(task) if task.status == TaskStatus::Expired => "the host was offline".to_owned(),
        Some(task)
            if task.status == TaskStatus::Cancelled
                || (task.status.is_open() && run.status == RunStatus::Cancelling) =>
        {
            "the hunt was cancelled".to_owned()
        }
        Some(task) if task.status.is_open() => "the host has not answered yet".to_owned(),
        Some(task) => match &task.error {
            Some(error) if error.code == "heartbeat" => "the host went offline during the search".to_owned(),
            Some(error) if !error.message.is_empty() => format!("{} ({})", error.message, error.code),
            _ => format!("the task ended as {}", task.status),
        },
    }
}

fn describe(coverage: &Coverage) -> Vec<String> {
    let mut by_code: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    let (mut kinds, mut others) = (Vec::new(), Vec::new());
    for gap in coverage.gaps() {
        match gap.code.as_str() {
            // They were searched, and `Host::not_listed` counts them.
            coverage::NOT_LISTED => {}
            coverage::KIND_NOT_SEARCHED => kinds.push(gap.place.as_str()),
            code if !gap.place.is_empty() => by_code.entry(code).or_default().push(&gap.place),
            coverage::TRUNCATED => others.push(
                "the rest: a limit on matches or files ended the search; split the list or the folders",
            ),
            _ => others.push(&gap.why),
        }
    }
    let places = by_code
        .iter()
        .map(|(code, paths)| format!("{}: {}", named(paths), explain(code, paths)));
    let kinds = (!kinds.is_empty()).then(|| {
        format!(
            "indicators of the kinds {}: no place for them was searched",
            kinds.join(", ")
        )
    });
    places
        .chain(kinds)
        .chain(others.into_iter().map(str::to_owned))
        .collect()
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
        "compressed" => "compressed, and damaged or not with gzip, xz or zstd",
        "utf16" => "a log in UTF-16",
        other => other,
    }
}

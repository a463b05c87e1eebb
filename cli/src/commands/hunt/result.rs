//! The result of a hunt: the matches of each host, everything that was not searched, and the verdict.

use std::collections::{BTreeMap, BTreeSet};

use proto::v1;
use serde_json::{Value, json};

use crate::{
    client::Client,
    commands::{evidence, plan::named, run::tasks_of},
    error::{CliError, Result},
    exit_codes,
    output::{Output, clean, plural},
    shape,
};

/// The table has this many matches of a host. JSON has all.
const MATCHES_SHOWN_MAX: usize = 50;
const GAPS_SHOWN_MAX: usize = 50;

struct Host {
    id: String,
    /// The output of `scan.indicators`. Null if the host was not searched.
    output: Value,
    /// The things that were not searched, in words.
    gaps: Vec<String>,
}

pub(super) async fn show(out: Output, client: &mut Client, run: &v1::Run, lists: &[Value]) -> Result<u8> {
    let hosts = load(client, run).await?;
    let found = hosts.iter().filter(|host| host.found() > 0).count();
    let incomplete = hosts.iter().filter(|host| host.coverage() != "complete").count();
    let all = plural(hosts.len() as u32, "host");
    let (verdict, code, mut sentence) = if found > 0 {
        ("found", exit_codes::FOUND, format!("FOUND on {found} of {all}."))
    } else if incomplete > 0 || hosts.is_empty() || !run.left_out.is_empty() {
        (
            "incomplete",
            exit_codes::INCOMPLETE,
            "INCOMPLETE: no match in what was searched.".to_owned(),
        )
    } else {
        (
            "not_found",
            exit_codes::OK,
            format!("Not found in these places on {all}."),
        )
    };
    if incomplete > 0 {
        sentence += &format!(" Not searched completely: {incomplete} of {all}.");
    }
    let left_out: u64 = lists.iter().map(|list| number(&list["left_out_total"])).sum();
    if left_out > 0 {
        sentence += &format!(" Entries of the list that were left out: {left_out}.");
    }
    let mut lines = searched_lines(&hosts);
    lines.extend(gap_lines(&hosts));
    lines.extend(run.left_out.iter().map(|hosts| format!("Left out: {hosts}")));
    lines.push(sentence);
    let text = matches_table(out, &hosts) + &lines.iter().map(|line| clean(line) + "\n").collect::<String>();
    let hosts: Vec<Value> = hosts.into_iter().map(Host::into_json).collect();
    out.one(&text, &json!({"run_id": run.id, "verdict": verdict, "lists": lists, "hosts": hosts, "left_out": run.left_out}))?;
    Ok(code)
}

/// Every target of the run, also those without a task.
async fn load(client: &mut Client, run: &v1::Run) -> Result<Vec<Host>> {
    let mut steps = run.steps.iter().filter(|step| step.action == "scan.indicators");
    let (Some(step), None) = (steps.next(), steps.next()) else {
        return Err(CliError::invalid(format!(
            "run {} is not a hunt: it must have one step `scan.indicators`",
            run.id
        ))
        .with_hint("`cordon run show` shows any run"));
    };
    let tasks = tasks_of(client, &run.id, &step.name).await?;
    let tasks: BTreeMap<_, _> = tasks.iter().map(|task| (&task.agent_id, task)).collect();
    let ids: BTreeSet<_> = run.targets.iter().flat_map(|set| &set.agent_ids).collect();
    let mut hosts = Vec::new();
    for id in ids {
        let mut output = tasks
            .get(id)
            .map_or(Value::Null, |task| shape::parsed(&task.output_json));
        let mut gaps = gaps(&output);
        if !output["matches"].is_array() {
            output = Value::Null;
            gaps.push(format!("everything: {}", failure(run, tasks.get(id).copied())));
        } else if let Some(sha256) = output["whole_list"]["sha256"].as_str() {
            match all_matches(client, sha256).await {
                Ok(matches) => output["matches"] = matches,
                Err(error) => {
                    crate::commands::warn(&[format!("cannot read all matches of {id}: {}", error.what)])
                }
            }
        }
        hosts.push(Host {
            id: id.clone(),
            output,
            gaps,
        });
    }
    Ok(hosts)
}

async fn all_matches(client: &mut Client, sha256: &str) -> Result<Value> {
    let lines = evidence::read(client, sha256).await?;
    let matches: serde_json::Result<Value> = serde_json::Deserializer::from_slice(&lines)
        .into_iter::<Value>()
        .collect();
    matches.map_err(|error| CliError::invalid(format!("evidence {sha256} is not a list: {error}")))
}

fn failure(run: &v1::Run, task: Option<&v1::Task>) -> String {
    match task {
        None => format!(
            "the run has no result of this host ({})",
            format!("{} {}", run.status, run.reason).trim()
        ),
        Some(task) if task.status == "expired" => "the host was offline".to_owned(),
        Some(task) if task.error_message.is_empty() => format!("the task ended as {}", task.status),
        Some(task) => format!("{} ({})", task.error_message, task.error_code),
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
        .map(|(code, paths)| format!("{}: {}", named(paths), explain(code)))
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
        gaps.push("the rest: a limit on matches or files ended the search".to_owned());
    }
    gaps
}

fn explain(code: &str) -> &str {
    match code {
        "outside_policy" => "outside the host's policy",
        "partly_outside_policy" => "partly outside the host's policy",
        "not_found" => "no such folder",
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

fn matches_table(out: Output, hosts: &[Host]) -> String {
    let (mut rows, mut more) = (Vec::new(), String::new());
    for host in hosts {
        let shown = items(&host.output["matches"]).iter().take(MATCHES_SHOWN_MAX);
        if host.found() > shown.len() as u64 {
            more += &format!(
                "{} has {} matches; -o json lists them.\n",
                clean(&host.id),
                host.found()
            );
        }
        rows.extend(shown.map(|found| {
            let [kind, indicator, place] =
                ["kind", "indicator", "found_in"].map(|field| text(&found[field]).to_owned());
            vec![host.id.clone(), kind, indicator, place, location(found)]
        }));
    }
    match rows.is_empty() {
        true => more,
        false => out.table(&["host", "kind", "indicator", "in", "where"], &rows) + &more + "\n",
    }
}

fn location(found: &Value) -> String {
    let parts = [
        found["socket"].as_str().map(str::to_owned),
        found["path"]
            .as_str()
            .filter(|path| !path.is_empty())
            .map(str::to_owned),
        found["pid"].as_u64().map(|pid| format!("pid {pid}")),
        found["line"].as_u64().map(|line| format!("line {line}")),
        found["times"]
            .as_u64()
            .filter(|times| *times > 1)
            .map(|times| format!("{times} times")),
    ];
    parts.into_iter().flatten().collect::<Vec<_>>().join(", ")
}

fn searched_lines(hosts: &[Host]) -> Vec<String> {
    let counts = ["files", "processes", "sockets", "logs"].map(|place| {
        let counts = hosts.iter().map(|host| number(&host.output["searched"][place]));
        format!("{place} {}", counts.fold(0, u64::saturating_add))
    });
    let roots: BTreeSet<_> = hosts
        .iter()
        .flat_map(|host| items(&host.output["roots"]))
        .map(text)
        .collect();
    let mut lines = vec![format!("Searched: {}", counts.join(", "))];
    if !roots.is_empty() {
        lines.push(format!("Folders: {}", named(&Vec::from_iter(roots))));
    }
    lines
}

/// One line for all hosts with the same gap. Hosts that were not searched at all come first.
fn gap_lines(hosts: &[Host]) -> Vec<String> {
    let mut by_gap: BTreeMap<_, Vec<&str>> = BTreeMap::new();
    for host in hosts {
        for gap in &host.gaps {
            by_gap
                .entry((!host.output.is_null(), gap))
                .or_default()
                .push(&host.id);
        }
    }
    let shown = by_gap.iter().take(GAPS_SHOWN_MAX);
    let mut lines: Vec<_> = shown
        .map(|((_, gap), ids)| format!("Not searched on {}: {gap}", named(ids)))
        .collect();
    if by_gap.len() > GAPS_SHOWN_MAX {
        lines.push(format!(
            "and {} more; -o json lists them.",
            by_gap.len() - GAPS_SHOWN_MAX
        ));
    }
    lines
}

impl Host {
    fn found(&self) -> u64 {
        number(&self.output["found"])
    }

    fn coverage(&self) -> &'static str {
        match self.output["complete"].as_bool() {
            Some(true) => "complete",
            Some(false) => "partial",
            None => "none",
        }
    }

    fn into_json(self) -> Value {
        let mut host = json!({
            "agent_id": self.id, "coverage": self.coverage(), "found": self.found(), "not_searched": self.gaps,
            "searched": self.output["searched"],
        });
        for field in ["matches", "roots", "skipped", "kinds_not_searched"] {
            host[field] = items(&self.output[field]).into();
        }
        host
    }
}

fn items(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

fn number(value: &Value) -> u64 {
    value.as_u64().unwrap_or(0)
}

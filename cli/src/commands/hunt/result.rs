//! The end of a hunt: what was searched, what was not, and the verdict.

use std::collections::{BTreeMap, BTreeSet};

use client::view;
use serde_json::Value;

use super::host::{Host, items, number, text};
use crate::{
    commands::{lists::Summary, plan::named},
    error::Result,
    exit_codes,
    output::{Output, clean, plural},
};

const GAPS_SHOWN_MAX: usize = 50;

client::view! {
    struct Answer(run: &view::Run, verdict: &'static str, lists: &[Summary], unread: u64, accepted: bool, hosts: &[Host]) {
        run_id: String = run.id.clone(), status: String, verdict: &'static str = verdict,
        lists: Vec<Summary> = lists.to_vec(), unread: u64 = unread, unread_accepted: bool = accepted,
        hosts: Vec<HostAnswer> = view::list(hosts), left_out: Vec<String>,
    }

    /// The values are passed on as the host reported them.
    struct HostAnswer(host: &Host) {
        agent_id: String = host.id.clone(), coverage: &'static str = host.coverage(), found: u64 = host.found(),
        not_searched: Vec<String> = host.gaps.clone(),
        searched: Value = host.output["searched"].clone(),
        matches_not_listed: u64 = host.not_listed(), list_error: Option<String>,
        matches: Vec<Value> = items(&host.output["matches"]).to_vec(),
        roots: Vec<Value> = items(&host.output["roots"]).to_vec(),
        skipped: Vec<Value> = items(&host.output["skipped"]).to_vec(),
        kinds_not_searched: Vec<Value> = items(&host.output["kinds_not_searched"]).to_vec(),
    }
}

pub(super) fn show(
    out: Output,
    run: &view::Run,
    hosts: Vec<Host>,
    lists: &[Summary],
    accept_unread: bool,
) -> Result<u8> {
    let inputs = run.inputs.value();
    let unread = number(&inputs["indicators_unread"]);
    let is_accepted = accept_unread || inputs["accept_unread"] == true;
    let found = hosts.iter().filter(|host| host.found() > 0).count();
    let incomplete = hosts.iter().filter(|host| host.coverage() != "complete").count();
    let all = plural(hosts.len() as u32, "host");
    let (verdict, code, sentence) = if found > 0 {
        ("found", exit_codes::FOUND, format!("FOUND on {found} of {all}."))
    } else if incomplete > 0 || hosts.is_empty() || !run.left_out.is_empty() || (unread > 0 && !is_accepted) {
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
    let mut lines = searched_lines(&hosts);
    lines.extend(gap_lines(&hosts));
    lines.extend(run.left_out.iter().map(|hosts| format!("Left out: {hosts}")));
    if incomplete > 0 {
        lines.push(format!("Not searched completely: {incomplete} of {all}."));
    }
    if unread > 0 {
        lines.push(format!(
            "Not searched for: {} of the list that could not be read.",
            plural(unread as u32, "value")
        ));
        if !is_accepted {
            lines.push(
                "  Correct the list, name its columns with --column, or give --accept-unread.".to_owned(),
            );
        }
    }
    lines.push(sentence);
    let text = lines.iter().map(|line| clean(line) + "\n").collect::<String>();
    let answer = Answer::new(run, verdict, lists, unread, is_accepted, &hosts);
    out.one(&text, &answer)?;
    Ok(code)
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

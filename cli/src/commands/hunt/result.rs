//! The end of a hunt: what was searched, what was not, and the verdict.

use std::collections::{BTreeMap, BTreeSet};

use proto::v1;
use serde_json::{Value, json};

use super::host::{Host, items, number, text};
use crate::{
    commands::plan::named,
    error::Result,
    exit_codes,
    output::{Output, clean, plural},
    shape,
};

const GAPS_SHOWN_MAX: usize = 50;

pub(super) fn show(
    out: Output,
    run: &v1::Run,
    hosts: Vec<Host>,
    lists: &[Value],
    accept_unread: bool,
) -> Result<u8> {
    let inputs = shape::parsed(&run.inputs_json);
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
    let hosts: Vec<Value> = hosts.into_iter().map(Host::into_json).collect();
    let answer = json!({
        "run_id": run.id, "status": run.status, "verdict": verdict, "lists": lists, "unread": unread,
        "unread_accepted": is_accepted, "hosts": hosts, "left_out": run.left_out,
    });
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

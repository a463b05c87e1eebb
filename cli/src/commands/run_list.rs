//! `run list`.

use client::{Api, Client, view};
use proto::v1::ListRunsRequest;

use super::run::rollback_text;
use crate::{
    args::ListRuns,
    error::Result,
    exit_codes,
    output::{Format, Output, column, moment, print_stderr},
};

/// Runs per page.
const PAGE: u32 = 200;
/// The most hosts by which a coordinator filters in one request.
const HOSTS_PER_REQUEST: usize = 100;

pub async fn list(out: Output, client: &mut Client, args: ListRuns) -> Result<u8> {
    super::check_span(args.since, args.until)?;
    let hosts = super::hosts::filter(client, &args.chosen)
        .await?
        .unwrap_or_default();
    let mut request = ListRunsRequest {
        active_only: args.active,
        with_internal: args.internal || args.active,
        statuses: args.statuses,
        playbook: args.playbook.unwrap_or_default(),
        since_ms: args.since.unwrap_or(0),
        until_ms: args.until.unwrap_or(0),
        ..ListRunsRequest::default()
    };
    let (mut runs, mut is_more) = (Vec::new(), false);
    let no_filter = hosts.is_empty().then_some(&[][..]);
    for part in hosts.chunks(HOSTS_PER_REQUEST).chain(no_filter) {
        (request.hosts, request.before_id) = (part.to_vec(), String::new());
        let mut missing = args.limit;
        while missing > 0 {
            request.limit = PAGE.min(missing);
            let page = client.call(Api::list_runs, &request).await?;
            missing = missing.saturating_sub(page.runs.len() as u32);
            // A coordinator of 0.4.0 ignores the playbook.
            let is_wanted =
                |run: &&proto::v1::Run| request.playbook.is_empty() || run.playbook == request.playbook;
            runs.extend(page.runs.iter().filter(is_wanted).map(view::Run::new));
            request.before_id = page.next_before_id;
            if request.before_id.is_empty() {
                break;
            }
        }
        is_more |= !request.before_id.is_empty();
    }
    if hosts.len() > HOSTS_PER_REQUEST {
        runs.sort_by(|one, other| (other.created_at_ms, &other.id).cmp(&(one.created_at_ms, &one.id)));
        runs.dedup_by(|one, other| one.id == other.id);
        is_more |= runs.len() > args.limit as usize;
        runs.truncate(args.limit as usize);
    }
    let columns = [
        column::id("id"),
        column::text("playbook"),
        column::status("status"),
        column::text("by"),
        column::time("started"),
        column::time("ended").extra(),
        column::id("begun by").extra(),
        column::text("reason"),
    ];
    out.list(&runs, columns, row)?;
    if out.format == Format::Table && is_more {
        print_stderr("There are older runs: raise --limit to see them.");
    }
    Ok(exit_codes::OK)
}

fn row(run: &view::Run) -> [String; 8] {
    [
        run.id.clone(),
        format!("{} v{}", run.playbook, run.version),
        format!("{}{}{}", run.status, in_doubt(run), rollback_text(run)),
        run.requester.clone(),
        moment(run.created_at_ms),
        moment(run.ended_at_ms),
        run.parent
            .as_ref()
            .map(|parent| parent.run_id.clone())
            .or_else(|| Some(format!("trigger {}", run.trigger.as_ref()?.id)))
            .unwrap_or_default(),
        match run.waits.first() {
            Some(approval) if run.reason.is_empty() => format!("waits for approval {}", approval.id),
            _ => run.reason.clone(),
        },
    ]
}

/// The number of unsettled `unknown` tasks of an ended run, as a suffix of its status.
fn in_doubt(run: &view::Run) -> String {
    let over = run.ended_at_ms > 0 && run.rollback == view::RollbackStatus::NotAsked;
    let tasks = run.steps.iter().map(|step| &step.tasks);
    match tasks.map(|tasks| tasks.unknown).sum::<u32>() {
        unknown if over && unknown > 0 => format!(", {unknown} unknown"),
        _ => String::new(),
    }
}

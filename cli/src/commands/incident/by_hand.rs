//! `incident open|attach`, and the incident of the commands that start runs.

use std::path::PathBuf;

use client::{Api, Client, request_id, view};
use proto::{limits::SUBMISSION_BYTES_MAX, v1};
use report::Overview;

use super::{get, warn};
use crate::{
    args::{AttachRuns, InIncident, OpenIncident},
    commands::{ids, submission},
    error::{CliError, Result},
    exit_codes,
    output::{Output, clean, column, moment, plural, print_stderr},
};

pub(super) async fn open(out: Output, client: &mut Client, args: OpenIncident) -> Result<()> {
    if let Some(alert) = args.alert {
        return attach_alert(out, client, String::new(), Vec::new(), alert).await;
    }
    let request = v1::OpenIncidentRequest {
        title: args.title.unwrap_or_default().trim().to_owned(),
        category: args.category.trim().to_ascii_lowercase().replace(['-', ' '], "_"),
        description: args.description,
        severity: args.severity.map(|severity| severity.to_ascii_lowercase()),
        priority: args.priority.map(|priority| priority.to_ascii_uppercase()),
        owner: args.owner.map(|owner| owner.trim().to_owned()),
        hosts: crate::commands::hosts::filter(client, &args.chosen)
            .await?
            .unwrap_or_default(),
        request_id: request_id(),
    };
    let reply = client.call(Api::open_incident, &request).await?;
    warn(&reply.warnings);
    let incident = view::Incident::new(&reply.incident.unwrap_or_default());
    let id = clean(&incident.id);
    let mut text = format!("Opened {id}. To start your next runs in it:\n  export CORDON_INCIDENT={id}\n");
    // The incident exists. An error here would make the person open a second one.
    match get(client, incident.id.clone()).await {
        Ok((overview, _)) => text += &offer(out, &overview),
        Err(error) => warn(&[format!("cannot list the runs on its hosts: {}", error.what)]),
    }
    out.one(&text, &incident)
}

pub(super) async fn attach(out: Output, client: &mut Client, args: AttachRuns) -> Result<()> {
    let mut run_ids = args.runs;
    let mut id = match (run_ids.first(), args.incident.id()) {
        (Some(first), _) if is_id(first) => run_ids.remove(0),
        (_, Some(id)) => id.to_owned(),
        (_, None) => only_open(client).await?,
    };
    if let Some(alert) = args.alert {
        return attach_alert(out, client, id, run_ids, alert).await;
    }
    if !args.file.is_empty() {
        if !run_ids.is_empty() {
            return Err(CliError::new(exit_codes::USAGE, "both runs and files are named")
                .with_hint("attach them with two commands, and give each file a `--file` of its own"));
        }
        ids::incident(client, &mut id).await?;
        return attach_files(out, client, id, &args.file).await;
    }
    if run_ids.is_empty() && !args.offered {
        return Err(CliError::new(exit_codes::USAGE, "no run is named")
            .with_hint(format!("name runs after {id}, or add --offered")));
    }
    ids::incident(client, &mut id).await?;
    let (before, _) = get(client, id).await?;
    if args.offered {
        run_ids.extend(before.offered.iter().map(|run| run.id.to_string()));
    }
    let request = v1::AttachRunsRequest {
        id: before.id,
        alert_id: String::new(),
        run_ids,
        request_id: request_id(),
    };
    let reply = client.call(Api::attach_runs, &request).await?;
    let incident = view::Incident::new(&reply.incident.unwrap_or_default());
    if args.offered && before.offered_total > before.offered.len() {
        print_stderr("There are older runs on its hosts: repeat the command to attach them.");
    }
    let text = format!(
        "{} has {} now.\n",
        clean(&incident.id),
        plural(incident.runs, "run")
    );
    out.one(&text, &incident)
}

/// Without an `id`, the alert opens an incident.
async fn attach_alert(
    out: Output,
    client: &mut Client,
    id: String,
    run_ids: Vec<String>,
    alert_id: String,
) -> Result<()> {
    let request = v1::AttachRunsRequest {
        id,
        run_ids,
        request_id: request_id(),
        alert_id,
    };
    super::print_change(
        out,
        client.call(Api::attach_runs, &request).await?,
        "has the alert",
    )
}

/// Whether a word names an incident and not a run. A short number could also begin a run's id, but other commands take
/// it for an incident.
pub(in crate::commands) fn is_id(word: &str) -> bool {
    let is_number = !word.starts_with('0') && matches!(word.parse::<u32>(), Ok(..100_000));
    is_number || word.to_ascii_uppercase().starts_with("INC-")
}

/// The id of the incident that a new run starts in; empty: none. A wrong one is refused before anybody confirms a plan.
pub(in crate::commands) async fn for_run(client: &mut Client, named: &InIncident) -> Result<String> {
    let Some(mut id) = named.id().map(str::to_owned) else {
        return Ok(String::new());
    };
    ids::incident(client, &mut id).await?;
    let (incident, _) = get(client, id).await.map_err(|error| match error.exit_code {
        exit_codes::CONNECTION => error,
        _ => error.with_hint("check --incident and CORDON_INCIDENT; `--incident ''` starts the run in none"),
    })?;
    if incident.closed_at_ms.is_some() {
        warn(&[format!(
            "{} is closed, and the run will still belong to it",
            incident.id
        )]);
    }
    Ok(incident.id)
}

/// The other runs on an incident's hosts, and how to attach them. Empty if there are none.
pub(super) fn offer(out: Output, incident: &Overview) -> String {
    if incident.offered.is_empty() {
        return String::new();
    }
    let table = out.rows(
        &incident.offered,
        [
            column::id("run"),
            column::text("playbook"),
            column::text("by"),
            column::time("started"),
            column::text("hosts"),
        ],
        |run| {
            [
                run.id.to_string(),
                run.playbook.clone(),
                run.requester.clone(),
                moment(run.started_at_ms),
                Vec::from_iter(run.hosts.iter().map(|host| host.as_str())).join(","),
            ]
        },
    );
    let (id, runs) = (
        clean(&incident.id),
        plural(incident.offered_total as u32, "other run"),
    );
    format!("\n{runs} touched its hosts:\n{table}To add them: cordon incident attach {id} --offered\n")
}

async fn only_open(client: &mut Client) -> Result<String> {
    let request = v1::ListIncidentsRequest {
        limit: 2,
        ..Default::default()
    };
    let what = match client
        .call(Api::list_incidents, &request)
        .await?
        .incidents
        .as_slice()
    {
        [only] => return Ok(only.id.clone()),
        [] => "no incident is open",
        _ => "several incidents are open",
    };
    Err(CliError::new(exit_codes::USAGE, what).with_hint(
        "name one, as in `cordon incident attach INC-7 RUN`, or open one with `cordon incident open`",
    ))
}

async fn attach_files(out: Output, client: &mut Client, id: String, paths: &[PathBuf]) -> Result<()> {
    // Nothing is stored unless the incident exists and all files can be read.
    let id = get(client, id).await?.0.id;
    let read = |path: &PathBuf| submission::read(path, SUBMISSION_BYTES_MAX, "submitted file");
    let contents = paths.iter().map(read).collect::<Result<Vec<_>>>()?;
    let mut reply = v1::ChangeIncidentReply::default();
    for (path, content) in paths.iter().zip(contents) {
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        reply = client::evidence::attach_file(client, &id, &name, &content.into()).await?;
    }
    super::print_change(
        out,
        reply,
        &format!("has {} more", plural(paths.len() as u32, "file")),
    )
}

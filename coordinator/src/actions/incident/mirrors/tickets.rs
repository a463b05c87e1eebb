//! Sends an incident's timeline to a ticket, entry by entry.

use std::time::Duration;

use connect::{CallError, codes};
use engine::command::incidents::{IncidentId, Ticket};
use engine::command::mirrors::{MirrorKind, MirrorStatus, Shown};
use engine::state::incidents::{Mirror, TimelineEntry};
use serde_json::json;
use tokio::time::timeout;

use super::{SEARCH_LAG, Sent, Update, containment_news, containment_note};
use crate::actions::incident::pages;
use crate::actions::{Context, Task, links};

/// How long a step waits for the ticket. The work goes on without it.
const TICKET_WAIT_MAX: Duration = Duration::from_secs(5);
/// One comment. Jira takes 32,767 characters.
const COMMENT_BYTES: usize = 24_000;

/// The fields about the ticket in an action's output.
#[derive(Default)]
pub(in crate::actions::incident) struct TicketStatus {
    pub ticket: Option<String>,
    pub url: Option<String>,
    pub ticket_error: Option<String>,
}

/// Updates the ticket that a task names, or else its incident's first one, and waits a short time for the result.
pub(in crate::actions::incident) async fn update_for(
    context: &Context,
    id: IncidentId,
    task: &Task<'_>,
) -> TicketStatus {
    let is_named = |mirror: &&Mirror| {
        mirror.kind == MirrorKind::Ticket && task.parameters["connection"] == mirror.connection
    };
    let read = || {
        context.control.local(|state| {
            let incident = state.incidents().get(id)?;
            let mirror = incident
                .mirrors()
                .find(is_named)
                .or(incident.first_ticket.as_ref())?;
            Some((mirror.clone(), incident.timeline.len()))
        })
    };
    let Some((before, entries)) = read() else {
        return TicketStatus::default();
    };
    // The ticket mirrors the whole incident for the cluster, whoever changed it last.
    let (background, key) = (context.denying(Default::default()), (id, before.target()));
    let updating = tokio::spawn(async move { Box::pin(super::update(&background, &key)).await });
    let wait = TICKET_WAIT_MAX.min(Duration::from_millis(task.assignment.attempt_timeout_ms / 2));
    // The state says how far it got.
    let _in_time = timeout(wait, updating).await;
    let mirror = read().map_or(before, |(mirror, _)| mirror);
    let is_behind = mirror.copy.as_ref().is_none_or(|ticket| ticket.entries < entries);
    let why = mirror
        .error
        .unwrap_or_else(|| format!("{} has not answered yet", mirror.connection));
    let (ticket, url) = mirror.copy.map(|ticket| (ticket.id, ticket.url)).unzip();
    TicketStatus {
        ticket,
        url: url.flatten(),
        ticket_error: is_behind.then_some(why),
    }
}

pub(super) async fn send(update: &Update<'_>) -> Result<Sent, CallError> {
    let Update {
        state,
        incident,
        mirror,
        ..
    } = update;
    let Some(ticket) = mirror.copy.clone() else {
        return Ok(Sent {
            copy: Some(create(update).await?),
            shown: mirror.shown,
        });
    };
    if let Some((entry, later)) = incident
        .timeline
        .get(ticket.entries..)
        .and_then(<[_]>::split_first)
    {
        let is_echo = |entry: &TimelineEntry| entry.facts().origin.as_ref() == Some(&mirror.connection);
        let (entries, mut shown) = (ticket.entries + 1, mirror.shown);
        if !is_echo(entry) {
            // The entry's number is in the key, so a repeated call has the same key and text.
            let key = format!("{}-{entries}", update.key);
            let note = format!(
                "{}: {}",
                entry.by,
                values::first_bytes(&entry.text, COMMENT_BYTES)
            );
            shown.status = comment(update, &ticket, &note, &key, later.iter().all(is_echo)).await?;
        }
        return Ok(Sent {
            copy: Some(Ticket { entries, ..ticket }),
            shown,
        });
    }
    let is_contained = containment_news(state, incident, mirror).unwrap_or(mirror.shown.is_contained);
    let status = comment(
        update,
        &ticket,
        containment_note(is_contained),
        &update.change_key(),
        true,
    )
    .await?;
    Ok(Sent {
        copy: Some(ticket),
        shown: Shown {
            status,
            is_contained,
            ..mirror.shown
        },
    })
}

/// The integration searches for the key first, so a repeated call finds its own ticket.
async fn create(update: &Update<'_>) -> Result<Ticket, CallError> {
    let Update {
        state, incident, key, ..
    } = update;
    let description = match links::incident(state, incident.id) {
        // An incident that alerts have opened has no text of its own.
        _ if incident.description.is_empty() && incident.alerts.is_some() => pages::summary(state, incident),
        // Ticket systems cut long descriptions, so the link comes first.
        Some(link) => format!("{link}\n\n{}", incident.description),
        None => incident.description.clone(),
    };
    let parameters = json!({
        "incident": incident.id.to_string(), "dedupe_key": key, "title": incident.title,
        "category": incident.category, "severity": incident.severity, "priority": incident.priority,
        "description": description, "observables": incident.observables,
    });
    let created = update.call(catalogue::INCIDENT_OPEN.name, parameters, key).await;
    let output = created.map_err(|mut error| {
        if [codes::ANSWER_LOST, codes::UNREACHABLE].contains(&error.code.as_str()) {
            error.retry_after = error.retry_after.max(Some(SEARCH_LAG));
        }
        error
    })?;
    update.copy_in(output, 1)
}

/// Returns the ticket's status afterwards. A closed ticket may take no more comments, so only the last one closes it.
async fn comment(
    update: &Update<'_>,
    ticket: &Ticket,
    note: &str,
    key: &str,
    is_last: bool,
) -> Result<MirrorStatus, CallError> {
    let (incident, before) = (update.incident, update.mirror.shown.status);
    let closure = incident.closure.as_ref().filter(|_| is_last);
    let reopens = incident.closure.is_none() && before == MirrorStatus::Closed;
    let parameters = json!({
        "incident": ticket.id, "note": note, "severity": incident.severity,
        "status": if closure.is_some() { "closed" } else { "open" },
        "verdict": closure.map(|closure| closure.verdict), "reopens": reopens.then_some(true),
    });
    match update
        .call(catalogue::INCIDENT_UPDATE.name, parameters, key)
        .await
    {
        // A ticket that was deleted would otherwise be tried for ever, and keep its incident out of the archive.
        Err(error) if error.code == codes::NOT_FOUND && incident.closure.is_some() => {
            tracing::warn!(incident = %incident.id, ticket = ticket.id, "the ticket of a closed incident no longer exists");
        }
        result => drop(result?),
    }
    Ok(match closure {
        Some(_) => MirrorStatus::Closed,
        None if reopens => MirrorStatus::Open,
        None => before,
    })
}

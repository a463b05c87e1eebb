//! `incident.open`, `incident.update` and `incident.report`. The state machine recognises a repeated call.

pub(crate) mod mirrors;
pub(crate) mod pages;
pub(crate) mod records;
pub(super) mod reports;

use catalogue::incident::{self, Opened, Status, Updated};
use connect::{CallError, codes};
use engine::command::incidents::{IncidentChange, IncidentCommand, OpenIncident};
use engine::{Command, Refusal, State};
use expr::canonical::canonical_json;

use super::{Context, Task};
use mirrors::TicketStatus;

pub(super) async fn open(context: &Context, task: &Task<'_>) -> Result<Opened, CallError> {
    let opening: incident::Open = task.parse()?;
    let mut details = details_of(task)?;
    let key = task.assignment.key.task;
    let event = context
        .control
        .local(|state| state.run(&key.run).map(|run| run.event.clone()));
    let finding = opening
        .finding
        .filter(|finding| event.as_deref() != Some(finding));
    let open = OpenIncident {
        task: key,
        title: details.title.take().unwrap_or_default(),
        category: opening.category,
        key: opening.dedupe_key.unwrap_or_else(|| key.run.to_string()),
        description: opening.description,
        finding: finding.map(|finding| canonical_json(&finding).into()),
        details,
    };
    super::triage::wait_for_run(context, key.run).await;
    submit(context, IncidentCommand::Open(open.clone())).await?;
    let opened = |state: &State| {
        state
            .incidents()
            .opened_by(&open)
            .map(|(incident, joined)| (incident.id, joined))
    };
    let (id, joined) = query(context, opened).await?.ok_or_else(|| {
        CallError::failed(codes::NOT_FOUND, "the incident was closed and dropped meanwhile")
    })?;
    let TicketStatus {
        ticket,
        url,
        ticket_error,
    } = mirrors::update_for(context, id, task).await;
    Ok(Opened {
        id: id.to_string(),
        joined,
        ticket,
        url,
        ticket_error,
    })
}

pub(super) async fn update(context: &Context, task: &Task<'_>) -> Result<Updated, CallError> {
    let incident::Update {
        incident,
        note,
        done,
        verdict,
    } = task.parse()?;
    let id = incident.parse().map_err(refused)?;
    let change = IncidentChange {
        note,
        done,
        verdict,
        ..details_of(task)?
    };
    submit(
        context,
        IncidentCommand::Update(id, task.assignment.key.task, change),
    )
    .await?;
    let status = query(context, |state| {
        state
            .incident_for(None, id)
            .map(|incident| match incident.closure {
                Some(_) => Status::Closed,
                None => Status::Open,
            })
    });
    let status = status.await?.map_err(refused)?;
    let TicketStatus {
        ticket,
        url,
        ticket_error,
    } = mirrors::update_for(context, id, task).await;
    Ok(Updated {
        id: id.to_string(),
        status,
        ticket,
        url,
        ticket_error,
    })
}

fn details_of(task: &Task<'_>) -> Result<IncidentChange, CallError> {
    let details: incident::Details<_, _, _> = task.parse()?;
    Ok(IncidentChange {
        title: details.title,
        severity: details.severity,
        priority: details.priority,
        owner: details.owner,
        observables: details.observables,
        evidence: details.evidence,
        tasks: details.tasks,
        connection: details.connection,
        ..IncidentChange::default()
    })
}

async fn submit(context: &Context, command: IncidentCommand) -> Result<(), CallError> {
    context.submit(Command::Incident(Box::new(command))).await?;
    Ok(())
}

async fn query<R>(context: &Context, read: impl FnOnce(&State) -> R) -> Result<R, CallError> {
    let result = context.control.query(read).await;
    result.map_err(|error| CallError::failed(codes::UNAVAILABLE, error.to_string()))
}

fn refused(refusal: Refusal) -> CallError {
    let code = match refusal {
        Refusal::NotFound { .. } => codes::NOT_FOUND,
        Refusal::Denied(_) => codes::DENIED,
        _ => codes::PARAMETERS,
    };
    CallError::failed(code, refusal.to_string())
}

fn unavailable(why: impl ToString) -> CallError {
    CallError::failed(codes::UNAVAILABLE, why.to_string())
}

//! `run cancel|rollback|pause|resume|retry|settle|judge`.

use client::view::RunStatus;
use client::{Api, Client, request_id};
use proto::v1::{
    CancelRunRequest, ContinuedRun, JudgeRunRequest, PauseRunRequest, ResumeRunRequest, RetryRunRequest,
    SettleTaskRequest,
};

use super::{rollback, run};
use crate::{
    args::{RunCommand, Settled},
    error::Result,
    exit_codes,
    output::{Output, clean},
};

client::view! {
    struct NewStatus(id: String, status: String) { id: String = id, status: String = status }

    struct Judged(id: String, verdict: String) { id: String = id, verdict: String = verdict }
}

pub async fn send_command(out: Output, client: &mut Client, command: RunCommand) -> Result<u8> {
    let request_id = request_id();
    let (id, status) = match command {
        RunCommand::Rollback {
            id,
            reason,
            confirm,
            watch,
        } => return rollback::rollback(out, client, id, reason, confirm, watch).await,
        RunCommand::Cancel {
            id,
            reason,
            rollback: true,
            confirm,
        } => return rollback::cancel(out, client, id, reason, confirm).await,
        RunCommand::Cancel { id, reason, .. } => {
            let request = CancelRunRequest {
                run_id: id.clone(),
                reason,
                request_id,
                rollback: false,
                shown: Vec::new(),
            };
            (id, client.call(Api::cancel_run, &request).await?.status)
        }
        RunCommand::Pause { id, reason } => {
            let request = PauseRunRequest {
                run_id: id.clone(),
                reason,
                request_id,
            };
            (id, client.call(Api::pause_run, &request).await?.status)
        }
        RunCommand::Resume { id } => {
            let request = ResumeRunRequest {
                run_id: id.clone(),
                request_id,
            };
            (id, client.call(Api::resume_run, &request).await?.status)
        }
        RunCommand::Retry {
            id,
            unknown,
            with: Some(playbook),
            confirm,
            ..
        } => {
            let failed = ContinuedRun { run_id: id, unknown };
            return Box::pin(run::continue_run(out, client, &playbook, failed, confirm)).await;
        }
        RunCommand::Judge { id, verdict, reason } => return judge(out, client, id, &verdict, reason).await,
        RunCommand::Retry {
            id, step, unknown, ..
        } => {
            let request = RetryRunRequest {
                run_id: id.clone(),
                step,
                unknown,
                request_id,
            };
            (id, client.call(Api::retry_run, &request).await?.status)
        }
        RunCommand::Settle {
            id,
            task,
            outcome,
            reason,
        } => return settle(out, client, id, task, outcome, reason).await,
    };
    out.one(&status_text(&id, &status), &NewStatus::new(id, status))?;
    Ok(exit_codes::OK)
}

/// The answer to an accepted command. The work that it has started can still fail.
pub(super) fn status_text(id: &str, status: &str) -> String {
    let (id, status) = (clean(id), clean(status));
    match matches!(
        RunStatus::of(&status),
        RunStatus::Running | RunStatus::Cancelling | RunStatus::RollingBack
    ) {
        true => {
            format!("Run {id} is {status}.\nIt is NOT DONE YET. To see how it ends: cordon run watch {id}\n")
        }
        false => format!("Run {id} is {status}.\n"),
    }
}

/// Settles a task. The output names the task's subject as well as its number, so that a mistake is obvious.
async fn settle(
    out: Output,
    client: &mut Client,
    id: String,
    (step, item): (String, u32),
    outcome: Settled,
    reason: String,
) -> Result<u8> {
    let task = run::task(client, &id, &step, item).await?;
    let request = SettleTaskRequest {
        run_id: id.clone(),
        step: step.clone(),
        item,
        outcome: outcome.as_str().to_owned(),
        reason,
        request_id: request_id(),
    };
    let status = client.call(Api::settle_task, &request).await?.status;
    let about = task.map_or(String::new(), |task| match (task.item_text(), task.agent_id) {
        (item, agent) if item.is_empty() && agent.is_empty() => String::new(),
        (item, agent) if item.is_empty() || agent.is_empty() => format!(" ({item}{agent})"),
        (item, agent) => format!(" ({item} on {agent})"),
    });
    let next = match RunStatus::of(&status) {
        RunStatus::Failed => format!(" `cordon run retry {id}` goes on from there."),
        _ => String::new(),
    };
    let text = format!(
        "Task {step}/{item}{about} is settled as {}. Run {id} is {status}.{next}",
        outcome.as_str()
    );
    out.one(&format!("{}\n", clean(&text)), &NewStatus::new(id, status))?;
    Ok(exit_codes::OK)
}

async fn judge(out: Output, client: &mut Client, id: String, verdict: &str, reason: String) -> Result<u8> {
    let request = JudgeRunRequest {
        run_id: id,
        verdict: verdict.to_lowercase().replace('-', "_"),
        reason,
        request_id: request_id(),
    };
    client
        .call_current(client::CALL_TIMEOUT, Api::judge_run, &request)
        .await?;
    let mut text = format!(
        "Run {} is judged as {}.\n",
        clean(&request.run_id),
        request.verdict
    );
    if request.verdict == "true_positive" {
        text += "Nobody has responded to this attack. To begin: cordon incident open --help\n";
    }
    out.one(&text, &Judged::new(request.run_id, request.verdict))?;
    Ok(exit_codes::OK)
}

//! In a team of one, the confirmation of a command is also its signed approval.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use adhoc::confirmed::{Seen, has_only, works_alone};
use client::{
    Api, Client,
    approvals::{self, signing},
    request_id,
    view::{Approval, RunStatus},
};
use proto::v1::AnswerApprovalRequest;

use crate::{
    commands::{run as runs, warn},
    error::Result,
    output::print_stderr,
};

const POLL: Duration = Duration::from_millis(100);

/// In a team of one, answers the run's requests: the person has just confirmed exactly these tasks.
pub(in crate::commands) async fn sign_if_alone(
    client: &mut Client,
    run_id: &str,
    seen: &[Seen],
    reason: Option<&str>,
) -> Result<()> {
    if !works_alone(client).await? {
        return Ok(());
    }
    let (began, mut handled) = (Instant::now(), BTreeSet::new());
    // The steps of a plan do not all ask at the same moment.
    loop {
        let run = runs::get(client, run_id.to_owned()).await?;
        let new = Vec::from_iter(run.waits.iter().filter(|request| handled.insert(request.id)));
        for request in &new {
            let request = approvals::whole(client, request.id).await?;
            if request.run_id == run_id && has_only(&request, seen) {
                sign(client, &request, reason).await?;
            }
        }
        let may_ask = run
            .steps
            .iter()
            .any(|step| step.ended_at_ms == 0 && seen.iter().any(|task| task.action == step.action));
        let waits_for_others = new.is_empty() && !run.waits.is_empty();
        if !may_ask
            || waits_for_others
            || run.status.is_end()
            || run.status == RunStatus::Paused
            || (run.steps.len() == 1
                && (!new.is_empty() || super::stop_if_only_offline(client, &run, began).await?.is_break()))
        {
            return Ok(());
        }
        tokio::time::sleep(POLL).await;
    }
}

async fn sign(client: &mut Client, request: &Approval, reason: Option<&str>) -> Result<()> {
    let can_answer = request
        .can_answer
        .iter()
        .any(|person| person == client.identity().spiffe().id());
    let Some(unsigned) = signing::prepare(request, client.identity(), None)?.filter(|_| can_answer) else {
        return Ok(());
    };
    print_stderr(unsigned.in_words());
    let answer = AnswerApprovalRequest {
        id: request.id,
        binding: request.binding.clone(),
        verdict: "approve".to_owned(),
        reason: reason
            .unwrap_or("confirmed in the command that started it")
            .to_owned(),
        signature: Some(unsigned.sign()?),
        request_id: request_id(),
        ..AnswerApprovalRequest::default()
    };
    let answered = Approval::new(&client.call(Api::answer_approval, &answer).await?);
    warn(&signing::shortfalls(&answered, client.identity()));
    Ok(())
}

//! In a team of one, the confirmation of a command is also its signed approval.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use client::{
    Api, Client,
    approvals::{self, signing},
    request_id,
    view::{Approval, RunStatus},
};
use proto::v1::{AnswerApprovalRequest, GetPolicyRequest};
use serde_json::Value;

use crate::{
    commands::{run as runs, warn},
    error::Result,
    output::print_stderr,
};

const POLL: Duration = Duration::from_millis(100);

/// A task that this command has made of what it showed.
pub(in crate::commands) struct Seen {
    pub action: String,
    pub host: String,
    pub parameters: Value,
}

/// The coordinator may be stolen, so nothing else is signed without a question.
fn has_only(request: &Approval, seen: &[Seen]) -> bool {
    let mut unmatched = Vec::from_iter(seen.iter().filter(|one| one.action == request.action));
    !request.tasks.is_empty()
        && request.tasks.iter().all(|task| {
            let asked = values::json::parse(&task.parameters.text).ok();
            let at = unmatched
                .iter()
                .position(|one| one.host == task.agent_id && asked.as_ref() == Some(&one.parameters));
            at.map(|at| unmatched.swap_remove(at)).is_some()
        })
}

/// In a team of one, answers the run's requests: the person has just confirmed exactly these tasks.
pub(in crate::commands) async fn sign_if_alone(
    client: &mut Client,
    run_id: &str,
    seen: &[Seen],
    reason: Option<&str>,
) -> Result<()> {
    let policy = client.call(Api::get_policy, &GetPolicyRequest {}).await?.policy;
    if policy.and_then(|policy| policy.approvers) != Some(0) {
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

#[cfg(test)]
mod tests {
    use proto::v1;
    use serde_json::json;

    use super::*;

    #[test]
    fn kill_signs_only_the_task_that_it_showed() {
        const ACTION: &str = "process.kill";
        let seen = Seen {
            action: ACTION.to_owned(),
            host: "web-1".to_owned(),
            parameters: json!({"pid": 7}),
        };
        let signs = |action: &str, host: &str, parameters: &str, count| {
            let task = v1::ApprovalTask {
                agent_id: host.into(),
                parameters_json: parameters.into(),
                ..Default::default()
            };
            has_only(
                &Approval::new(&v1::Approval {
                    action: action.into(),
                    tasks: vec![task; count],
                    ..Default::default()
                }),
                std::slice::from_ref(&seen),
            )
        };
        assert!(signs(ACTION, "web-1", r#"{"pid":7}"#, 1));
        assert!(!signs(ACTION, "web-1", r#"{"pid":7}"#, 2));
        assert!(!signs(ACTION, "db-1", r#"{"pid":7}"#, 1));
        assert!(!signs("host.run", "web-1", r#"{"pid":7}"#, 1));
        assert!(!signs(ACTION, "web-1", r#"{"pid":1}"#, 1));
        assert!(!signs(ACTION, "web-1", r#"{"pid":1,"pid":7}"#, 1));
    }
}

//! The two approvers that the cluster's policy requires. The demo plays both.

use std::{convert::Infallible, time::Duration};

use proto::v1;
use testbed::{Cluster, OperatorClient, WorldError};

use super::{document::Approval, story::Story};

pub const NAMES: [&str; 2] = ["approver-1", "approver-2"];
/// The polling interval for approval requests.
const LOOK: Duration = Duration::from_millis(40);
/// More requests than the demo's playbook can make.
const REQUESTS_MAX: u32 = 200;

/// The approvers' clients, in the order of [`NAMES`].
pub(crate) struct Approvers(Vec<OperatorClient>);

impl Approvers {
    /// Each makes a key and has it signed, and the admin grants the role.
    pub(crate) async fn appoint(cluster: &Cluster, admin: &OperatorClient) -> Result<Approvers, WorldError> {
        let mut people = Vec::new();
        for name in NAMES {
            people.push(cluster.person(name)?);
            admin.grant(name, &["approver"]).await?;
        }
        Ok(Approvers(people))
    }

    pub(crate) fn clients(&self) -> &[OperatorClient] {
        &self.0
    }

    /// Approves what the run waits for, until the future is dropped.
    pub(crate) async fn approve_requests(
        &self,
        story: &Story,
        run_id: &str,
    ) -> Result<Infallible, WorldError> {
        loop {
            for (name, person) in NAMES.iter().zip(&self.0) {
                for asked in person.run(run_id).await?.waits {
                    if asked.answers.iter().all(|answer| answer.operator_id != *name) {
                        approve(story, name, person, &asked).await?;
                    }
                }
            }
            tokio::time::sleep(LOOK).await;
        }
    }
}

/// The approved requests of a run, as the cluster recorded them.
pub async fn approved(operator: &OperatorClient, run_id: &str) -> Result<Vec<Approval>, WorldError> {
    let request = v1::ListApprovalsRequest {
        limit: REQUESTS_MAX,
        before_id: 0,
        all: true,
        run_id: run_id.to_owned(),
    };
    let reply = operator
        .call("ListApprovals", async |mut api| {
            api.list_approvals(request.clone()).await
        })
        .await?;
    let approved = reply
        .approvals
        .into_iter()
        .rev()
        .filter(|approval| approval.status == "approved");
    Ok(approved
        .map(|approval| Approval {
            step: approval.step,
            action: approval.action,
            tasks: approval.tasks_total,
            approved_by: approval
                .answers
                .into_iter()
                .map(|answer| answer.operator_id)
                .collect(),
        })
        .collect())
}

/// Checks that both approvers approved every task that killed a process.
pub fn check(approvals: &[Approval], tasks: &[v1::Task]) -> Result<(), String> {
    const KILL: &str = "process.kill";
    let done = tasks
        .iter()
        .filter(|task| task.action == KILL && task.attempts > 0)
        .count();
    let by_both = approvals
        .iter()
        .filter(|approval| approval.action == KILL && approval.approved_by.len() == NAMES.len());
    match by_both.map(|approval| approval.tasks as usize).sum::<usize>() {
        approved if approved >= done => Ok(()),
        approved => Err(format!("{done} tasks ran, and two people approved {approved}")),
    }
}

async fn approve(
    story: &Story,
    name: &str,
    person: &OperatorClient,
    asked: &v1::Approval,
) -> Result<(), WorldError> {
    if asked.answers.is_empty() {
        story.verbose(&format!("{:<22} waits: {}", asked.step, asked.note));
    }
    let Err(refusal) = person.approve(asked, "these are the demo's own hosts").await else {
        story.detail(&format!("{name} approves the step `{}`", asked.step));
        return Ok(());
    };
    // A request that has changed since it was read is answered at the next look.
    let waits = person.run(&asked.run_id).await?.waits;
    match waits
        .iter()
        .any(|now| now.id == asked.id && now.binding == asked.binding)
    {
        true => Err(refusal),
        false => Ok(()),
    }
}

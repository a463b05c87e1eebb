//! The two runs that end an intrusion: one proposes items, and the other carries the chosen ones out.

use client::{Api, CALL_TIMEOUT, Client, Result};
use proto::v1::{ContainmentChoice, ContainmentPlan, PlanContainmentRequest};

use crate::job::Job;

/// The library's playbooks.
pub const PROPOSE: &str = "contain-propose";
pub const CONTAIN: &str = "contain";

/// The run that gives an incident a new proposal.
///
/// # Errors
/// The library lacks the playbook.
pub fn propose(incident: &str) -> Result<Job> {
    let mut job = Job::library(PROPOSE)?;
    job.set_input("incident", incident.into());
    Ok(job)
}

/// Asks the cluster which items a choice comes to, and what their run would do.
///
/// # Errors
/// The incident has no recent proposal, the choice does not fit it, or the cluster refuses the run.
pub async fn plan(client: &mut Client, incident: &str, choice: ContainmentChoice) -> Result<ContainmentPlan> {
    let request = PlanContainmentRequest {
        id: incident.to_owned(),
        choice: Some(choice),
    };
    client
        .call_current(CALL_TIMEOUT, Api::plan_containment, &request)
        .await
}

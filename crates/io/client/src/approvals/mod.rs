//! Requests to people: reads them, puts them in words, and signs them.

pub mod form;
pub mod signing;
pub mod words;

use proto::v1::GetApprovalRequest;

use crate::{Api, Client, Error, ErrorKind, Result, view};

/// Fetches an approval with one page of its tasks, starting at `from_item`. A `limit` of 0 takes as many as fit.
///
/// # Errors
/// The call failed.
pub async fn get(client: &mut Client, id: u64, from_item: u32, limit: u32) -> Result<view::Approval> {
    let request = GetApprovalRequest { id, from_item, limit };
    Ok(view::Approval::new(
        &client.call(Api::get_approval, &request).await?,
    ))
}

/// Fetches an approval with all of its tasks, because approvers must see everything that they approve.
///
/// # Errors
/// A call failed, or the request changed between two pages.
pub async fn whole(client: &mut Client, id: u64) -> Result<view::Approval> {
    let mut approval = get(client, id, 0, 0).await?;
    while let Some(last) = approval.tasks.last().map(|task| task.item)
        && approval.tasks.len() < approval.tasks_total as usize
    {
        let more = get(client, id, last.saturating_add(1), 0).await?;
        if more.binding != approval.binding {
            let message = format!("approval {id} changed while it was being read");
            return Err(Error::new(ErrorKind::Refused, message).with_hint("run the command again"));
        }
        if more.tasks.is_empty() {
            break;
        }
        approval.tasks.extend(more.tasks);
    }
    Ok(approval)
}

/// The [whole] requests of the other stages that this person answers together with this one.
///
/// # Errors
/// A call failed.
pub async fn staged_with(client: &mut Client, approval: &view::Approval) -> Result<Vec<view::Approval>> {
    let mut all = Vec::new();
    for id in &approval.together_with {
        let other = whole(client, *id).await?;
        let me = client.identity().spiffe().id();
        let is_answered = other.status != view::ApprovalStatus::Waiting
            || other.answers.iter().any(|answer| answer.operator_id == me);
        all.extend((other.run_id == approval.run_id && !is_answered).then_some(other));
    }
    Ok(all)
}

//! What only older coordinators need.

use crate::view::Approval;

/// An older coordinator returns the first page of an approval's tasks each time.
pub fn repeats_tasks(page: &Approval, last_item: u32) -> bool {
    page.tasks.first().is_some_and(|task| task.item <= last_item)
}

/// The person who may not answer. A coordinator that names nobody bars the requester.
pub fn barred(approval: &Approval) -> &str {
    match approval.barred.as_str() {
        "" => &approval.requester,
        barred => barred,
    }
}

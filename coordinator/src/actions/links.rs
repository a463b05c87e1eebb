//! The lines of a message that lead to an approval request or an incident. A link has no secret and only shows a page.

use std::collections::BTreeSet;

use engine::State;
use engine::command::incidents::IncidentId;
use engine::id::{ApprovalId, RunId};

use super::notify::Message;

/// The most approval requests, and the most incidents, that one message leads to.
const LINKED_MAX: usize = 5;

/// Who reads the message of a playbook.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Readers {
    /// The team's chat or pager.
    Chat,
    /// A mailbox that is told of all approval requests.
    Approvers,
    /// Any other mailbox. It may be an outsider's, so only an incident that the text names gets a link.
    Anybody,
    /// The text stays as the playbook wrote it.
    Program,
}

pub(crate) fn approval(state: &State, id: ApprovalId) -> Option<String> {
    Some(format!("{}/approvals/{id}", state.console_url()?))
}

pub(crate) fn incident(state: &State, id: IncidentId) -> Option<String> {
    Some(format!("{}/incidents/{id}", state.console_url()?))
}

/// The lines that end a message about a request.
pub(crate) fn approval_lines(state: &State, id: ApprovalId) -> String {
    let page = approval(state, id).map(|link| format!("{link}\nIn a terminal: "));
    format!(
        "\nTo review and answer approval {id}: {}cordon approval show {id}",
        page.unwrap_or_default()
    )
}

/// The line that ends a message about an incident. Empty without a console.
fn incident_line(state: &State, id: IncidentId) -> String {
    incident(state, id)
        .map(|link| format!("\nTo open {id}: {link}"))
        .unwrap_or_default()
}

/// Adds the open requests and the incidents of a run to one of its messages.
pub(super) fn add_of_run(state: &State, run: RunId, readers: Readers, message: &mut Message) {
    let (mut approvals, mut incidents) = (Vec::new(), named_incidents(&message.text));
    // Another system's ticket may have such a name too.
    incidents.retain(|id| state.incidents().get(*id).is_some());
    if readers != Readers::Anybody {
        approvals.extend(
            state
                .approvals_waiting_below(run)
                .iter()
                .map(|approval| approval.id),
        );
        let upwards = std::iter::successors(Some(run), |id| Some(state.run(id)?.parent?.attempt.task.run));
        incidents.extend(
            upwards
                .flat_map(|run| state.incidents().of_run(run))
                .map(|incident| incident.id),
        );
    }
    message.link = match approvals.first() {
        Some(id) => approval(state, *id),
        None => incidents.first().and_then(|id| incident(state, *id)),
    };
    if readers == Readers::Chat || (readers != Readers::Program && message.link.is_some()) {
        message.text.extend(
            approvals
                .iter()
                .take(LINKED_MAX)
                .map(|id| approval_lines(state, *id)),
        );
        message.text.extend(
            incidents
                .iter()
                .take(LINKED_MAX)
                .map(|id| incident_line(state, *id)),
        );
    }
}

fn named_incidents(text: &str) -> BTreeSet<IncidentId> {
    let words = text.split(|sign: char| !sign.is_alphanumeric() && sign != '-');
    words
        .filter(|word| word.starts_with("INC-"))
        .filter_map(|word| word.parse().ok())
        .collect()
}

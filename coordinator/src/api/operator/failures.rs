//! The work that no person watches: its failures and its queues.

use engine::access::Permission;
use engine::command::failures::FailureCommand;
use engine::{Command, State, Timestamp};
use proto::v1;

use super::Operators;
use crate::error::ApiError;

impl Operators {
    pub(super) async fn dismiss_failures(
        &self,
        operator: String,
        asked: v1::DismissFailuresRequest,
    ) -> Result<v1::DismissFailuresReply, ApiError> {
        let command = Command::Failure(FailureCommand::Dismiss {
            playbook: asked.playbook,
            reason: asked.reason,
        });
        self.submit(operator, &asked.request_id, command).await?;
        Ok(v1::DismissFailuresReply {})
    }
}

/// Whether a person may see all unattended work. Its reasons can name any host.
fn sees_all_work(state: &State, operator: &str) -> bool {
    state.permits(operator, Permission::View).is_ok() && state.view_of(operator).is_whole_fleet()
}

pub(super) fn open(state: &State, operator: &str) -> Vec<v1::Failure> {
    if !sees_all_work(state, operator) {
        return Vec::new();
    }
    let all = state.open_failures().map(|failure| v1::Failure {
        playbook: failure.playbook.clone(),
        kind: failure.kind.as_str().to_owned(),
        count: failure.count,
        first_at_ms: failure.first_at.0,
        last_at_ms: failure.last_at.0,
        sentence: failure.in_words(),
        run_ids: failure.runs.iter().map(ToString::to_string).collect(),
        works_again: failure.recovered_at.is_some(),
    });
    all.collect()
}

pub(super) fn queues(state: &State, operator: &str, now: Timestamp) -> Vec<v1::WorkQueue> {
    if !sees_all_work(state, operator) {
        return Vec::new();
    }
    let all = state.queues(now).into_iter().map(|queue| v1::WorkQueue {
        kind: queue.kind.as_str().to_owned(),
        name: queue.name,
        waiting: queue.waiting,
        oldest_age_ms: now.0.saturating_sub(queue.since.0),
    });
    all.collect()
}

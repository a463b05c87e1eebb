//! What retention would delete now, and the end of its pause.

use std::cmp::Reverse;

use archive::Store;
use engine::command::{CustodyRecord, Kept, RetentionCommand};
use engine::{Command, State, Timestamp};
use proto::v1;

use super::Operators;
use crate::api::convert::path_for_people;
use crate::error::ApiError;
use crate::history::EVER;

/// The most archived custody records that one preview reads.
const RECORDS_READ_MAX: usize = 100_000;
/// The most custody records that it names, and the most runs and incidents.
const NAMED_MAX: usize = 500;

impl Operators {
    pub(super) async fn get_retention(
        &self,
        _: String,
        _: v1::GetRetentionRequest,
    ) -> Result<v1::GetRetentionReply, ApiError> {
        let _turn = self.reporting.acquire().await;
        let (state, now) = (
            Box::new(self.history().current().await?),
            self.control.raft().now(),
        );
        let last = state.archive().last;
        let mut reply = self
            .history()
            .search(last, move |store| preview(store, State::clone(&state), now))
            .await?;
        self.history().depend_on(EVER);
        let events_ms = self.actions.config.borrow().events.retention_days * 86_400_000;
        reply.events_before_ms = now.0.saturating_sub(events_ms);
        Ok(reply)
    }

    pub(super) async fn resume_retention(
        &self,
        operator: String,
        asked: v1::ResumeRetentionRequest,
    ) -> Result<v1::ResumeRetentionReply, ApiError> {
        let (pause_index, reason) = (asked.pause_index, asked.reason);
        let command = Command::Retention(Box::new(RetentionCommand::Resume { pause_index, reason }));
        self.submit(operator, &asked.request_id, command).await?;
        Ok(v1::ResumeRetentionReply {})
    }
}

fn preview(store: &Store, mut state: State, now: Timestamp) -> Result<v1::GetRetentionReply, archive::Error> {
    let mut reply = v1::GetRetentionReply {
        now_ms: now.0,
        ..Default::default()
    };
    if let Some(pause) = state.retention_pause() {
        (reply.pause_index, reply.paused_because) = (pause.index, pause.reason());
    }
    store.visit_expiring(&state, now, |kept, since| {
        match kept {
            Kept::Incident(_) => reply.incidents += 1,
            _ => reply.runs += 1,
        }
        if reply.newest.len() < NAMED_MAX {
            reply.newest.push(expiring(kept, since, String::new()));
        }
    })?;

    let parts = store.old_custody(&state, now, RECORDS_READ_MAX)?;
    reply.more_records = parts.iter().map(|part| part.records.len()).sum::<usize>() >= RECORDS_READ_MAX;
    parts.iter().for_each(|part| state.recall_custody(part));
    let records = Vec::from_iter(state.expired_records(now));
    reply.records = records.len() as u64;
    for record in records.iter().rev().take(NAMED_MAX) {
        let name = match record {
            CustodyRecord::Collected(record) => format!("{}:{}", record.agent, path_for_people(&record.path)),
            CustodyRecord::Submitted(record) => record.file.clone(),
        };
        reply
            .newest
            .push(expiring(Kept::File(record.sha256()), record.kept_since(), name));
    }
    reply.newest.sort_by_key(|one| Reverse(one.kept_since_ms));
    Ok(reply)
}

fn expiring(kept: Kept, since: Timestamp, name: String) -> v1::Expiring {
    v1::Expiring {
        kind: kept.kind().to_owned(),
        id: kept.id(),
        name,
        kept_since_ms: since.0,
    }
}

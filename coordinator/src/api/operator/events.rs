//! Events from other systems: validated, matched against listeners, then committed.

use engine::events::{Event, Matched, Source, read};
use engine::id::RequestId;
use engine::limits::EVENTS_MAX;
use proto::v1;

use super::{Operators, request};
use crate::error::{ApiError, invalid};
use crate::intake::{Batch, Sender};

impl Operators {
    pub(super) async fn send_events(
        &self,
        operator: String,
        asked: v1::SendEventsRequest,
    ) -> Result<v1::SendEventsReply, ApiError> {
        if asked.events.len() > EVENTS_MAX {
            return Err(invalid(
                "events",
                format!(
                    "{} events; the limit is {EVENTS_MAX} per request",
                    asked.events.len()
                ),
            ));
        }
        // Generate an id if the sender gave none, so that a retry after a lost reply is applied only once.
        let id = request(&asked.request_id)?.unwrap_or_else(|| RequestId(uuid::Uuid::now_v7()));
        let wait_ms = asked.wait_ms;
        let read = self.intake.compute(move || read_all(&asked)).await?;
        let mut good = Vec::new();
        let read: Vec<_> = read
            .into_iter()
            .map(|event| event.map(|event| good.push(event)))
            .collect();
        let (matched, reply) = self.take(operator, id, good, wait_ms).await?;
        let mut matched = matched.into_iter();
        let events = read.into_iter().map(|event| match event {
            Err(problem) => v1::EventTaken {
                problem,
                ..v1::EventTaken::default()
            },
            Ok(()) => taken(matched.next().unwrap_or_default()),
        });
        Ok(v1::SendEventsReply {
            events: events.collect(),
            ..reply
        })
    }

    /// Commits an operator's events, and waits up to `wait_ms` for their runs. The reply lacks the single events.
    pub(super) async fn take(
        &self,
        operator: String,
        id: RequestId,
        events: Vec<Event>,
        wait_ms: Option<u32>,
    ) -> Result<(Vec<Matched>, v1::SendEventsReply), ApiError> {
        let sender = Sender::Operator {
            name: operator,
            request: id,
        };
        let taken = self.intake.take(Batch { sender, events }).await?;
        let reply = v1::SendEventsReply {
            fired: taken.fired,
            deduplicated: taken.deduplicated,
            heard: taken.heard,
            runs: self.triggered_runs(taken.awaited(), wait_ms).await,
            events: Vec::new(),
        };
        Ok((taken.matched, reply))
    }
}

/// Each event, or the reason for refusing it.
fn read_all(asked: &v1::SendEventsRequest) -> Vec<Result<Event, String>> {
    let class = Some(asked.class.as_str()).filter(|class| !class.is_empty());
    let webhook = Some(asked.webhook.as_str()).filter(|name| !name.is_empty());
    let texts = asked.events.iter();
    texts
        .map(|text| match webhook {
            Some(name) => engine::events::read_any(text, Source::Webhook(name.to_owned())),
            None => read(text, class),
        })
        .map(|event| event.map_err(|problem| problem.to_string()))
        .collect()
}

pub(super) fn taken(matched: Matched) -> v1::EventTaken {
    v1::EventTaken {
        problem: String::new(),
        triggers: matched.triggers,
        waits: matched.waits,
        notes: matched.into_notes(),
    }
}

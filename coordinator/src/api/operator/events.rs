//! Events from other systems: validated, matched against listeners, then committed.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use engine::events::{Event, Listener, Listeners, Matched, MatchedEvents, Source, read};
use engine::id::RequestId;
use engine::limits::EVENTS_MAX;
use engine::{Actor, Command, Envelope, Refusal, Reply};
use proto::v1;

use super::plans::{CpuPermit, apart};
use super::{Operators, request};
use crate::api::error::ApiError;

/// The maximum number of evaluations of one request. Events are evaluated again if the listeners change meanwhile.
const EVALUATION_TRIES_MAX: usize = 20;
/// The time limit for one evaluation of a request's events. Client timeouts are longer.
const EVALUATION_TIMEOUT: Duration = Duration::from_secs(5);
/// The slowest listeners that an error names.
const NAMED_MAX: usize = 5;

impl Operators {
    pub(super) async fn send_events(
        &self,
        operator: String,
        asked: v1::SendEventsRequest,
    ) -> Result<v1::SendEventsReply, ApiError> {
        if asked.events.len() > EVENTS_MAX {
            return Err(ApiError::Invalid {
                field: "events",
                problem: format!(
                    "{} events, of at most {EVENTS_MAX} in one request",
                    asked.events.len()
                ),
            });
        }
        // Generate an id if the sender gave none, so that a retry after a lost reply is applied only once.
        let id = request(&asked.request_id)?.unwrap_or_else(|| RequestId(uuid::Uuid::now_v7()));
        let wait_ms = asked.wait_ms;
        let read = apart(move || Ok(read_all(&asked))).await?;
        let good: Vec<Event> = read
            .iter()
            .filter_map(|event| event.as_ref().ok())
            .cloned()
            .collect();
        let (matched, counts) = self.take(operator, id, good).await?;
        let mut matched = matched.into_iter();
        let events = read.into_iter().map(|event| match event {
            Err(problem) => v1::EventTaken {
                problem,
                ..v1::EventTaken::default()
            },
            Ok(_) => taken(matched.next().unwrap_or_default()),
        });
        Ok(v1::SendEventsReply {
            events: events.collect(),
            runs: self.triggered_runs(id, counts.fired, wait_ms).await,
            ..counts
        })
    }

    /// Matches events against listeners and commits the result. Retries if the listeners changed in between.
    pub(super) async fn take(
        &self,
        operator: String,
        id: RequestId,
        events: Vec<Event>,
    ) -> Result<(Vec<Matched>, v1::SendEventsReply), ApiError> {
        let mut counts = v1::SendEventsReply::default();
        let events: Arc<[Event]> = events.into();
        let permit = CpuPermit::acquire(&self.weighing).await?;
        for _ in 0..EVALUATION_TRIES_MAX {
            let (listeners, before) = self
                .control
                .query(|state| (Listeners::to(state, &events), state.answer_to(&id).cloned()))
                .await?;
            let asking = events.clone();
            let asked = permit
                .run(move || {
                    // The wait for a leader does not count.
                    let mut time = Stopwatch::new();
                    Ok(listeners.ask(&asking, |next| time.switch_to(next)))
                })
                .await?;
            let weighed = match asked {
                Ok(asked) => self
                    .control
                    .local(|state| asked.weighed(state, self.control.raft().now())),
                // The request is already committed. After an error, the sender could duplicate it under new ids.
                Err(TooLong(_)) if before.is_some() => MatchedEvents {
                    command: None,
                    matched: vec![Matched::default(); events.len()],
                },
                Err(TooLong(longest)) => {
                    return Err(ApiError::TooCostly {
                        events: events.len(),
                        longest,
                    });
                }
            };
            let reply = match (before, weighed.command) {
                // A repeated request gets the first answer, even if the listeners have changed.
                (Some(reply), _) => reply,
                (None, None) => return Ok((weighed.matched, counts)),
                (None, Some(command)) => {
                    let envelope = Envelope {
                        request: Some(id),
                        actor: Actor::Operator(operator.clone()),
                        command: Command::Events(Box::new(command)),
                    };
                    self.control.submit(envelope).await?.1
                }
            };
            match reply {
                Reply::Events {
                    fired,
                    deduplicated,
                    heard,
                } => {
                    (counts.fired, counts.deduplicated, counts.heard) = (fired, deduplicated, heard);
                    return Ok((weighed.matched, counts));
                }
                Reply::Refused(Refusal::Stale | Refusal::RequestReused) => {}
                Reply::Refused(refusal) => return Err(refusal.into()),
                other => return Err(ApiError::Internal(format!("events were taken with {other:?}"))),
            }
        }
        Err(Refusal::Full("what listens to events changes without a pause".to_owned()).into())
    }
}

/// The evaluation timed out. Names the slowest listeners.
struct TooLong(String);

/// Measures how long each listener takes over the events of one request.
struct Stopwatch<'a> {
    begun: Instant,
    /// The current listener, and when it began.
    now: Option<(Listener<'a>, Instant)>,
    by: BTreeMap<Listener<'a>, Duration>,
}

impl<'a> Stopwatch<'a> {
    fn new() -> Stopwatch<'a> {
        Stopwatch {
            begun: Instant::now(),
            now: None,
            by: BTreeMap::new(),
        }
    }

    fn switch_to(&mut self, next: Listener<'a>) -> Result<(), TooLong> {
        let now = Instant::now();
        if let Some((last, since)) = self.now.replace((next, now)) {
            *self.by.entry(last).or_default() += now - since;
        }
        match now - self.begun < EVALUATION_TIMEOUT {
            true => Ok(()),
            false => Err(TooLong(self.longest())),
        }
    }

    fn longest(&self) -> String {
        let mut all: Vec<_> = self.by.iter().collect();
        all.sort_by_key(|(_, took)| std::cmp::Reverse(**took));
        let slowest = all.iter().take(NAMED_MAX);
        let slowest: Vec<_> = slowest
            .map(|(who, took)| format!("{who} ({} ms)", took.as_millis()))
            .collect();
        slowest.join(", ")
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
        notes: matched.problems,
    }
}

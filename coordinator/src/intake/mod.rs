//! The one way in for events: from operators, hooks, mailboxes, polls and log sources.
//!
//! | file | job |
//! |---|---|
//! | here | [`Intake::take`] matches events against the listeners and commits them |
//! | `body` | turns the body of a request into events |
//! | `mappings` | finds, compiles and checks mappings |
//! | `runs` | tells a sender what became of its runs |
//! | `preview` | a dry run on a copy of the state |
//! | `backtest` | a preview of past events, for one playbook |
//! | `stopwatch` | bounds the time of matching |

pub(crate) mod backtest;
pub(crate) mod body;
pub(crate) mod mappings;
pub(crate) mod media;
pub(crate) mod preview;
pub(crate) mod runs;
mod stopwatch;

use std::collections::BTreeSet;
use std::sync::Arc;

use engine::command::polls::PollProgress;
use engine::command::{Delivery, SourceProgress, TakeEvents};
use engine::events::{Event, Listeners, Matched, MatchedEvents, time_ms};
use engine::id::{AgentId, Digest, RequestId};
use engine::state::cluster::restore::Restored;
use engine::time::Timestamp;
use engine::{Actor, Command, Envelope, Refusal, Reply, State};
use tokio::sync::Semaphore;

use self::stopwatch::{Stopwatch, TooLong};
use crate::control::Control;
use crate::error::ApiError;
use crate::metrics::METRICS;

/// The maximum number of evaluations of one request. Events are evaluated again if the listeners change meanwhile.
const EVALUATION_TRIES_MAX: usize = 20;

/// A handle for handing in events. Cheap to clone.
#[derive(Clone)]
pub(crate) struct Intake {
    control: Control,
    /// Bounds the threads that read and match events. No permit is held while a commit is awaited.
    threads: Arc<Semaphore>,
    mappings: Arc<mappings::Cache>,
}

/// Events that become one entry of the log: at most [`engine::limits::EVENTS_MAX`].
pub(crate) struct Batch {
    pub(crate) sender: Sender,
    pub(crate) events: Vec<Event>,
}

/// Who sends a batch, and what makes a repetition harmless.
#[derive(Clone)]
pub(crate) enum Sender {
    Operator {
        name: String,
        request: RequestId,
    },
    /// The coordinator itself.
    Node {
        request: RequestId,
    },
    /// An incident or a run, with the people who may have written a part of the events.
    Cluster {
        request: RequestId,
        people: BTreeSet<String>,
    },
    /// `key` is the same for every retry.
    Hook {
        name: String,
        key: Digest,
        /// The keys that the hook's mapping added to its memory.
        remembered: Vec<u64>,
        /// A later part of the same request has a critical alert. The parts must be committed in their order.
        precedes_critical_alert: bool,
    },
    Host {
        agent: AgentId,
        progress: SourceProgress,
    },
    Poll(PollProgress),
}

/// The result of a batch that is in the log of a majority.
pub(crate) struct CommittedBatch {
    /// The id under which [`Intake::runs`] finds its runs.
    request: RequestId,
    /// The matches of each event.
    pub(crate) matched: Vec<Matched>,
    pub(crate) fired: u32,
    pub(crate) deduplicated: u32,
    /// The duplicates whose key belongs to a pending firing.
    pending_duplicates: u32,
    pub(crate) heard: u32,
    /// Set if an earlier try was committed: the number of its events. The counts are those of that try.
    pub(crate) repeated: Option<usize>,
}

/// The answer to a try that was committed before.
struct PreviousReply {
    request: RequestId,
    reply: Reply,
    events: usize,
}

impl Intake {
    /// Creates the handle.
    pub fn new(control: Control) -> Intake {
        let cores = std::thread::available_parallelism().map_or(2, usize::from);
        Intake {
            control,
            threads: Arc::new(Semaphore::new((cores / 2).clamp(2, 8))),
            mappings: Arc::default(),
        }
    }

    /// Matches events against the listeners and commits the result. Retries if the listeners changed in between.
    pub(crate) async fn take(&self, batch: Batch) -> Result<CommittedBatch, ApiError> {
        self.take_shared(&Arc::new(batch)).await
    }

    /// As [`Intake::take`], for a caller that needs the events again after an error.
    pub(crate) async fn take_shared(&self, batch: &Arc<Batch>) -> Result<CommittedBatch, ApiError> {
        let request = match batch.sender {
            Sender::Operator { request, .. } | Sender::Node { request } | Sender::Cluster { request, .. } => {
                request
            }
            Sender::Hook { .. } | Sender::Host { .. } | Sender::Poll(_) => RequestId(uuid::Uuid::now_v7()),
        };
        let batch = &batch.with_arrival_time(self.control.raft().now());
        let heard = batch.for_listeners(self.control.local(State::restored));
        for _ in 0..EVALUATION_TRIES_MAX {
            let now = self.control.raft().now();
            let read = |state: &State| {
                (
                    Listeners::to(state, &heard.events, batch.host()),
                    state.triggers().revision(),
                    batch.earlier(state, request, now),
                )
            };
            let (listeners, revision, earlier) = self.control.query(read).await?;
            let (shared, heard) = (batch.clone(), heard.clone());
            let evaluate = move || {
                let mut time = Stopwatch::new();
                let asked = listeners.ask(&heard.events, |next| time.switch_to(next));
                (
                    asked,
                    crate::events::block_of(&shared.events, &shared.sender_name()),
                )
            };
            let (asked, block) = self.compute(evaluate).await?;
            let MatchedEvents { command, matched } = match asked {
                Ok(asked) => self.control.local(|state| asked.drop_duplicates(state, now)),
                // The request is already committed. After an error, the sender could duplicate it under new ids.
                Err(_) if earlier.is_some() => MatchedEvents {
                    command: None,
                    matched: vec![Matched::default(); batch.events.len()],
                },
                Err(TooLong(longest)) => {
                    return Err(ApiError::TooCostly {
                        events: batch.events.len(),
                        longest,
                    });
                }
            };
            if let Some(earlier) = earlier {
                return CommittedBatch::new(earlier.request, earlier.reply, matched, Some(earlier.events));
            }
            let command = TakeEvents {
                listeners: revision,
                block,
                ..command.unwrap_or_default()
            };
            match self.commit(batch, request, command).await? {
                Reply::Refused(Refusal::Stale | Refusal::RequestReused) => {}
                reply => {
                    let committed = CommittedBatch::new(request, reply, matched, None)?;
                    batch.count(&committed);
                    return Ok(committed);
                }
            }
        }
        Err(Refusal::Full("the triggers and waits for events keep changing".to_owned()).into())
    }

    async fn commit(
        &self,
        batch: &Batch,
        request: RequestId,
        mut command: TakeEvents,
    ) -> Result<Reply, ApiError> {
        let mut actor = Actor::Node(self.control.node());
        match &batch.sender {
            Sender::Operator { name, .. } => actor = Actor::Operator(name.clone()),
            Sender::Node { .. } => {}
            Sender::Cluster { people, .. } => command.people.clone_from(people),
            Sender::Hook {
                name,
                key,
                remembered,
                ..
            } => {
                let events = batch.events.len() as u32;
                command.delivery = Some(Delivery {
                    hook: name.clone(),
                    key: *key,
                    request,
                    events,
                    remembered: remembered.clone(),
                });
            }
            Sender::Host { progress, .. } => command.progress = Some(progress.clone()),
            Sender::Poll(poll) => command.poll = Some(poll.clone()),
        }
        let empty = TakeEvents {
            listeners: command.listeners,
            ..TakeEvents::default()
        };
        if command == empty {
            return Ok(Reply::Events {
                fired: 0,
                deduplicated: 0,
                pending_duplicates: 0,
                heard: 0,
            });
        }
        let is_urgent = !command.events.is_empty() || batch.has_critical_alert();
        if !is_urgent && !self.control.raft().has_room_for_events() {
            return Err(ApiError::NoRoomForEvents);
        }
        // Receipts and cursors make a repetition harmless. These batches need an id only to find their runs.
        let has_runs = !command.events.is_empty() || !command.pending_duplicates.is_empty();
        let needs_id =
            command.progress.is_none() && command.poll.is_none() && (command.delivery.is_none() || has_runs);
        let envelope = Envelope {
            request: needs_id.then_some(request),
            actor,
            command: Command::Events(Box::new(command)),
        };
        Ok(self.control.submit(envelope).await?.1)
    }

    /// Runs CPU-heavy work on another thread. It keeps its permit even if the caller goes away.
    pub(crate) async fn compute<R: Send + 'static>(
        &self,
        work: impl FnOnce() -> R + Send + 'static,
    ) -> Result<R, ApiError> {
        let permit = self.threads.clone().acquire_owned().await;
        let running = tokio::task::spawn_blocking(move || {
            let _permit = permit;
            work()
        });
        running
            .await
            .map_err(|error| ApiError::Internal(format!("a background task failed: {error}")))
    }
}

/// Such an alert calls people, also if no trigger waits for it.
pub(crate) fn is_critical_alert(Event { value, .. }: &Event) -> bool {
    (value["class_uid"].as_u64()).is_some_and(|class| triage::CLASSES.contains(&class))
        && triage::severity_of(value) >= Some(triage::CRITICAL)
}

impl Batch {
    /// See [`Event::with_arrival_time`].
    fn with_arrival_time(self: &Arc<Batch>, now: Timestamp) -> Arc<Batch> {
        if !self.events.iter().any(Event::is_alert_without_time) {
            return self.clone();
        }
        Arc::new(Batch {
            sender: self.sender.clone(),
            events: Vec::from_iter(self.events.iter().map(|event| event.with_arrival_time(now))),
        })
    }

    /// Whether a critical alert would be lost with it.
    fn has_critical_alert(&self) -> bool {
        matches!(
            self.sender,
            Sender::Hook {
                precedes_critical_alert: true,
                ..
            }
        ) || self.events.iter().any(is_critical_alert)
    }

    /// The events that triggers and waits get. After a restore, logs and polled alerts come again from the positions in the
    /// backup. They are only stored, because the lost cluster may have acted on them.
    fn for_listeners(self: &Arc<Batch>, restored: Option<Restored>) -> Arc<Batch> {
        let (Sender::Host { .. } | Sender::Poll(_), Some(restored)) = (&self.sender, restored) else {
            return self.clone();
        };
        let is_new = |event: &&Event| time_ms(&event.value).is_none_or(|at_ms| at_ms >= restored.at.0);
        if self.events.iter().all(|event| is_new(&event)) {
            return self.clone();
        }
        Arc::new(Batch {
            sender: self.sender.clone(),
            events: self.events.iter().filter(is_new).cloned().collect(),
        })
    }

    fn host(&self) -> Option<&AgentId> {
        match &self.sender {
            Sender::Host { agent, .. } => Some(agent),
            _ => None,
        }
    }

    /// What the event store keeps of the sender. [`State::people_behind`] reads it.
    fn sender_name(&self) -> String {
        match &self.sender {
            Sender::Host { agent, .. } => agent.to_string(),
            Sender::Operator { name, .. } => format!("operator/{name}"),
            Sender::Cluster { people, .. } => {
                Vec::from_iter(people.iter().map(|name| format!("operator/{name}"))).join(",")
            }
            Sender::Hook { name, .. } => format!("hook/{name}"),
            Sender::Poll(poll) => format!("poll/{}", poll.mapping),
            Sender::Node { .. } => String::new(),
        }
    }

    fn count(&self, committed: &CommittedBatch) {
        let source = match self.sender {
            Sender::Operator { .. } => "operator",
            Sender::Node { .. } => "mailbox",
            Sender::Cluster { .. } => "cluster",
            Sender::Hook { .. } => "hook",
            Sender::Host { .. } => "host",
            Sender::Poll(_) => "poll",
        };
        METRICS.events.with([source]).inc_by(self.events.len() as u64);
        for (outcome, matches) in [
            ("fired", committed.fired),
            ("deduplicated", committed.deduplicated),
        ] {
            METRICS.trigger_matches.with([outcome]).inc_by(matches.into());
        }
    }

    fn earlier(&self, state: &State, request: RequestId, now: Timestamp) -> Option<PreviousReply> {
        let Sender::Hook { name, key, .. } = &self.sender else {
            let reply = state.answer_to(&request)?.clone();
            return Some(PreviousReply {
                request,
                reply,
                events: self.events.len(),
            });
        };
        let receipt = state.hooks().get(name)?.receipt(key, now.max(state.now()))?;
        Some(PreviousReply {
            request: receipt.request,
            reply: receipt.reply.clone(),
            events: receipt.events as usize,
        })
    }
}

impl CommittedBatch {
    fn new(
        request: RequestId,
        reply: Reply,
        matched: Vec<Matched>,
        repeated: Option<usize>,
    ) -> Result<CommittedBatch, ApiError> {
        match reply {
            Reply::Events {
                fired,
                deduplicated,
                pending_duplicates,
                heard,
            } => Ok(CommittedBatch {
                request,
                matched,
                fired,
                deduplicated,
                pending_duplicates,
                heard,
                repeated,
            }),
            Reply::Refused(refusal) => Err(refusal.into()),
            _ => Err(Refusal::RequestReused.into()),
        }
    }
}

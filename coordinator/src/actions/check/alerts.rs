//! Raises findings as events, and keeps the list of those that were raised as evidence.
//!
//! The events come first, so a crash loses no alert. The next leader sends the same batches under the same request ids.

use catalogue::findings::Finding;
use checks::alerts::{Raised, event};
use connect::{CallError, codes};
use engine::events::Event;
use engine::id::{Digest, RunId};
use engine::{State, Timestamp};
use serde::{Deserialize, Serialize};
use tokio::sync::MutexGuard;
use tokio::task::block_in_place;

use crate::actions::{Context, request_id_of};
use crate::evidence::submitted::Origin;
use crate::intake::{Batch, Intake, Sender};

/// The submitter of the list in custody records. No person's id has a slash.
const SUBMITTER: &str = "check/alerts";
/// The bytes of events at which a batch is sent.
const BATCH_BYTES: usize = 128 << 10;

#[derive(Default, Serialize, Deserialize)]
struct Stored {
    /// Also makes each version a new file: equal content would get no new custody record.
    at_ms: u64,
    raised: Raised,
}

pub(super) struct Alerts<'a> {
    pub raised: Raised,
    context: &'a Context,
    run: RunId,
    /// An incident has asked. A standing finding counts in each incident on its host.
    is_answer: bool,
    before: Stored,
    batch: Vec<Event>,
    count: u64,
    _turn: MutexGuard<'a, ()>,
}

impl<'a> Alerts<'a> {
    /// Waits until no other run raises findings, and reads the list.
    pub async fn open(context: &'a Context, run: RunId) -> Result<Alerts<'a>, CallError> {
        let turn = context.raising_findings.lock().await;
        let state = context.control.local(State::clone);
        let mut before = Stored::default();
        if let Some(sha256) = block_in_place(|| newest_list(&state)) {
            let text = super::read(context, sha256, "the list of raised findings").await;
            // A second alert is better than none ever again.
            match text.and_then(|text| serde_json::from_slice(&text).map_err(failed)) {
                Ok(stored) => before = stored,
                Err(error) => tracing::warn!(%error, %sha256, "standing findings are raised again"),
            }
        }
        Ok(Alerts {
            raised: before.raised.clone(),
            context,
            run,
            is_answer: state
                .run(&run)
                .is_some_and(|run| triage::incident_of_event(&run.event).is_some()),
            before,
            batch: Vec::new(),
            count: 0,
            _turn: turn,
        })
    }

    pub async fn raise(&mut self, findings: &[Finding]) -> Result<(), CallError> {
        for finding in findings {
            if !self.raised.insert(finding) && !self.is_answer {
                continue;
            }
            let text = event(finding, &self.run.to_string(), self.now().0).to_string();
            self.batch
                .push(engine::events::read(&text, None).map_err(failed)?);
            if self.batch.iter().map(|event| event.text.len()).sum::<usize>() >= BATCH_BYTES {
                self.send().await?;
            }
        }
        Ok(())
    }

    /// Stores the list if it has changed, or before retention would delete it. Returns the number of alerts.
    pub async fn close(mut self) -> Result<u64, CallError> {
        if !self.batch.is_empty() {
            self.send().await?;
        }
        let (at_ms, retention) = (self.now().0, self.context.control.local(State::retention));
        let is_old = retention
            .evidence_ms
            .is_some_and(|ms| at_ms.saturating_sub(self.before.at_ms) > ms / 2);
        if is_old || self.raised != self.before.raised {
            let text = serde_json::to_vec(&Stored {
                at_ms,
                raised: self.raised,
            })
            .map_err(failed)?;
            let origin = Origin {
                operator: SUBMITTER,
                submission: "raised-findings",
                media: "application/json",
                file: "raised.json",
            };
            self.context
                .evidence
                .submit_file(text.into(), origin)
                .await
                .map_err(failed)?;
        }
        Ok(self.count)
    }

    async fn send(&mut self) -> Result<(), CallError> {
        let events = std::mem::take(&mut self.batch);
        let ids = String::from_iter(
            events
                .iter()
                .filter_map(|event| event.value["finding_info"]["uid"].as_str()),
        );
        let request = request_id_of(&format!("{SUBMITTER}/{}/{ids}", self.run));
        self.count += events.len() as u64;
        let batch = Batch {
            sender: Sender::Cluster {
                request,
                people: self
                    .context
                    .control
                    .local(|state| state.people_behind_run(self.run)),
            },
            events,
        };
        Intake::new(self.context.control.clone())
            .take(batch)
            .await
            .map(drop)
            .map_err(failed)
    }

    fn now(&self) -> Timestamp {
        self.context.control.raft().now()
    }
}

fn newest_list(state: &State) -> Option<Digest> {
    let recent = state
        .handed_in()
        .filter(|file| file.operator == SUBMITTER)
        .map(|file| (&file.sha256, file.received_at));
    let archived = (state.files_with_archived_custody())
        .filter(|(sha256, _)| state.submitters_of_file(sha256).any(|name| name == SUBMITTER));
    archived
        .chain(recent)
        .max_by_key(|(_, at)| *at)
        .map(|(sha256, _)| *sha256)
}

fn failed(error: impl std::fmt::Display) -> CallError {
    CallError::failed(codes::UNAVAILABLE, format!("cannot raise the findings: {error}"))
}

//! Sends past events to one version of a playbook, in a [`Preview`] whose clock follows the events.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::sync::Arc;

use engine::command::{Publish, StartRun};
use engine::events::{Event, Listeners};
use engine::id::{Digest, TriggerId};
use engine::state::events::triggers::Trigger;
use engine::{Actor, Command, Envelope, Reply, State, Timestamp};
use playbook::manifest::Manifest;
use serde_json::Value;

use super::preview::{Outcome, Preview};
use crate::error::ApiError;

/// Longer inputs are not listed.
const INPUTS_BYTES_MAX: usize = 4 << 10;

/// One version of a playbook under test. Its triggers are the only ones, and each run ends as soon as it has started.
pub(crate) struct Backtest {
    preview: Preview,
    /// The oldest first.
    pub(crate) runs: Vec<StartedRun>,
    /// For each trigger, the number of events on which its condition or a key failed, and the last error.
    pub(crate) errors: BTreeMap<TriggerId, (u64, String)>,
    /// The number of events so far.
    events: usize,
}

/// A run that would have started.
pub(crate) struct StartedRun {
    pub(crate) at: Timestamp,
    pub(crate) trigger: TriggerId,
    /// Empty if they are too long.
    pub(crate) inputs_json: String,
    pub(crate) cause: Cause,
    /// The number of its events, and the time of the first one.
    pub(crate) events: u64,
    first_at: Timestamp,
}

/// What a run is about.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Cause {
    /// The event with this number.
    Event(usize),
    /// A group with this key, as JSON.
    Group(String),
}

impl Backtest {
    /// Arms the playbook's triggers in a copy of the state, as if `operator` had published it.
    pub(crate) fn new(
        mut state: State,
        operator: &str,
        text: Arc<str>,
        manifest: &Manifest,
    ) -> Result<Backtest, ApiError> {
        state.rewind();
        let publish = Publish {
            name: manifest.playbook.clone(),
            // The file may still have the number of a published version.
            version: u32::MAX,
            text,
            manifest_hash: Digest::of_manifest(manifest),
            note: String::new(),
            reads_coverage: manifest.reads_coverage(),
            needs_level_4: manifest.needs_level_4(),
            needs_level_5: manifest.needs_level_5(),
            needs_level_6: manifest.needs_level_6(),
            triggers: manifest.triggers.clone(),
        };
        let envelope = Envelope {
            request: None,
            actor: Actor::Operator(operator.to_owned()),
            command: Command::Publish(Box::new(publish)),
        };
        let now = state.now();
        if let Reply::Refused(refusal) = state.apply(state.applied_index() + 1, now, &envelope).reply {
            return Err(refusal.into());
        }
        Ok(Backtest {
            preview: Preview { state, now },
            runs: Vec::new(),
            errors: BTreeMap::new(),
            events: 0,
        })
    }

    /// False if [`Backtest::send`] would change nothing, whatever events came before.
    pub(crate) fn listens_to(&self, event: &Event) -> bool {
        let events = std::slice::from_ref(event);
        let state = &self.preview.state;
        let Ok(asked) = Listeners::to(state, events, None).ask(events, |_| Ok::<_, Infallible>(()));
        let matched = asked.drop_duplicates(state, self.preview.now).matched;
        matched
            .iter()
            .any(|one| one.triggers > 0 || !one.problems.is_empty())
    }

    /// Applies the next event. Times must not decrease.
    pub(crate) fn send(&mut self, at: Timestamp, event: &Event) -> Result<(), ApiError> {
        self.preview.now = at;
        self.events += 1;
        let (matched, outcomes) = self.preview.send(event)?;
        for (trigger, outcome) in outcomes {
            if let Some(problem) = matched.trigger_errors.get(&trigger) {
                let (count, last) = self.errors.entry(trigger.clone()).or_default();
                *count += 1;
                problem.clone_into(last);
            }
            if let Outcome::Runs(start) = outcome {
                self.runs.push(StartedRun::new(at, trigger, self.events, &start));
            }
        }
        self.preview.state.forget_runs();
        Ok(())
    }

    /// The playbook's triggers, with their counts.
    pub(crate) fn triggers(&self) -> impl Iterator<Item = &Trigger> {
        self.preview.state.triggers().iter()
    }
}

impl StartedRun {
    fn new(at: Timestamp, trigger: TriggerId, event: usize, start: &StartRun) -> StartedRun {
        let first_at = start.group["first_at"].as_str();
        let first_at = first_at.and_then(|text| text.parse::<jiff::Timestamp>().ok());
        let inputs_json = Some(start.inputs.to_string()).filter(|text| text.len() <= INPUTS_BYTES_MAX);
        StartedRun {
            at,
            trigger,
            inputs_json: inputs_json.unwrap_or_default(),
            cause: match &start.group {
                Value::Null => Cause::Event(event),
                group => Cause::Group(group["key"].to_string()),
            },
            events: start.group["count"].as_u64().unwrap_or(1),
            first_at: first_at.map_or(at, |first| Timestamp(first.as_millisecond().unsigned_abs())),
        }
    }
}

/// Which version starts a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum StartedBy {
    File,
    Published,
    Both,
}

/// The runs of both versions, the oldest first. Two runs count as one if they are about the same event, or about groups
/// that have the same key and overlap in time. So a lower threshold that only fires sooner adds no run.
pub(crate) fn compare<'a>(
    file: &'a [StartedRun],
    published: &'a [StartedRun],
) -> Vec<(StartedBy, &'a StartedRun)> {
    let mut unpaired = BTreeMap::<&Cause, Vec<&StartedRun>>::new();
    for run in published {
        unpaired.entry(&run.cause).or_default().push(run);
    }
    let mut runs = Vec::new();
    for run in file {
        let others = unpaired.entry(&run.cause).or_default();
        let overlaps = |other: &&StartedRun| other.first_at <= run.at && run.first_at <= other.at;
        let paired = others.iter().position(overlaps).map(|at| others.remove(at));
        runs.push((paired.map_or(StartedBy::File, |_| StartedBy::Both), run));
    }
    runs.extend(
        unpaired
            .into_values()
            .flatten()
            .map(|run| (StartedBy::Published, run)),
    );
    runs.sort_by_key(|(_, run)| run.at);
    runs
}

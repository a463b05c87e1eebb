//! Says what the triggers of a playbook would have started over the stored events, beside its published version.
//! `replays` does the same for its steps.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

use engine::events::{self, Source, source_of};
use engine::id::TriggerId;
use engine::{Refusal, State, Timestamp};
use playbook::manifest::Manifest;
use proto::v1;

use super::Operators;
use crate::cpu::CpuPermit;
use crate::error::{ApiError, invalid};
use crate::events::{HISTORY_BYTES_MAX, HISTORY_EVENTS_MAX, History};
use crate::intake::backtest::{Backtest, Cause, StartedBy, compare};

/// The time for reading the events, and again for applying them. Client timeouts are longer.
const PHASE_TIMEOUT: Duration = Duration::from_secs(60);
/// The runs that one answer lists.
const RUNS_LISTED_MAX: usize = 500;

/// The file, or the published version.
struct Version {
    manifest: Manifest,
    test: Backtest,
}

impl Operators {
    pub(super) async fn backtest_playbook(
        &self,
        operator: String,
        asked: v1::BacktestPlaybookRequest,
    ) -> Result<v1::BacktestPlaybookReply, ApiError> {
        if !asked.run_as_test.is_empty() {
            let test_json = self.run_as_test(operator, &asked.run_as_test).await?;
            return Ok(v1::BacktestPlaybookReply {
                test_json,
                ..Default::default()
            });
        }
        let until_ms = self.control.raft().now().0;
        if asked.since_ms > until_ms {
            return Err(invalid("since", "it is in the future"));
        }
        // Like a replay, a backtest takes a core and copies of the state.
        let permit = CpuPermit::acquire(&self.replaying).await?;
        let state = self.control.query(State::clone).await?;
        let (since_ms, text) = (asked.since_ms, asked.playbook_yaml.as_str().into());
        let publisher = operator.clone();
        let versions = Arc::new(permit.run(move || versions(state, &publisher, text)).await?);
        let replays = match asked.runs_since_ms.map(Timestamp) {
            Some(since) => {
                Box::pin(self.replay_runs(&operator, versions[0].manifest.clone(), since, &asked)).await?
            }
            None => Vec::new(),
        };
        let triggers = versions.iter().flat_map(|version| &version.manifest.triggers);
        let classes: BTreeSet<u64> = triggers
            .filter_map(|trigger| match source_of(&trigger.on)? {
                Source::Class(name) => expr::ocsf::class_uid(&name),
                Source::Submission(_) | Source::Webhook(_) => None,
            })
            .collect();
        let has_past_runs = replays
            .iter()
            .any(|replay| replay.same + replay.different + replay.unknown > 0);
        if classes.is_empty() && has_past_runs {
            return Ok(v1::BacktestPlaybookReply {
                playbook: versions[0].manifest.playbook.clone(),
                left_out: untested(&versions, true),
                since_ms,
                until_ms,
                replays,
                ..Default::default()
            });
        }
        if classes.is_empty() {
            let problem = "it has no past runs in that time, and no `event` or `threshold` trigger, whose events are stored";
            return Err(invalid("the playbook", problem));
        }
        let shared = versions.clone();
        // An event that cannot be read is kept, to be counted.
        let is_wanted = Arc::new(move |json: &str| {
            events::read(json, None)
                .ok()
                .is_none_or(|event| shared.iter().any(|version| version.test.listens_to(&event)))
        });
        let deadline = Instant::now() + PHASE_TIMEOUT;
        let history = self
            .actions
            .events
            .history(classes, since_ms, is_wanted, deadline);
        let history = history.await?.ok_or_else(|| {
            Refusal::State("reading the events took over a minute: test a shorter time".to_owned())
        })?;
        let versions = Arc::into_inner(versions).expect("the search has dropped its filter");
        let reply = v1::BacktestPlaybookReply {
            since_ms: history.cut_at.map_or(since_ms, |at| at.0),
            until_ms,
            left_out: [missing_events(&history), untested(&versions, has_past_runs)].concat(),
            replays,
            ..Default::default()
        };
        permit.run(move || test(versions, &history, reply)).await
    }
}

/// The file, and then the published version if there is one.
fn versions(state: State, operator: &str, text: Arc<str>) -> Result<Vec<Version>, ApiError> {
    let version = |state: State, text: Arc<str>, manifest: Manifest| {
        let test = Backtest::new(state, operator, text, &manifest)?;
        Ok::<_, ApiError>(Version { manifest, test })
    };
    let actions = state.custom_actions();
    let compile = |text: &str| match playbook::compile_with(text, &actions) {
        Ok(compiled) => Ok(compiled.manifest),
        Err(problems) => Err(ApiError::Playbook(problems.to_string())),
    };
    let manifest = compile(&text)?;
    let published = state.playbooks().get(&manifest.playbook, None);
    let published = published.map(|old| version(state.clone(), old.text.clone(), compile(&old.text)?));
    let versions = [version(state, text, manifest)].into_iter();
    versions.chain(published).collect()
}

fn test(
    mut versions: Vec<Version>,
    history: &History,
    mut reply: v1::BacktestPlaybookReply,
) -> Result<v1::BacktestPlaybookReply, ApiError> {
    let (deadline, mut unreadable) = (Instant::now() + PHASE_TIMEOUT, 0);
    for (at_ms, json) in &history.events {
        let at = Timestamp(*at_ms);
        if Instant::now() >= deadline {
            reply.until_ms = at.0;
            reply.left_out.push(format!(
                "events from {at} on were left out, because the test took over a minute: test a shorter time"
            ));
            break;
        }
        match events::read(json, None) {
            Ok(event) => versions
                .iter_mut()
                .try_for_each(|version| version.test.send(at, &event))?,
            Err(_) => unreadable += 1,
        }
    }
    if unreadable > 0 {
        reply.left_out.push(format!(
            "{unreadable} stored events were left out, because they are not valid"
        ));
    }
    let (file, published) = (&versions[0], versions.get(1));
    let mut runs = compare(
        &file.test.runs,
        published.map_or(&[][..], |old| &old.test.runs[..]),
    );
    let count = |wanted| runs.iter().filter(|(by, _)| *by == wanted).count() as u64;
    (reply.runs_added, reply.runs_removed) = (count(StartedBy::File), count(StartedBy::Published));
    reply.runs_unlisted = runs.len().saturating_sub(RUNS_LISTED_MAX) as u64;
    runs.sort_by_key(|(by, _)| *by == StartedBy::Both);
    runs.truncate(RUNS_LISTED_MAX);
    runs.sort_by_key(|(_, run)| run.at);
    let runs = runs.into_iter().map(|(by, run)| v1::BacktestedRun {
        at_ms: run.at.0,
        started_by: match by {
            StartedBy::File => "file",
            StartedBy::Published => "published",
            StartedBy::Both => "both",
        }
        .to_owned(),
        trigger: run.trigger.to_string(),
        inputs_json: run.inputs_json.clone(),
        key_json: match &run.cause {
            Cause::Group(key) => key.clone(),
            Cause::Event(_) => String::new(),
        },
        events: run.events,
    });
    Ok(v1::BacktestPlaybookReply {
        playbook: file.manifest.playbook.clone(),
        events: history.searched,
        file: Some(tested(file)),
        published: published.map(tested),
        runs: runs.collect(),
        ..reply
    })
}

/// What is known to be missing before any event is applied.
fn missing_events(history: &History) -> Vec<String> {
    let mut lines = Vec::new();
    lines.extend(history.missing_until.map(|until| format!(
        "events up to {until} are missing: they are beyond the limits under [events] in coordinator.toml, or no coordinator that answers has them"
    )));
    lines.extend(history.cut_at.map(|at| format!(
        "events before {at} were left out: a backtest takes the newest {HISTORY_EVENTS_MAX} matching events, of at most {} MiB",
        HISTORY_BYTES_MAX >> 20
    )));
    lines
}

/// The triggers and limits that no stored event tests. If they are unchanged, the past runs have met them already.
fn untested(versions: &[Version], has_past_runs: bool) -> Vec<String> {
    let (file, mut lines) = (&versions[0].manifest, Vec::new());
    let is_unchanged =
        |old: &Version| (&old.manifest.triggers, &old.manifest.limits) == (&file.triggers, &file.limits);
    if has_past_runs && versions.get(1).is_some_and(is_unchanged) {
        return lines;
    }
    for (Version { manifest, .. }, whose) in versions.iter().zip(["the file", "the published version"]) {
        for (number, trigger) in (0..).zip(&manifest.triggers) {
            if !matches!(source_of(&trigger.on), Some(Source::Class(_))) {
                let id = TriggerId::from((manifest.playbook.clone(), number));
                lines.push(format!(
                    "trigger {id} of {whose} was not tested: schedules, submissions and webhooks leave no stored events"
                ));
            }
        }
        if manifest.limits.concurrency.is_some() || manifest.limits.lock.is_some() {
            lines.push(format!(
                "the `limits` of {whose} were not tested: they could have held back runs that overlap"
            ));
        }
    }
    lines
}

fn tested(Version { manifest, test }: &Version) -> v1::BacktestedVersion {
    let triggers = test.triggers().map(|trigger| {
        let (errors, last_error) = test.errors.get(&trigger.id).cloned().unwrap_or_default();
        v1::BacktestedTrigger {
            trigger: trigger.id.to_string(),
            matched: trigger.counts.matched,
            runs: trigger.counts.fired,
            deduplicated: trigger.counts.deduplicated,
            refused: trigger.counts.refused + trigger.counts.dropped,
            errors,
            problem: trigger
                .problem
                .as_ref()
                .map_or(last_error, |(_, problem)| problem.clone()),
        }
    });
    v1::BacktestedVersion {
        version: manifest.version,
        runs: test.runs.len() as u64,
        triggers: triggers.collect(),
    }
}

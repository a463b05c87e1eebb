//! Says how the past runs of a playbook would have gone under another text. `rehearse` replays them.

use std::cell::LazyCell;
use std::panic::resume_unwind;
use std::time::{Duration, Instant};

use engine::plan::HashedManifest;
use engine::state::Run;
use engine::{State, Timestamp};
use playbook::manifest::Manifest;
use proto::v1;
use rehearse::{Outcome, PastRun, Replayed};
use report::accuracy::{Cases, says_attack};
use report::{RunSummary, arguments};
use serde_json::{Map, Value};

use super::{Operators, parse, parse_json};
use crate::cpu::run_blocking;
use crate::error::{ApiError, invalid};

/// After this time, the older runs are counted as unknown.
const REPLAY_TIMEOUT: Duration = Duration::from_secs(50);
const VALUES_MAX: usize = 10;
/// Runs are replayed side by side, in batches, so that the time limit cuts off only the oldest.
const THREADS_MAX: usize = 4;
const RUNS_PER_THREAD: usize = 64;
/// The runs that one replay lists.
const REPLAYED_LISTED_MAX: usize = 200;

struct Replays {
    text: HashedManifest,
    variants: Vec<Variant>,
    /// The cases as they really went.
    before: Cases,
    deadline: Instant,
}

/// The file with one value of the setting.
#[derive(Default)]
struct Variant {
    config: Map<String, Value>,
    inputs: Map<String, Value>,
    cases: Cases,
    reply: v1::Replay,
}

impl Operators {
    /// One replay for the file as it is, and one for each value.
    pub(super) async fn replay_runs(
        &self,
        operator: &str,
        manifest: Manifest,
        since: Timestamp,
        asked: &v1::BacktestPlaybookRequest,
    ) -> Result<Vec<v1::Replay>, ApiError> {
        let state = self.control.query(State::clone).await?;
        check_reads_results(&state, operator)?;
        let (variants, name) = (variants(&state, &manifest, asked)?, manifest.playbook.clone());
        let replays = Replays {
            text: manifest.into(),
            variants,
            before: Cases::default(),
            deadline: Instant::now() + REPLAY_TIMEOUT,
        };
        let Replays { variants, before, .. } =
            Box::pin(self.fold_runs(operator, &name, since, replays, Replays::add)).await?;
        let finish = |variant: Variant| v1::Replay {
            before: Some(to_wire(&before)),
            after: Some(to_wire(&variant.cases)),
            ..variant.reply
        };
        Ok(variants.into_iter().map(finish).collect())
    }

    /// The file of `cordon playbook test` for a past run, as JSON.
    pub(super) async fn run_as_test(&self, operator: String, id: &str) -> Result<String, ApiError> {
        let (history, id) = (self.history(), parse("run", id)?);
        let state = history.with_runs(history.current().await?, vec![id]).await?;
        run_blocking(move || {
            check_reads_results(&state, &operator)?;
            let run = state.run(&id).filter(|run| state.view_of(&operator).has_run(run));
            let run = run.ok_or_else(|| invalid("run", "there is no such run"))?;
            let past = PastRun::of(&state, run)
                .map_err(|why| invalid("run", format!("it cannot be a test, because {}", why.in_words())))?;
            let expressions = serde_json::json!(run.manifest()).to_string();
            Ok(past
                .as_test(|constant| expressions.contains(constant))
                .to_string())
        })
        .await
    }
}

/// A condition of the new text could spell out what the recorded answers hide from this person.
fn check_reads_results(state: &State, operator: &str) -> Result<(), ApiError> {
    if arguments::are_hidden_from(state, operator) {
        return Err(invalid(
            "the replay",
            "it reads whole results, which your roles do not show: ask for the role responder",
        ));
    }
    Ok(())
}

fn variants(
    state: &State,
    manifest: &Manifest,
    asked: &v1::BacktestPlaybookRequest,
) -> Result<Vec<Variant>, ApiError> {
    let (name, config) = (
        &asked.setting,
        state.config().as_object().cloned().unwrap_or_default(),
    );
    let is_input = manifest.inputs.contains_key(name);
    if asked.values_json.len() > VALUES_MAX {
        return Err(invalid(
            "values",
            format!("a backtest tries at most {VALUES_MAX}"),
        ));
    }
    if !asked.values_json.is_empty() && !is_input && (name.is_empty() || !asked.playbook_yaml.contains(name))
    {
        return Err(invalid(
            "setting",
            format!("the playbook has no input `{name}`, and reads no such constant"),
        ));
    }
    let mut variants = vec![Variant {
        config: config.clone(),
        ..Variant::default()
    }];
    for text in &asked.values_json {
        let mut variant = Variant {
            config: config.clone(),
            ..Variant::default()
        };
        let values = if is_input {
            &mut variant.inputs
        } else {
            &mut variant.config
        };
        values.insert(name.clone(), parse_json("values_json", text)?);
        variant.reply.value_json.clone_from(text);
        variants.push(variant);
    }
    Ok(variants)
}

impl Replays {
    fn add(&mut self, state: &State, page: &[(&Run, RunSummary)]) {
        // The run that continues a failed one has all of its answers, and is about the same case.
        let runs = Vec::from_iter(
            page.iter()
                .filter(|(run, _)| run.status.is_end() && run.continued_by.is_none()),
        );
        let threads = std::thread::available_parallelism()
            .map_or(1, usize::from)
            .min(THREADS_MAX);
        for batch in runs.chunks(threads * RUNS_PER_THREAD) {
            let replay_all = |part: &[&(&Run, RunSummary)]| {
                Vec::from_iter(part.iter().map(|(run, _)| self.replay(state, run)))
            };
            let results = std::thread::scope(|scope| {
                let started = Vec::from_iter(
                    batch
                        .chunks(RUNS_PER_THREAD)
                        .map(|part| scope.spawn(move || replay_all(part))),
                );
                let ended = started
                    .into_iter()
                    .map(|thread| thread.join().unwrap_or_else(|panic| resume_unwind(panic)));
                Vec::from_iter(ended.flatten())
            });
            for ((_, summary), of_variants) in batch.iter().zip(results) {
                self.count(summary, of_variants);
            }
        }
    }

    /// The result under each variant. None: the run has had that very variant.
    fn replay(&self, state: &State, run: &Run) -> Vec<Option<Replayed>> {
        let past = LazyCell::new(|| {
            if Instant::now() >= self.deadline {
                return Err("the backtest took too long to reach it: test a shorter time");
            }
            PastRun::of(state, run).map_err(|why| why.in_words())
        });
        let replay = |variant: &Variant| {
            let is_changed = !variant.is_as_recorded(self.text.manifest(), run);
            is_changed.then(|| match &*past {
                Ok(past) => past.replay(&self.text, &variant.config, &variant.inputs),
                Err(why) => Replayed::unknown(why),
            })
        };
        self.variants.iter().map(replay).collect()
    }

    fn count(&mut self, summary: &RunSummary, of_variants: Vec<Option<Replayed>>) {
        let said_attack = summary.verdict.as_deref().and_then(says_attack);
        self.before.add(summary, said_attack);
        for (variant, replayed) in self.variants.iter_mut().zip(of_variants) {
            let Some(replayed) = replayed.filter(|replayed| replayed.outcome != Outcome::Same) else {
                variant.cases.add(summary, said_attack);
                variant.count(Outcome::Same, summary);
                continue;
            };
            variant
                .cases
                .add(summary, side_of(self.text.manifest(), &replayed));
            variant.reply.failing += u64::from(replayed.newly_fails);
            variant.count(replayed.outcome, summary);
        }
    }
}

impl Variant {
    /// Whether the run had this very text and these constants, so that nothing is to be replayed.
    fn is_as_recorded(&self, manifest: &Manifest, run: &Run) -> bool {
        let old = run.manifest();
        self.inputs.is_empty()
            && run.config.as_object() == Some(&self.config)
            && (&old.triggers, &old.inputs, &old.limits, &old.targets)
                == (
                    &manifest.triggers,
                    &manifest.inputs,
                    &manifest.limits,
                    &manifest.targets,
                )
            && (&old.steps, &old.finally, &old.outputs)
                == (&manifest.steps, &manifest.finally, &manifest.outputs)
    }

    fn count(&mut self, outcome: Outcome, summary: &RunSummary) {
        let mut row = v1::ReplayedRun {
            run_id: summary.id.to_string(),
            at_ms: summary.started_at.0,
            judged_as: summary
                .closed_as
                .map(|verdict| verdict.as_str().to_owned())
                .unwrap_or_default(),
            ..v1::ReplayedRun::default()
        };
        match outcome {
            Outcome::Same => {
                self.reply.same += 1;
                return;
            }
            Outcome::Different(difference) => {
                self.reply.different += 1;
                (row.step, row.before, row.after) = (difference.step, difference.before, difference.after);
                row.unanswered_step = difference.unanswered_step.unwrap_or_default();
            }
            Outcome::Unknown { step, why } => {
                self.reply.unknown += 1;
                (row.is_unknown, row.step, row.after) = (true, step, why);
            }
        }
        if self.reply.runs.len() < REPLAYED_LISTED_MAX {
            self.reply.runs.push(row);
        }
    }
}

/// Whether a replayed run says "attack". One that does not start says no.
fn side_of(manifest: &Manifest, replayed: &Replayed) -> Option<bool> {
    match &replayed.outputs {
        Some(outputs) if manifest.outputs.contains_key("verdict") => {
            outputs["verdict"].as_str().and_then(says_attack)
        }
        _ => replayed.opens_incident,
    }
}

fn to_wire(cases: &Cases) -> v1::JudgedCases {
    let counts = cases.counts();
    v1::JudgedCases {
        right: counts.right,
        false_alarms: counts.false_alarms,
        missed: counts.missed,
        undecided: counts.undecided,
    }
}

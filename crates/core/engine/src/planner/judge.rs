//! Judges reported outcomes: `expect` for successes, `retry.when` for failures.

use expr::eval::{Scope, Shared, as_written, steps_taken};
use playbook::manifest::{Expression, FanOut, Probe};
use serde_json::Value;

use super::lists::{Reader, bind};
use super::open::parameters;
use super::run::RunPlanner;
use super::scope::error_value;
use super::task_action::TaskWork;
use crate::codes::EXPECTATION;
use crate::command::{Decision, TaskError, Verdict};
use crate::limits::PASS_EVAL_STEPS_MAX;
use crate::lists::large_bytes;
use crate::sources::{Sources, parsed};
use crate::state::runs::probes::ProbeSettings;

impl RunPlanner<'_> {
    /// Judges a step's pending outcomes, within the evaluation budget.
    pub(super) fn judge(&mut self, step: u16) {
        let state = &self.run.steps[usize::from(step)];
        if state.judging.is_empty()
            || self
                .verdicts
                .range((step, 0)..)
                .next()
                .is_some_and(|((s, _), _)| *s == step)
        {
            return;
        }
        let declared = self.run.declared(step);
        let again = declared.retry.as_ref().and_then(|retry| retry.when.as_ref());
        let mut sources = Sources::of(declared.expect.iter().chain(again));
        if let Some(probe) = &declared.probe {
            sources.add(Some(&probe.expect));
            probe.with.values().for_each(|t| sources.add_template(t));
        }
        let Some(base) = self.lists.read(Reader::Verdicts(step), || self.scope(&sources)) else {
            return;
        };
        let begun_at = steps_taken();
        let mut verdicts = Vec::with_capacity(state.judging.len());
        for &item in &state.judging {
            let judge = || self.judge_one(&base, &sources, step, item, declared.expect.as_ref(), again);
            let Some(verdict) = self.lists.read(Reader::Verdict(step, item), judge) else {
                continue;
            };
            verdicts.push((item, self.run.task(step, item).attempt, verdict));
            if steps_taken() - begun_at >= PASS_EVAL_STEPS_MAX {
                break;
            }
        }
        for (item, _, verdict) in &verdicts {
            self.verdicts.insert((step, *item), verdict.clone());
        }
        // A probe with large parameters needs a log entry of its own.
        let is_large = |(_, _, verdict): &(u32, u32, Verdict)| matches!(verdict, Verdict::Probe(look) if large_bytes(Some(&look.parameters)) > 0);
        let groups = verdicts.chunk_by(|one, next| !is_large(one) && !is_large(next));
        for chunk in groups.flat_map(|group| group.chunks(1_000)) {
            self.decisions.push(Decision::Judge {
                run: self.run.id,
                step,
                verdicts: chunk.to_vec(),
            });
        }
    }

    /// The probe that checks whether a task was done.
    fn probe_one(&self, scope: &Scope<'_>, step: u16, item: u32, probe: &Probe) -> Verdict {
        let unknown = |code: &str, message: String| Verdict::Unknown {
            error: TaskError {
                code: code.into(),
                message,
            },
        };
        if !self
            .run
            .may_probe(step, item, self.state.now(), &self.state.agents)
        {
            return unknown("probe", "the probe was not run".into());
        }
        let work = match TaskWork::action(self.run.declared(step), &probe.action) {
            Ok(work) => work,
            Err(why) => return unknown("action", why),
        };
        match parameters(self.state, scope, &probe.with, work) {
            Ok(parameters) => Verdict::Probe(ProbeSettings {
                parameters,
                impact: work.impact(scope, &probe.with),
                attempt_ms: work.attempt_ms(),
            }),
            Err(error) => Verdict::Unknown { error },
        }
    }

    fn judge_one(
        &self,
        base: &Scope<'_>,
        sources: &Sources<'_>,
        step: u16,
        item: u32,
        expect: Option<&Expression>,
        again: Option<&Expression>,
    ) -> Verdict {
        let task = self.run.task(step, item);
        let mut scope = base.child();
        let result = self.result_value(step, item, sources, None);
        if let Some(coverage) = result.clone().map(|(_, coverage)| coverage).transpose()
            && self.run.manifest().reads_coverage()
        {
            bind(
                &mut scope,
                "coverage",
                coverage.map(|coverage| Shared::new(&serde_json::json!(coverage))),
            );
        }
        bind(&mut scope, "output", result.map(|(output, _)| output));
        scope.bind("error", &task.error.as_deref().map_or(Value::Null, error_value));
        if let Some(agent) = self.run.agent_of(step, item) {
            self.bind_host(&mut scope, sources, agent, task.host);
        }
        if let FanOut::ForEach { name, .. } = &self.run.declared(step).over {
            let value = task.item.as_ref().map_or(Value::Null, |text| parsed(text));
            self.bind_item(&mut scope, sources, name, &value);
        }
        if let (Some(probes), Some(probe)) = (self.run.probing(step, item), &self.run.declared(step).probe) {
            return match probes.look {
                None => self.probe_one(&scope, step, item, probe),
                Some(_) => seen(&mut scope, probe, again),
            };
        }
        let broken = |why: expr::eval::EvalError| Verdict::Failed {
            error: Some(TaskError {
                code: "expression".into(),
                message: why.to_string(),
            }),
            again: false,
        };
        let failed = match (task.error.as_deref(), expect) {
            (Some(reported), _) => {
                // The task failed, so only the retry remains to be decided.
                return match again.map_or(Ok(true), |when| scope.test(when)) {
                    Ok(again) => Verdict::Failed { error: None, again },
                    Err(why) => broken(why).with_reported(reported),
                };
            }
            (None, None) => return Verdict::Succeeded,
            (None, Some(expect)) => match scope.test(expect) {
                Ok(true) => return Verdict::Succeeded,
                Err(why) => return broken(why),
                Ok(false) => TaskError {
                    code: EXPECTATION.into(),
                    message: format!("its output does not satisfy {}", as_written(expect)),
                },
            },
        };
        // Never repeat an action of impact `contain` or above just because its output missed the expectation.
        let shared = self.run.steps[usize::from(step)].shared.as_ref();
        if shared.is_none_or(|shared| shared.impact >= catalogue::Impact::Contain) {
            return Verdict::Failed {
                error: Some(failed),
                again: false,
            };
        }
        scope.bind("error", &error_value(&failed));
        match again.map_or(Ok(true), |when| scope.test(when)) {
            Ok(again) => Verdict::Failed {
                error: Some(failed),
                again,
            },
            Err(why) => broken(why),
        }
    }
}

/// The verdict on a probe's output.
fn seen(scope: &mut Scope<'_>, probe: &Probe, again: Option<&Expression>) -> Verdict {
    let not_known = |why: expr::eval::EvalError| Verdict::Unknown {
        error: TaskError {
            code: "expression".into(),
            message: why.to_string(),
        },
    };
    match scope.test(&probe.expect) {
        Err(why) => return not_known(why),
        Ok(true) => return Verdict::Succeeded,
        Ok(false) => {}
    }
    let error = TaskError {
        code: "not_done".into(),
        message: "its probe found that it was not done".into(),
    };
    scope.bind("error", &error_value(&error));
    match again.map_or(Ok(true), |when| scope.test(when)) {
        Ok(again) => Verdict::Failed {
            error: Some(error),
            again,
        },
        // The probe's finding stands even if `retry.when` fails to evaluate.
        Err(_) => Verdict::Failed {
            error: Some(error),
            again: false,
        },
    }
}

impl Verdict {
    /// Appends the agent's reported error to an expression's error.
    fn with_reported(self, reported: &TaskError) -> Verdict {
        match self {
            Verdict::Failed {
                error: Some(error),
                again,
            } => Verdict::Failed {
                error: Some(TaskError {
                    message: format!(
                        "{} (after {}: {})",
                        error.message, reported.code, reported.message
                    ),
                    ..error
                }),
                again,
            },
            other => other,
        }
    }
}

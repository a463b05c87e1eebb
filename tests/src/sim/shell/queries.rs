//! What clients and invariants read from a coordinator's state.

use engine::events::{Source, match_triggers, read_any};
use engine::explain::{Subject, explain};
use engine::id::{ApprovalId, AttemptKey, Digest, RequestId, RunId, TaskKey};
use engine::plan::{Draft, Plan, PlanError};
use engine::planner::undo_plan;
use engine::state::Run;
use engine::{Command, Reply, State, Timestamp};

use super::SimNode;

impl SimNode {
    /// Plans an operator's run.
    pub fn make_plan(&self, draft: Draft, operator: &str, request: RequestId) -> Result<Plan, PlanError> {
        let view = self.with_state(|state| draft.operator_view(state, operator, Some(request), self.time()));
        draft.make_plan(&view.expect("the node is up"), operator)
    }

    /// The runs, steps and tasks that have not reached a final state.
    pub fn unfinished(&self) -> Vec<String> {
        let mut open = Vec::new();
        self.with_state(|state| {
            for firing in state.triggers().firings() {
                open.push(format!(
                    "firing {} of {} is no run yet",
                    firing.id, firing.trigger
                ));
            }
            for run in state.runs_newest_first() {
                if !run.status.is_end() {
                    let why = explain(state, run, Subject::Run, state.now());
                    open.push(format!("run {} is {}: {why}", run.id, run.status.as_str()));
                }
                for step in 0..run.steps.len() as u16 {
                    for task in run.tasks(step, 0).filter(|t| t.task.ended_at.is_none()) {
                        let (step, item) = (task.step_name, task.item);
                        open.push(format!("task {}/{step}/{item} is {}", run.id, task.status()));
                    }
                }
            }
        });
        open
    }

    /// Every run that people started.
    pub fn runs(&self) -> Vec<RunId> {
        let asked_for = |state: &State| {
            let by_people = |run: &&Run| run.origin().is_none() && run.trigger.is_none();
            let runs = state.runs_newest_first().filter(by_people);
            runs.map(|run| run.id).collect()
        };
        self.with_state(asked_for).unwrap_or_default()
    }

    /// Every run that an event triggered, with the event's hash.
    pub fn fired(&self) -> Vec<(Digest, RunId)> {
        let fired = |state: &State| {
            let runs = state.runs_newest_first();
            let by_event = |run: &Run| {
                let by = run.trigger.as_ref()?;
                (by.by.playbook == "heard").then_some((by.sha256, run.id))
            };
            runs.filter_map(by_event).collect()
        };
        self.with_state(fired).unwrap_or_default()
    }

    /// Matches an event against this node's state. Returns the stored reply to its request, or the command to propose.
    pub fn match_event(
        &self,
        request: RequestId,
        text: &str,
        now: Timestamp,
    ) -> Option<Result<Reply, Command>> {
        let event = read_any(text, Source::Webhook("sensor".to_owned())).expect("an event");
        let matched = |state: &State| match state.answer_to(&request) {
            Some(reply) => Some(Ok(reply.clone())),
            None => {
                let taken = match_triggers(state, now, std::slice::from_ref(&event)).command?;
                Some(Err(Command::Events(Box::new(taken))))
            }
        };
        self.with_state(matched).flatten()
    }

    /// Every child run and shared run, with each attempt that started it.
    pub fn children(&self) -> Vec<(AttemptKey, RunId)> {
        let begun = |state: &State| {
            let runs = state.runs_newest_first();
            runs.flat_map(|run| {
                let attempts = run
                    .parent
                    .iter()
                    .map(|parent| &parent.attempt)
                    .chain(run.batched_attempts());
                attempts.map(|attempt| (*attempt, run.id))
            })
            .collect()
        };
        self.with_state(begun).unwrap_or_default()
    }

    /// Tasks that are recorded as succeeded although their child run does not exist.
    pub(crate) fn succeeded_without_child_run(&self) -> Vec<String> {
        let mut tasks = Vec::new();
        self.with_state(|state| {
            for run in state.runs_newest_first() {
                for step in (0..run.steps.len() as u16).filter(|&step| run.begins_run(step)) {
                    for task in run.tasks(step, 0).filter(|task| task.status() == "succeeded") {
                        let key = AttemptKey {
                            task: TaskKey {
                                run: run.id,
                                step,
                                item: task.item,
                            },
                            attempt: task.attempts(),
                            token: task.task.token,
                        };
                        if state.child_of(&key).is_none() {
                            tasks.push(format!("{key:?}"));
                        }
                    }
                }
            }
        });
        tasks
    }

    /// Picks a pending approval request, at index `behind` modulo their count. Returns its id, its binding, and whether
    /// it is a question.
    pub fn pending_approval(&self, behind: u64) -> Option<(ApprovalId, Digest, bool)> {
        self.with_state(|state| {
            let waiting = || {
                state
                    .approvals_newest_first()
                    .filter(|asked| !asked.status.is_end())
            };
            let count = (waiting().count() as u64).max(1);
            let asked = waiting().nth((behind % count) as usize)?;
            Some((asked.id, asked.binding, asked.question.is_some()))
        })
        .flatten()
    }

    /// The steps in the rollback preview of a run.
    pub fn rollback_preview(&self, run: &RunId) -> Vec<u16> {
        let shown = |state: &State| {
            let run = state.run(run)?;
            let undone = undo_plan(state, run).into_iter();
            Some(undone.filter_map(|undo| run.step_number(&undo.step)).collect())
        };
        self.with_state(shown).flatten().unwrap_or_default()
    }

    /// The revision of a run that this node knows to have ended.
    pub(crate) fn revision_if_ended(&self, run: &RunId) -> Option<u64> {
        let ended = |state: &State| Some(state.run(run).filter(|run| run.status.is_end())?.revision);
        self.with_state(ended).flatten()
    }

    /// Every task that the cluster says succeeded on a host.
    pub(crate) fn succeeded_tasks(&self) -> Vec<(String, String, u32)> {
        let mut tasks = Vec::new();
        self.with_state(|state| {
            for run in state.runs_newest_first() {
                for step in 0..run.steps.len() as u16 {
                    let name = run.declared(step).name.clone();
                    for task in run
                        .tasks(step, 0)
                        .filter(|t| t.status() == "succeeded" && t.agent.is_some())
                    {
                        tasks.push((run.id.to_string(), name.clone(), task.item));
                    }
                }
            }
        });
        tasks
    }
}

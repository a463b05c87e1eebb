//! Carries out runs on a [`Fleet`]: it plays the leader, and agents whose tasks all succeed.

use std::collections::{BTreeSet, HashSet, VecDeque};

use engine::command::{Outcome, OutcomeStatus, Report, ReportBody};
use engine::id::{AgentId, AttemptKey, RunId};
use engine::leader::{Input, Leader, Now, Output, ProposalResult, Settings};
use engine::plan::Draft;
use engine::{Actor, Command, Effect, State};
use playbook::manifest::Manifest;
use serde_json::json;

use crate::fleet::{Fleet, NODE};

/// Reports in one entry, as a node batches them under load.
const BATCH: usize = 512;

pub struct Runner {
    pub fleet: Fleet,
    leader: Leader,
    /// Time stands still.
    now: Now,
    runs: u128,
}

impl Runner {
    pub fn new(fleet: Fleet) -> Runner {
        let now = Now {
            monotonic_ms: 1,
            cluster_time: fleet.state.now(),
        };
        Runner {
            leader: Leader::new(Settings::default(), &fleet.state, now),
            fleet,
            now,
            runs: 0,
        }
    }

    /// Plans and starts a run, as a coordinator does.
    pub fn start(&mut self, manifest: Manifest, inputs: &serde_json::Value) -> anyhow::Result<Vec<Effect>> {
        let draft = Draft::bind(manifest, inputs, json!({}))?;
        let cluster_view = draft.cluster_view(&self.fleet.state, &BTreeSet::new());
        let plan = draft.make_plan(&cluster_view, "ada")?;
        self.runs += 1;
        // The first 48 bits of a run's id are its time.
        let id = u128::from(self.now.cluster_time.0) << 80 | self.runs;
        let start = plan.start(RunId(uuid::Uuid::from_u128(id)), None);
        let by = Actor::Operator("ada".into());
        let effects = self.fleet.apply(by, Command::StartRun(Box::new(start)))?.effects;
        self.leader.handle(self.now, Input::Applied(&effects));
        Ok(effects)
    }

    /// Drives the leader and reports success for every task until none is left. Returns the number of tasks.
    pub fn work(&mut self, effects: Vec<Effect>) -> anyhow::Result<usize> {
        let mut told = PendingAssignments::default();
        told.collect_assignments(&self.fleet.state, &effects);
        let mut done = 0;
        loop {
            for output in self.leader.step(&self.fleet.state, self.now) {
                let Output::Propose(id, command) = output else {
                    continue;
                };
                let applied = self.fleet.apply(Actor::Leader, command)?;
                self.leader.handle(self.now, Input::Applied(&applied.effects));
                self.leader.handle(
                    self.now,
                    Input::Answered(id, ProposalResult::Reply(applied.reply)),
                );
                told.collect_assignments(&self.fleet.state, &applied.effects);
            }
            if told.waiting.is_empty() {
                return Ok(done);
            }
            let batch: Vec<_> = told.waiting.drain(..told.waiting.len().min(BATCH)).collect();
            done += batch.len();
            let reports = batch.into_iter().map(|(agent, key)| Report {
                agent,
                key,
                body: ReportBody::Ended(Outcome {
                    status: OutcomeStatus::Succeeded,
                    output: json!({"os": "linux"}),
                    error: None,
                }),
            });
            let reports = Command::Reports {
                node: NODE,
                reports: reports.collect(),
            };
            let effects = self.fleet.apply(Actor::Node(NODE), reports)?.effects;
            self.leader.handle(self.now, Input::Applied(&effects));
            told.collect_assignments(&self.fleet.state, &effects);
        }
    }
}

/// Assignments that have not been reported yet.
#[derive(Default)]
struct PendingAssignments {
    seen: HashSet<AttemptKey>,
    waiting: VecDeque<(AgentId, AttemptKey)>,
}

impl PendingAssignments {
    /// Collects new assignments for the agents named in `effects`, as a node does.
    fn collect_assignments(&mut self, state: &State, effects: &[Effect]) {
        for effect in effects {
            let Effect::Assignments(agent) = effect else {
                continue;
            };
            for assignment in state.assignments(agent) {
                if self.seen.insert(assignment.key) {
                    self.waiting.push_back((agent.clone(), assignment.key));
                }
            }
        }
    }
}

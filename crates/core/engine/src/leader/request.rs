//! Drafts the runs that a step or a trigger requests.

use crate::command::{Fired, Outcome, StartChild};
use crate::id::{AttemptKey, RunId};
use crate::plan::{CompiledPlaybooks, ReadState, child, firing};

/// Runs that are asked for.
#[derive(Clone, Debug)]
pub enum RunRequest {
    /// By an attempt of a `playbook` step, and by the others of its batch.
    Child(Box<child::ChildRequest>, Vec<child::ChildRequest>),
    /// By these firings of one version of a playbook, the oldest first. Never empty.
    Firings(Vec<u64>),
}

/// The result of drafting.
#[derive(Clone, Debug)]
pub enum DraftResult {
    /// The run of an attempt, or how the attempt ends without one.
    Child(AttemptKey, Result<Box<StartChild>, Box<Outcome>>),
    /// The first few of the firings. Empty: the first is no longer pending.
    Firings(Vec<Fired>),
    /// Drafting the firings broke down, for this reason.
    FiringsFailed(String),
}

/// Names what asks for a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum DraftId {
    /// By the attempt that asks.
    Child(AttemptKey),
    /// By its firing.
    Firing(u64),
}

impl DraftId {
    /// The result for a request that could not be processed at all.
    pub fn not_drafted(self, why: &str) -> DraftResult {
        match self {
            DraftId::Child(attempt) => DraftResult::Child(attempt, Err(child::refused(&why))),
            DraftId::Firing(_) => DraftResult::FiringsFailed(why.to_owned()),
        }
    }
}

impl RunRequest {
    /// The id of its first run.
    pub fn id(&self) -> DraftId {
        match self {
            RunRequest::Child(asked, _) => DraftId::Child(asked.attempt()),
            RunRequest::Firings(firings) => DraftId::Firing(firings[0]),
        }
    }

    /// Compiles the playbook if it is not among `playbooks`, and plans. This is slow, and holds the state only briefly.
    pub fn make_plan(
        self,
        source: &impl ReadState,
        playbooks: &CompiledPlaybooks,
        mut new_run: impl FnMut(DraftId) -> RunId,
    ) -> DraftResult {
        match self {
            RunRequest::Child(asked, mut others) => {
                let attempt = asked.attempt();
                let run = new_run(DraftId::Child(attempt));
                loop {
                    let planned = asked
                        .clone()
                        .joined_with(&others)
                        .bind(playbooks)
                        .and_then(|bound| {
                            let cluster_view = source.read(|state| bound.cluster_view(state));
                            bound.make_plan(&cluster_view.with_edrs(source.edrs(), None), run)
                        });
                    if planned.is_ok() || others.is_empty() {
                        return DraftResult::Child(attempt, planned.map(Box::new));
                    }
                    // No attempt may fail for the fault of another. Those that are left out form the next batch.
                    others.truncate(others.len() / 2);
                }
            }
            RunRequest::Firings(firings) => {
                let new_run = |firing| new_run(DraftId::Firing(firing));
                DraftResult::Firings(firing::draft_batch(source, playbooks, &firings, new_run))
            }
        }
    }
}

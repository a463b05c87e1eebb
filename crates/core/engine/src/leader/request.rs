//! The stages of drafting a run that a step or a trigger requests.
//!
//! Compiling and planning are slow, and must not block applying the log. So a shell holds the state only for
//! [`BoundRequest::cluster_view`], and not for [`RunRequest::bind`] before it or [`BoundRequest::make_plan`] after it.

use crate::command::{Outcome, StartChild, StartRun};
use crate::id::{AttemptKey, RunId};
use crate::plan::{ClusterView, CompiledPlaybooks, child, firing};
use crate::state::State;

/// A run that is asked for, copied out of the state.
#[derive(Clone, Debug)]
pub enum RunRequest {
    /// By an attempt of a `playbook` step.
    Child(child::ChildRequest),
    /// By a trigger.
    Firing(firing::FiringRequest),
}

/// A request with its playbook compiled and its inputs bound.
#[derive(Debug)]
pub enum BoundRequest {
    /// By an attempt of a `playbook` step.
    Child(AttemptKey, child::BoundChildRequest),
    /// By a trigger.
    Firing(u64, firing::BoundFiringRequest),
}

/// The result of drafting a run.
#[derive(Clone, Debug)]
pub enum DraftResult {
    /// The run of an attempt, or how the attempt ends without one.
    Child(AttemptKey, Result<StartChild, Box<Outcome>>),
    /// The run of a firing, or why there is none.
    Firing(u64, Result<StartRun, String>),
}

/// Names a request.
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
            DraftId::Firing(firing) => DraftResult::Firing(firing, Err(why.to_owned())),
        }
    }
}

impl RunRequest {
    /// The request's id.
    pub fn id(&self) -> DraftId {
        match self {
            RunRequest::Child(asked) => DraftId::Child(asked.attempt()),
            RunRequest::Firing(asked) => DraftId::Firing(asked.firing()),
        }
    }

    /// Binds the inputs, and compiles the playbook if it is not among `playbooks`.
    ///
    /// # Errors
    /// The request's final result, if it starts no run.
    pub fn bind(self, playbooks: &CompiledPlaybooks) -> Result<BoundRequest, Box<DraftResult>> {
        match self {
            RunRequest::Child(asked) => {
                let attempt = asked.attempt();
                let bound = asked
                    .bind(playbooks)
                    .map(|bound| BoundRequest::Child(attempt, bound));
                bound.map_err(|why| Box::new(DraftResult::Child(attempt, Err(why))))
            }
            RunRequest::Firing(asked) => {
                let firing = asked.firing();
                let bound = asked
                    .bind(playbooks)
                    .map(|bound| BoundRequest::Firing(firing, bound));
                bound.map_err(|why| Box::new(DraftResult::Firing(firing, Err(why))))
            }
        }
    }

    /// Runs all stages at once, for callers that do not share the state.
    pub fn make_plan(self, state: &State, run: RunId) -> DraftResult {
        match self.bind(&CompiledPlaybooks::default()) {
            Ok(bound) => {
                let cluster_view = bound.cluster_view(state);
                bound.make_plan(&cluster_view, run)
            }
            Err(drafted) => *drafted,
        }
    }
}

impl BoundRequest {
    /// Copies the part of the state that planning reads.
    pub fn cluster_view(&self, state: &State) -> ClusterView {
        match self {
            BoundRequest::Child(_, bound) => bound.cluster_view(state),
            BoundRequest::Firing(_, bound) => bound.cluster_view(state),
        }
    }

    /// Builds the plan for the new run with id `run`. The cost grows with the size of the fleet.
    pub fn make_plan(self, cluster_view: &ClusterView, run: RunId) -> DraftResult {
        match self {
            BoundRequest::Child(attempt, bound) => {
                DraftResult::Child(attempt, bound.make_plan(cluster_view, run))
            }
            BoundRequest::Firing(firing, bound) => {
                DraftResult::Firing(firing, bound.make_plan(cluster_view, run))
            }
        }
    }
}

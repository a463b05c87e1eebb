//! The stages of drafting a run that a step or a trigger requests.
//!
//! Compiling and planning are slow, and must not block applying the log. So a shell holds the state only for
//! [`BoundRequest::ground`], and not for [`RunRequest::bind`] before it or [`BoundRequest::draw`] after it.

use crate::command::{Outcome, StartChild, StartRun};
use crate::id::{AttemptKey, RunId};
use crate::plan::{ClusterView, child, fired};
use crate::state::State;

/// A run that is asked for, copied out of the state.
#[derive(Clone, Debug)]
pub enum RunRequest {
    /// By an attempt of a `playbook` step.
    Child(child::Asked),
    /// By a trigger.
    Firing(fired::Asked),
}

/// A request with its playbook compiled and its inputs bound.
#[derive(Debug)]
pub enum BoundRequest {
    /// By an attempt of a `playbook` step.
    Child(AttemptKey, child::Bound),
    /// By a trigger.
    Firing(u64, fired::Bound),
}

/// The result of drafting a run.
#[derive(Clone, Debug)]
pub enum Drawn {
    /// The run of an attempt, or how the attempt ends without one.
    Child(AttemptKey, Result<StartChild, Box<Outcome>>),
    /// The run of a firing, or why there is none.
    Firing(u64, Result<StartRun, String>),
}

/// Names a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum RequestId {
    /// By the attempt that asks.
    Child(AttemptKey),
    /// By its firing.
    Firing(u64),
}

impl RequestId {
    /// The result for a request that could not be processed at all.
    pub fn not_drawn(self, why: &str) -> Drawn {
        match self {
            RequestId::Child(attempt) => Drawn::Child(attempt, Err(child::refused(&why))),
            RequestId::Firing(firing) => Drawn::Firing(firing, Err(why.to_owned())),
        }
    }
}

impl RunRequest {
    /// The request's id.
    pub fn id(&self) -> RequestId {
        match self {
            RunRequest::Child(asked) => RequestId::Child(asked.attempt()),
            RunRequest::Firing(asked) => RequestId::Firing(asked.firing()),
        }
    }

    /// Compiles the playbook and binds its inputs. The cost grows with the size of the text.
    ///
    /// # Errors
    /// The request's final result, if it starts no run.
    pub fn bind(self) -> Result<BoundRequest, Box<Drawn>> {
        match self {
            RunRequest::Child(asked) => {
                let attempt = asked.attempt();
                let bound = asked.bind().map(|bound| BoundRequest::Child(attempt, bound));
                bound.map_err(|why| Box::new(Drawn::Child(attempt, Err(why))))
            }
            RunRequest::Firing(asked) => {
                let firing = asked.firing();
                let bound = asked.bind().map(|bound| BoundRequest::Firing(firing, bound));
                bound.map_err(|why| Box::new(Drawn::Firing(firing, Err(why))))
            }
        }
    }

    /// Runs all stages at once, for callers that do not share the state.
    pub fn draw(self, state: &State, run: RunId) -> Drawn {
        match self.bind() {
            Ok(bound) => {
                let ground = bound.ground(state);
                bound.draw(&ground, run)
            }
            Err(drawn) => *drawn,
        }
    }
}

impl BoundRequest {
    /// Copies the part of the state that planning reads.
    pub fn ground(&self, state: &State) -> ClusterView {
        match self {
            BoundRequest::Child(_, bound) => bound.ground(state),
            BoundRequest::Firing(_, bound) => bound.ground(state),
        }
    }

    /// Builds the plan for the new run with id `run`. The cost grows with the size of the fleet.
    pub fn draw(self, ground: &ClusterView, run: RunId) -> Drawn {
        match self {
            BoundRequest::Child(attempt, bound) => Drawn::Child(attempt, bound.draw(ground, run)),
            BoundRequest::Firing(firing, bound) => Drawn::Firing(firing, bound.draw(ground, run)),
        }
    }
}

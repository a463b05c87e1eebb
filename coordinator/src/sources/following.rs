//! Whether a host follows a log source.

use engine::State;
use engine::state::Agent;
use engine::state::events::event_log::SourceCursor;

use super::check_mapping;
use super::definition::Definition;

/// One log source on one host.
pub(crate) struct Following {
    pub status: Status,
    pub problem: Option<String>,
    /// How far the host has read.
    pub cursor: SourceCursor,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Status {
    Offline,
    Problem,
    Following,
    /// The host has not reported on this version of the source yet.
    Waiting,
}

impl Following {
    /// `version` is that of the source's document.
    pub fn of(state: &State, source: &Definition, version: u64, agent: &Agent) -> Following {
        let cursor = state.source_cursor(&source.name, &agent.id);
        let cursor = cursor.cloned().unwrap_or_default();
        let is_current = cursor.version == version;
        let problem = match check_mapping(state, &source.mapping) {
            Err(problem) => Some(problem),
            Ok(()) if is_current => cursor.problem.clone(),
            Ok(()) => None,
        };
        let status = match (&agent.session, &problem) {
            (None, _) => Status::Offline,
            (_, Some(_)) => Status::Problem,
            _ if is_current => Status::Following,
            _ => Status::Waiting,
        };
        Following {
            status,
            problem,
            cursor,
        }
    }
}

impl Status {
    pub fn as_str(self) -> &'static str {
        match self {
            Status::Offline => "offline",
            Status::Problem => "problem",
            Status::Following => "following",
            Status::Waiting => "waiting",
        }
    }
}

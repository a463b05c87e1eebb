//! The gaps that follow from what an agent reports about its host.

use std::collections::BTreeMap;

use serde_json::Value;
use values::version::Scheme;

use super::Kind;
use crate::measure::CONNECTION_LABEL;
use crate::recorder::{self, State};

/// What the cluster knows about one host.
pub struct Host<'a> {
    pub is_online: bool,
    pub is_unconfirmed: bool,
    pub has_problem: bool,
    /// Of its agent. Empty: the agent has never connected.
    pub version: &'a str,
    pub labels: &'a BTreeMap<String, String>,
    pub facts: &'a Value,
}

impl Host<'_> {
    /// `edrs` are the working connections that can isolate a host.
    pub fn gaps(&self, coordinator_version: &str, edrs: &[String]) -> Vec<Kind> {
        let mut kinds = vec![
            (!self.is_online).then_some(Kind::Offline),
            self.is_unconfirmed.then_some(Kind::Unconfirmed),
            self.has_problem.then_some(Kind::HostProblem),
        ];
        if self.has_reported() {
            // By Semantic Versioning, so the builds of one release are equal.
            let order = Scheme::Npm.compare(self.version, coordinator_version);
            kinds.extend([
                order
                    .is_some_and(std::cmp::Ordering::is_lt)
                    .then_some(Kind::OldAgent),
                (self.facts[crate::signal::FACT] != true).then_some(Kind::NoSignals),
                (!self.can_isolate(edrs)).then_some(Kind::CannotIsolate),
                (self.facts["can"]["kill"] == false).then_some(Kind::CannotKill),
                self.gap_of_record(),
            ]);
        }
        kinds.into_iter().flatten().collect()
    }

    /// An agent that has never connected has said nothing about its host.
    pub fn has_reported(&self) -> bool {
        self.is_online || !self.version.is_empty()
    }

    /// None: the host cannot have a recorder.
    pub fn recorder(&self) -> Option<recorder::Status> {
        (self.facts["os"] != "windows")
            .then(|| serde_json::from_value(self.facts[recorder::FACT].clone()).unwrap_or_default())
    }

    fn gap_of_record(&self) -> Option<Kind> {
        let Some(status) = self.recorder() else {
            return Some(Kind::NotTraceable);
        };
        match status.state {
            State::Off => Some(Kind::NoRecorder),
            State::Recording if status.missing.is_empty() => None,
            State::Recording | State::Starting | State::Refused | State::Failed => Some(Kind::RecorderFails),
        }
    }

    fn can_isolate(&self, edrs: &[String]) -> bool {
        match self.labels.get(CONNECTION_LABEL) {
            Some(name) => edrs.contains(name),
            None if self.facts["os"] == "windows" => edrs.len() == 1,
            None => self.facts["can"]["isolate"] == true,
        }
    }
}

//! Finds hosts by name, labels, state and containers, so that a client need not read the whole fleet.

use engine::Timestamp;
use engine::state::Agent;
use proto::v1;
use serde::Deserialize;

use crate::error::{ApiError, invalid};

/// The most tests of labels. The state is held while every host takes them.
const LABEL_TESTS_MAX: usize = 64;

pub(super) struct Search {
    /// In lower case.
    name_part: String,
    labels: Vec<v1::LabelTest>,
    /// Empty: none is sought.
    container: String,
    is_in_state: fn(&Agent, Timestamp) -> bool,
}

/// The facts that name a host.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Names {
    hostname: String,
    addresses: Vec<String>,
}

impl Search {
    pub fn new(asked: v1::AgentSearch) -> Result<Search, ApiError> {
        if asked.labels.len() > LABEL_TESTS_MAX {
            return Err(invalid("labels", format!("use at most {LABEL_TESTS_MAX} tests")));
        }
        let is_in_state: fn(&Agent, Timestamp) -> bool = match asked.state.as_str() {
            "" => |_, _| true,
            "offline" => |agent, _| !agent.is_online() && agent.revoked.is_none(),
            "problem" => |agent, now| !agent.observed.problems.is_empty() || !agent.alarms(now).is_empty(),
            "revoked" => |agent, _| agent.revoked.is_some(),
            "unconfirmed" => |agent, _| agent.unconfirmed && agent.revoked.is_none(),
            _ => return Err(invalid("state", "use offline, problem, revoked or unconfirmed")),
        };
        Ok(Search {
            name_part: asked.name_part.to_lowercase(),
            labels: asked.labels,
            container: asked.container,
            is_in_state,
        })
    }

    /// The containers of a host that have the name that is sought.
    pub fn containers(&self, agent: &Agent) -> Vec<v1::Container> {
        let all = agent
            .observed
            .containers
            .iter()
            .filter(|_| !self.container.is_empty() && agent.revoked.is_none());
        Vec::from_iter(
            all.filter(|one| one.is_called(&self.container))
                .cloned()
                .map(|one| v1::Container {
                    id: one.id,
                    name: one.name,
                    pod: one.pod,
                    owner: one.owner,
                    critical: one.is_critical,
                    host_network: one.has_host_network,
                    privileged: one.is_privileged,
                }),
        )
    }

    pub fn fits(&self, agent: &Agent, now: Timestamp) -> bool {
        let passes = |test: &v1::LabelTest| {
            let value = Some(test.value.as_str()).filter(|value| !value.is_empty());
            values::has_label(&agent.labels, &test.key, value) != test.is_negated
        };
        (self.is_in_state)(agent, now)
            && (self.container.is_empty() || !self.containers(agent).is_empty())
            && self.labels.iter().all(passes)
            && is_called(agent.id.as_str(), &agent.facts, &self.name_part)
    }
}

fn is_called(id: &str, facts: &str, part: &str) -> bool {
    let has_part = |text: &str| text.to_lowercase().contains(part);
    // Searching the text first spares nearly all hosts the parsing.
    has_part(id)
        || has_part(facts)
            && serde_json::from_str(facts).is_ok_and(|names: Names| {
                has_part(&names.hostname) || names.addresses.iter().any(|address| has_part(address))
            })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_host_is_called_by_its_id_its_name_and_its_addresses_only() {
        let facts = r#"{"hostname":"Mail.Example","addresses":["10.0.0.7"],"os":"linux"}"#;
        let parts = ["", "eb-", "mail.ex", "0.0.7", "linux", "hostname"];
        let found = parts.map(|part| is_called("web-2", facts, part));
        assert_eq!(found, [true, true, true, true, false, false]);
    }
}

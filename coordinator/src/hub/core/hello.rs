//! Validates the data that an agent reports about itself in Hello and heartbeats.

use engine::id::AgentId;
use proto::v1;

use crate::error::{ApiError, invalid};
use crate::hub::wire;

/// The size limit for host facts, as JSON.
const FACTS_BYTES_MAX: usize = 16 << 10;
/// The size limit for short self-reported strings.
const TEXT_BYTES_MAX: usize = 128;
/// The maximum number of running attempts that an agent may report.
const RUNNING_MAX: usize = 1_024;

/// Checks that Hello matches the certificate and is within the size limits.
pub(super) fn check(hello: &v1::Hello, agent: &AgentId, trust_domain: &str) -> Result<(), ApiError> {
    if hello.agent_id != agent.as_str() || hello.trust_domain != trust_domain {
        // Log only the certified identity. The claimed one is untrusted text.
        tracing::warn!(%agent, "ALARM: an agent's claimed identity differs from its certificate; refused");
        return Err(invalid(
            "identity",
            format!("Hello does not match the certificate, which names agent {agent} in {trust_domain}"),
        ));
    }
    if hello.protocol != wire::PROTOCOL {
        return Err(invalid(
            "protocol",
            format!(
                "this node speaks protocol {}, the agent {}: upgrade the older of the two",
                wire::PROTOCOL,
                hello.protocol
            ),
        ));
    }
    if hello.agent_version.len() > TEXT_BYTES_MAX || hello.boot_id.len() > TEXT_BYTES_MAX {
        return Err(invalid(
            "hello",
            format!("agent_version and boot_id must have at most {TEXT_BYTES_MAX} bytes"),
        ));
    }
    if hello.running.len() > RUNNING_MAX {
        return Err(invalid(
            "hello",
            format!("at most {RUNNING_MAX} attempts can be running"),
        ));
    }
    check_facts(&hello.facts_json)
}

/// Facts are a JSON object, or not given.
pub(super) fn check_facts(json: &str) -> Result<(), ApiError> {
    if json.len() > FACTS_BYTES_MAX {
        return Err(invalid(
            "facts",
            format!(
                "facts_json has {} bytes; the limit is {FACTS_BYTES_MAX}",
                json.len()
            ),
        ));
    }
    match serde_json::from_str::<serde_json::Map<String, serde_json::Value>>(json) {
        Err(error) if !json.is_empty() => Err(invalid(
            "facts",
            format!("facts_json is not a JSON object: {error}"),
        )),
        _ => Ok(()),
    }
}

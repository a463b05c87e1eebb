//! Agents, and the tokens with which they join.

use catalogue::signal::Goodbye;
use proto::v1;

use super::{Json, Labels};

crate::view! {
    pub struct Agent(agent: &v1::Agent) {
        id: String, online: bool, node_id: String, labels: Labels,
        facts: Json = Json::new(&agent.facts_json),
        version: String, enrolled_at_ms: u64, last_attached_ms: u64, key_sha256: String, tasks_open: u32,
        alarm: String, revoked: bool, retired: bool, unconfirmed: bool,
        copy_of: String, may_replace: String, replaced_at_ms: u64,
        isolation: Option<Isolation>, problems: Vec<HostProblem>, machines: Vec<Machine>, signatures: u32,
        goodbye: Option<Goodbye> = agent.goodbye.as_ref().map(goodbye_from_wire),
    }

    pub struct Isolation(isolation: &v1::HostIsolation) {
        until_ms: u64, allowed: Vec<String>, run_ids: Vec<String>,
    }

    pub struct HostProblem(problem: &v1::HostProblem) { code: String, message: String }

    /// One of several machines that show an agent's identity.
    pub struct Machine(machine: &v1::AgentMachine) {
        number: u32, hostname: String, address: String, seen_at_ms: u64,
    }

    /// A machine that left the agent `id` for an identity of its own.
    pub struct Split(reply: &v1::SplitAgentReply, id: String) {
        id: String = id, new_id: String,
        machine: Machine = Machine::new(&reply.machine.clone().unwrap_or_default()),
    }

    pub struct Token(token: &v1::EnrollToken) {
        id: String, uses: u32, used: u32, expires_at_ms: u64, labels: Labels, revoked: bool, created_by: String,
        confirm_prefix: String, retire_after_ms: u64, allows_replace: bool,
    }

    /// A token with its secret.
    pub struct NewToken(reply: &v1::CreateEnrollTokenReply) {
        id: String, token: String, ca_sha256: String, enroll_endpoints: Vec<String>, expires_at_ms: u64,
    }
}

fn goodbye_from_wire(goodbye: &v1::AgentGoodbye) -> Goodbye {
    match goodbye.reason() {
        v1::GoodbyeReason::Shutdown => Goodbye::Shutdown,
        v1::GoodbyeReason::Restart => Goodbye::Restart,
        v1::GoodbyeReason::Removal => Goodbye::Removal,
        v1::GoodbyeReason::Stop => Goodbye::stop_by(&goodbye.by),
    }
}

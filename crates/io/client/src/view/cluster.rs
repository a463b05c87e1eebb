//! The cluster: its status, members, emergency stop and constants.

use proto::v1;

use super::{Approval, Json};

crate::view! {
    pub struct Status(status: &v1::StatusReply, problems: Vec<String>, warnings: Vec<String>, unoptimised: Unoptimised) {
        cluster_id: String, trust_domain: String, node_id: String, leader_id: String, term: u64, applied_index: u64,
        agents_total: u32, agents_online: u32, runs_active: u32, version: String, operator_id: String,
        /// The problems of all members, for people.
        problems: Vec<String> = problems,
        /// What will become a problem, for people.
        warnings: Vec<String> = warnings,
        team_warnings: Vec<String>, reviews: Vec<Approval>,
        time_ahead_ms: u64, roles_off: bool, stop: Option<Stop>, tasks_stopping: u32,
        unoptimised: Unoptimised = unoptimised,
        uncapped: Vec<String>, triage_warnings: Vec<String>,
        failures: Vec<Failure>, queues: Vec<WorkQueue>,
        #[serde(skip)] audit_head: Option<v1::AuditHead> = status.audit_head.clone(),
    }

    pub struct Failure(failure: &v1::Failure) {
        playbook: String, kind: String, count: u32, first_at_ms: u64, last_at_ms: u64, sentence: String,
        run_ids: Vec<String>, works_again: bool,
    }

    pub struct WorkQueue(queue: &v1::WorkQueue) { kind: String, name: String, waiting: u32, oldest_age_ms: u64 }

    pub struct Cluster(reply: &v1::ClusterStatusReply) {
        cluster_id: String, committed_index: u64, members: Vec<Member>,
        unoptimised: Unoptimised = Unoptimised::new(reply),
        failing_connections: Vec<FailingConnection>,
        /// Besides those of each member.
        problems: Vec<String>,
        warnings: Vec<String>, short_evidence: Vec<String>, feature_level: u32,
    }

    pub struct FailingConnection(failing: &v1::FailingConnection) { name: String, error_code: String, tested_at_ms: u64 }

    /// The members, and the number of agents, that run an unoptimised build.
    #[derive(Default)]
    pub struct Unoptimised(reply: &v1::ClusterStatusReply) {
        coordinators: Vec<String> = reply.members.iter()
            .filter(|member| program::is_unoptimised(&member.version))
            .map(|member| member.node_id.clone())
            .collect(),
        agents: u32 = reply.agents_unoptimised,
    }

    pub struct Member(member: &v1::Member) {
        node_id: String, raft_id: u64, peer_endpoint: String, role: String,
        matched_index: u64, applied_index: u64, state_hash: String,
        #[serde(rename = "self")] is_self: bool = member.self_,
        problems: Vec<String>, clock_ahead_ms: Option<i64>, version: String, offered_level: u32,
    }

    pub struct Stop(stop: &v1::EmergencyStop) { by: String, reason: String, at_ms: u64 }

    pub struct Constant(constant: &v1::Constant) {
        name: String, value: Json = Json::new(&constant.value_json),
    }
}

impl WorkQueue {
    /// Such as `slack: 12 calls, the oldest for 1m5s`.
    pub fn in_words(&self) -> String {
        let noun = if self.kind == "calls" { "call" } else { "run" };
        let age = values::format_duration(self.oldest_age_ms / 1_000 * 1_000);
        format!(
            "{}: {}, the oldest for {age}",
            self.name,
            crate::words::plural(self.waiting, noun)
        )
    }
}

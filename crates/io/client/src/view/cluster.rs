//! The cluster: its status, members, emergency stop and constants.

use proto::v1;

use super::Json;

crate::view! {
    pub struct Status(status: &v1::StatusReply, problems: Vec<String>) {
        cluster_id: String, trust_domain: String, node_id: String, leader_id: String, term: u64, applied_index: u64,
        agents_total: u32, agents_online: u32, runs_active: u32, version: String, operator_id: String,
        /// The problems of all members, for people.
        problems: Vec<String> = problems,
        time_ahead_ms: u64, roles_off: bool, stop: Option<Stop>, tasks_stopping: u32,
    }

    pub struct Cluster(reply: &v1::ClusterStatusReply) {
        cluster_id: String, committed_index: u64, members: Vec<Member>,
    }

    pub struct Member(member: &v1::Member) {
        node_id: String, raft_id: u64, peer_endpoint: String, role: String,
        matched_index: u64, applied_index: u64, state_hash: String,
        #[serde(rename = "self")] is_self: bool = member.self_,
        problems: Vec<String>, clock_ahead_ms: Option<i64>,
    }

    pub struct Stop(stop: &v1::EmergencyStop) { by: String, reason: String, at_ms: u64 }

    pub struct Constant(constant: &v1::Constant) {
        name: String, value: Json = Json::new(&constant.value_json),
    }
}

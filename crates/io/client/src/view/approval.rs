//! Requests to people: gates, questions and changes.

use proto::v1;

use super::{ApprovalStatus, Json, Labels};

crate::view! {
    pub struct Approval(approval: &v1::Approval) {
        id: u64, kind: String, status: ApprovalStatus, run_id: String, playbook: String, version: u32, requester: String,
        step: String, action: String, impact: String, binding: String, plan_sha256: String,
        roles: Vec<String>, quorum: u32, missing: u32, not_requester: bool, barred: String,
        created_at_ms: u64, expires_at_ms: u64, ended_at_ms: u64, escalated: bool, on_expiry: String, note: String,
        sentence: String, can_answer: Vec<String>, publishers: Vec<String>,
        answers: Vec<Answer>, tasks_total: u32, tasks: Vec<GatedTask>,
        document_text: String, text: String, form: Vec<FormField>,
        output: Json = Json::new(&approval.output_json),
        #[serde(skip)] custom_action: Option<catalogue::custom::Custom> = serde_json::from_str(&approval.custom_action_json).ok(),
        now_ms: u64, paused_at_ms: u64, on_hosts: bool, needs: Vec<Need>,
        signatures: u32, #[serde(skip)] needs_signatures: bool = approval.needs_signatures,
        #[serde(skip_serializing_if = "Vec::is_empty")] together_with: Vec<u64> = approval.together_with.clone(),
        #[serde(skip_serializing_if = "Vec::is_empty")] incident_ids: Vec<String> = approval.incident_ids.clone(),
        #[serde(skip_serializing_if = "Vec::is_empty")] hosts_refusing_passkeys: Vec<String> = approval.hosts_refusing_passkeys.clone(),
    }

    pub struct Answer(answer: &v1::ApprovalAnswer) {
        operator_id: String, role: String, yes: bool, reason: String, at_ms: u64, signed: bool,
    }

    pub struct GatedTask(task: &v1::ApprovalTask) {
        item: u32, agent_id: String,
        item_value: Json = Json::new(&task.item_json),
        parameters: Json = Json::new(&task.parameters_json),
        online: bool, labels: Labels, attempt: u32,
    }

    pub struct FormField(field: &v1::FormField) {
        name: String, r#type: String,
        default: Json = Json::new(&field.default_json),
    }

    /// The answers that the gate or the policy requires.
    pub struct Need(need: &v1::ApprovalNeed) { source: String, roles: Vec<String>, quorum: u32, missing: u32 }
}

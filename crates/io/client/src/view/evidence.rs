//! Evidence and its copies.

use proto::v1;

crate::view! {
    pub struct Evidence(record: &v1::EvidenceRecord) {
        sha256: String, size_bytes: u64, agent_id: String, path: String,
        path_hex: String = hex::encode(&record.path_bytes),
        run_id: String, step: String, item: u32, collected_at_ms: u64, changed_during_read: bool,
        nodes: Vec<String>, operator: String, submission: String, media: String, quarantined: bool,
    }

    pub struct Verification(reply: &v1::VerifyEvidenceReply, sha256: String) {
        sha256: String = sha256, ok: bool, copies: Vec<EvidenceCopy>,
    }

    pub struct EvidenceCopy(copy: &v1::EvidenceCopy) {
        node_id: String, present: bool, verified: bool, problem: String,
    }
}

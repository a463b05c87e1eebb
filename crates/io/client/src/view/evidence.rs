//! Evidence and its copies.

use proto::v1;

crate::view! {
    pub struct Evidence(record: &v1::EvidenceRecord) {
        sha256: String, size_bytes: u64, agent_id: String, path: String,
        path_hex: String = hex::encode(&record.path_bytes),
        run_id: String, step: String, item: u32, collected_at_ms: u64, changed_during_read: bool,
        nodes: Vec<String>, operator: String, submission: String, media: String, quarantined: bool,
        metadata: Option<FileMetadata>,
    }

    /// What the host's file system said of a file.
    pub struct FileMetadata(file: &v1::FileMetadata) {
        uid: u32, gid: u32,
        /// In octal, as `chmod` takes it.
        mode: String = format!("{:04o}", file.mode),
        inode: u64, accessed_ms: i64, modified_ms: i64, changed_ms: i64, created_ms: Option<i64>,
    }

    pub struct Verification(reply: &v1::VerifyEvidenceReply, sha256: String) {
        sha256: String = sha256, ok: bool, copies: Vec<EvidenceCopy>, copies_wanted: u32,
    }

    pub struct EvidenceCopy(copy: &v1::EvidenceCopy) {
        node_id: String, present: bool, verified: bool, problem: String,
    }
}

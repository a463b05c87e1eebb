//! Legal holds, and what retention deletes.

use proto::v1;

crate::view! {
    pub struct Hold(hold: &v1::Hold) {
        kind: String, id: String, reason: String, added_by: String, added_at_ms: u64, runs: u32, files: u32,
    }

    pub struct RemovedHold(reply: &v1::RemoveHoldReply) { kind: String, id: String }

    pub struct Retention(reply: &v1::GetRetentionReply) {
        paused_because: Option<String> = (reply.pause_index > 0).then(|| reply.paused_because.clone()),
        now_ms: u64, records: u64, more_records: bool, runs: u64, incidents: u64, events_before_ms: u64,
        newest: Vec<Expiring> = reply.newest.iter().map(Expiring::new).collect(),
    }

    pub struct Expiring(one: &v1::Expiring) { kind: String, id: String, name: String, kept_since_ms: u64 }
}

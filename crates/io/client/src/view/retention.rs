//! Legal holds.

use proto::v1;

crate::view! {
    pub struct Hold(hold: &v1::Hold) {
        kind: String, id: String, reason: String, added_by: String, added_at_ms: u64, runs: u32, files: u32,
    }

    pub struct RemovedHold(reply: &v1::RemoveHoldReply) { kind: String, id: String }
}

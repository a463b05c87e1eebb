//! The logs that hosts send.

use proto::v1;

crate::view! {
    pub struct Source(source: &v1::LogSource) {
        name: String, version: u64, log: String, mapping: String,
        hosts_chosen: u32, hosts_following: u32, events: u64, losses: u64,
    }

    pub struct SourceWithHosts(source: &v1::LogSource) {
        #[serde(flatten)] source: Source = Source::new(source),
        text: String, hosts: Vec<SourceHost>,
    }

    pub struct SourceHost(host: &v1::SourceHost) {
        host: String, state: String, problem: String, updated_at_ms: u64, lines: u64, events: u64,
        losses: u64, last_loss: String, unreadable: u64, last_unreadable: String,
    }
}

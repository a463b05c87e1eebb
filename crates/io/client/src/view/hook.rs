//! Hooks, at which other products hand in events.

use proto::v1;

crate::view! {
    pub struct Hook(hook: &v1::Hook) {
        name: String, url: String, format: String, authentication: String, signature: Option<HookSignature>,
        events_per_second: u32, retry_window_ms: u64, overlap_until_ms: Option<u64>, created_by: String,
        events: u64, last_event_at_ms: Option<u64>, last_problem: String, last_problem_at_ms: Option<u64>,
        secret_in_url: bool,
    }

    pub struct HookSignature(scheme: &v1::HookSignature) {
        header: String, algorithm: String, signed: String, timestamp_header: String, window_ms: u64,
    }
}

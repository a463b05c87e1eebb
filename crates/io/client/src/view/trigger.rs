//! Triggers and their counters.

use proto::v1;

use super::present;

crate::view! {
    pub struct Trigger(trigger: &v1::Trigger) {
        id: String, version: u32, on: String, what: String,
        dedupe: Option<String> = present(&trigger.dedupe),
        armed: bool = trigger.disabled_by.is_empty(),
        disabled_by: Option<String> = present(&trigger.disabled_by),
        disabled_reason: Option<String> = present(&trigger.disabled_reason),
        disabled_at_ms: Option<u64> = present(&trigger.disabled_at_ms),
        matched: u64, fired: u64, deduplicated: u64, dropped: u64, refused: u64, broken: u64, evicted: u64, missed: u64,
        problem: Option<String> = present(&trigger.problem),
        problem_at_ms: Option<u64> = present(&trigger.problem_at_ms),
        last_run_id: Option<String> = present(&trigger.last_run_id),
        next_at_ms: Option<u64> = present(&trigger.next_at_ms),
        waiting: u32, keys_seen: u32, keys_counted: u32,
    }
}

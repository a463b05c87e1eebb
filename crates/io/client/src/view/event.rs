//! Searches for events, and tests of what an event would do.

use std::time::Duration;

use proto::v1;
use serde_json::Value;

use super::{Json, present};

/// How long to wait for a search. Longer than the coordinator's own limit.
pub const SEARCH_TIMEOUT: Duration = Duration::from_secs(70);

crate::view! {
    pub struct EventSearch(reply: &v1::SearchEventsReply) {
        events: Vec<Value> = reply.events_json.iter().map(|text| Json::new(text).value()).collect(),
        searched: u64, truncated: bool,
        incomplete: Option<String> = present(&reply.incomplete),
    }

    pub struct TestedEvent(event: &v1::TestedEvent) {
        line: u64, problem: String, kind: String,
        event: Json = Json::new(&event.event_json),
        triggers: Vec<TestedTrigger>, waits: u32, notes: Vec<String>,
    }

    pub struct TestedTrigger(tested: &v1::TestedTrigger) {
        trigger: String, outcome: String, reason: String,
        inputs: Json = Json::new(&tested.inputs_json),
        hosts: Vec<String>, host_count: u32, steps: Vec<String>,
    }
}

/// Each column shows the first of its fields that an event has.
pub const EVENT_COLUMNS: [(&str, &[&str]); 4] = [
    ("device", &["/device/hostname", "/device/uid"]),
    (
        "user",
        &["/user/name", "/actor/user/name", "/evidences/0/user/name"],
    ),
    (
        "from",
        &[
            "/src_endpoint/ip",
            "/src_endpoint/hostname",
            "/evidences/0/src_endpoint/ip",
        ],
    ),
    (
        "what",
        &["/finding_info/title", "/message", "/status", "/activity_name"],
    ),
];

/// The event's text for each of the [`EVENT_COLUMNS`].
pub fn event_cells(event: &Value) -> [Option<&str>; 4] {
    EVENT_COLUMNS.map(|(_, fields)| fields.iter().find_map(|field| event.pointer(field)?.as_str()))
}

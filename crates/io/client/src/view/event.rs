//! Searches for events, and tests of what an event would do.

use proto::v1;
use serde_json::Value;

use super::{Json, present};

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

//! The events that the cluster has stored.

use std::time::Duration;

use client::{Api, Result, view};
use proto::v1;
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::{Value, json};

use super::{Limit, Session, Tool, invalid};

/// Longer than the coordinator's own limit for a search.
const SEARCH_TIMEOUT: Duration = Duration::from_secs(70);

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SearchEvents {
    /// The OCSF class, such as `detection_finding` for alerts, or `authentication`.
    class: String,
    /// A CEL condition over `event`, such as `event.user.name == "root"`.
    #[serde(default)]
    condition: String,
    /// How far back to search, such as `90m` or `7d`; `24h` unless given.
    within: Option<String>,
    #[serde(default)]
    limit: Limit,
}

impl Tool for SearchEvents {
    const NAME: &str = "search_events";
    const ABOUT: &str = "Searches stored alerts and log events, the newest first. If `truncated` is true or \
        `incomplete` is not null, more events may match.";

    async fn call(self, session: &mut Session) -> Result<Value> {
        let within = values::parse_duration(self.within.as_deref().unwrap_or("24h"));
        let request = v1::SearchEventsRequest {
            class: self.class,
            condition: self.condition,
            within_ms: within.map_err(|error| invalid(format!("`within`: {error}")))?,
            limit: self.limit.0,
            connections: Vec::new(),
        };
        let client = &mut session.client;
        let reply = client
            .call_within(SEARCH_TIMEOUT, Api::search_events, &request)
            .await?;
        Ok(json!(view::EventSearch::new(&reply)))
    }
}

//! Incidents.

use client::{Api, Result, view};
use proto::v1;
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::{Value, json};

use super::{Limit, Session, Tool};

#[derive(Default, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct ListIncidents {
    include_closed: bool,
    limit: Limit,
    /// The `next` of the previous page.
    after: String,
}

impl Tool for ListIncidents {
    const NAME: &str = "list_incidents";
    const ABOUT: &str = "Lists open incidents, the newest first. If `next` is not null, there are more.";

    async fn call(self, session: &mut Session) -> Result<Value> {
        let request = v1::ListIncidentsRequest {
            include_closed: self.include_closed,
            before: self.after,
            limit: self.limit.0,
            ..Default::default()
        };
        let page = session.client.call(Api::list_incidents, &request).await?;
        let incidents: Vec<view::Incident> = view::list(&page.incidents);
        let next = incidents.last().filter(|_| page.more).map(|last| &last.id);
        Ok(json!({"incidents": incidents, "next": next}))
    }
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct GetIncident {
    id: String,
}

impl Tool for GetIncident {
    const NAME: &str = "get_incident";
    const ABOUT: &str = "Shows one incident: its hosts, indicators, tasks, notes, runs and evidence. \
        If it was traced, `attack` has the story.";

    async fn call(self, session: &mut Session) -> Result<Value> {
        let request = v1::GetIncidentRequest {
            id: self.id,
            feature_level: catalogue::trace::DETAILS_LEVEL,
        };
        let reply = session.client.call(Api::get_incident, &request).await?;
        Ok(view::Json::new(&reply.incident_json).value())
    }
}

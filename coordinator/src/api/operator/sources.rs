//! Log sources, and how far each host has read them.

use engine::State;
use engine::command::DocumentKind;
use engine::state::events::event_log::FailureCounts;
use engine::state::{Agent, Document};
use proto::v1;

use super::Operators;
use crate::error::ApiError;
use crate::sources::definition::Definition;
use crate::sources::following::{Following, Status};

impl Operators {
    pub(super) async fn list_sources(
        &self,
        operator: String,
        asked: v1::ListSourcesRequest,
    ) -> Result<v1::ListSourcesReply, ApiError> {
        let is_one = !asked.name.is_empty();
        let is_wanted = |document: &&Document| !is_one || document.name == asked.name;
        let documents: Vec<_> = self
            .control
            .query(|state| {
                state
                    .documents(DocumentKind::Source)
                    .filter(is_wanted)
                    .cloned()
                    .collect()
            })
            .await?;
        if is_one && documents.is_empty() {
            return Err(ApiError::NotFound {
                what: "source",
                name: asked.name,
            });
        }
        let mut sources = Vec::new();
        for document in documents {
            let source = Definition::parse(&document.text).map_err(ApiError::Internal)?;
            let hosts: Vec<_> = self.control.local(|state| {
                let view = state.view_of(&operator);
                let chosen = state
                    .agents()
                    .filter(|agent| source.chooses(agent) && view.has_host(&agent.id));
                chosen
                    .map(|agent| host(state, &source, document.version, agent))
                    .collect()
            });
            sources.push(v1::LogSource {
                name: document.name,
                version: document.version,
                log: source.log.to_string(),
                mapping: source.mapping,
                text: if is_one {
                    document.text.to_string()
                } else {
                    String::new()
                },
                hosts_chosen: hosts.len() as u32,
                hosts_following: hosts
                    .iter()
                    .filter(|host| host.state == Status::Following.as_str())
                    .count() as u32,
                events: hosts.iter().map(|host| host.events).sum(),
                losses: hosts.iter().map(|host| host.losses).sum(),
                hosts: if is_one { hosts } else { Vec::new() },
            });
        }
        Ok(v1::ListSourcesReply { sources })
    }
}

fn host(state: &State, source: &Definition, version: u64, agent: &Agent) -> v1::SourceHost {
    let Following {
        status,
        problem,
        cursor,
    } = Following::of(state, source, version, agent);
    let last = |setbacks: &FailureCounts| {
        setbacks
            .last
            .as_ref()
            .map(|(at, what)| format!("{at}: {what}"))
            .unwrap_or_default()
    };
    v1::SourceHost {
        host: agent.id.to_string(),
        state: status.as_str().to_owned(),
        problem: problem.unwrap_or_default(),
        lines: cursor.lines,
        events: cursor.events,
        unreadable: cursor.unreadable.count,
        last_unreadable: last(&cursor.unreadable),
        losses: cursor.losses.count,
        last_loss: last(&cursor.losses),
        updated_at_ms: cursor.at.0,
    }
}

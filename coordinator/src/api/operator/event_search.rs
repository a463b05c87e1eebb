//! A person's search for events.

use std::sync::Arc;
use std::time::Duration;

use connect::codes;
use engine::access::Denial;
use engine::{Refusal, State};
use proto::v1;

use super::Operators;
use crate::error::{ApiError, invalid};
use crate::events::Search;

/// Client timeouts are longer.
const SEARCH_TIMEOUT: Duration = Duration::from_secs(60);

/// A scope cannot be applied to the events of another system.
pub(super) fn check_may_search_elsewhere(state: &State, operator: &str) -> Result<(), Denial> {
    let view = state.view_of(operator);
    match view.is_whole_fleet() {
        true => Ok(()),
        false => Err(view.deny("a search in another system".to_owned(), None)),
    }
}

impl Operators {
    pub(super) async fn search_events(
        &self,
        operator: String,
        asked: v1::SearchEventsRequest,
    ) -> Result<v1::SearchEventsReply, ApiError> {
        let search = self.control.query(|state| {
            if !asked.connections.is_empty() {
                check_may_search_elsewhere(state, &operator)?;
            }
            Ok::<_, Denial>(Search {
                class: asked.class,
                condition: Some(asked.condition).filter(|condition| !condition.is_empty()),
                inputs: Arc::default(),
                config: Arc::new(state.config()),
                within_ms: asked.within_ms,
                limit: asked.limit as usize,
                connections: asked.connections,
                scope: state.scope_of(&operator).clone(),
            })
        });
        let (search, connections) = (search.await??, self.actions.connections_for(&operator));
        let findings = match tokio::time::timeout(
            SEARCH_TIMEOUT,
            self.actions.events.search(search, &connections),
        )
        .await
        {
            Ok(Ok(findings)) => findings,
            Ok(Err(error))
                if matches!(
                    error.code.as_str(),
                    codes::PARAMETERS | codes::NO_CONNECTION | codes::UNSUPPORTED
                ) =>
            {
                return Err(invalid("search", error.message));
            }
            Ok(Err(error)) => {
                return Err(Refusal::State(format!("the search failed ({}): {error}", error.code)).into());
            }
            Err(_) => {
                return Err(Refusal::State(
                    "the search took over a minute: search a shorter time".to_owned(),
                )
                .into());
            }
        };
        Ok(v1::SearchEventsReply {
            events_json: findings.events.iter().map(ToString::to_string).collect(),
            searched: findings.searched,
            truncated: findings.truncated,
            incomplete: findings.incomplete.unwrap_or_default(),
        })
    }
}

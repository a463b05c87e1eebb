//! Agents, as operators see and change them.

use engine::id::AgentId;
use engine::labels::typo_warnings;
use engine::{Command, Reply, State};
use proto::v1;

use super::agent_search::Search;
use super::hosts::{LookupPurpose, trimmed};
use super::{Operators, fill, not_found, page, parse};
use crate::api::convert;
use crate::error::ApiError;

impl Operators {
    pub(super) async fn list_agents(
        &self,
        operator: String,
        asked: v1::ListAgentsRequest,
    ) -> Result<v1::ListAgentsReply, ApiError> {
        let after: Option<AgentId> = match asked.after_id.as_str() {
            "" => None,
            id => Some(parse("after_id", id)?),
        };
        let search = Search::new(asked.search.unwrap_or_default())?;
        let (agents, is_more) = self
            .control
            .query(|state| {
                let agents: Box<dyn Iterator<Item = _>> = match &after {
                    None => Box::new(state.agents()),
                    Some(after) => Box::new(state.agents_after(after)),
                };
                let view = state.view_of(&operator);
                let agents = agents.filter(|agent| {
                    view.has_host(&agent.id)
                        && (!asked.online_only || agent.is_online())
                        && (!asked.isolated_only || agent.observed.isolation.is_some())
                        && search.fits(agent, state.now())
                });
                let agents = agents.map(|agent| v1::Agent {
                    containers: search.containers(agent),
                    ..convert::agent(state, agent)
                });
                fill(agents, page(asked.limit), |agent| {
                    256 * (1 + agent.containers.len()) + agent.facts_json.len()
                })
            })
            .await?;
        let last = agents.last().filter(|_| is_more);
        Ok(v1::ListAgentsReply {
            next_after_id: last.map(|agent| agent.id.clone()).unwrap_or_default(),
            agents,
        })
    }

    pub(super) async fn get_agent(
        &self,
        _: String,
        asked: v1::GetAgentRequest,
    ) -> Result<v1::Agent, ApiError> {
        let id = self.agent_named(&asked.id, LookupPurpose::Looking).await?;
        self.agent(&id).await
    }

    async fn agent(&self, id: &AgentId) -> Result<v1::Agent, ApiError> {
        let found = self
            .control
            .query(|state| state.agent(id).map(|agent| convert::agent(state, agent)))
            .await?;
        found.ok_or_else(|| not_found("agent", id))
    }

    pub(super) async fn set_agent_labels(
        &self,
        operator: String,
        asked: v1::SetAgentLabelsRequest,
    ) -> Result<v1::Agent, ApiError> {
        let agent = self.agent_named(&asked.id, LookupPurpose::Changing).await?;
        let before = |state: &State| state.agent(&agent).map(|agent| agent.labels.clone());
        let before = self.control.query(before).await?.unwrap_or_default();
        let labels = trimmed(asked.labels, &before)?;
        let warnings = self
            .control
            .query(|state| typo_warnings(state, Some(&agent), &labels))
            .await?;
        let command = Command::SetLabels {
            agent: agent.clone(),
            labels,
            guards_device_uid: true,
        };
        self.submit(operator, &asked.request_id, command).await?;
        Ok(v1::Agent {
            warnings,
            ..self.agent(&agent).await?
        })
    }

    pub(super) async fn confirm_agent(
        &self,
        operator: String,
        asked: v1::ConfirmAgentRequest,
    ) -> Result<v1::Agent, ApiError> {
        // Both hosts of a replacement have the same name, so only their ids tell them apart.
        let (agent, replaces): (AgentId, Option<AgentId>) = match asked.replaces.as_str() {
            "" => (self.agent_named(&asked.id, LookupPurpose::Changing).await?, None),
            name => (parse("id", &asked.id)?, Some(parse("replaces", name)?)),
        };
        let confirmed = replaces.clone().unwrap_or_else(|| agent.clone());
        let command = Command::ConfirmAgent { agent, replaces };
        self.submit(operator, &asked.request_id, command).await?;
        self.agent(&confirmed).await
    }

    pub(super) async fn revoke_agent(
        &self,
        operator: String,
        asked: v1::RevokeAgentRequest,
    ) -> Result<v1::RevokeAgentReply, ApiError> {
        let command = Command::RevokeAgent {
            agent: self.agent_named(&asked.id, LookupPurpose::Changing).await?,
            reason: asked.reason,
        };
        self.submit(operator, &asked.request_id, command).await?;
        Ok(v1::RevokeAgentReply {})
    }

    pub(super) async fn split_agent(
        &self,
        operator: String,
        asked: v1::SplitAgentRequest,
    ) -> Result<v1::SplitAgentReply, ApiError> {
        let agent: AgentId = parse("id", &asked.id)?;
        let command = Command::SplitAgent {
            agent: agent.clone(),
            machine: (asked.machine > 0).then_some(asked.machine),
            becomes: match asked.new_id.as_str() {
                "" => None,
                id => Some(parse("new_id", id)?),
            },
        };
        let becomes = match self.submit(operator, &asked.request_id, command).await? {
            Reply::Enrolled { agent, .. } => agent,
            other => {
                return Err(ApiError::Internal(format!(
                    "unexpected reply to a split: {other:?}"
                )));
            }
        };
        let machine = self
            .control
            .query(|state| {
                let machine = state.agent(&agent)?.machines.promised_to(&becomes)?;
                Some(convert::machine(machine))
            })
            .await?;
        Ok(v1::SplitAgentReply {
            new_id: becomes.to_string(),
            machine,
        })
    }
}

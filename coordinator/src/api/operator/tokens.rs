//! Join tokens. The secret half is shown once; the state has its hash.

use std::collections::BTreeMap;

use engine::Command;
use engine::command::JoinRule;
use engine::id::AgentId;
use engine::labels::typo_warnings;
use proto::v1;
use rand::RngExt as _;

use super::hosts::trimmed;
use super::{Operators, parse};
use crate::api::convert;
use crate::api::enroll::token_hash;
use crate::error::{ApiError, invalid};

/// The default lifetime of a token.
const TTL_MS_DEFAULT: u64 = 10 * 60 * 1_000;

impl Operators {
    pub(super) async fn create_enroll_token(
        &self,
        operator: String,
        asked: v1::CreateEnrollTokenRequest,
    ) -> Result<v1::CreateEnrollTokenReply, ApiError> {
        let secret = hex::encode(rand::rng().random::<[u8; 16]>());
        let id = format!("t-{}", hex::encode(rand::rng().random::<[u8; 6]>()));
        let ttl_ms = if asked.ttl_ms == 0 {
            TTL_MS_DEFAULT
        } else {
            asked.ttl_ms
        };
        let expires_at = self.control.raft().now().plus_ms(ttl_ms);
        let agent = match asked.agent_id.as_str() {
            "" => None,
            agent => Some(parse("agent_id", agent)?),
        };
        let rule = join_rule(&asked)?;
        let labels = trimmed(asked.labels, &BTreeMap::new())?;
        let warnings = self
            .control
            .query(|state| typo_warnings(state, None, &labels))
            .await?;
        let command = match (asked.replace, agent) {
            (false, agent) => Command::CreateToken {
                id: id.clone(),
                hash: token_hash(&secret),
                uses: asked.uses.max(1),
                expires_at,
                labels,
                agent,
                rule,
            },
            (true, Some(agent)) if asked.uses <= 1 && labels.is_empty() && rule.is_unused() => {
                Command::CreateReplacement {
                    id: id.clone(),
                    hash: token_hash(&secret),
                    expires_at,
                    agent,
                }
            }
            (true, _) => {
                return Err(invalid(
                    "replace",
                    "a replacement token needs the agent's id, exactly one use, and no labels (the agent keeps its labels)",
                ));
            }
        };
        // Use no client request id. A retry cannot return the first secret, so it creates a new token and the lost one
        // expires unused.
        self.submit(operator, "", command).await?;
        let enroll_endpoints = self.control.local(|state| {
            state
                .nodes()
                .map(|node| node.enroll_endpoint.clone())
                .filter(|endpoint| !endpoint.is_empty())
                .collect()
        });
        Ok(v1::CreateEnrollTokenReply {
            id,
            token: secret,
            ca_sha256: self.about.authorities.get().pin().to_string(),
            operator_roots_der: self
                .about
                .authorities
                .get()
                .offline_roots
                .der()
                .map(|der| der.to_vec().into())
                .collect(),
            enroll_endpoints,
            expires_at_ms: expires_at.0,
            warnings,
            serves_installer: self.control.local(engine::State::feature_level)
                >= engine::level::LINEAGE_LEVEL,
        })
    }

    pub(super) async fn list_enroll_tokens(&self) -> Result<v1::ListEnrollTokensReply, ApiError> {
        let tokens = self
            .control
            .query(|state| state.tokens().map(convert::token).collect())
            .await?;
        Ok(v1::ListEnrollTokensReply { tokens })
    }

    pub(super) async fn revoke_enroll_token(
        &self,
        operator: String,
        asked: v1::RevokeEnrollTokenRequest,
    ) -> Result<v1::RevokeEnrollTokenReply, ApiError> {
        self.submit(operator, &asked.request_id, Command::RevokeToken { id: asked.id })
            .await?;
        Ok(v1::RevokeEnrollTokenReply {})
    }
}

fn join_rule(asked: &v1::CreateEnrollTokenRequest) -> Result<JoinRule, ApiError> {
    let prefix = &asked.confirm_prefix;
    if format!("{prefix}1").parse::<AgentId>().is_err() {
        let why = "no id of an agent begins like this: use lower-case letters, digits and `-`, without a `*`";
        return Err(invalid("confirm_prefix", why));
    }
    Ok(JoinRule {
        confirm_prefix: Some(prefix.clone()).filter(|prefix| !prefix.is_empty()),
        retire_after_ms: Some(asked.retire_after_ms).filter(|ms| *ms > 0),
        allows_replace: asked.allows_replace,
    })
}

//! Join tokens, which let hosts enrol as agents. Only the hash of the secret half is stored.

use std::collections::BTreeMap;

use imbl::OrdMap;
use serde::{Deserialize, Serialize};

use crate::command::JoinRule;
use crate::id::{AgentId, Digest};
use crate::time::Timestamp;

/// A join token.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Token {
    /// The public half.
    pub id: String,
    /// SHA-256 of the secret half.
    pub hash: Digest,
    /// How many agents may join with it.
    pub uses: u32,
    /// The agents that joined with it, by key. Enrolling again with the same key gives the same agent.
    pub used_by: OrdMap<Digest, AgentId>,
    /// When it stops working.
    pub expires_at: Timestamp,
    /// The labels that its agents get.
    pub labels: BTreeMap<String, String>,
    /// The agent's id, if the token fixes one.
    pub agent: Option<AgentId>,
    /// Whether it was revoked.
    pub revoked: bool,
    /// The operator who made it.
    pub created_by: String,
    /// When it was created.
    pub created_at: Timestamp,
    /// The agent already exists, and the machine that joins replaces its current one.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub replaces: bool,
    /// How its agents are confirmed and retired.
    #[serde(default, skip_serializing_if = "JoinRule::is_unused")]
    pub rule: JoinRule,
}

impl Token {
    /// How many agents joined with it.
    pub fn used(&self) -> u32 {
        self.used_by.len() as u32
    }

    /// Why no further agent can join with it.
    pub fn problem(&self, now: Timestamp) -> Option<&'static str> {
        if self.revoked {
            Some("it was revoked")
        } else if now >= self.expires_at {
            Some("it has expired")
        } else if self.used() >= self.uses {
            Some("it was used as often as it may be")
        } else {
            None
        }
    }
}

/// All tokens.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Tokens {
    by_id: OrdMap<String, Token>,
    /// Derived.
    by_hash: OrdMap<Digest, String>,
}

impl Tokens {
    /// Looks up a token by its public half.
    pub fn get(&self, id: &str) -> Option<&Token> {
        self.by_id.get(id)
    }

    pub(crate) fn get_mut(&mut self, id: &str) -> Option<&mut Token> {
        self.by_id.get_mut(id)
    }

    /// Looks up a token by the hash of its secret half.
    pub fn by_hash(&self, hash: &Digest) -> Option<&Token> {
        self.by_hash.get(hash).and_then(|id| self.by_id.get(id))
    }

    /// All tokens, ordered by id.
    pub fn iter(&self) -> impl Iterator<Item = &Token> {
        self.by_id.values()
    }

    /// The number of tokens.
    pub fn len(&self) -> usize {
        self.by_id.len()
    }

    /// Whether there are no tokens.
    pub fn is_empty(&self) -> bool {
        self.by_id.is_empty()
    }

    pub(crate) fn insert(&mut self, token: Token) {
        self.by_hash.insert(token.hash, token.id.clone());
        self.by_id.insert(token.id.clone(), token);
    }

    /// Drops the token that stopped working first, if any has.
    pub(crate) fn make_room(&mut self, now: Timestamp) {
        let oldest = self
            .by_id
            .values()
            .filter(|token| token.problem(now).is_some())
            .min_by_key(|token| (token.expires_at, token.created_at))
            .map(|token| (token.id.clone(), token.hash));
        if let Some((id, hash)) = oldest {
            self.by_id.remove(&id);
            self.by_hash.remove(&hash);
        }
    }
}

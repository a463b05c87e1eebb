//! Identities for which the cluster itself issues certificates: people's accounts at a provider, and programs.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::id::Digest;

/// An account at an OpenID provider. Only these two claims are unique and never reassigned (OpenID Connect Core, 5.7).
/// Names and mail addresses are not, and many providers let people choose them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Account {
    /// The claim `iss`.
    pub issuer: String,
    /// The claim `sub`.
    pub subject: String,
}

impl fmt::Display for Account {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} at {}", self.subject, self.issuer)
    }
}

/// A program's identity.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Program {
    /// The admin who chose its key. That person may hold the key, so the guards take the two as one.
    pub added_by: String,
    /// SHA-256 of its newest key.
    pub key: Digest,
    /// The key before the last renewal. A process that has not read the new files still uses it.
    pub previous_key: Option<Digest>,
}

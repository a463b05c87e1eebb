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

/// A person's account in chat, at the pager or in a ticket system.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LinkedAccount {
    pub person: String,
    pub connection: String,
    /// The system's id of the account.
    pub user: String,
}

/// The public part of a passkey.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Passkey {
    /// The id by which browsers name it.
    pub credential_id: Vec<u8>,
    /// A DER SubjectPublicKeyInfo.
    pub key_der: Vec<u8>,
    /// The offline CA's certificate for the key, in DER. Without one, the passkey only signs in.
    pub certificate_der: Option<Vec<u8>>,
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

/// An offer to certify one key for a person.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Invitation {
    /// The person's id.
    pub person: String,
    /// SHA-256 of the code.
    pub code: Digest,
    /// How long the code works, from the moment at which the invitation is approved.
    pub valid_ms: u64,
}

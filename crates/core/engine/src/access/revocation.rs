//! Entries of the denylist for operators and coordinators.

use serde::{Deserialize, Serialize};

use crate::id::Digest;

/// Whose certificates can be on the denylist. Agents are revoked in their own records.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Party {
    /// A person.
    Operator,
    /// A member of the cluster.
    Coordinator,
}

impl Party {
    /// The name in the operators' API.
    pub fn as_str(self) -> &'static str {
        match self {
            Party::Operator => "operator",
            Party::Coordinator => "coordinator",
        }
    }
}

/// Which certificates are revoked.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Certificates {
    /// All certificates of the id, including future ones.
    All,
    /// Those with this key, under any id: a stolen key stays stolen.
    Key(Digest),
    /// The one with this serial number: lower-case hexadecimal without leading zero bytes.
    Serial(String),
    /// Certificates of the id issued before this date, in Unix milliseconds. This is not a `Timestamp`, because a
    /// correction of the cluster's time must not move it.
    IssuedBefore(u64),
}

/// An entry of the denylist.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Revocation {
    /// The kind of holder.
    pub party: Party,
    /// The holder.
    pub id: String,
    /// Which of the holder's certificates.
    pub certificates: Certificates,
    /// Why, for the audit.
    pub reason: String,
}

/// What the denylist looks at in a certificate.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Certificate {
    /// The kind of holder.
    pub party: Party,
    /// The holder.
    pub id: String,
    /// SHA-256 of its key.
    pub key: Digest,
    /// As in [`Certificates::Serial`].
    pub serial: String,
    /// When it was issued, in Unix milliseconds.
    pub issued_at_ms: u64,
    /// When it ends, in Unix milliseconds. None: an earlier version recorded it, when each lasted 12 hours.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expires_at_ms: Option<u64>,
}

impl Revocation {
    /// Whether this entry revokes a certificate.
    pub fn covers(&self, certificate: &Certificate) -> bool {
        self.party == certificate.party
            && match &self.certificates {
                Certificates::All => self.id == certificate.id,
                Certificates::Key(key) => *key == certificate.key,
                Certificates::Serial(serial) => *serial == certificate.serial,
                Certificates::IssuedBefore(ms) => self.id == certificate.id && certificate.issued_at_ms < *ms,
            }
    }
}

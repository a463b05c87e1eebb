//! Hooks: the addresses at which other products hand in events.

use serde::{Deserialize, Serialize};

use crate::id::{Digest, RequestId};

/// Creates, rotates or deletes a hook.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChangeHook {
    /// As in `/hooks/NAME`.
    pub name: String,
    /// What happens to it.
    pub change: HookChange,
}

/// What happens to a hook.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum HookChange {
    /// The name must be free.
    Create(HookSettings, HookCredential),
    /// Replaces the credential.
    Rotate {
        /// The new credential.
        credential: HookCredential,
        /// How long the credentials before it remain valid, at most.
        overlap_ms: u64,
    },
    /// Requests that are not committed yet are refused too.
    Delete,
}

impl ChangeHook {
    pub(crate) fn allows_secret_in_url(&self) -> bool {
        matches!(&self.change, HookChange::Create(settings, _) if settings.secret_in_url)
    }

    pub(crate) fn verb(&self) -> &'static str {
        match self.change {
            HookChange::Create(..) => "hook.create",
            HookChange::Rotate { .. } => "hook.rotate",
            HookChange::Delete => "hook.delete",
        }
    }
}

/// Everything about a hook that a rotation keeps.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HookSettings {
    /// How a body becomes events.
    pub format: HookFormat,
    /// Set if the sender signs its requests.
    pub signature: Option<HookSignature>,
    /// The sustained rate that each coordinator accepts.
    pub events_per_second: u32,
    /// How long the same request counts as a retry.
    pub retry_window_ms: u64,
    /// Whether its token also counts at the end of the URL, as in `/hooks/NAME/TOKEN`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub secret_in_url: bool,
}

/// How a body becomes events.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum HookFormat {
    /// OCSF, with the class of objects that name none.
    Ocsf(Option<String>),
    /// Records for the mapping of this name.
    Mapping(String),
    /// Any objects, for the `webhook` triggers of this name.
    Webhook(String),
}

/// How a sender computes its HMAC.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HookSignature {
    /// The header with the signature.
    pub header: String,
    /// `sha1`, `sha256`, `sha384` or `sha512`.
    pub algorithm: String,
    /// The signed text, with the placeholders `{timestamp}` and `{body}`.
    pub signed: String,
    /// The header with the time of signing.
    pub timestamp_header: Option<String>,
    /// How far that time may be from the cluster's.
    pub window_ms: u64,
}

/// What identifies a sender. No variant lets a reader of the log pose as the sender.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum HookCredential {
    /// SHA-256 of a bearer token.
    Token(Digest),
    /// An HMAC key, encrypted with a key that only coordinators have.
    SealedKey(Vec<u8>),
    /// SHA-256 of the public key of a client certificate.
    PublicKey(Digest),
    /// Any client certificate that one of these authorities issued for this DNS name or address.
    IssuedTo {
        /// DER certificates.
        authorities: Vec<Vec<u8>>,
        /// A subject alternative name.
        name: String,
    },
}

/// Marks events as one request to a hook, so that a retry is recognised.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Delivery {
    /// The hook's name.
    pub hook: String,
    /// The same for every retry of the request.
    pub key: Digest,
    /// The id of this try, under which the outcomes of its runs are found.
    pub request: RequestId,
    /// The number of accepted events.
    pub events: u32,
    /// The keys that the hook's mapping added to its memory for this request.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub remembered: Vec<u64>,
}

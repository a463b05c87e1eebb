//! An item of a containment plan.

use serde::{Deserialize, Serialize, Serializer};
use serde_json::{Value, json};

use super::AccountAt;
use crate::account::AccountPart;
use crate::identity::AccessKind;
use crate::process::Signal;
use crate::removal::Trait;
use crate::trace::Certainty;

/// The action of the library's integration that disables an access key.
pub const DISABLE_ACCESS_KEY: &str = "aws.disable_key";

/// One change that closes a way back, on one or more hosts or at a provider.
#[derive(Clone, Debug, PartialEq, Deserialize)]
pub struct Item {
    /// It stays the same in later proposals.
    pub id: String,
    /// In JSON: `step`, `action` and `parameters`.
    #[serde(flatten)]
    pub change: Change,
    pub hosts: Vec<String>,
    /// What it does, as an order without its hosts.
    pub text: String,
    pub why: String,
    /// What it will break, from the hosts' history.
    pub breaks: Option<String>,
    /// Whether records show that its object is the intruder's.
    pub certainty: Certainty,
    /// See [`Item::is_default`]. Missing in proposals of earlier versions.
    pub by_default: Option<bool>,
}

impl Item {
    /// The connection of an item that concerns no host.
    pub fn provider(&self) -> Option<&String> {
        match &self.change {
            Change::AccessKeys { connection, .. }
            | Change::DisabledAccess(AccessAt { connection, .. })
            | Change::DeletedAccess(AccessAt { connection, .. })
            | Change::ProviderAccounts(AccountAt { connection, .. })
            | Change::Sessions(AccountAt { connection, .. }) => self.hosts.is_empty().then_some(connection),
            _ => None,
        }
    }

    /// Its hosts, or else its connection.
    pub fn places(&self) -> &[String] {
        self.provider().map_or(&self.hosts, std::slice::from_ref)
    }

    /// Whether its evidence outweighs its harm, so that it is carried out unless a person skips it.
    pub fn is_default(&self) -> bool {
        self.by_default.unwrap_or(self.certainty == Certainty::Recorded)
    }
}

/// What an item changes. Each variant is named after the step of the library's `contain` that carries it out, and has
/// the parameters of that step's action. The ids of items depend on the order of the fields.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, strum::EnumDiscriminants)]
#[serde(tag = "step", content = "parameters", rename_all = "snake_case")]
#[strum_discriminants(
    name(Step),
    doc = "The steps of the library's `contain` that carry out items, in their order.",
    derive(PartialOrd, Ord, strum::IntoStaticStr, strum::VariantArray),
    strum(serialize_all = "snake_case")
)]
pub enum Change {
    /// Blocks an address.
    Addresses { address: String },
    /// Isolates the host.
    Isolations {},
    /// Removes an SSH key from an account.
    Keys { user: String, fingerprint: String },
    /// Disables an account.
    Accounts { user: String },
    /// Locks the password of an account, whose keys go on working.
    Passwords { user: String, only: AccountPart },
    /// Takes a trait, such as setuid, from a file that must stay.
    Traits {
        path: FilePath,
        sha256: String,
        only: Trait,
        secrets: bool,
    },
    /// Disables a unit of systemd, or a Windows service.
    Units { unit: String },
    /// Takes a line, or a block of lines, out of a file.
    Lines {
        path: FilePath,
        text: String,
        secrets: bool,
    },
    /// Quarantines a symbolic link.
    Links {
        path: FilePath,
        target: String,
        secrets: bool,
    },
    /// Quarantines a file.
    Files {
        path: FilePath,
        sha256: String,
        secrets: bool,
    },
    /// Moves a file of the team back to where the intruder took it from.
    Moves {
        path: FilePath,
        sha256: String,
        to: FilePath,
        secrets: bool,
    },
    /// Ends a process.
    Processes {
        signal: Signal,
        processes: [ProcessKey; 1],
    },
    /// Disables a cloud's access key over a connection.
    AccessKeys { connection: String, key_id: String },
    /// Turns off a mail rule, a role or another access at a provider.
    DisabledAccess(AccessAt),
    /// Deletes an access that its provider cannot turn off.
    DeletedAccess(AccessAt),
    /// Disables an account at a provider.
    ProviderAccounts(AccountAt),
    /// Ends the sessions of an account at a provider.
    Sessions(AccountAt),
}

/// An entry of `identity.list_access`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AccessAt {
    pub connection: String,
    pub user: String,
    pub kind: AccessKind,
    pub id: String,
}

/// A path, as actions take it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(untagged)]
pub enum FilePath {
    Text(String),
    /// A path that is not UTF-8. See [`ExactPath`](crate::ExactPath).
    Bytes {
        path: String,
        path_base64: String,
    },
}

impl FilePath {
    /// As tables and stories spell it.
    pub fn as_text(&self) -> &str {
        let (FilePath::Text(path) | FilePath::Bytes { path, .. }) = self;
        path
    }
}

/// Identifies a process, even after its id is used again.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProcessKey {
    pub pid: i32,
    pub start_ticks: u64,
}

impl Change {
    pub fn step(&self) -> Step {
        self.into()
    }

    /// The parameters of its action, as an object.
    pub fn parameters(&self) -> Value {
        json!(self)["parameters"].take()
    }

    /// The file that it changes, if any.
    pub fn path(&self) -> Option<&FilePath> {
        match self {
            Change::Traits { path, .. }
            | Change::Lines { path, .. }
            | Change::Links { path, .. }
            | Change::Files { path, .. }
            | Change::Moves { path, .. } => Some(path),
            Change::Addresses { .. }
            | Change::Isolations {}
            | Change::Keys { .. }
            | Change::Accounts { .. }
            | Change::Passwords { .. }
            | Change::Units { .. }
            | Change::Processes { .. }
            | Change::AccessKeys { .. }
            | Change::DisabledAccess(_)
            | Change::DeletedAccess(_)
            | Change::ProviderAccounts(_)
            | Change::Sessions(_) => None,
        }
    }
}

impl Step {
    pub fn name(self) -> &'static str {
        self.into()
    }

    /// The name of its action.
    pub fn action(self) -> &'static str {
        match self {
            Step::Addresses => crate::NET_BLOCK.name,
            Step::Isolations => crate::HOST_ISOLATE.name,
            Step::Keys => crate::SSH_KEY_REMOVE.name,
            Step::Accounts | Step::Passwords | Step::ProviderAccounts => crate::ACCOUNT_DISABLE.name,
            Step::Units | Step::Lines => crate::SERVICE_DISABLE.name,
            Step::Traits | Step::Links | Step::Files | Step::Moves => crate::FILE_QUARANTINE.name,
            Step::Processes => crate::PROCESS_KILL.name,
            Step::AccessKeys => DISABLE_ACCESS_KEY,
            Step::DisabledAccess => crate::IDENTITY_DISABLE_ACCESS.name,
            Step::DeletedAccess => crate::IDENTITY_DELETE_ACCESS.name,
            Step::Sessions => crate::IDENTITY_REVOKE_SESSIONS.name,
        }
    }
}

/// `action` follows from the step. It is written for programs, and ignored on reading.
impl Serialize for Item {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let Item {
            id,
            change,
            hosts,
            text,
            why,
            breaks,
            certainty,
            by_default,
        } = self;
        let mut item = json!({
            "id": id, "step": change.step().name(), "action": change.step().action(), "parameters": change.parameters(),
            "hosts": hosts, "text": text, "why": why, "breaks": breaks, "certainty": certainty,
        });
        if let Some(by_default) = by_default {
            item["by_default"] = json!(by_default);
        }
        item.serialize(serializer)
    }
}

//! What actions return. The file of each noun declares its outputs with `outputs!`, and this module has what they share.
//!
//! A type reads every output that its schema accepts, and writes it back unchanged. Coordinators of released versions
//! refuse a field that they do not know, and stored outputs lack it. So a new field is an `Option`, and must not
//! reach an older coordinator.

pub(crate) mod declare;
mod json;
mod path;

use serde_json::Value;

pub(crate) use self::declare::{Schema, outputs};
pub use self::json::{Json, ReadError};
pub use self::path::ExactPath;
use crate::schema::{code, sha256};
use crate::{
    account, alert, artifact, backup, email, events, file, findings, host, http, identity, incident,
    indicators, intel, inventory, mail, net, process, query, removal, scan,
};

macro_rules! any_output {
    ($($variant:ident($type:ty),)+) => {
        /// The output of any action. Actions that return the same type share a variant.
        #[derive(Clone, Debug, PartialEq)]
        pub enum Output {
            $($variant($type),)+
        }

        impl Output {
            /// The output as it is sent and stored.
            pub fn to_json(&self) -> Value {
                match self {
                    $(Output::$variant(output) => output.to_json(),)+
                }
            }
        }

        $(impl From<$type> for Output {
            fn from(output: $type) -> Output {
                Output::$variant(output)
            }
        })+
    };
}

any_output! {
    AccountDisable(account::Disabled),
    AccountEnable(account::Enabled),
    AlertRaise(alert::Raised),
    Artifact(artifact::Marked),
    BackupPlan(backup::Planned),
    BackupRestore(backup::Restored),
    CheckJudge(findings::Judged),
    EmailAuthenticate(email::Authenticated),
    EmailParse(email::Parsed),
    EventsSearch(events::Found),
    FileCollect(file::Collected),
    FileFind(file::Found),
    FileHash(file::Hashed),
    FileQuarantine(removal::Quarantined),
    FileScan(file::Scanned),
    HostCheck(findings::Checked),
    HostCollect(host::Collected),
    HostInfo(host::Info),
    HostIsolate(host::Isolated),
    HostQuery(query::Rows),
    HostRelease(host::Released),
    HostRun(host::Exited),
    HostScan(host::Scanned),
    HttpCall(http::Response),
    IdentityRevokeSessions(identity::Revoked),
    IncidentOpen(incident::Opened),
    IncidentReport(incident::Reported),
    IncidentUpdate(incident::Updated),
    IntelLookup(intel::Finding),
    InventoryFind(inventory::Found),
    MailMove(mail::Moved),
    MailSearch(mail::Found),
    NetBlock(net::Blocked),
    NetUnblock(net::Unblocked),
    ProcessDump(process::Dumped),
    ProcessKill(process::Killed),
    ProcessList(process::Listed),
    ProcessPause(removal::Paused),
    Restore(removal::Restored),
    ScanIndicators(indicators::Scanned),
    ScanYara(scan::Scanned),
    ServiceDisable(removal::ServiceDisabled),
    SshKeyRemove(removal::KeyRemoved),
}

impl Output {
    /// Reads an output of the action with this name. Limits are not checked, so a whole list may stand for its start.
    ///
    /// # Errors
    /// The catalogue has no such action, or a field is missing or has a wrong type.
    pub fn read(action: &str, output: &Value) -> Result<Output, ReadError> {
        match crate::find(action) {
            Some(action) => (action.output.read)(output),
            None => Err(ReadError::new(format!("the catalogue has no action `{action}`"))),
        }
    }
}

outputs! {
    /// Something that an action did not read.
    #[derive(Eq)]
    pub struct Gap {
        /// The file or folder, or another source such as `log:journal`.
        path: ExactPath,
        /// Why it was not read, such as `denied` or `too_large`.
        code: String => code(),
    }

    /// Evidence with a list that is too long for an answer. It continues the first required list of the same object.
    pub struct WholeList {
        /// The evidence.
        sha256: String => sha256(),
        size_bytes: u64,
        /// The length of the list.
        entries: u64,
        /// Whether something is missing even with the whole list.
        truncated: Option<bool>,
    }
}

impl Gap {
    /// From the bytes of a path.
    pub fn new(path: &[u8], code: &str) -> Gap {
        Gap {
            path: ExactPath::new(path),
            code: code.to_owned(),
        }
    }
}

/// The type of an action's output.
#[derive(Debug)]
pub(crate) struct Returns {
    pub(crate) schema: fn() -> Value,
    pub(crate) read: fn(&Value) -> Result<Output, ReadError>,
}

pub(crate) const fn returns<T: Schema + Json + Into<Output>>() -> Returns {
    Returns {
        schema: T::schema,
        read: |output| Ok(T::from_json(output)?.into()),
    }
}

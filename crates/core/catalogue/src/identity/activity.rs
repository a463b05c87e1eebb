//! `identity.activity`: a provider's records, in the one form that a trace reads.

use super::{AccessKind, LEVEL, ProviderGap, coverage_of, foreign_text};
use crate::coverage::{Coverage, Covered, Ending};
use crate::declaration::*;
use crate::output::{WholeList, outputs};
use crate::parameters::{choice, parameters};
use crate::schema::{
    TEXT_LENGTH_MAX, any_of, or_empty, text, timestamp, truncated, whole_list, with_connection,
};

pub static IDENTITY_ACTIVITY: Action = Action {
    name: "identity.activity",
    summary: "Reads from a provider's logs what an account, a key, a session or an address did.",
    success: "All records of that time were read, or `truncated` and `gaps` say what is missing.",
    example: r#"{"connection": "okta", "user": "sales@example.com", "since": "2026-03-01T00:00:00Z", "until": "2026-03-02T00:00:00Z"}"#,
    levels: Levels::since(LEVEL),
    impact: Impact::Observe,
    impact_if: None,
    effect: Effect::Reads,
    reach: None,
    inverse: None,
    idempotent: true,
    urgent: false,
    default_timeout_ms: 600_000,
    runs_on: RunsOn::Coordinator,
    agent: None,
    connections: Connections::Forwarded(Forwarding::UNCHANGED),
    parameters: || {
        any_of(
            with_connection(ReadActivity::schema()),
            &[&["user"], &["key"], &["session"], &["address"]],
        )
    },
    check: None,
    output: returns::<Activity>(),
    schemas: OnceLock::new(),
};

choice! {
    /// What a record says.
    #[derive(PartialOrd, Ord)]
    pub enum ActivityKind {
        SignIn = "sign_in",
        Refused = "refused",
        Added = "added",
        Assumed = "assumed",
        PasswordChanged = "password_changed",
        Changed = "changed",
        Read = "read",
        Sent = "sent",
        Other = "other",
    }
}

choice! {
    /// The provider's own opinion of a record.
    #[derive(PartialOrd, Ord)]
    pub enum Risk { Risky = "risky", Stolen = "stolen" }
}

choice! {
    /// What a provider has accepted from a client that signs in.
    pub enum Proof { Password = "password", Federation = "federation" }
}

parameters! {
    /// The parameters of `identity.activity`.
    pub struct ReadActivity {
        /// An account, for what it did and what was done to it. With `key`, it only says whose key that probably is.
        user: Option<String> = None => or_empty(text(TEXT_LENGTH_MAX)),
        /// The id of an access key or of an API token.
        key: Option<String> = None => or_empty(text(TEXT_LENGTH_MAX)),
        /// The id of a session.
        session: Option<String> = None => or_empty(text(TEXT_LENGTH_MAX)),
        /// An address, for what all accounts did from it.
        address: Option<String> = None => or_empty(text(64)),
        /// The start of the time to read.
        since: String => timestamp(),
        /// Its end.
        until: String => timestamp(),
    }
}

outputs! {
    /// The output of `identity.activity`.
    #[derive(Default)]
    pub struct Activity {
        /// In any order. If there are too many, the newest.
        records: Vec<ActivityRecord>,
        truncated: bool => truncated(),
        whole_list: Option<WholeList> => whole_list(),
        /// The provider's name for the account, or for the owner of the key. Missing if it has no such account or key.
        user: Option<String> => foreign_text(),
        /// Equal for connections that change the same accounts, such as those to two regions of one cloud account.
        tenant: Option<String> => foreign_text(),
        /// How late a record can appear in these logs.
        delay_ms: u64,
        gaps: Option<Vec<ProviderGap>>,
    }

    /// One thing that an account did.
    pub struct ActivityRecord {
        /// The provider's id of the record.
        id: String => foreign_text(),
        time: String => timestamp(),
        /// `refused` is any try that failed. `assumed` gets a session of the account in `target`. `read` is for data, such as mail, files or secrets.
        kind: ActivityKind,
        /// The account that acted.
        user: String => foreign_text(),
        /// What it did, without a subject: `signed in`, `added the factor sms`.
        text: String => foreign_text(),
        /// The client's address. Missing if the provider itself made the call.
        address: Option<String> => foreign_text(),
        /// The number of the autonomous system of that address.
        network: Option<String> => foreign_text(),
        /// The provider's id of a device that it has verified. A user agent is no such id.
        device: Option<String> => foreign_text(),
        session: Option<String> => foreign_text(),
        /// The id of the access key, token or application that made the call.
        key: Option<String> => foreign_text(),
        /// `risky`: the provider suspects it. `stolen`: the provider or the owner says that `address` is not the owner's.
        risk: Option<Risk>,
        /// `password`: the password was right, although the sign-in was `refused`, as at the second factor. `federation`: another identity provider has let the client into a shared account, which has no password.
        proof: Option<Proof>,
        /// The account that was changed, created or assumed, if that is not `user`.
        target: Option<String> => foreign_text(),
        /// What was added. For `assumed`, the key of the new session.
        access: Option<LoggedAccess>,
    }

    /// What a log says about something that was added to an account.
    #[derive(Eq, PartialOrd, Ord)]
    pub struct LoggedAccess {
        kind: AccessKind,
        /// As `identity.list_access` gives it, if the log has it.
        id: Option<String> => foreign_text(),
        /// As `identity.list_access` gives it, if the log has it.
        name: Option<String> => foreign_text(),
        /// It forwards mail to the outside, deletes mail, or gives an administrator's rights or an application the mailbox.
        is_dangerous: Option<bool>,
    }
}

impl ActivityRecord {
    /// Whether it is an opinion about an address, and nothing that was done from there.
    pub fn is_statement(&self) -> bool {
        self.kind == ActivityKind::Other && self.risk.is_some()
    }

    /// `address` in its canonical spelling, without a port. None also if it is a name, such as that of a service.
    pub fn client_address(&self) -> Option<String> {
        let text = self.address.as_deref()?;
        let address = text
            .parse::<std::net::SocketAddr>()
            .map(|socket| socket.ip())
            .or_else(|_| text.parse());
        Some(address.ok()?.to_canonical().to_string())
    }
}

impl Covered for Activity {
    fn coverage(&self, _: Ending) -> Coverage {
        coverage_of(self.records.len(), self.gaps.as_deref())
            .lists(self.truncated, &[self.whole_list.as_ref()])
    }
}

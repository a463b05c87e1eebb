//! `identity.*_access`: the factors, tokens, consents, mail rules, keys and roles of an account at a provider.

use super::{LEVEL, ProviderGap, coverage_of, foreign_text};
use crate::coverage::{Coverage, Covered, Ending};
use crate::declaration::*;
use crate::output::{Schema as _, WholeList, outputs};
use crate::parameters::{choice, parameters};
use crate::schema::{TEXT_LENGTH_MAX, filled_text, timestamp, truncated, whole_list, with_connection};

const EXAMPLE: &str =
    r#"{"connection": "mail", "user": "sales@example.com", "kind": "mail_rule", "id": "AQAAAJ5dZqA="}"#;

pub static IDENTITY_LIST_ACCESS: Action = Action {
    name: "identity.list_access",
    summary: "Lists the factors, tokens, consents, mail rules, keys and roles of an account at a provider.",
    success: "All that is active is listed, or `truncated` and `gaps` say what is missing.",
    example: r#"{"connection": "okta", "user": "sales@example.com"}"#,
    levels: Levels::since(LEVEL),
    impact: Impact::Observe,
    impact_if: None,
    effect: Effect::Reads,
    reach: None,
    inverse: None,
    idempotent: true,
    urgent: false,
    default_timeout_ms: 120_000,
    runs_on: RunsOn::Coordinator,
    agent: None,
    connections: Connections::Forwarded(Forwarding::UNCHANGED),
    parameters: || with_connection(ListAccess::schema()),
    check: None,
    output: returns::<AccessList>(),
    schemas: OnceLock::new(),
};

pub static IDENTITY_DISABLE_ACCESS: Action = Action {
    name: "identity.disable_access",
    summary: "Turns one entry of `identity.list_access` off, so that `identity.enable_access` can turn it on again.",
    success: "The provider no longer lists it as active.",
    example: EXAMPLE,
    levels: Levels::since(LEVEL),
    impact: Impact::Contain,
    impact_if: None,
    effect: Effect::Contains(Containment {
        verb: "turned off a means of access to the account {}",
        measure: Some(measure::Kind::Access),
        restricts: Some(Asset::Account),
        already_done: Some("was_inactive"),
        ends_processes: false,
        keeps_evidence: false,
    }),
    reach: None,
    inverse: Some("identity.enable_access"),
    idempotent: true,
    urgent: true,
    default_timeout_ms: 120_000,
    runs_on: RunsOn::Coordinator,
    agent: None,
    connections: Connections::Forwarded(Forwarding::UNCHANGED),
    parameters: || with_connection(ChangeAccess::schema()),
    check: None,
    output: returns_without_gaps::<AccessChanged>(),
    schemas: OnceLock::new(),
};

pub static IDENTITY_ENABLE_ACCESS: Action = Action {
    name: "identity.enable_access",
    summary: "Turns on again what `identity.disable_access` has turned off.",
    success: "The provider lists it as active.",
    example: EXAMPLE,
    levels: Levels::since(LEVEL),
    impact: Impact::Contain,
    impact_if: None,
    effect: Effect::Changes {
        verb: "turned on a means of access to the account {}",
        keeps_evidence: false,
    },
    reach: None,
    inverse: None,
    idempotent: true,
    urgent: true,
    default_timeout_ms: 120_000,
    runs_on: RunsOn::Coordinator,
    agent: None,
    connections: Connections::Forwarded(Forwarding::UNCHANGED),
    parameters: || with_connection(ChangeAccess::schema()),
    check: None,
    output: returns_without_gaps::<AccessChanged>(),
    schemas: OnceLock::new(),
};

pub static IDENTITY_DELETE_ACCESS: Action = Action {
    name: "identity.delete_access",
    summary: "Deletes one entry of `identity.list_access` that the provider cannot turn off, such as a factor. This cannot be undone.",
    success: "The provider no longer lists it.",
    example: r#"{"connection": "okta", "user": "sales@example.com", "kind": "factor", "id": "ost2gt8g"}"#,
    levels: Levels::since(LEVEL),
    impact: Impact::Destroy,
    impact_if: None,
    effect: Effect::Contains(Containment {
        verb: "deleted a means of access to the account {}",
        measure: None,
        restricts: Some(Asset::Account),
        already_done: None,
        ends_processes: false,
        keeps_evidence: false,
    }),
    reach: None,
    inverse: None,
    idempotent: true,
    urgent: true,
    default_timeout_ms: 120_000,
    runs_on: RunsOn::Coordinator,
    agent: None,
    connections: Connections::Forwarded(Forwarding::UNCHANGED),
    parameters: || with_connection(ChangeAccess::schema()),
    check: None,
    output: returns_without_gaps::<AccessChanged>(),
    schemas: OnceLock::new(),
};

choice! {
    /// What gives lasting access to an account or its data. `account` is a whole new account, which only logs name.
    #[derive(PartialOrd, Ord)]
    pub enum AccessKind {
        Factor = "factor",
        Token = "token",
        Consent = "consent",
        MailRule = "mail_rule",
        Key = "key",
        Role = "role",
        Device = "device",
        Account = "account",
    }
}

choice! {
    /// Whether `identity.disable_access`, `identity.delete_access` or only a person can take an access away.
    pub enum Removal { Disable = "disable", Delete = "delete", Manual = "manual" }
}

parameters! {
    /// The parameters of `identity.list_access`.
    pub struct ListAccess {
        /// The account.
        user: String => filled_text(TEXT_LENGTH_MAX),
    }

    /// The parameters of the actions that disable, enable or delete an access.
    pub struct ChangeAccess {
        /// The account.
        user: String => filled_text(TEXT_LENGTH_MAX),
        /// As `identity.list_access` gives it.
        kind: AccessKind => AccessKind::schema(),
        /// As `identity.list_access` gives it.
        id: String => filled_text(TEXT_LENGTH_MAX),
    }
}

outputs! {
    /// The output of `identity.list_access`.
    #[derive(Default)]
    pub struct AccessList {
        /// Only what is active.
        access: Vec<AccessEntry>,
        truncated: bool => truncated(),
        whole_list: Option<WholeList> => whole_list(),
        /// The provider's name for the account. Missing if it has no such account.
        user: Option<String> => foreign_text(),
        /// Whether the account is disabled. Missing if this connection cannot disable it.
        is_disabled: Option<bool>,
        /// Whether the connection itself works as this account.
        is_own: Option<bool>,
        gaps: Option<Vec<ProviderGap>>,
    }

    /// One factor, token, consent, mail rule, key, role or device.
    pub struct AccessEntry {
        kind: AccessKind,
        id: String => foreign_text(),
        /// What people call it.
        name: Option<String> => foreign_text(),
        created: Option<String> => timestamp(),
        removal: Removal,
        /// It forwards mail to the outside, deletes mail, or gives an administrator's rights or an application the mailbox.
        is_dangerous: Option<bool>,
        /// Whether the connection itself works with it.
        is_own: Option<bool>,
    }

    /// The output of the actions that disable, enable or delete an access.
    pub struct AccessChanged {
        /// Whether it was off or gone before.
        was_inactive: bool,
    }
}

impl AccessKind {
    /// The noun for people.
    pub fn in_words(self) -> &'static str {
        match self {
            AccessKind::MailRule => "mail rule",
            other => other.as_str(),
        }
    }
}

impl Covered for AccessList {
    fn coverage(&self, _: Ending) -> Coverage {
        coverage_of(self.access.len(), self.gaps.as_deref())
            .lists(self.truncated, &[self.whole_list.as_ref()])
    }
}

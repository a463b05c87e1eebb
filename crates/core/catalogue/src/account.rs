//! `account.*`: disables accounts, on a host or in a directory.

use crate::declaration::*;
use crate::identity::user;
use crate::output::{Schema as _, outputs};
use crate::parameters::{choice, parameters};
use crate::placement::{CONNECTION, Placement, connection};
use crate::schema::{TEXT_LENGTH_MAX, list, text};

const LEVELS: Levels = Levels {
    action: 1,
    parameters: &[("only", 6)],
};

/// A directory would disable the whole account.
const FORWARDING: Forwarding = Forwarding {
    over_connection: Placement {
        required: &[CONNECTION],
        refused: &["only"],
    },
    ..Forwarding::UNCHANGED
};

choice! {
    /// What can be taken from an account that must stay.
    pub enum AccountPart { Password = "password" }
}

pub static ACCOUNT_DISABLE: Action = Action {
    name: "account.disable",
    summary: "Disables an account, so that nobody can sign in with it. Open sessions go on.",
    success: "The account is disabled. On a host, its password is locked and it has expired, which also stops logins with a key. With `only`, its password is locked, and its keys and jobs go on working.",
    example: r#"{"user": "deploy"}"#,
    levels: LEVELS,
    impact: Impact::Contain,
    impact_if: None,
    effect: Effect::Contains(Containment {
        verb: "disabled the account {}",
        measure: Some(measure::Kind::Account),
        restricts: Some(Asset::Account),
        already_done: Some("was_disabled"),
        ends_processes: false,
        keeps_evidence: false,
    }),
    reach: None,
    inverse: Some("account.enable"),
    idempotent: true,
    urgent: true,
    default_timeout_ms: 60_000,
    runs_on: RunsOn::Either,
    agent: Some(OnAgent {
        platforms: &["linux"],
        consent: Consent::ByDefault,
        runs_in: RunsIn::Agent,
        needs: &[Protection::KeyAccess],
        sensitive: Sensitive::No,
    }),
    connections: Connections::Forwarded(FORWARDING),
    parameters: Account::schema,
    check: None,
    output: returns_without_gaps::<Disabled>(),
    schemas: OnceLock::new(),
};

pub static ACCOUNT_ENABLE: Action = Action {
    name: "account.enable",
    summary: "Enables a disabled account. Does nothing to one that is enabled.",
    success: "The account is enabled. On a host, it is as it was before Cordon disabled it. As an undo on a host, only its own run's order ends: if the account stays disabled, `enabled` is false, and `disabled_by` names the other runs.",
    example: r#"{"user": "deploy"}"#,
    levels: LEVELS,
    impact: Impact::Contain,
    impact_if: None,
    effect: Effect::Changes {
        verb: "enabled the account {}",
        keeps_evidence: false,
    },
    reach: None,
    inverse: None,
    idempotent: true,
    urgent: true,
    default_timeout_ms: 60_000,
    runs_on: RunsOn::Either,
    agent: Some(OnAgent {
        platforms: &["linux"],
        consent: Consent::ByDefault,
        runs_in: RunsIn::Agent,
        needs: &[],
        sensitive: Sensitive::No,
    }),
    connections: Connections::Forwarded(FORWARDING),
    parameters: Account::schema,
    check: None,
    output: returns_without_gaps::<Enabled>(),
    schemas: OnceLock::new(),
};

parameters! {
    /// The parameters of `account.disable` and `account.enable`.
    pub struct Account {
        connection: Option<String> = None => connection(),
        user: String => user(),
        /// On a host: lock or unlock only the password. This also works for root.
        only: Option<AccountPart> = None => AccountPart::schema(),
        /// Why, for the audit record.
        reason: Option<String> = None => text(TEXT_LENGTH_MAX),
    }
}

outputs! {
    /// The output of `account.disable`.
    pub struct Disabled {
        user: String => text(TEXT_LENGTH_MAX),
        /// The uid on a host, or the id in the directory.
        user_id: Option<String> => text(256),
        disabled: bool,
        /// Whether it was disabled before.
        was_disabled: Option<bool>,
    }

    /// The output of `account.enable`.
    pub struct Enabled {
        user: String => text(TEXT_LENGTH_MAX),
        /// The uid on a host, or the id in the directory.
        user_id: Option<String> => text(256),
        enabled: bool,
        was_disabled: Option<bool>,
        /// After an undo: runs that still disable it.
        disabled_by: Option<Vec<String>> => list(text(64), 100),
    }
}

//! `account.*`: disables accounts, on a host or in a directory.

use std::sync::OnceLock;

use crate::identity::user;
use crate::output::{outputs, returns};
use crate::parameters::parameters;
use crate::placement::connection;
use crate::schema::{TEXT_LENGTH_MAX, list, text};
use crate::{Action, Impact, RunsOn};

pub(crate) const fn disable() -> Action {
    Action {
        name: "account.disable",
        summary: "Disables an account, so that nobody can sign in with it. Open sessions go on.",
        success: "The account is disabled. On a host, its password is locked and it has expired, which also stops logins with a key.",
        impact: Impact::Contain,
        inverse: Some("account.enable"),
        idempotent: true,
        urgent: true,
        runs_on: RunsOn::Either,
        opt_in: false,
        platforms: &["linux"],
        default_timeout_ms: 60_000,
        parameters: Account::schema,
        output: returns::<Disabled>(),
        schemas: OnceLock::new(),
    }
}

pub(crate) const fn enable() -> Action {
    Action {
        name: "account.enable",
        summary: "Enables a disabled account. Does nothing to one that is enabled.",
        success: "The account is enabled. On a host, it is as it was before Cordon disabled it. As an undo on a host, only its own run's order ends: if the account stays disabled, `enabled` is false, and `disabled_by` names the other runs.",
        impact: Impact::Contain,
        inverse: None,
        idempotent: true,
        urgent: true,
        runs_on: RunsOn::Either,
        opt_in: false,
        platforms: &["linux"],
        default_timeout_ms: 60_000,
        parameters: Account::schema,
        output: returns::<Enabled>(),
        schemas: OnceLock::new(),
    }
}

parameters! {
    /// The parameters of `account.disable` and `account.enable`.
    pub struct Account {
        connection: Option<String> = None => connection(),
        user: String => user(),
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

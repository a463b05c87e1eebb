//! `account.*`: disables accounts, on a host or in a directory.

use std::sync::OnceLock;

use serde_json::{Value, json};

use crate::identity::user;
use crate::parameters::parameters;
use crate::placement::connection;
use crate::schema::{TEXT_LENGTH_MAX, about, boolean, list, object, text};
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
        output: disable_output,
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
        output: enable_output,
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

fn disable_output() -> Value {
    object(
        json!({
            "user": text(TEXT_LENGTH_MAX),
            "user_id": text(256),
            "disabled": boolean(),
            "was_disabled": about(boolean(), "Whether it was disabled before."),
        }),
        &["user", "disabled"],
    )
}

fn enable_output() -> Value {
    object(
        json!({
            "user": text(TEXT_LENGTH_MAX),
            "user_id": text(256),
            "enabled": boolean(),
            "was_disabled": boolean(),
            "disabled_by": about(list(text(64), 100), "After an undo: runs that still disable it."),
        }),
        &["user", "enabled"],
    )
}

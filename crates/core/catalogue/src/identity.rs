//! `identity.*`: people's sessions, on a host or at an identity provider.

use std::sync::OnceLock;

use serde_json::Value;

use crate::output::{outputs, returns};
use crate::parameters::parameters;
use crate::placement::connection;
use crate::schema::{TEXT_LENGTH_MAX, about, filled_text, text};
use crate::{Action, Impact, RunsOn};

pub(crate) const fn revoke_sessions() -> Action {
    Action {
        name: "identity.revoke_sessions",
        summary: "Ends all sessions of a user, who must then sign in again.",
        success: "The identity provider has ended every session of the user. On a host, no process of these sessions is left.",
        impact: Impact::Contain,
        inverse: None,
        idempotent: true,
        urgent: true,
        runs_on: RunsOn::Either,
        opt_in: false,
        platforms: &["linux"],
        default_timeout_ms: 30_000,
        parameters: RevokeSessions::schema,
        output: returns::<Revoked>(),
        schemas: OnceLock::new(),
    }
}

parameters! {
    /// The parameters of `identity.revoke_sessions`.
    pub struct RevokeSessions {
        connection: Option<String> = None => connection(),
        user: String => user(),
    }
}

outputs! {
    /// The output of `identity.revoke_sessions`.
    pub struct Revoked {
        user: String => text(TEXT_LENGTH_MAX),
        /// The uid on a host, or the id in the directory.
        user_id: Option<String> => text(256),
        /// How many sessions ended, if the directory says so.
        revoked: Option<u64>,
        /// On a host: how many processes ended.
        processes: Option<u64>,
    }
}

pub(crate) fn user() -> Value {
    about(
        filled_text(TEXT_LENGTH_MAX),
        "The user's name on the host, or in the directory.",
    )
}

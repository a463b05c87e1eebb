//! `identity.*`: people's sessions, on a host or at an identity provider.

use std::sync::OnceLock;

use serde_json::{Value, json};

use crate::parameters::parameters;
use crate::placement::connection;
use crate::schema::{TEXT_LENGTH_MAX, about, count, filled_text, object, text};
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
        output,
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

pub(crate) fn user() -> Value {
    about(
        filled_text(TEXT_LENGTH_MAX),
        "The user's name on the host, or in the directory.",
    )
}

fn output() -> Value {
    object(
        json!({
            "user": text(TEXT_LENGTH_MAX),
            "user_id": text(256),
            "revoked": about(count(), "How many sessions ended, if the directory says so."),
            "processes": about(count(), "On a host: how many processes ended."),
        }),
        &["user"],
    )
}

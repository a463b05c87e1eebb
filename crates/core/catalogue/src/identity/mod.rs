//! `identity.*`: people's sessions on a host or at a provider, and what a provider knows about an account.

mod access;
mod activity;

use serde_json::Value;

pub use self::access::*;
pub use self::activity::*;
use crate::coverage::{Coverage, Gap};
use crate::declaration::*;
use crate::output::outputs;
use crate::parameters::parameters;
use crate::placement::connection;
use crate::schema::{TEXT_LENGTH_MAX, about, code, filled_text, text};

/// From this feature level on, traces and plans cover the accounts at providers.
pub const LEVEL: u32 = 5;
/// From this feature level on, records say what a client has proved, and stories have doubts about accounts.
pub const DOUBTS_LEVEL: u32 = 6;
/// The code of the gap for a search that the provider has not finished yet.
pub const PENDING: &str = "pending";
/// The code of the gap for what asking again cannot fix, such as a question that the provider cannot answer at all.
pub const UNSUPPORTED: &str = "unsupported";

pub static IDENTITY_REVOKE_SESSIONS: Action = Action {
    name: "identity.revoke_sessions",
    summary: "Ends all sessions of a user, who must then sign in again.",
    success: "The identity provider has ended every session of the user. On a host, no process of these sessions is left.",
    example: r#"{"user": "deploy"}"#,
    levels: Levels::since(1),
    impact: Impact::Contain,
    impact_if: None,
    effect: Effect::Contains(Containment {
        verb: "ended the sessions of {}",
        measure: None,
        restricts: Some(Asset::Account),
        already_done: None,
        ends_processes: true,
        keeps_evidence: false,
    }),
    reach: None,
    inverse: None,
    idempotent: true,
    urgent: true,
    default_timeout_ms: 30_000,
    runs_on: RunsOn::Either,
    agent: Some(OnAgent {
        platforms: &["linux"],
        consent: Consent::ByDefault,
        runs_in: RunsIn::Agent,
        needs: &[Protection::KeyAccess],
        sensitive: Sensitive::No,
    }),
    connections: Connections::Forwarded(Forwarding::UNCHANGED),
    parameters: RevokeSessions::schema,
    check: None,
    output: returns_without_gaps::<Revoked>(),
    schemas: OnceLock::new(),
};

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

    /// Something that a provider did not hand out.
    pub struct ProviderGap {
        /// Such as `denied`, `no_licence`, `retention`, `unsupported`, or `pending` for a search that is still running.
        code: String => code(),
        /// A sentence that says what was not read, and how to change that.
        text: String => foreign_text(),
    }
}

impl ProviderGap {
    /// The sentence for a story, a plan or a watch.
    pub fn at(&self, connection: &str) -> String {
        format!(
            "At {connection}: {}.",
            values::shorten(self.text.trim_end_matches('.'), 310).replace('`', "")
        )
    }
}

pub(crate) fn user() -> Value {
    about(
        filled_text(TEXT_LENGTH_MAX),
        "The user's name on the host, or in the directory.",
    )
}

fn foreign_text() -> Value {
    text(TEXT_LENGTH_MAX)
}

fn coverage_of(entries: usize, gaps: Option<&[ProviderGap]>) -> Coverage {
    Coverage::new(entries as u64).with(
        gaps.into_iter()
            .flatten()
            .map(|gap| Gap::at(&gap.text, &gap.code)),
    )
}

//! Ad hoc work on a fleet: one action on chosen hosts, without a playbook of one's own, and its result as rows.
//!
//! | module | noun |
//! |---|---|
//! | [`hosts`] | a choice of hosts, by names and labels |
//! | [`host_file`] | the names in a file of hosts |
//! | [`parameters`] | an action's parameters from `KEY=VALUE`, typed by its schema |
//! | [`job`] | the playbook and inputs of a run |
//! | [`results`] | what the tasks of any run answered, and who did not answer |
//! | [`output`] | the parts of one task's output: rows, long lists and gaps |
//! | [`columns`] | the columns of an action's rows |
//! | [`view`] | conditions on rows, and their groups |
//!
//! # Invariants
//! - The cluster sees an ordinary run. Plans, the policy, approvals and the audit need no special case.
//! - A user's value is an input of the run, so it is never read as an expression.
//! - A result is complete only if every task answered, and no answer has a gap.
//!
//! Like `client`, the crate prints nothing and knows no flags. Whoever shows a result must escape its text.

pub mod columns;
pub mod host_file;
pub mod hosts;
pub mod job;
pub mod output;
pub mod parameters;
pub mod results;
pub mod view;

use client::{Error, ErrorKind};

/// Cells by the names of their columns.
pub type Row = serde_json::Map<String, serde_json::Value>;

fn invalid(message: impl Into<String>, hint: impl Into<String>) -> Error {
    refusal(ErrorKind::Invalid, message, hint)
}

fn refusal(kind: ErrorKind, message: impl Into<String>, hint: impl Into<String>) -> Error {
    Error {
        kind,
        message: message.into(),
        hint: Some(hint.into()),
        code: None,
        approval_id: None,
    }
}

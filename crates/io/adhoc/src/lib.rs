//! Ad hoc work on a fleet: one action on chosen hosts, without a playbook of one's own, and its result as rows.
//!
//! | module | noun |
//! |---|---|
//! | [`hosts`] | a choice of hosts, by names and labels |
//! | [`host_file`] | the servers in a file of hosts: a list, a sheet, an inventory or an export |
//! | [`parameters`] | an action's parameters from `KEY=VALUE`, typed by its schema |
//! | [`job`] | the playbook and inputs of a run |
//! | [`library`] | the cluster's library of playbooks |
//! | [`start`] | the plan and the start of a run |
//! | [`lift`] | the run that ends one measure |
//! | [`plan`] | a plan in words, and how it is confirmed |
//! | [`sent_problems`] | the compiler's problems, read from a coordinator's answer |
//! | [`snapshots`] | the snapshots that a restore would take, as its hosts name them |
//! | [`results`] | what the tasks of any run answered, and who did not answer |
//! | [`output`] | the parts of one task's output: rows and long lists |
//! | [`packed`] | the rows of many hosts, with each equal row once |
//! | [`gaps`] | the gaps of a whole run |
//! | `one_action` | writes the playbook of a job that does one action |
//! | `compat` | what only programs for older versions need |
//! | [`columns`] | the columns of an action's rows |
//! | [`view`] | conditions on rows |
//! | `file_query`, `unchecked_places` | the places that conditions on files name, and whether they were searched |
//! | [`groups`] | equal rows, counted |
//! | [`words`] | a result for people: its cells, its problems and its summary |
//! | [`inputs`], [`lists`] | the inputs of a run, and lists of indicators |
//! | [`hunt`] | the result of a hunt |
//! | [`check`] | the findings of a check, its baseline, and the regular check |
//! | [`trace`], [`contain`] | the runs that trace an intrusion and that end it |
//! | [`readiness`] | asks the cluster whether a break-in would be noticed, traced and stopped |
//! | [`connections`] | what a kind of connection needs, and the calls that store one in the cluster |
//! | [`standing`] | each host's verdict, and whether the hosts are safe |
//! | [`stores`] | the rows of a store, as people type them and in files |
//! | [`installer`] | the script that installs an agent, as a file and as one line |
//! | [`export`] | evidence as a signed archive |
//!
//! # Invariants
//! - The cluster sees an ordinary run. Plans, the policy, approvals and the audit need no special case.
//! - A user's value is an input of the run, so it is never read as an expression.
//! - A result is complete only if every task answered, and no answer has a gap.
//!
//! Like `client`, the crate prints nothing and knows no flags. Whoever shows a result must escape its text.

pub mod check;
pub mod columns;
mod compat;
pub mod confirmed;
pub mod connections;
pub mod contain;
pub mod containers;
pub mod custom_actions;
pub mod export;
mod file_query;
pub mod gaps;
pub mod groups;
pub mod host_file;
pub mod hosts;
pub mod hunt;
pub mod inputs;
pub mod installer;
pub mod job;
pub mod library;
pub mod lift;
pub mod lists;
mod one_action;
pub mod output;
pub mod packed;
pub mod parameters;
pub mod plan;
pub mod readiness;
pub mod results;
pub mod sent_problems;
pub mod snapshots;
pub mod standing;
pub mod start;
pub mod stores;
pub mod trace;
mod unchecked_places;
pub mod view;
pub mod words;

#[cfg(test)]
#[path = "../../../../library/embed/mod.rs"]
mod embedded_library;

use client::{Error, ErrorKind};

/// Cells by the names of their columns.
pub type Row = serde_json::Map<String, serde_json::Value>;

fn invalid(message: impl Into<String>, hint: impl Into<String>) -> Error {
    refusal(ErrorKind::Invalid, message, hint)
}

/// For a message that says enough.
fn bare_invalid(message: impl Into<String>) -> Error {
    Error {
        hint: None,
        ..invalid(message, "")
    }
}

fn refusal(kind: ErrorKind, message: impl Into<String>, hint: impl Into<String>) -> Error {
    Error {
        kind,
        message: message.into(),
        hint: Some(hint.into()),
        code: None,
        approval_id: None,
        certificate_fault: None,
    }
}

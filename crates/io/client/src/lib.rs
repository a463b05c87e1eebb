//! The operators' client of a cluster.
//!
//! | module | noun |
//! |---|---|
//! | [`context`] | the configuration file: a cluster, and the identity to connect with |
//! | `connection` | [`Client`]: calls and streams, with retries at other coordinators |
//! | [`credentials`] | logins, and renewals of programs |
//! | `member` | the choice of a coordinator that can serve |
//! | `versions` | which clusters this program works with |
//! | `error` | [`Error`]: why a call failed |
//! | [`approvals`] | requests to people: their words, forms and signatures |
//! | [`audit`], [`timeline`] | the audit across its pages, and its records in words |
//! | [`evidence`] | lists and uploads of evidence |
//! | [`health`] | the problems of a cluster |
//! | [`words`] | counts, sizes and lists for people |
//! | [`mod@view`] | the answers as typed values, with their stable JSON |
//!
//! The client trusts only the roots that its context names. It prints nothing, and knows no flags and no exit codes.
//! Text in answers and errors may come from a hostile host: whoever shows it must escape it.

pub mod approvals;
pub mod audit;
mod connection;
pub mod context;
pub mod credentials;
mod error;
pub mod evidence;
pub mod health;
mod member;
pub mod timeline;
mod versions;
pub mod view;
pub mod words;

pub use self::{
    connection::{Api, CALL_TIMEOUT, Client, SyncedRoots, request_id},
    context::{Context, ContextError},
    error::{Error, ErrorKind, Result},
};

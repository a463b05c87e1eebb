//! The operators' client of a cluster.
//!
//! | module | noun |
//! |---|---|
//! | [`context`] | the configuration file: a cluster, and the identity to connect with |
//! | `connection` | [`Client`]: calls and streams, with retries at other coordinators |
//! | [`credentials`] | logins, and renewals of programs |
//! | `member` | the choice of a coordinator that can serve |
//! | `error` | [`Error`]: why a call failed |
//! | [`mod@view`] | the answers as typed values, with their stable JSON |
//!
//! The client trusts only the roots that its context names. It prints nothing, and knows no flags and no exit codes.
//! Text in answers and errors may come from a hostile host: whoever shows it must escape it.

mod connection;
pub mod context;
pub mod credentials;
mod error;
mod member;
pub mod view;

pub use self::{
    connection::{Api, Client, request_id},
    context::{Context, ContextError},
    error::{Error, ErrorKind, Result},
};

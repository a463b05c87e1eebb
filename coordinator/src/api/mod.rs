//! The APIs, with one service per kind of client. `auth` authorizes calls, and `limits` holds the listeners' limits.
//! Wire types stay within `api` and `hub`.

pub mod agents;
mod archive;
pub mod auth;
pub mod convert;
pub(crate) mod credentials;
pub mod enroll;
mod event_store;
pub(crate) mod health;
pub(crate) mod installer;
pub mod limits;
pub mod operator;
pub mod peers;
mod plan;
mod roots;
pub(crate) mod signals;
pub(crate) mod sizes;
pub(crate) mod sources;
pub mod standard;

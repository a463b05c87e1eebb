//! The record of what ran on a host: a folder that one [`Writer`] fills, and that any number of [`Reader`]s search.
//!
//! - Events are appended to an open [`piece`]. When that is large or old, it is compressed, indexed and never changed again.
//! - Each piece can be read without any other, so damage costs one piece.
//! - Pieces belong to [`lanes`], which share the budget, so that noise evicts only noise.
//! - Every period in which events may be missing is a [`Gap`]. The [`status`] file can take gaps on a full disk.
//!
//! This crate reads no clock, and knows nothing about where events come from. The reader trusts no byte of the folder.
#![cfg(target_os = "linux")]

mod event;
mod filter;
mod folder;
mod frame;
mod gap;
mod items;
mod lanes;
mod piece;
mod reader;
mod status;
mod writer;

pub use event::{Action, ActionKind, Connection, Event, LINEAGE_MAX, Process, Protocol};
pub use filter::Filter;
pub use gap::{Gap, GapCause};
pub use piece::Piece;
pub use reader::Reader;
pub use status::STATUS_FILE;
pub use writer::{Change, Writer};

/// The name of the record's folder in the agent's state folder.
pub const FOLDER: &str = "record";

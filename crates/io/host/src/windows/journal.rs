//! Windows has no journald, but can read copies of its files.

pub use crate::common::journal::*;

/// Where journald keeps its files.
pub const FOLDERS: [&str; 0] = [];

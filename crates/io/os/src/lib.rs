//! A program's own files, where the standard library differs between operating systems: who may read them, when they
//! are durable, and how much room they have.
//!
//! Each system has one module with the same exports. Deliberately absent: the files of other users, which the crate
//! `host` reads.

#[cfg(unix)]
mod unix;

#[cfg(unix)]
pub use unix::*;

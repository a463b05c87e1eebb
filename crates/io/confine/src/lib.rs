//! Children that read hostile data.
//!
//! A [`child`] is this program, started again. It is handed its work over a socket, open files included ([`handover`]).
//! Before it touches any data, it gives up all that its work does not need ([`sandbox`]). A child with one input and
//! one answer is a [`job`].

#![cfg(target_os = "linux")]

pub mod child;
pub mod handover;
pub mod job;
pub mod sandbox;
mod seccomp;

mod unix;

pub use unix::channel;

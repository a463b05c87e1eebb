//! Children that read hostile data.
//!
//! A [`child`] is this program, started again. It is handed its work over a socket, open files included ([`handover`]).
//! Before it touches any data, it gives up all that its work does not need ([`sandbox`]). A child with one input and
//! one answer is a [`job`].

pub mod child;
pub mod handover;
pub mod job;
pub mod sandbox;
#[cfg(target_os = "linux")]
mod seccomp;
#[cfg_attr(unix, path = "unix/mod.rs")]
#[cfg_attr(windows, path = "windows/mod.rs")]
mod system;
mod thread;

pub use system::channel;

//! Children that read hostile data.
//!
//! A child is handed its work over a socket, open files included ([`handover`]). It opens nothing itself: before it
//! touches any data, it gives up files, network, capabilities and the starting of programs ([`sandbox`]). A child
//! with one input and one answer is a [`job`].

#![cfg(target_os = "linux")]

pub mod child;
pub mod handover;
pub mod job;
pub mod sandbox;

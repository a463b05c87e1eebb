//! Children on Unix.

pub mod channel;

//! Events from outside: the hooks that receive them, their numbering, and the triggers that they fire.

pub mod event_log;
pub mod hooks;
pub mod polls;
mod rewind;
pub mod triggers;

//! The parts that all systems share. Each system's module of the same name exports them.

pub(crate) mod journal;
pub(crate) mod process;
pub(crate) mod signal;
pub(crate) mod sockets;
pub(crate) mod table;
pub(crate) mod walk;

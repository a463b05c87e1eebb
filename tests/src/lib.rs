//! Shared test support. `sim` simulates a whole cluster deterministically, with its disks, network and agents.

pub mod sim;

#[cfg(test)]
#[path = "../../library/embed/mod.rs"]
mod embedded_library;

//! Shared test support. `sim` simulates a whole cluster deterministically, with its disks, network and agents.

pub mod sim;

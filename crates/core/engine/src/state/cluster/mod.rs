//! The cluster itself: its members, feature level, certificate authorities and clock, and its restore.

mod level;
pub mod nodes;
pub mod restore;
pub mod rotation;
mod set_back;

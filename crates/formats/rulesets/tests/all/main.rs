//! The tests of rule sets, through their public interface.

mod artifacts;
mod logs;
mod sigma;
mod signals;

#[path = "../../../../../library/embed/mod.rs"]
mod embedded_library;

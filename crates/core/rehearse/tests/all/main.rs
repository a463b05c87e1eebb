//! The tests from outside the crate. They share one program, because each program takes time to build.

mod across_hosts;
mod findings;
mod imported;
mod library;
mod lives;

#[path = "../../../../../library/embed/mod.rs"]
mod embedded_library;

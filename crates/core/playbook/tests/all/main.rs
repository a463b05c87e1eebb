//! The tests from outside the crate. They share one program, because each program takes time to build.

mod examples;
mod expressions;
mod library;
mod loops;
mod never_panics;
mod problems;
mod reach;
mod schema;
mod settings;
mod slips;
mod unattended;

#[path = "../../../../../library/embed/mod.rs"]
mod embedded_library;

//! The tests from outside the crate. They share one program, because each program takes time to build.

mod documents;
mod never_panics;

#[path = "../../../../../library/embed/mod.rs"]
mod embedded_library;

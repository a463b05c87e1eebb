//! The agent's tests that run on every computer.

#[path = "../common/mod.rs"]
mod common;
#[path = "../support/mod.rs"]
mod support;

mod artifacts;
mod away;
mod driver;
mod files;
mod machine;
mod odd_files;
mod old_kernels;
mod process;
mod process_dump;
mod processes;
mod programs;
mod record;
mod runner;
mod scan_indicators;
mod secrets;
#[cfg(feature = "yara")]
mod sigma;
mod stolen;

#[path = "../../../library/embed/checks.rs"]
mod embedded_library;

//! `cordon-coordinator`: a member of the coordinator cluster.
//!
//! It keeps the system's allocator: mimalloc made one task on each of many agents a third faster, but attaching a fleet a
//! fifth slower, and took 79 KiB instead of 47 KiB for each agent.

#[path = "../../library/embed/mod.rs"]
mod embedded_library;

use std::process::ExitCode;

fn main() -> ExitCode {
    program::set_commit(commit::current!());
    if let Some(code) = coordinator::run_if_child() {
        return code;
    }
    coordinator::cli::main(std::env::args_os())
}

//! `cordon-agent`.

#[path = "../../library/embed/checks.rs"]
mod embedded_library;

use std::process::ExitCode;

fn main() -> ExitCode {
    program::set_commit(commit::current!());
    if let Some(code) = agent::child::run_if_child() {
        return code;
    }
    agent::cli::main(std::env::args_os())
}

//! The `cordon` executable.

#[path = "../../library/embed/mod.rs"]
mod embedded_library;

use std::process::ExitCode;

fn main() -> ExitCode {
    program::set_commit(commit::current!());
    cordon::main()
}

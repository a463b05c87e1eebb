//! The `cordon` executable.

use std::process::ExitCode;

fn main() -> ExitCode {
    program::set_commit(commit::current!());
    cordon::main()
}

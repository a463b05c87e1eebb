//! The `cordon` executable, built with this package so that its tests can start it.
//!
//! Its coordinators follow [`testbed::Cluster::skip_time`].
//!
//! With the argument `__lines`, it runs each line of standard input as a command. A NUL and the exit code on standard
//! error end each answer. A new process spends most of a short command on its own start.

#[path = "../../../library/embed/mod.rs"]
mod embedded_library;

use std::ffi::OsString;
use std::io::{self, Write};
use std::process::ExitCode;

fn main() -> io::Result<ExitCode> {
    coordinator::WALL_CLOCK_AHEAD_MS.get_or_init(|| testbed::skipped_ms);
    cordon::RESTORE_CLOCK_AHEAD_MS.get_or_init(|| testbed::skipped_ms);
    if std::env::args_os().nth(1).is_none_or(|first| first != "__lines") {
        return Ok(cordon::main());
    }
    let mut grammar = cordon::command();
    loop {
        let mut line = String::new();
        if io::stdin().read_line(&mut line)? == 0 {
            return Ok(ExitCode::SUCCESS);
        }
        let words = ["cordon"].into_iter().chain(line.split_whitespace());
        let code = cordon::run(&mut grammar, &Vec::from_iter(words.map(OsString::from)));
        io::stdout().flush()?;
        io::stderr().write_all(&[0, code])?;
    }
}

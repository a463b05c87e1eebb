//! Tests of work that the agent does in a child, which is this program started again. Each module lists its tests.

#[path = "../support/mounts.rs"]
mod mounts;
#[path = "../../../tests/tests/support/needs.rs"]
mod needs;
#[path = "../support/mod.rs"]
mod support;

#[cfg(feature = "yara")]
mod access_times;
mod dead_share;
#[cfg(feature = "yara")]
mod event_logs;
#[cfg(feature = "yara")]
mod library_rules;
mod read_only;
mod reuse;
#[cfg(feature = "yara")]
mod scan_yara;

#[path = "../../../library/embed/mod.rs"]
mod embedded_library;

use std::process::ExitCode;

fn main() -> ExitCode {
    if let Some(exit) = agent::child::run_if_child() {
        return exit;
    }
    #[cfg(feature = "yara")]
    if std::env::args().nth(1).as_deref() == Some("__try-sandbox") {
        return scan_yara::try_sandbox();
    }
    let mut arguments = needs::arguments();
    // Some tests look at all children of this process.
    arguments.test_threads = Some(1);
    let modules = [
        #[cfg(feature = "yara")]
        access_times::TESTS,
        dead_share::TESTS,
        read_only::TESTS,
        #[cfg(feature = "yara")]
        event_logs::TESTS,
        reuse::TESTS,
        #[cfg(feature = "yara")]
        library_rules::TESTS,
        #[cfg(feature = "yara")]
        scan_yara::TESTS,
    ];
    needs::run(&arguments, &modules)
}

//! Throw-away children of the agent: the same executable, started again for work that is risky.
//!
//! Every `main` that can be an agent calls [`run_if_child`] first, while the process is single-threaded, so that a
//! child's restrictions apply to all its threads.
//!
//! One kind of child runs a read-only [`action`], because reads can block in the kernel forever.
//! Another parses event logs, and a third is the scanner of the crate `yara`. The command `cordon` starts two more,
//! which check a computer and read a disk's timeline without a cluster. The recorder is the only child that lasts.

pub mod action;
pub(crate) mod arguments;
#[cfg(target_os = "linux")]
mod check;
#[cfg(feature = "yara")]
pub(crate) mod event_log;
pub(crate) mod pool;
mod process;
#[cfg(target_os = "linux")]
mod recorder;
#[cfg(target_os = "linux")]
mod timeline;

use std::io::Write as _;
use std::process::ExitCode;

use self::arguments::{ACTION, CHILD_ARGUMENT};

/// Exit code of a child that was started in a way that it does not understand.
const EXIT_USAGE: u8 = 2;

/// Carries the child's work out, if this process was started as one.
pub fn run_if_child() -> Option<ExitCode> {
    #[cfg(feature = "yara")]
    if let Some(code) = yara::scan::run_if_child() {
        return Some(code);
    }
    let mut arguments = std::env::args_os().skip(1);
    if arguments.next()? != CHILD_ARGUMENT {
        return None;
    }
    let kind = arguments.next().unwrap_or_default();
    #[cfg(feature = "yara")]
    if kind == event_log::KIND {
        return Some(event_log::main());
    }
    if kind == crate::self_test::CHILD {
        return Some(crate::self_test::child());
    }
    #[cfg(target_os = "linux")]
    if kind == checks::Examined::ARGUMENTS[1] {
        return Some(confine::child::exit(check::main(arguments.next())));
    }
    #[cfg(target_os = "linux")]
    if kind == catalogue::query::READ_DISK[1] {
        return Some(confine::child::exit(timeline::main(arguments)));
    }
    #[cfg(target_os = "linux")]
    if kind == arguments::RECORDER {
        return Some(confine::child::exit(recorder::main(arguments)));
    }
    #[cfg(target_os = "linux")]
    if kind == recorder::SELF_TEST {
        return Some(confine::child::exit(::recorder::cause_test_events()));
    }
    if kind == ACTION {
        return Some(confine::child::exit(action::main(arguments.next())));
    }
    // Standard error may be closed.
    let _ = writeln!(
        std::io::stderr(),
        "{CHILD_ARGUMENT}: this build has no child of the kind {kind:?}"
    );
    Some(ExitCode::from(EXIT_USAGE))
}

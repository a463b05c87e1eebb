//! Tests that need more than every computer has, such as root or nft.
//!
//! Rust's own harness cannot ignore a test at run time, so their programs have `harness = false`. In such a program
//! `#[test]` does nothing: list each test with [`tests!`].
#![allow(
    dead_code,
    unused_macros,
    unused_imports,
    reason = "each test program uses its own part of this"
)]

use std::panic::{catch_unwind, resume_unwind};
use std::process::ExitCode;
use std::sync::Mutex;
use std::time::{Duration, Instant};

use libtest_mimic::{Arguments, Completion, Trial};

/// A test's path, which begins with its program's name, and its function.
pub type Test = (&'static str, fn());

/// Lists functions of this module as tests.
macro_rules! tests {
    ($($test:ident),* $(,)?) => {
        &[$((concat!(module_path!(), "::", stringify!($test)), $test)),*]
    };
}
pub(crate) use tests;

/// What the computer lacks for a test.
struct Unmet(String);

/// Whether a test that cannot run must fail.
pub fn all_are_required() -> bool {
    std::env::var_os("CORDON_REQUIRE_ALL_TESTS").is_some_and(|value| value == "1")
}

/// Ends the test as ignored, or as failed if all tests are required. Call it on the test's own thread.
pub fn unmet(need: impl std::fmt::Display) -> ! {
    assert!(
        !all_are_required(),
        "CORDON_REQUIRE_ALL_TESTS=1, but this test needs {need}"
    );
    resume_unwind(Box::new(Unmet(format!("needs {need}"))))
}

/// As [`unmet`], unless the need is met.
pub fn require(is_met: bool, need: &str) {
    if !is_met {
        unmet(need);
    }
}

/// As [`unmet`], unless all these programs are installed.
pub fn require_programs(names: &[&str]) {
    let path = std::env::var_os("PATH").unwrap_or_default();
    for name in names {
        require(
            std::env::split_paths(&path).any(|folder| folder.join(name).is_file()),
            name,
        );
    }
}

/// The flag with which Rust's own harness prints the time of each test. libtest-mimic does not know it.
const REPORT_TIME: &str = "--report-time";

/// The command line, for [`run`].
pub fn arguments() -> Arguments {
    Arguments::from_iter(std::env::args().filter(|word| word != REPORT_TIME))
}

/// Runs the tests that the command line selects.
pub fn run(arguments: &Arguments, modules: &[&[Test]]) -> ExitCode {
    static TIMES: Mutex<Vec<(&str, Duration)>> = Mutex::new(Vec::new());
    let trials = modules.concat().into_iter().map(|(path, test)| {
        let name = path.split_once("::").map_or(path, |(_program, name)| name);
        Trial::ignorable_test(name, move || {
            let began = Instant::now();
            let outcome = catch_unwind(test);
            TIMES
                .lock()
                .expect("no holder panics")
                .push((name, began.elapsed()));
            match outcome.map_err(|payload| payload.downcast::<Unmet>()) {
                Ok(()) => Ok(Completion::Completed),
                Err(Ok(unmet)) => Ok(Completion::ignored_with(unmet.0)),
                Err(Err(panic)) => resume_unwind(panic),
            }
        })
    });
    // Unlike Rust's own harness, libtest-mimic does not read this variable.
    let from_environment = || std::env::var("RUST_TEST_THREADS").ok()?.parse().ok();
    let arguments = Arguments {
        test_threads: arguments.test_threads.or_else(from_environment),
        ..arguments.clone()
    };
    let conclusion = libtest_mimic::run(&arguments, trials.collect());
    if std::env::args().any(|word| word == REPORT_TIME) {
        for (name, time) in &*TIMES.lock().expect("no holder panics") {
            println!("test {name} took <{:.3}s>", time.as_secs_f64());
        }
    }
    conclusion.exit_code()
}

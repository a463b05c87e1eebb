//! The recorder on the running kernel. Each test is process 1 of new namespaces, so nothing else is recorded.
//!
//! This program is also the recorder, and needs only BusyBox beside it: packaging/tests/recorder boots it on other kernels.

/// Lists functions that take a [`host::Host`] as tests.
macro_rules! isolated {
    ($($test:ident),* $(,)?) => {
        &[$({
            const PATH: &str = concat!(module_path!(), "::", stringify!($test));
            (PATH, || crate::host::isolate(PATH, $test))
        }),*]
    };
}

mod events;
mod gaps;
mod host;
#[path = "../../../../../tests/tests/support/needs.rs"]
mod needs;
mod scope;

use std::process::ExitCode;

fn main() -> ExitCode {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    match Vec::from_iter(arguments.iter().map(String::as_str))[..] {
        ["--record", agent_pid] => {
            let result = recorder::run(recorder::Settings {
                folder: recording::FOLDER.into(),
                budget_bytes: 64 << 20,
                agent_pid: agent_pid.parse().ok(),
                redact: |text| text.replace("hunter2", "HIDDEN").into(),
                self_test_arguments: vec!["--cause-events".into()],
            });
            result.unwrap_or_else(|error| panic!("{error}"));
        }
        ["--cause-events"] => recorder::cause_test_events().unwrap(),
        _ => return needs::run(&needs::arguments(), &[events::TESTS, gaps::TESTS, scope::TESTS]),
    }
    ExitCode::SUCCESS
}

//! The recorder's process, and the process with which it tests itself.

use std::ffi::OsString;

use anyhow::Context as _;

use super::arguments::CHILD_ARGUMENT;

/// The kind of child that causes one event of each kind.
pub(super) const SELF_TEST: &str = "recorder-test";

/// Records until the agent closes the standard input.
///
/// # Errors
/// It was not started by an agent, or cannot record.
pub(super) fn main(mut arguments: impl Iterator<Item = OsString>) -> anyhow::Result<()> {
    let mut next = || {
        arguments
            .next()
            .context("expected the folder, the budget and the agent's process id")
    };
    Ok(recorder::run(recorder::Settings {
        folder: next()?.into(),
        budget_bytes: next()?.to_string_lossy().parse()?,
        agent_pid: Some(next()?.to_string_lossy().parse()?),
        redact: values::redact,
        self_test_arguments: vec![CHILD_ARGUMENT.into(), SELF_TEST.into()],
    })?)
}

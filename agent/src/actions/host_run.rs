//! `host.run`: runs a program of the host, where the host's own policy names this action. `host.diagnose` is the
//! same for the commands that the policy lists.
//!
//! No shell interprets the arguments, unless the program is a shell. The program does not inherit the agent's
//! environment; it gets a standard `PATH`. At the deadline its whole process group is killed. If it exits on its own,
//! its background processes keep running.

use std::path::PathBuf;
use std::process::Stdio;

use catalogue::host::Exited;
use host::threads::blocking;
use host::{ActionError, ExactPath, tool};
use tokio::process::Child;
use tokio_util::sync::CancellationToken;

use super::parameters;
use crate::context::Context;

/// The limit on captured standard output, measured after JSON escaping.
const STDOUT_BYTES_MAX: usize = 32 * 1024;
/// The limit on captured standard error, measured after JSON escaping.
const STDERR_BYTES_MAX: usize = 16 * 1024;
/// The limit on standard error quoted in a failure message.
const QUOTED_CHARS_MAX: usize = 500;

type Parameters = catalogue::host::Run;

/// A started program. If it is dropped before it has ended, its whole process group is killed.
///
/// A task can be stopped before it learns that its program has started, and the program may have children by then.
struct Program(Child);

impl Drop for Program {
    fn drop(&mut self) {
        if let Some(group) = self.0.id() {
            // The group may have exited already.
            let _ = host::signal::kill_group(group);
        }
    }
}

/// Runs the action.
///
/// # Errors
/// `not_found`, `denied` or `io` if the program cannot start; `exit_code` if its exit code is not accepted. After
/// `signal` or `cancelled` (which includes the deadline), the program may still have done its work.
pub async fn run(context: Context) -> Result<Exited, ActionError> {
    let parameters: Parameters = parameters::parse(context.parameters)?;
    let ended = run_as(parameters, None, STDOUT_BYTES_MAX, &context.cancel).await?;
    Ok(ended.exited)
}

/// The account that runs a program in place of the agent's own.
#[derive(Clone)]
pub(super) struct Account {
    pub uid: u32,
    pub gid: u32,
    pub home: PathBuf,
}

/// A program that has succeeded.
pub(super) struct Ended {
    pub exited: Exited,
    /// The first bytes of its standard output, unchanged.
    pub stdout: Vec<u8>,
}

/// Runs a program, with the errors of [`run`].
pub(super) async fn run_as(
    parameters: Parameters,
    account: Option<Account>,
    stdout_bytes_max: usize,
    cancel: &CancellationToken,
) -> Result<Ended, ActionError> {
    if cancel.is_cancelled() {
        return Err(ActionError::cancelled());
    }
    // Spawning reads the executable, which can hang on an unreachable share.
    let runtime = tokio::runtime::Handle::current();
    let starting = blocking({
        let parameters = parameters.clone();
        move || {
            let _runtime = runtime.enter();
            start(&parameters, account)
        }
    });
    let mut program = tokio::select! {
        started = starting => started?,
        () = cancel.cancelled() => {
            let message = "the task was stopped while the program was starting; the program may have taken effect";
            return Err(ActionError::new("cancelled", message).uncertain());
        }
    };
    let child = &mut program.0;
    let group = child.id();
    let limits = tool::Limits {
        stdout_bytes_max: stdout_bytes_max as u64,
        stderr_bytes_max: STDERR_BYTES_MAX as u64,
    };
    let running = tool::communicate(child, parameters.stdin.as_bytes(), limits);
    let Some(ended) = cancel.run_until_cancelled(running).await else {
        if let Some(group) = group {
            // The group may have exited already.
            let _ = host::signal::kill_group(group);
        }
        let _ = child.wait().await;
        let message = "the program was killed before it finished, and may have taken effect";
        return Err(ActionError::new("cancelled", message).uncertain());
    };
    let (exited, is_cut) =
        ended.map_err(|error| ActionError::io("waiting for the program", &error).uncertain())?;
    let status = exited.status;
    let (stdout, stdout_cut) = fit_escaped(&ExactPath::new(&exited.stdout).path, STDOUT_BYTES_MAX);
    let (stderr, stderr_cut) = fit_escaped(&ExactPath::new(&exited.stderr).path, STDERR_BYTES_MAX);
    let told = || match stderr.trim() {
        "" => String::new(),
        said => format!(": {}", values::first_chars(said, QUOTED_CHARS_MAX)),
    };
    match status.code() {
        Some(exit_code) if parameters.accept.contains(&exit_code) => Ok(Ended {
            exited: Exited {
                exit_code,
                truncated: is_cut || stdout_cut || stderr_cut,
                stdout,
                stderr,
            },
            stdout: exited.stdout,
        }),
        Some(exit_code) => Err(ActionError::new(
            "exit_code",
            format!("the program ended with {exit_code}{}", told()),
        )),
        None => Err(ActionError::new(
            "signal",
            format!("a signal ended the program ({status}){}", told()),
        )
        .uncertain()),
    }
}

fn start(parameters: &Parameters, account: Option<Account>) -> Result<Program, ActionError> {
    let (program, mut command) = (parameters.program.display(), tool::command(&parameters.program));
    if let Some(Account { uid, gid, home }) = account {
        // This also drops the agent's further groups and its capabilities.
        command.uid(uid).gid(gid).env("HOME", home).env("LANG", "C.UTF-8");
    }
    command
        .args(&parameters.arguments)
        .process_group(0)
        .stdin(Stdio::piped())
        .spawn()
        .map(Program)
        .map_err(|error| match error.kind() {
            std::io::ErrorKind::NotFound => {
                ActionError::new("not_found", format!("{program} or its interpreter was not found"))
            }
            std::io::ErrorKind::PermissionDenied => {
                ActionError::new("denied", format!("{program} cannot be run: {error}"))
            }
            _ => ActionError::io(&format!("starting {program}"), &error),
        })
}

/// Truncates `text` to `bytes_max` bytes of JSON. Also returns whether anything was removed.
fn fit_escaped(text: &str, bytes_max: usize) -> (String, bool) {
    let mut bytes = 0;
    let kept: String = text
        .chars()
        .take_while(|character| {
            bytes += match character {
                '"' | '\\' | '\n' | '\r' | '\t' => 2,
                '\0'..='\x1f' => 6,
                other => other.len_utf8(),
            };
            bytes <= bytes_max
        })
        .collect();
    let cut = kept.len() < text.len();
    (kept, cut)
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use tokio::io::{AsyncBufReadExt as _, BufReader};

    use super::*;

    #[tokio::test]
    async fn program_that_is_dropped_takes_its_children_with_it() {
        let given = serde_json::json!({"program": "/bin/sh", "arguments": ["-c", "sleep infinity & echo began; wait"]});
        let mut program = start(&serde_json::from_value(given).unwrap(), None).unwrap();
        let mut lines = BufReader::new(program.0.stdout.take().unwrap()).lines();
        assert_eq!(lines.next_line().await.unwrap().unwrap(), "began");
        drop(program);
        // The pipe ends only when the child that has inherited it has ended too.
        let end = tokio::time::timeout(wait::limit(), lines.next_line()).await;
        assert_eq!(end.unwrap().unwrap(), None);
    }
}

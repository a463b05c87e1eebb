//! Runs the host's own tools, such as `usermod` and `restic`: without a shell, and with bounded output.

use std::ffi::OsStr;
use std::io::{self, ErrorKind};
use std::pin::pin;
use std::process::{ExitStatus, Output, Stdio};
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncReadExt, AsyncWriteExt};
use tokio::process::{Child, Command};
use tokio_util::sync::CancellationToken;

use crate::error::ActionError;

/// Where programs are looked for.
const PROGRAM_PATH: &str = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

const QUOTED_CHARS_MAX: usize = 500;
/// How long to wait for output after the program exits. A background process may hold the pipes open.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(1);

/// The most output of a program that is kept.
#[derive(Clone, Copy)]
pub struct Limits {
    pub stdout_bytes_max: u64,
    pub stderr_bytes_max: u64,
}

/// Fits restic's list of 50,000 snapshots.
const STDOUT_BYTES_MAX: u64 = 64 << 20;

/// The limits of the tools that the agent chooses.
pub(crate) const LIMITS: Limits = Limits {
    stdout_bytes_max: STDOUT_BYTES_MAX,
    stderr_bytes_max: 64 << 10,
};

/// A tool that has exited.
pub struct Exited {
    pub status: ExitStatus,
    pub stdout: Vec<u8>,
    pub stderr: String,
}

/// A command that inherits nothing from the agent, and is killed when it is dropped.
pub fn command(program: impl AsRef<OsStr>) -> Command {
    let mut command = Command::new(program);
    command
        .env_clear()
        .env("PATH", PROGRAM_PATH)
        .current_dir("/")
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .kill_on_drop(true);
    command
}

/// # Errors
/// `unsupported` if the tool is not installed.
pub fn spawn(command: &mut Command) -> Result<Child, ActionError> {
    command.spawn().map_err(|error| {
        let program = command.as_std().get_program().display();
        match error.kind() {
            ErrorKind::NotFound => {
                ActionError::new("unsupported", format!("this host has no `{program}`: install it"))
            }
            _ => ActionError::io(&format!("starting {program}"), &error),
        }
    })
}

/// Waits for the tool. After a cancel, the tool is gone when this returns.
pub async fn wait(mut child: Child, cancel: &CancellationToken) -> Result<Exited, ActionError> {
    let failed = |error| ActionError::io("waiting for a program", &error);
    let Some(exited) = cancel
        .run_until_cancelled(communicate(&mut child, &[], LIMITS))
        .await
    else {
        child.kill().await.map_err(failed)?;
        return Err(ActionError::cancelled());
    };
    let (output, _) = exited.map_err(failed)?;
    Ok(Exited {
        status: output.status,
        stdout: output.stdout,
        stderr: String::from_utf8_lossy(&output.stderr).into_owned(),
    })
}

/// Writes `input` to the program's standard input, if that is piped, and waits for its exit. Returns its output, and
/// whether some of the output is missing.
pub async fn communicate(child: &mut Child, input: &[u8], limits: Limits) -> io::Result<(Output, bool)> {
    let pipes = (child.stdin.take(), child.stdout.take(), child.stderr.take());
    let (mut stdout, mut stderr) = (Vec::new(), Vec::new());
    let (status, is_cut) = {
        let feeding = async {
            if let Some(mut stdin) = pipes.0 {
                // The write fails if the program has exited or closed its input.
                let _ = stdin.write_all(input).await;
            }
            std::future::pending().await
        };
        let mut exiting = pin!(async {
            tokio::select! {
                status = child.wait() => status,
                never = feeding => never,
            }
        });
        let mut reading = pin!(async {
            let dropped = tokio::try_join!(
                head(pipes.1, limits.stdout_bytes_max, &mut stdout),
                head(pipes.2, limits.stderr_bytes_max, &mut stderr),
            );
            dropped.map(|bytes| bytes != (0, 0))
        });
        tokio::select! {
            is_cut = &mut reading => (exiting.await?, is_cut?),
            status = &mut exiting => {
                let drained = tokio::time::timeout(DRAIN_TIMEOUT, reading).await;
                (status?, drained.unwrap_or(Ok(true))?)
            }
        }
    };
    Ok((
        Output {
            status,
            stdout,
            stderr,
        },
        is_cut,
    ))
}

impl Exited {
    /// The standard output, or `refused` with the tool's own message.
    pub fn success(self, tool: &str) -> Result<Vec<u8>, ActionError> {
        if self.status.success() {
            return Ok(self.stdout);
        }
        let quoted = values::first_chars(self.stderr.trim(), QUOTED_CHARS_MAX);
        Err(ActionError::new(
            "refused",
            format!("{tool} failed ({}): {quoted}", self.status),
        ))
    }
}

/// Keeps the start of a stream and drains the rest, so that the tool never blocks. Returns the size of the rest.
async fn head(stream: Option<impl AsyncRead + Unpin>, bytes_max: u64, kept: &mut Vec<u8>) -> io::Result<u64> {
    let Some(mut stream) = stream else { return Ok(0) };
    tokio::io::copy(&mut (&mut stream).take(bytes_max), kept).await?;
    tokio::io::copy(&mut stream, &mut tokio::io::sink()).await
}

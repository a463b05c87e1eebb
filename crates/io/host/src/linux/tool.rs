//! Runs the host's own tools, such as `usermod` and `restic`: without a shell, and with bounded output.

use std::ffi::OsStr;
use std::io::{self, ErrorKind};
use std::process::{ExitStatus, Stdio};

use tokio::io::{AsyncRead, AsyncReadExt};
use tokio::process::{Child, Command};
use tokio_util::sync::CancellationToken;

use crate::error::ActionError;

/// Where programs are looked for.
pub const PROGRAM_PATH: &str = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

/// The most output of a tool that is kept. It fits restic's list of 50,000 snapshots.
const STDOUT_BYTES_MAX: u64 = 64 << 20;
const STDERR_BYTES_MAX: u64 = 64 << 10;
const QUOTED_CHARS_MAX: usize = 500;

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
    let stdout = head(child.stdout.take(), STDOUT_BYTES_MAX);
    let stderr = head(child.stderr.take(), STDERR_BYTES_MAX);
    let failed = |error| ActionError::io("waiting for a program", &error);
    let Some(exited) = cancel
        .run_until_cancelled(async { tokio::try_join!(child.wait(), stdout, stderr) })
        .await
    else {
        child.kill().await.map_err(failed)?;
        return Err(ActionError::cancelled());
    };
    let (status, stdout, stderr) = exited.map_err(failed)?;
    Ok(Exited {
        status,
        stdout,
        stderr: String::from_utf8_lossy(&stderr).into_owned(),
    })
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

/// Keeps the start of a stream and drains the rest, so that the tool never blocks.
async fn head(stream: Option<impl AsyncRead + Unpin>, bytes_max: u64) -> io::Result<Vec<u8>> {
    let mut kept = Vec::new();
    if let Some(mut stream) = stream {
        (&mut stream).take(bytes_max).read_to_end(&mut kept).await?;
        tokio::io::copy(&mut stream, &mut tokio::io::sink()).await?;
    }
    Ok(kept)
}

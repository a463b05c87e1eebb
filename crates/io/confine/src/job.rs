//! A child that does one job and ends. It reads frames from its standard input, and answers with frames.
//!
//! A frame is its length (u64, big-endian) and its bytes. An answer counts only if the child then ends with success.

use std::io::{self, BufRead as _, Read as _, Write as _};
use std::process::{Command, ExitCode, Stdio};
use std::sync::mpsc;
use std::time::Duration;

use tokio::io::{AsyncBufReadExt as _, AsyncRead, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::process::Child;
use tokio::sync::oneshot;

use crate::child::{ExitReason, STDERR_BYTES_MAX};
use crate::sandbox::{self, Limits};

/// All frames of an answer. The child is not trusted to limit them.
const JOB_ANSWER_BYTES_MAX: u64 = 512 << 20;
/// What a frame takes in memory besides its bytes.
const FRAME_COST_BYTES: u64 = 64;
/// The exit code of a child that could not be confined, and so has read nothing.
const NOT_CONFINED: u8 = 3;

/// Why a job has no answer.
#[derive(Debug, thiserror::Error)]
pub enum JobError {
    /// There was no confined child. The input is not the cause.
    #[error("could not be started: {0}")]
    Start(String),
    /// It was killed at the deadline.
    #[error("did not end within {0:?}")]
    Timeout(Duration),
    /// It died, or its answer is not valid.
    #[error("{}: {}", describe(*.0), .1)]
    Died(ExitReason, String),
}

/// Starts the command, gives it the frames, and returns those of its answer. Dropping the future kills the child.
///
/// # Errors
/// The child gave no whole answer in time.
pub async fn run(command: Command, input: &[&[u8]], time_max: Duration) -> Result<Vec<Vec<u8>>, JobError> {
    let started = start(command).await;
    let (mut child, _parent) = started.map_err(|error| JobError::Start(error.to_string()))?;
    let (Some(mut stdin), Some(stdout), Some(stderr)) =
        (child.stdin.take(), child.stdout.take(), child.stderr.take())
    else {
        return Err(JobError::Start("its output is not piped".to_owned()));
    };
    let sending = async move {
        for frame in input {
            stdin.write_u64(frame.len() as u64).await?;
            stdin.write_all(frame).await?;
        }
        io::Result::Ok(())
    };
    let complaining = async move {
        let mut said = Vec::new();
        stderr.take(STDERR_BYTES_MAX).read_to_end(&mut said).await?;
        io::Result::Ok(String::from_utf8_lossy(&said).into_owned())
    };
    let ending = async { tokio::join!(sending, receive(stdout), complaining, child.wait()) };
    let ended = tokio::time::timeout(time_max, ending).await;
    let (sent, answer, said, status) = ended.map_err(|_| JobError::Timeout(time_max))?;
    let crash = |error: io::Error| JobError::Died(ExitReason::Crash, error.to_string());
    let (status, said) = (status.map_err(crash)?, said.map_err(crash)?);
    let first = said.lines().find(|line| !line.is_empty());
    let cause = first.map_or_else(|| status.to_string(), |line| line.chars().take(300).collect());
    match status.code() {
        Some(0) => sent.and(answer).map_err(crash),
        Some(code) if code == i32::from(NOT_CONFINED) => Err(JobError::Start(cause)),
        _ => Err(JobError::Died(ExitReason::of(Some(status), &said), cause)),
    }
}

/// The child's side: confines this process, which must have one thread, and then does the work.
pub fn serve(limits: Limits, work: impl FnOnce(Vec<Vec<u8>>) -> io::Result<Vec<Vec<u8>>>) -> ExitCode {
    let (code, error) = match sandbox::enter(limits).map(|_| answer(work)) {
        Ok(Ok(())) => return ExitCode::SUCCESS,
        Ok(Err(error)) => (ExitCode::FAILURE, error.to_string()),
        Err(error) => (ExitCode::from(NOT_CONFINED), error.to_string()),
    };
    // Standard error may be closed.
    let _ = writeln!(io::stderr(), "{error}");
    code
}

/// A confined child dies with the thread that started it, and a runtime may retire its threads. So the child gets a
/// thread of its own, which lives as long as the returned sender.
async fn start(command: Command) -> io::Result<(Child, mpsc::Sender<()>)> {
    let mut command = tokio::process::Command::from(command);
    command.stdin(Stdio::piped()).kill_on_drop(true);
    let ((parent, dropped), (sender, spawned)) = (mpsc::channel(), oneshot::channel());
    let runtime = tokio::runtime::Handle::current();
    std::thread::Builder::new().spawn(move || {
        let _entered = runtime.enter();
        if sender.send(command.spawn()).is_ok() {
            dropped.iter().for_each(drop);
        }
    })?;
    Ok((spawned.await.map_err(io::Error::other)??, parent))
}

fn answer(work: impl FnOnce(Vec<Vec<u8>>) -> io::Result<Vec<Vec<u8>>>) -> io::Result<()> {
    let (mut stdin, mut input) = (io::stdin().lock(), Vec::new());
    while !stdin.fill_buf()?.is_empty() {
        let mut length = [0; 8];
        stdin.read_exact(&mut length)?;
        let mut frame = vec![0; u64::from_be_bytes(length) as usize];
        stdin.read_exact(&mut frame)?;
        input.push(frame);
    }
    let mut stdout = io::stdout().lock();
    for frame in work(input)? {
        stdout.write_all(&(frame.len() as u64).to_be_bytes())?;
        stdout.write_all(&frame)?;
    }
    stdout.flush()
}

async fn receive(stdout: impl AsyncRead + Unpin) -> io::Result<Vec<Vec<u8>>> {
    let (mut stdout, mut frames, mut room) = (BufReader::new(stdout), Vec::new(), JOB_ANSWER_BYTES_MAX);
    while !stdout.fill_buf().await?.is_empty() {
        let length = stdout.read_u64().await?;
        let left = room.checked_sub(length.saturating_add(FRAME_COST_BYTES));
        room = left.ok_or_else(|| io::Error::other("its answer is too long"))?;
        let mut frame = vec![0; length as usize];
        stdout.read_exact(&mut frame).await?;
        frames.push(frame);
    }
    Ok(frames)
}

fn describe(reason: ExitReason) -> &'static str {
    match reason {
        ExitReason::Memory => "ran out of memory",
        ExitReason::Cpu => "ran out of processor time",
        ExitReason::Crash => "crashed",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    async fn run_script(script: &str, time_max: Duration) -> Result<Vec<Vec<u8>>, JobError> {
        let mut command = Command::new("sh");
        command
            .args(["-c", script])
            .stdout(Stdio::piped())
            .stderr(Stdio::piped());
        run(command, &[b"", &vec![7; 1 << 20]], time_max).await
    }

    #[tokio::test]
    async fn a_job_has_a_whole_answer_or_a_named_failure() {
        let minute = Duration::from_secs(60);
        assert_eq!(
            run_script("cat", minute).await.unwrap(),
            [vec![], vec![7; 1 << 20]]
        );
        for (script, failure) in [
            ("cat; kill -KILL $$", "crashed: signal: 9"),
            ("cat; exit 1", "crashed: exit status: 1"),
            ("head -c 100", "crashed"),
            (
                "cat >/dev/null; echo endless frame",
                "crashed: its answer is too long",
            ),
            ("ulimit -c 0; kill -XCPU $$", "ran out of processor time"),
            (
                "echo memory allocation of 9 bytes failed >&2; exit 1",
                "ran out of memory",
            ),
            ("echo seccomp >&2; exit 3", "could not be started: seccomp"),
        ] {
            let error = run_script(script, minute).await.unwrap_err().to_string();
            assert!(error.starts_with(failure), "{script}: {error}");
        }
        let late = run_script("exec sleep 600", Duration::from_millis(10)).await;
        assert!(matches!(late, Err(JobError::Timeout(_))));
    }
}

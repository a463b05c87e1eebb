//! A child that does one job and ends. It reads frames from its standard input, and answers with frames.
//!
//! A frame is its length (u64, big-endian) and its bytes. An answer counts only if the child then ends with success.

use std::io::{self, BufRead, BufReader, Write};
use std::net::Shutdown;
use std::process::{ChildStdout, Command, ExitCode};
use std::time::Duration;

use crate::child::{self, Child, ExitReason, Killer};
use crate::sandbox::SandboxError;

/// All frames of an answer. The child is not trusted to limit them.
const JOB_ANSWER_BYTES_MAX: u64 = 512 << 20;
/// What a frame takes in memory besides its bytes.
const FRAME_COST_BYTES: u64 = 64;
/// The exit code of a child that could not be confined, and so has read nothing.
const NOT_CONFINED: u8 = 3;

/// The input of a job, or its answer.
pub type Frames = Vec<Vec<u8>>;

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
pub async fn run(command: Command, input: Frames, time_max: Duration) -> Result<Frames, JobError> {
    let (answer, _reaped) = child::supervise(command, |child, stdout| ask(child, stdout, input));
    let answer = tokio::time::timeout(time_max, answer).await;
    answer
        .map_err(|_| JobError::Timeout(time_max))?
        .map_err(not_started)?
}

/// As [`run`], on this thread. Only the child's own limits end it.
///
/// # Errors
/// The child gave no whole answer.
pub fn run_blocking(command: Command, input: Frames) -> Result<Frames, JobError> {
    let (mut child, stdout) = Child::start(command, &Killer::default()).map_err(not_started)?;
    ask(&mut child, stdout, input)
}

/// The child's side: does the work, if this process was confined.
pub fn serve<T>(
    confined: Result<T, SandboxError>,
    work: impl FnOnce(Frames) -> io::Result<Frames>,
) -> ExitCode {
    if let Err(error) = confined {
        child::exit(Err(error));
        return ExitCode::from(NOT_CONFINED);
    }
    let answer = receive(io::stdin().lock(), u64::MAX).and_then(work);
    child::exit(answer.and_then(|frames| send(io::stdout().lock(), frames)))
}

fn ask(child: &mut Child, stdout: ChildStdout, input: Frames) -> Result<Frames, JobError> {
    let socket = child.socket.try_clone().map_err(not_started)?;
    // A child that blocks on its output reads no input.
    let sending = std::thread::Builder::new()
        .spawn(move || send(&socket, input).and_then(|()| socket.shutdown(Shutdown::Write)))
        .map_err(not_started)?;
    let answer = receive(BufReader::new(stdout), JOB_ANSWER_BYTES_MAX);
    let ended = child.end();
    let sent = sending.join().expect("sending does not panic");
    match ended.code {
        Some(0) => sent
            .and(answer)
            .map_err(|error| JobError::Died(ExitReason::Crash, error.to_string())),
        Some(code) if code == i32::from(NOT_CONFINED) => Err(JobError::Start(ended.message)),
        _ => Err(JobError::Died(ended.reason, ended.message)),
    }
}

fn send(mut output: impl Write, frames: Frames) -> io::Result<()> {
    for frame in frames {
        output.write_all(&(frame.len() as u64).to_be_bytes())?;
        output.write_all(&frame)?;
    }
    output.flush()
}

fn receive(mut input: impl BufRead, mut room_bytes: u64) -> io::Result<Frames> {
    let mut frames = Vec::new();
    while !input.fill_buf()?.is_empty() {
        let mut length = [0; 8];
        input.read_exact(&mut length)?;
        let length = u64::from_be_bytes(length);
        let left = room_bytes.checked_sub(length.saturating_add(FRAME_COST_BYTES));
        room_bytes = left.ok_or_else(|| io::Error::other("its answer is too long"))?;
        let mut frame = vec![0; length as usize];
        input.read_exact(&mut frame)?;
        frames.push(frame);
    }
    Ok(frames)
}

fn not_started(error: io::Error) -> JobError {
    JobError::Start(error.to_string())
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
        command.args(["-c", script]);
        run(command, vec![vec![], vec![7; 1 << 20]], time_max).await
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

//! Parses mails and lists in a confined child, because an attacker chooses their bytes and a coordinator holds keys.
//!
//! Each [`Job`] gets a new child. A child that dies or runs out of time gives an error, never a result.

pub mod mail;

use std::io;
use std::process::ExitCode;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use confine::child::ExitReason;
use confine::job::JobError;
use confine::sandbox::{self, Limits};
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::{CallError, codes, dns, list};

/// The first argument of a child. The name of its job follows.
const ARGUMENT: &str = "__parse";
const PARSER_MEMORY_BYTES_MAX: u64 = 1536 << 20;
const PARSER_CPU_MAX: Duration = Duration::from_secs(60);
/// Longer than the processor time, so that a busy machine does not make a mail unreadable.
const PARSER_TIME_MAX: Duration = Duration::from_secs(180);

/// Bytes that travel beside a job or its output.
pub(crate) type Files = Vec<Vec<u8>>;
type Answering = fn(Files) -> io::Result<Files>;

const JOBS: &[(&str, Answering)] = &[
    entry::<mail::Examine>(),
    entry::<mail::ReadBody>(),
    entry::<mail::Trace>(),
    entry::<mail::Identify>(),
    entry::<mail::ReadHeaders>(),
    entry::<dns::dkim::NameKeys>(),
    entry::<dns::dkim::Verify>(),
    entry::<list::content::ReadList>(),
    entry::<list::entries::Compare>(),
    entry::<list::feed::ReadManifest>(),
    entry::<list::feed::ReadEvent>(),
];

/// This program's `main` calls [`run_if_child`]. The harness of a test does not, and so cannot be a child.
static HAS_CHILDREN: AtomicBool = AtomicBool::new(false);

/// Work on hostile bytes. It has no files, no network and no threads.
pub(crate) trait Job: Serialize + DeserializeOwned {
    /// Names the job in [`JOBS`], and its input in errors.
    const NAME: &'static str;
    type Output: Serialize + DeserializeOwned;

    /// Large results go into `made`, which needs no encoding.
    fn run(self, files: &[Vec<u8>], made: &mut Files) -> Self::Output;
}

/// Parses, if this process was started for that. It must have one thread, so call this first in `main`.
pub fn run_if_child() -> Option<ExitCode> {
    HAS_CHILDREN.store(true, Ordering::Relaxed);
    let mut arguments = std::env::args_os().skip(1);
    arguments.next().filter(|first| first == ARGUMENT)?;
    let name = arguments.next().unwrap_or_default();
    let limits = Limits {
        memory_bytes_max: PARSER_MEMORY_BYTES_MAX,
        cpu_s_max: PARSER_CPU_MAX.as_secs(),
    };
    Some(confine::job::serve(sandbox::enter(limits), |frames| {
        let job = JOBS.iter().find(|(known, _)| name == *known);
        job.ok_or_else(|| io::Error::other("there is no such job"))?.1(frames)
    }))
}

/// Has a child do the job.
///
/// # Errors
/// `unavailable` if there was no child; `limit_memory`, `limit_cpu`, `timeout` or `crashed` if it did not finish.
pub(crate) async fn run<J: Job>(job: &J, files: &[&[u8]]) -> Result<(J::Output, Files), CallError> {
    let crash = |why: &dyn ToString| failure::<J>(&JobError::Died(ExitReason::Crash, why.to_string()));
    let request = serde_json::to_vec(job).map_err(|error| crash(&error))?;
    let input: Files = files.iter().map(|file| file.to_vec()).chain([request]).collect();
    let mut frames = if HAS_CHILDREN.load(Ordering::Relaxed) {
        let mut command = confine::child::command("cordon-parser");
        command.args([ARGUMENT, J::NAME]);
        let answer = confine::job::run(command, input, PARSER_TIME_MAX).await;
        answer.map_err(|error| failure::<J>(&error))?
    } else {
        answer::<J>(input).map_err(|error| crash(&error))?
    };
    let output = serde_json::from_slice(&frames.pop().unwrap_or_default());
    Ok((output.map_err(|_| crash(&"its answer is not valid"))?, frames))
}

const fn entry<J: Job>() -> (&'static str, Answering) {
    (J::NAME, answer::<J>)
}

/// The last frame is the job, and in the answer its output.
fn answer<J: Job>(mut frames: Files) -> io::Result<Files> {
    let job: J = serde_json::from_slice(&frames.pop().unwrap_or_default())?;
    let mut made = Files::new();
    let output = job.run(&frames, &mut made);
    made.push(serde_json::to_vec(&output)?);
    Ok(made)
}

fn failure<J: Job>(error: &JobError) -> CallError {
    let code = match error {
        JobError::Start(_) => codes::UNAVAILABLE,
        JobError::Timeout(_) => codes::TIMEOUT,
        JobError::Died(reason, _) => reason.code(),
    };
    CallError::failed(code, format!("the process that parses the {} {error}", J::NAME))
}

/// The only file of a job.
pub(crate) fn only(files: &[Vec<u8>]) -> &[u8] {
    files.first().map_or(&[], Vec::as_slice)
}

#[cfg(test)]
mod tests {
    #[test]
    fn jobs_have_distinct_names() {
        let names: std::collections::BTreeSet<_> = super::JOBS.iter().map(|(name, _)| name).collect();
        assert_eq!(names.len(), super::JOBS.len());
    }
}

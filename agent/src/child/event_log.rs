//! Parses event logs of Windows in a child that can do nothing else.

use std::io::{self, Read};
use std::process::ExitCode;

use confine::job::{self, Frames, JobError};
use confine::sandbox::{self, Limits};
use host::Refusal;
use host::formats::evtx::{Chunks, read_chunk};
use serde_json::Value;

use super::arguments::CHILD_ARGUMENT;

/// The kind of this child.
pub(super) const KIND: &str = "event-log";

/// The chunks of one child. If it dies, only these are lost.
const BATCH_CHUNKS: usize = 32;
const LIMITS: Limits = Limits {
    memory_bytes_max: 256 << 20,
    cpu_s_max: 30,
};
const MALFORMED: Refusal = "malformed";

/// Passes each record since that time to `take`, with the time at which it was written.
///
/// # Errors
/// Those of `take` and of reading. After all other records: why a part could not be parsed.
pub(crate) fn read(
    log: impl Read,
    since_ms: u64,
    mut take: impl FnMut(&Value, Option<u64>) -> Result<(), Refusal>,
) -> Result<(), Refusal> {
    let (mut chunks, mut outcome) = (Chunks::open(log)?, Ok(()));
    loop {
        let mut input: Frames = chunks.by_ref().take(BATCH_CHUNKS).collect::<Result<_, _>>()?;
        if input.is_empty() {
            return if chunks.missing == 0 {
                outcome
            } else {
                Err(MALFORMED)
            };
        }
        input.push(since_ms.to_be_bytes().into());
        let mut command = confine::child::command("cordon-agent-child");
        command.args([CHILD_ARGUMENT, KIND]);
        let frames = match job::run_blocking(command, input) {
            Ok(frames) => frames,
            Err(JobError::Died(reason, _)) => {
                outcome = Err(reason.code());
                continue;
            }
            Err(JobError::Start(_) | JobError::Timeout(_)) => return Err("io"),
        };
        for frame in frames {
            match frame
                .split_first_chunk()
                .map(|(at_ms, json)| (u64::from_be_bytes(*at_ms), serde_json::from_slice(json)))
            {
                Some((at_ms, Ok(record))) => take(&record, (at_ms > 0).then_some(at_ms))?,
                _ => outcome = Err(MALFORMED),
            }
        }
    }
}

/// The child answers with a frame for each record, and an empty one for damage.
pub(super) fn main() -> ExitCode {
    job::serve(sandbox::allow_no_seccomp(sandbox::enter(LIMITS)), |mut chunks| {
        let since_ms = chunks
            .pop()
            .and_then(|frame| frame.try_into().ok())
            .map(u64::from_be_bytes)
            .ok_or(io::ErrorKind::InvalidInput)?;
        let mut answer = Frames::new();
        for chunk in chunks {
            if !read_chunk(chunk, since_ms, |at_ms, json| {
                answer.push([&at_ms.to_be_bytes(), &json[..]].concat());
            }) {
                answer.push(Vec::new());
            }
        }
        Ok(answer)
    })
}

//! Compiling the rules of others in a child process, so that they cannot take the time and memory of this one.
//!
//! The child is the same executable, started again. Every `main` of a program that checks rules of others calls
//! [`run_if_child`] first; in a program that does not (a test), the check runs in the program itself.

use std::ffi::OsStr;
use std::io;
use std::process::ExitCode;
use std::sync::atomic::{AtomicBool, Ordering};

use confine::child::{self, ExitReason};
use confine::job::{self, Frames, JobError};
use confine::sandbox::{self, Limits};

use crate::{CompileError, TEXT_BYTES_MAX, compile};

/// The only argument of a child.
const ARGUMENT: &str = "__check-yara-rules";

/// Of private memory: as much as an agent's scanner has unless a playbook gives it more. A public collection of 7 MB
/// takes a sixth of it, and 170 KB that were written to take memory more than three times as much.
const MEMORY_BYTES_MAX: u64 = 512 << 20;

/// Of processor time.
const CPU_SECONDS_MAX: u64 = 20;

/// This program's `main` knows what a child is.
static HAS_CHILDREN: AtomicBool = AtomicBool::new(false);

/// Why rules were not checked at all.
#[derive(Debug, thiserror::Error)]
#[error("the process that checks YARA rules {0}")]
pub struct CheckFailed(JobError);

/// Checks rules or scans in this process, if it was started for that.
pub fn run_if_child() -> Option<ExitCode> {
    if let Some(code) = crate::scan::run_if_child() {
        return Some(code);
    }
    let mut arguments = std::env::args_os().skip(1);
    if arguments.next().as_deref() != Some(OsStr::new(ARGUMENT)) {
        HAS_CHILDREN.store(true, Ordering::Relaxed);
        return None;
    }
    let limits = Limits {
        memory_bytes_max: MEMORY_BYTES_MAX,
        cpu_s_max: CPU_SECONDS_MAX,
    };
    Some(job::serve(
        sandbox::allow_no_seccomp(sandbox::enter(limits)),
        answer,
    ))
}

/// Whether these rules compile, within 512 MiB of memory and 20 seconds of processor time.
///
/// # Errors
/// The child could not be started, or ended in a way that says nothing of the rules.
pub fn check(text: &str) -> Result<Result<(), CompileError>, CheckFailed> {
    if text.len() > TEXT_BYTES_MAX {
        return Ok(Err(CompileError::TooLong(text.len())));
    }
    if !HAS_CHILDREN.load(Ordering::Relaxed) {
        return Ok(compile(text).map(drop));
    }
    let mut command = child::command("cordon-rule-check");
    command.arg(ARGUMENT);
    let exceeded = match job::run_blocking(command, vec![text.into()]) {
        Ok(frames) => {
            let checked = serde_json::from_slice(&frames.concat());
            return checked
                .map_err(|error| CheckFailed(JobError::Died(ExitReason::Crash, error.to_string())));
        }
        Err(JobError::Died(ExitReason::Memory, _)) => format!("{} MiB of memory", MEMORY_BYTES_MAX >> 20),
        Err(JobError::Died(ExitReason::Cpu, _)) => format!("{CPU_SECONDS_MAX} seconds"),
        Err(error) => return Err(CheckFailed(error)),
    };
    Ok(Err(CompileError::TooCostly(exceeded)))
}

fn answer(mut frames: Frames) -> io::Result<Frames> {
    let text = String::from_utf8(frames.pop().unwrap_or_default()).map_err(io::Error::other)?;
    Ok(vec![serde_json::to_vec(&compile(&text).map(drop))?])
}

//! Compiling the rules of others in a child process, so that they cannot take the time and memory of this one.
//!
//! The child is the same executable, started again. Every `main` of a program that checks rules of others calls
//! [`run_if_child`] first; in a program that does not (a test), the check runs in the program itself.

use std::ffi::OsStr;
use std::io::{Read, Write};
use std::process::{Command, ExitCode, Stdio};
use std::sync::atomic::{AtomicBool, Ordering};

use rustix::process::{Resource, Rlimit, Signal, set_parent_process_death_signal, setrlimit};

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
#[error("the process that checks YARA rules failed: {0}")]
pub struct CheckFailed(String);

/// Checks rules or scans in this process, if it was started for that.
pub fn run_if_child() -> Option<ExitCode> {
    #[cfg(target_os = "linux")]
    if let Some(code) = crate::scan::run_if_child() {
        return Some(code);
    }
    let mut arguments = std::env::args_os().skip(1);
    if arguments.next().as_deref() != Some(OsStr::new(ARGUMENT)) {
        HAS_CHILDREN.store(true, Ordering::Relaxed);
        return None;
    }
    Some(match answer() {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            // Nobody is left to hear that this fails.
            let _ = writeln!(std::io::stderr(), "{error}");
            ExitCode::FAILURE
        }
    })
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
    ask(text).map_err(|error| CheckFailed(error.to_string()))
}

fn ask(text: &str) -> std::io::Result<Result<(), CompileError>> {
    // Not by its path: that may have become another version's since this program started.
    let mut child = Command::new("/proc/self/exe")
        .arg(ARGUMENT)
        .env_clear()
        .current_dir("/")
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()?;
    // The child reads all of it before it says anything. One that died early is judged by how it ended.
    let sent = child
        .stdin
        .take()
        .map(|mut stdin| stdin.write_all(text.as_bytes()));
    let ended = child.wait_with_output()?;
    if ended.status.success() {
        return Ok(serde_json::from_slice(&ended.stdout)?);
    }
    let said = String::from_utf8_lossy(&ended.stderr);
    if said.contains("memory allocation of") {
        return Ok(Err(CompileError::TooCostly("512 MiB of memory".to_owned())));
    }
    if std::os::unix::process::ExitStatusExt::signal(&ended.status) == Some(Signal::XCPU.as_raw()) {
        return Ok(Err(CompileError::TooCostly(format!("{CPU_SECONDS_MAX} seconds"))));
    }
    if let Some(Err(error)) = sent {
        return Err(error);
    }
    let first = values::first_chars(said.lines().next().unwrap_or("no error message"), 300);
    Err(std::io::Error::other(format!("{}: {first}", ended.status)))
}

fn answer() -> std::io::Result<()> {
    set_parent_process_death_signal(Some(Signal::KILL))?;
    for (resource, soft, hard) in [
        (Resource::Data, MEMORY_BYTES_MAX, MEMORY_BYTES_MAX),
        // The soft limit names the reason (SIGXCPU); the hard one cannot be outlived.
        (Resource::Cpu, CPU_SECONDS_MAX, CPU_SECONDS_MAX + 1),
        (Resource::Fsize, 0, 0),
        (Resource::Core, 0, 0),
    ] {
        let limit = Rlimit {
            current: Some(soft),
            maximum: Some(hard),
        };
        setrlimit(resource, limit)?;
    }
    let mut text = String::new();
    std::io::stdin()
        .take(TEXT_BYTES_MAX as u64 + 1)
        .read_to_string(&mut text)?;
    let checked = compile(&text).map(drop);
    let mut stdout = std::io::stdout().lock();
    serde_json::to_writer(&mut stdout, &checked)?;
    stdout.flush()
}

//! The recorder's standard input and output, and SIGTERM. Nothing here waits for the agent.

use std::collections::VecDeque;
use std::io;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, PoisonError};

use rustix::fs::{OFlags, fcntl_getfl, fcntl_setfl};
use rustix::io::Errno;

use crate::Report;

/// Enough for the reports about a whole record. While the agent reads none, further reports are dropped.
const UNSENT_BYTES_MAX: usize = 512 << 10;

static UNSENT: Mutex<VecDeque<u8>> = Mutex::new(VecDeque::new());
static IS_TERMINATED: AtomicBool = AtomicBool::new(false);

/// What the agent has asked for since the last look.
pub(crate) struct Requests {
    pub flushes: usize,
    pub must_stop: bool,
}

#[expect(unsafe_code, reason = "the standard library cannot handle a signal")]
pub(crate) fn open() -> io::Result<()> {
    extern "C" fn note_termination(_signal: i32) {
        IS_TERMINATED.store(true, Ordering::Relaxed);
    }
    // SAFETY: the handler only stores to an atomic.
    if unsafe { libc::signal(libc::SIGTERM, note_termination as *const () as libc::sighandler_t) }
        == libc::SIG_ERR
    {
        return Err(io::Error::last_os_error());
    }
    fcntl_setfl(io::stdin(), fcntl_getfl(io::stdin())? | OFlags::NONBLOCK)?;
    Ok(fcntl_setfl(
        io::stdout(),
        fcntl_getfl(io::stdout())? | OFlags::NONBLOCK,
    )?)
}

pub(crate) fn receive() -> Requests {
    let mut input = [0; 256];
    let read = rustix::io::read(io::stdin(), &mut input);
    let is_open = matches!(read, Ok(1..) | Err(Errno::AGAIN | Errno::INTR));
    Requests {
        flushes: input.iter().filter(|byte| **byte == b'\n').count(),
        must_stop: !is_open || IS_TERMINATED.load(Ordering::Relaxed),
    }
}

pub(crate) fn report(report: &Report) {
    send(&(serde_json::to_string(report).expect("a report is plain data") + "\n"));
}

/// Sends the reports for which the pipe had no room.
pub(crate) fn retry() {
    send("");
}

fn send(line: &str) {
    let mut unsent = UNSENT.lock().unwrap_or_else(PoisonError::into_inner);
    if unsent.len() < UNSENT_BYTES_MAX {
        unsent.extend(line.as_bytes());
    }
    while !unsent.is_empty()
        && let Ok(sent @ 1..) = rustix::io::write(io::stdout(), unsent.as_slices().0)
    {
        unsent.drain(..sent);
    }
}

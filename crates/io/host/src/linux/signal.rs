//! Signals through a pidfd, which refers to one process even if its id is reused.

use std::io;
use std::os::fd::OwnedFd;

use rustix::io::Errno;
use rustix::process::{self as kernel, Pid, PidfdFlags, pidfd_open, pidfd_send_signal};

use crate::ActionError;
pub use crate::common::signal::Signal;

/// One very process.
#[derive(Debug)]
pub struct Handle(OwnedFd);

impl Handle {
    /// None: there is no such process.
    ///
    /// # Errors
    /// `not_a_process`, or `unsupported` before Linux 5.3.
    pub fn open(pid: i32) -> Result<Option<Handle>, ActionError> {
        match Pid::from_raw(pid)
            .ok_or(Errno::SRCH)
            .and_then(|pid| pidfd_open(pid, PidfdFlags::empty()))
        {
            Ok(pidfd) => Ok(Some(Handle(pidfd))),
            Err(Errno::SRCH) => Ok(None),
            Err(Errno::INVAL) => Err(ActionError::new(
                "not_a_process",
                "the id names a thread, not a process",
            )),
            Err(error) => {
                let reason = format!(
                    "cannot open a pidfd ({error}), so the wrong process could be hit. This action \
                     needs Linux 5.3, and a service or container that allows pidfd_open"
                );
                Err(ActionError::new("unsupported", reason))
            }
        }
    }

    /// Sends a signal. False: the process has ended.
    pub fn send(&self, signal: Signal) -> io::Result<bool> {
        let signal = match signal {
            Signal::Kill => kernel::Signal::KILL,
            Signal::Term => kernel::Signal::TERM,
            Signal::Stop => kernel::Signal::STOP,
            Signal::Continue => kernel::Signal::CONT,
        };
        match pidfd_send_signal(&self.0, signal) {
            Ok(()) => Ok(true),
            Err(Errno::SRCH) => Ok(false),
            Err(error) => Err(error.into()),
        }
    }
}

/// Ends this process as a crash would.
pub fn kill_self() -> io::Result<()> {
    Ok(kernel::kill_process(kernel::getpid(), kernel::Signal::KILL)?)
}

/// Kills the group that this child leads.
pub fn kill_group(leader: u32) -> io::Result<()> {
    let group = Pid::from_raw(leader as i32).ok_or(Errno::SRCH)?;
    Ok(kernel::kill_process_group(group, kernel::Signal::KILL)?)
}

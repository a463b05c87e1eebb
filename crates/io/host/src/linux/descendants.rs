//! Finds and stops the descendants of a process.
//!
//! Each process is stopped before its children are listed. A stopped process cannot fork, so the search finds every
//! descendant and the caller can kill them all.

use std::collections::BTreeSet;
use std::io;
use std::os::fd::OwnedFd;

use rustix::io::Errno;
use rustix::process::{Pid, PidfdFlags, Signal, pidfd_open, pidfd_send_signal};

use super::process::{self, Process};

/// The maximum number of descendants.
const DESCENDANTS_MAX: usize = 4096;

/// A stopped process, held by a pidfd to guard against PID reuse.
#[derive(Debug)]
pub struct Stopped {
    /// The handle used to signal the process.
    pub pidfd: OwnedFd,
    /// The state of the process when it was found.
    pub process: Process,
}

/// The result of a search for descendants.
#[derive(Debug, Default)]
pub struct Descendants {
    /// The descendants found. The list is complete unless `problem` is set.
    pub stopped: Vec<Stopped>,
    /// The error that ended the search. Other descendants may still be running.
    pub problem: Option<String>,
}

/// Stops a process and all its descendants. A descendant that the agent may not stop is still returned, so the caller
/// sees the permission error when it tries to kill it.
pub fn stop_with_descendants(top: &OwnedFd, pid: i32) -> Descendants {
    let mut found = Descendants::default();
    if let Err(why) = stop(top).and_then(|()| found.search(pid)) {
        found.problem = Some(why.to_string());
    }
    found
}

impl Descendants {
    fn search(&mut self, top: i32) -> io::Result<()> {
        let mut known = BTreeSet::from([top]);
        loop {
            let before = known.len();
            for process in process::pids()?.into_iter().filter_map(process::read) {
                if !known.contains(&process.ppid) || known.contains(&process.pid) || process.has_ended() {
                    continue;
                }
                if self.stopped.len() == DESCENDANTS_MAX {
                    let why = format!("it has more than {DESCENDANTS_MAX} running descendants");
                    return Err(io::Error::other(why));
                }
                if let Some(stopped) = hold(process)? {
                    known.insert(stopped.process.pid);
                    self.stopped.push(stopped);
                }
            }
            // The search is complete when a full pass finds no new process.
            if known.len() == before {
                return Ok(());
            }
        }
    }
}

/// Resumes stopped processes, ignoring those that have exited.
pub fn resume<'a>(stopped: impl IntoIterator<Item = &'a OwnedFd>) {
    for pidfd in stopped {
        let _ = pidfd_send_signal(pidfd, Signal::CONT);
    }
}

/// Opens a pidfd for the process and stops it. Returns `None` if it has exited.
fn hold(process: Process) -> io::Result<Option<Stopped>> {
    let Some(pid) = Pid::from_raw(process.pid) else {
        return Ok(None);
    };
    let pidfd = match pidfd_open(pid, PidfdFlags::empty()) {
        Ok(pidfd) => pidfd,
        Err(Errno::SRCH) => return Ok(None),
        Err(why) => return Err(why.into()),
    };
    // The PID may have been reused before the pidfd was opened.
    let is_it = process::read(process.pid)
        .is_some_and(|now| now.start_ticks == process.start_ticks && now.ppid == process.ppid);
    if !is_it {
        return Ok(None);
    }
    stop(&pidfd)?;
    Ok(Some(Stopped { pidfd, process }))
}

fn stop(pidfd: &OwnedFd) -> io::Result<()> {
    match pidfd_send_signal(pidfd, Signal::STOP) {
        Ok(()) | Err(Errno::SRCH | Errno::PERM) => Ok(()),
        Err(why) => Err(why.into()),
    }
}

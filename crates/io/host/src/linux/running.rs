//! Reads many processes with few system calls.
//!
//! A [`Running`] holds the process's folder in `/proc` open. Whatever is read through it belongs to that process, even
//! if its id is reused.

use std::fs::File;
use std::io::Read;
use std::mem::MaybeUninit;
use std::os::fd::OwnedFd;
use std::sync::Arc;

use rustix::fs::{Mode, OFlags, RawDir, fstat, openat, readlinkat, readlinkat_raw};
use rustix::io::Errno;
use rustix::process::{Pid, getpriority_process};

use super::confined::{Fence, code, code_of_io};
use super::process::{self, ANSWER_WITHIN, Executable, Process};
use super::table::Gaps;
use crate::threads::FILES;
use crate::{ActionError, Refusal};

/// The code for a process that has ended. It is no gap.
pub const GONE: Refusal = "gone";
/// The code for a process that answers, although `/proc` shows nothing or another process in its place.
pub const HIDDEN: Refusal = "hidden";

/// One thread reads the command lines of this many processes. Each holds a descriptor meanwhile.
const BATCH: usize = 128;
/// The most bytes of `stat`, `status` and `cgroup`. The kernel writes the fields that are read here first.
const SMALL_BYTES_MAX: usize = 32 * 1024;
const PAGE_BYTES: usize = 4096;

const FOLDER: OFlags = OFlags::PATH.union(OFlags::DIRECTORY).union(OFlags::CLOEXEC);
const READ: OFlags = OFlags::RDONLY.union(OFlags::CLOEXEC);

/// A process whose folder in `/proc` is open.
#[derive(Clone, Debug)]
pub struct Running {
    /// As it was when the folder was opened.
    pub process: Process,
    /// The thread whose folder is open. It is another than the first if that has exited.
    thread: i32,
    folder: Arc<OwnedFd>,
}

/// What `/proc/PID/status` says about a process.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Status {
    /// The real user.
    pub uid: u32,
    /// The effective user.
    pub euid: u32,
    /// The real group.
    pub gid: u32,
    /// The effective group.
    pub egid: u32,
    /// The process that traces it.
    pub tracer: Option<i32>,
}

/// Opens each process in turn. One that cannot be read becomes an error with its id.
///
/// # Errors
/// `/proc` cannot be listed.
pub fn all() -> Result<impl Iterator<Item = Result<Running, (i32, Refusal)>>, ActionError> {
    let pids = process::pids().map_err(|error| ActionError::io("listing /proc", &error))?;
    Ok(open_each(pids))
}

/// As [`all`], or only the processes of the container that this fence examines.
///
/// # Errors
/// `/proc` cannot be listed.
pub fn within(
    fence: &Fence,
) -> Result<impl Iterator<Item = Result<Running, (i32, Refusal)>> + use<>, ActionError> {
    let pids = fence
        .examined()
        .map_or_else(process::pids, |known| Ok(known.container.pids.clone()));
    Ok(open_each(
        pids.map_err(|error| ActionError::io("listing /proc", &error))?,
    ))
}

fn open_each(pids: Vec<i32>) -> impl Iterator<Item = Result<Running, (i32, Refusal)>> {
    pids.into_iter().filter_map(|pid| match Running::open(pid) {
        Err(GONE) => None,
        opened => Some(opened.map_err(|code| (pid, code))),
    })
}

/// Gives each of these processes with the start of its command line, in which a zero ends each argument.
///
/// A command line is in the process's memory, which stays locked during a page fault on an unreachable share. The
/// error is then `not_responding`.
pub fn with_commands(
    mut processes: impl Iterator<Item = Running>,
    bytes_max: usize,
) -> impl Iterator<Item = (Running, Result<Vec<u8>, Refusal>)> {
    let next_batch = move || {
        let batch: Arc<[Running]> = processes.by_ref().take(BATCH).collect();
        let read = move |running: &Running| match running.process.kernel_thread {
            true => Ok(Vec::new()),
            false => running.read("cmdline", bytes_max),
        };
        let commands = FILES.each_within(ANSWER_WITHIN, &batch, read).into_iter();
        let commands = commands.map(|command| command.unwrap_or(Err("not_responding")));
        (!batch.is_empty()).then(|| batch.iter().cloned().zip(commands).collect::<Vec<_>>())
    };
    std::iter::from_fn(next_batch).flatten()
}

/// Whether the kernel knows a process or a thread of this id. The question does not go through `/proc`.
pub fn answers(pid: i32) -> bool {
    Pid::from_raw(pid).is_some_and(|pid| getpriority_process(Some(pid)).is_ok())
}

impl Gaps {
    /// Notes that a file in the folder of a process could not be read, unless the process has ended.
    pub fn add_of_process(&mut self, pid: i32, file: &str, code: Refusal) {
        if code != GONE {
            self.add(format!("/proc/{pid}/{file}"), code);
        }
    }
}

impl Running {
    /// Opens a process.
    ///
    /// # Errors
    /// [`GONE`], [`HIDDEN`], or a code as for files.
    pub fn open(pid: i32) -> Result<Running, Refusal> {
        let stat = |folder: &OwnedFd| read(folder, "stat", SMALL_BYTES_MAX);
        let opened = open_folder(&format!("/proc/{pid}")).and_then(|folder| Ok((stat(&folder)?, folder)));
        let (stat, folder) = match opened {
            // The second look rules out that the id was reused meanwhile.
            Err(GONE) if answers(pid) && process::read(pid).is_none() && answers(pid) => return Err(HIDDEN),
            opened => opened?,
        };
        let process = process::parse_stat(&stat).ok_or("malformed")?;
        if process.pid != pid {
            return Err(HIDDEN);
        }
        let mut running = Running {
            process,
            thread: pid,
            folder: Arc::new(folder),
        };
        // A process can live on without its first thread, whose folder then shows no program and no files.
        if running.process.state == 'Z' && !running.process.has_ended() {
            let other = running.threads().into_iter().rfind(|thread| *thread != pid);
            if let Some(thread) = other {
                running.folder = Arc::new(open_folder(&format!("/proc/{pid}/task/{thread}"))?);
                running.thread = thread;
            }
        }
        Ok(running)
    }

    /// Whether it is neither a thread of the kernel nor a zombie.
    pub fn runs_a_program(&self) -> bool {
        !self.process.kernel_thread && !self.process.has_ended()
    }

    /// The path of its folder.
    pub fn path(&self) -> String {
        format!("/proc/{}/task/{}", self.process.pid, self.thread)
    }

    /// The ids of its threads. Empty if it has ended.
    pub fn threads(&self) -> Vec<i32> {
        let threads = std::fs::read_dir(format!("/proc/{}/task", self.process.pid));
        let threads = threads.into_iter().flatten().flatten();
        threads
            .filter_map(|thread| thread.file_name().to_str()?.parse().ok())
            .collect()
    }

    /// Its program.
    ///
    /// # Errors
    /// [`GONE`] if it has none, or a code as for files.
    pub fn executable(&self) -> Result<Executable, Refusal> {
        let target = self.link("exe")?;
        Ok(Executable::new(target, || format!("{}/exe", self.path()).into()))
    }

    /// The target of a link in its folder.
    ///
    /// # Errors
    /// [`GONE`], or a code as for files.
    pub fn link(&self, name: &str) -> Result<Vec<u8>, Refusal> {
        let target = readlinkat(&*self.folder, name, Vec::new()).map_err(code_of_process)?;
        Ok(target.into_bytes())
    }

    /// Its effective user, which owns its folder. This costs less than [`Running::status`].
    pub fn euid(&self) -> Option<u32> {
        fstat(&*self.folder).ok().map(|stat| stat.st_uid)
    }

    /// Its users and groups.
    ///
    /// # Errors
    /// [`GONE`], or a code as for files.
    pub fn status(&self) -> Result<Status, Refusal> {
        parse_status(&self.read("status", SMALL_BYTES_MAX)?).ok_or("malformed")
    }

    /// Its control groups, one in each line.
    ///
    /// # Errors
    /// [`GONE`], or a code as for files.
    pub fn cgroups(&self) -> Result<String, Refusal> {
        match self.read("cgroup", SMALL_BYTES_MAX) {
            Ok(text) => Ok(super::table::text(&text)),
            // The kernel has no control groups.
            Err(GONE) if self.read("stat", 1).is_ok() => Ok(String::new()),
            Err(code) => Err(code),
        }
    }

    /// The start of a file that shows its memory, such as `environ` or `maps`.
    ///
    /// # Errors
    /// `not_responding`, [`GONE`], or a code as for files.
    pub fn read_from_memory(&self, name: &'static str, bytes_max: usize) -> Result<Vec<u8>, Refusal> {
        let folder = self.folder.clone();
        let read = move || {
            let file = File::from(openat(&*folder, name, READ, Mode::empty()).map_err(code_of_process)?);
            let mut bytes = Vec::new();
            let read = file.take(bytes_max as u64).read_to_end(&mut bytes);
            read.map_err(|error| Errno::from_io_error(&error).map_or(code_of_io(&error), code_of_process))?;
            Ok(bytes)
        };
        FILES
            .run_within(ANSWER_WITHIN, read)
            .unwrap_or(Err("not_responding"))
    }

    /// Passes each open descriptor and its target to `visit`, the lowest first.
    ///
    /// # Errors
    /// [`GONE`], or a code as for files.
    pub fn descriptors(&self, mut visit: impl FnMut(i32, &[u8])) -> Result<(), Refusal> {
        let folder = openat(&*self.folder, "fd", READ | OFlags::DIRECTORY, Mode::empty());
        let folder = folder.map_err(code_of_process)?;
        let mut entries = [MaybeUninit::uninit(); 4 * PAGE_BYTES];
        let mut entries = RawDir::new(&folder, &mut entries);
        let (mut target, mut outcome) = ([0; PAGE_BYTES], Ok(()));
        while let Some(entry) = entries.next() {
            let entry = entry.map_err(code_of_process)?;
            let Some(number) = entry.file_name().to_str().ok().and_then(|name| name.parse().ok()) else {
                continue;
            };
            match readlinkat_raw(&folder, entry.file_name(), &mut target[..]) {
                Ok(length) => visit(number, &target[..length]),
                // It was closed meanwhile.
                Err(Errno::NOENT) => {}
                // The same right applies to all of them.
                Err(Errno::ACCESS) => return Err(code(Errno::ACCESS)),
                Err(error) => outcome = Err(code_of_process(error)),
            }
        }
        outcome
    }

    pub(super) fn read(&self, name: &str, bytes_max: usize) -> Result<Vec<u8>, Refusal> {
        read(&self.folder, name, bytes_max)
    }
}

fn open_folder(path: &str) -> Result<OwnedFd, Refusal> {
    rustix::fs::open(path, FOLDER, Mode::empty()).map_err(code_of_process)
}

/// Reads a file that the kernel makes in one piece, so that a short read is its end.
fn read(folder: &OwnedFd, name: &str, bytes_max: usize) -> Result<Vec<u8>, Refusal> {
    // A mount over the folder can have a FIFO of this name.
    let flags = READ | OFlags::NONBLOCK | OFlags::NOFOLLOW;
    let file = openat(folder, name, flags, Mode::empty()).map_err(code_of_process)?;
    let (mut bytes, mut page) = (Vec::new(), [MaybeUninit::<u8>::uninit(); PAGE_BYTES]);
    loop {
        let (filled, _) = rustix::io::read(&file, &mut page[..]).map_err(code_of_process)?;
        bytes.extend_from_slice(filled);
        if filled.len() < PAGE_BYTES || bytes.len() >= bytes_max {
            bytes.truncate(bytes_max);
            return Ok(bytes);
        }
    }
}

/// The code of an error in the folder of a process.
pub(crate) fn code_of_process(error: Errno) -> Refusal {
    match error {
        Errno::NOENT | Errno::SRCH => GONE,
        other => code(other),
    }
}

/// The kernel escapes a line break in the process's name, so the name cannot forge a line.
fn parse_status(status: &[u8]) -> Option<Status> {
    let mut lines = status.split(|byte| *byte == b'\n');
    let mut numbers = |name: &[u8]| {
        let line = std::str::from_utf8(lines.find_map(|line| line.strip_prefix(name))?).ok()?;
        let mut numbers = line
            .split_ascii_whitespace()
            .map(|number| number.parse::<u32>().ok());
        Some((numbers.next()??, numbers.next().flatten()))
    };
    let (tracer, _) = numbers(b"TracerPid:")?;
    let ((uid, euid), (gid, egid)) = (numbers(b"Uid:")?, numbers(b"Gid:")?);
    Some(Status {
        uid,
        euid: euid?,
        gid,
        egid: egid?,
        tracer: i32::try_from(tracer).ok().filter(|tracer| *tracer != 0),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn status_has_real_and_effective_ids() {
        let text = b"Name:\tUid: 9\nTracerPid:\t77\nUid:\t1000\t0\t0\t0\nGid:\t100\t4\t4\t4\n";
        let status = parse_status(text).expect("a status");
        assert_eq!(
            (status.uid, status.euid, status.gid, status.egid, status.tracer),
            (1000, 0, 100, 4, Some(77))
        );
        assert_eq!(parse_status(b"Name:\tx\n"), None);
    }

    #[test]
    fn running_process_that_has_ended_is_gone() {
        let mut child = std::process::Command::new("sleep")
            .arg("600")
            .spawn()
            .expect("starts");
        let pid = child.id() as i32;
        let running = Running::open(pid).expect("runs");
        child.kill().and_then(|()| child.wait()).expect("ends");
        assert_eq!(running.status(), Err(GONE));
        assert_eq!(running.executable(), Err(GONE));
        assert_eq!(running.cgroups(), Err(GONE));
        assert_eq!(Running::open(pid).map(drop), Err(GONE));
    }
}

//! A process, its program, and filters on both.

use std::collections::HashMap;
use std::time::Duration;

use tokio_util::sync::CancellationToken;

use crate::confined::RegularFile;
use crate::hashing::{Hashed, hash};
use crate::patterns::Patterns;
use crate::process::open_executable;
use crate::threads::{FILES, Threads};
use crate::{ActionError, ExactPath, Refusal};

/// The timeout for accessing a process's executable or memory.
pub const ANSWER_WITHIN: Duration = Duration::from_secs(1);

/// Executables larger than this are not hashed.
const EXE_BYTES_MAX: u64 = 1 << 30;

/// Of the command line, at most this much is read.
pub const CMDLINE_BYTES_MAX: usize = 4096;

/// Arguments shown, at most.
const ARGUMENTS_MAX: usize = 64;

/// The device and the inode of a file. Unlike a path, no other file can have them.
pub type FileId = (u64, u64);

/// One process.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Process {
    /// Its id.
    pub pid: i32,
    /// The kernel's name of it (`comm`), at most 15 bytes.
    pub name: String,
    /// `R`, `S`, `D`, `Z`, ...
    pub state: char,
    /// Its parent's id.
    pub ppid: i32,
    /// When it started, in ticks since boot: with the pid it names one process for ever.
    pub start_ticks: u64,
    /// It has no program of its own.
    pub kernel_thread: bool,
    /// How many threads it has.
    pub threads: u32,
    /// Its processor time in the program.
    pub user_ticks: u64,
    /// Its processor time in the kernel.
    pub system_ticks: u64,
    /// The pages of memory that it uses.
    pub resident_pages: u64,
}

impl Process {
    /// Whether the process has exited and only waits to be reaped. The state alone is not enough: a main thread that
    /// exits shows as a zombie while the other threads still run.
    pub fn has_ended(&self) -> bool {
        self.state == 'Z' && self.threads <= 1
    }
}

/// The program that a process runs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Executable {
    /// As bytes; without the kernel's ` (deleted)`.
    pub path: Vec<u8>,
    /// The file is not in any folder any more.
    pub deleted: bool,
}

/// The hashes of programs. Many processes run one program, so each file is read once, whatever path it is known by.
#[derive(Debug, Default)]
pub struct ProgramHashes(HashMap<FileId, Result<String, Refusal>>);

impl ProgramHashes {
    /// The SHA-256 of the file that a process was started from.
    ///
    /// # Errors
    /// As [`hash_executable`].
    pub fn of(&mut self, pid: i32, cancel: &CancellationToken) -> Result<String, Refusal> {
        let opened = FILES.run_within(ANSWER_WITHIN, move || open_executable(pid));
        let opened = opened.ok_or("not_responding")??;
        let hash = || hash_opened(&opened, cancel).map(|hashed| hashed.sha256);
        self.0
            .entry((opened.stat.st_dev, opened.stat.st_ino))
            .or_insert_with(hash)
            .clone()
    }
}

/// A filter on processes.
#[derive(Debug)]
pub struct ProcessFilter {
    name: Option<Patterns>,
    exe: Option<Patterns>,
}

impl ProcessFilter {
    /// `name` is a glob on the process name or the executable's file name. `exe` is a glob on the executable's path.
    ///
    /// # Errors
    /// `invalid_parameters`.
    pub fn new(name: Option<&String>, exe: Option<&String>) -> Result<Self, ActionError> {
        let glob = |field, glob: Option<&String>| {
            glob.map(|glob| Patterns::new(field, std::slice::from_ref(glob)))
                .transpose()
        };
        Ok(ProcessFilter {
            name: glob("name", name)?,
            exe: glob("exe", exe)?,
        })
    }

    /// Whether the process, whose executable is at `exe`, matches the filter.
    pub fn admits(&self, process: &Process, exe: &[u8]) -> bool {
        let file_name = exe.rsplit(|byte| *byte == b'/').next().unwrap_or_default();
        let named = self
            .name
            .as_ref()
            .is_none_or(|glob| glob.matches(process.name.as_bytes(), b"") || glob.matches(file_name, b""));
        let relative = exe.strip_prefix(b"/").unwrap_or(exe);
        named && self.exe.as_ref().is_none_or(|glob| glob.matches(relative, exe))
    }
}

/// The arguments in a command line, cut at the limit.
pub fn split_arguments(command: &[u8]) -> Vec<String> {
    let bytes = command.strip_suffix(b"\0").unwrap_or(command);
    if bytes.is_empty() {
        return Vec::new();
    }
    bytes
        .split(|byte| *byte == 0)
        .take(ARGUMENTS_MAX)
        .map(|argument| ExactPath::new(argument).path)
        .collect()
}

/// Hashes the file that a process was started from, even if it has since been deleted or replaced.
///
/// # Errors
/// A code, as for files; `not_responding` when it lies on a share that does not answer.
pub fn hash_executable(
    pid: i32,
    threads: &'static Threads,
    cancel: &CancellationToken,
) -> Result<Hashed, Refusal> {
    let opened = threads.run_within(ANSWER_WITHIN, move || open_executable(pid));
    hash_opened(&opened.ok_or("not_responding")??, cancel)
}

/// The SHA-256 of an executable that was opened.
///
/// # Errors
/// A code, as for files.
pub fn hash_opened(opened: &RegularFile, cancel: &CancellationToken) -> Result<Hashed, Refusal> {
    hash(&opened.file, &opened.stat, EXE_BYTES_MAX, cancel)
}

/// The id of this process.
pub fn own_pid() -> i32 {
    std::process::id() as i32
}

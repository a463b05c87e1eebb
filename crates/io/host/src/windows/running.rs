//! The list of processes, which Windows gives in one piece.

use std::io;

use os::ffi::{Buffer, check_status};
use windows_sys::Wdk::System::SystemInformation::{NtQuerySystemInformation, SystemProcessInformation};
use windows_sys::Win32::Foundation::UNICODE_STRING;
use windows_sys::Win32::System::WindowsProgramming::{SYSTEM_PROCESS_INFORMATION, SYSTEM_THREAD_INFORMATION};

use super::confined::code_of_io;
use super::files::{STEPS_PER_MS, unix_ms};
use super::process::{self, Executable, Process};
use super::scanned_memory::page_bytes;
use crate::{ActionError, Refusal};

/// The code for a process that has ended. It is no gap.
pub const GONE: Refusal = "gone";

/// The id of the kernel's process.
const SYSTEM: i32 = 4;

/// A process in the list.
#[derive(Clone, Debug)]
pub struct Running {
    pub process: Process,
    pub(super) threads: Vec<u32>,
}

/// The last numbers of the SIDs of a process's user and group.
pub struct Status {
    pub euid: u32,
    pub egid: u32,
}

/// All processes.
pub fn all() -> Result<impl Iterator<Item = Result<Running, (i32, Refusal)>>, ActionError> {
    Ok(list()
        .map_err(|error| ActionError::io("listing processes", &error))?
        .into_iter()
        .map(Ok))
}

/// Gives each of these processes with the start of its command line, in which a zero ends each argument.
pub fn with_commands(
    processes: impl Iterator<Item = Running>,
    bytes_max: usize,
) -> impl Iterator<Item = (Running, Result<Vec<u8>, Refusal>)> {
    processes.map(move |running| {
        let line = process::command_line(running.process.pid);
        (
            running,
            line.map(|line| line.into_iter().take(bytes_max).collect()),
        )
    })
}

impl Running {
    /// Its program.
    pub fn executable(&self) -> Result<Executable, Refusal> {
        process::program(self.process.pid)
    }

    /// Its user and its group. [`GONE`] also if its id has been reused.
    pub fn status(&self) -> Result<Status, Refusal> {
        let token = process::token(self.process.pid)?;
        if process::start_ticks(self.process.pid)? != self.process.start_ticks {
            return Err(GONE);
        }
        let read = || {
            Ok(Status {
                euid: token.user()?.relative_id(),
                egid: token.group()?.relative_id(),
            })
        };
        read().map_err(|error| code_of_io(&error))
    }
}

/// Sorted by id, without the idle process.
pub(crate) fn list() -> io::Result<Vec<Running>> {
    // SAFETY: the buffer has this size.
    let answer = Buffer::fill(|buffer, size, needed| {
        check_status(unsafe { NtQuerySystemInformation(SystemProcessInformation, buffer, size, needed) })
    })?;
    let (mut all, mut next) = (Vec::new(), Some(0));
    while let Some(at) = next {
        // SAFETY: each entry is followed by its threads, and its name is in the same buffer.
        let (entry, threads, name) = unsafe {
            let entry = answer.items::<SYSTEM_PROCESS_INFORMATION>(at, 1)[0];
            (
                entry,
                answer.items::<SYSTEM_THREAD_INFORMATION>(
                    at + size_of_val(&entry),
                    entry.NumberOfThreads as usize,
                ),
                text_of(&entry.ImageName),
            )
        };
        next = (entry.NextEntryOffset != 0).then_some(at + entry.NextEntryOffset as usize);
        // The headers call the times and the parent reserved. They have been there since Windows NT.
        let [created, user, kernel] =
            [3, 4, 5].map(|word| i64::from_le_bytes(entry.Reserved1.as_chunks().0[word]));
        let (pid, ppid) = (entry.UniqueProcessId as i32, entry.Reserved2 as i32);
        let is_of_kernel = pid == SYSTEM
            || (ppid == SYSTEM && matches!(&*name, "Registry" | "Memory Compression" | "Secure System"));
        let process = Process {
            pid,
            ppid,
            name,
            state: if threads.is_empty() { 'Z' } else { 'R' },
            start_ticks: unix_ms(created).max(0) as u64,
            kernel_thread: is_of_kernel,
            threads: entry.NumberOfThreads,
            user_ticks: (user / STEPS_PER_MS) as u64,
            system_ticks: (kernel / STEPS_PER_MS) as u64,
            resident_pages: entry.WorkingSetSize as u64 / page_bytes(),
        };
        let threads = threads
            .iter()
            .map(|thread| thread.ClientId.UniqueThread as u32)
            .collect();
        all.extend((pid != 0).then_some(Running { process, threads }));
    }
    all.sort_by_key(|running| running.process.pid);
    // An orphan keeps the id of its parent. A younger process with that id must not pass for the parent.
    for at in 0..all.len() {
        let parent = all.binary_search_by_key(&all[at].process.ppid, |running| running.process.pid);
        if parent.is_ok_and(|parent| all[parent].process.start_ticks > all[at].process.start_ticks) {
            all[at].process.ppid = 0;
        }
    }
    Ok(all)
}

/// # Safety
/// The text must be readable.
pub(super) unsafe fn text_of(text: &UNICODE_STRING) -> String {
    match usize::from(text.Length) / 2 {
        0 => String::new(),
        // SAFETY: the caller promises it.
        length => String::from_utf16_lossy(unsafe { std::slice::from_raw_parts(text.Buffer, length) }),
    }
}

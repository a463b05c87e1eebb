//! What Windows says about a process, by its id. A tick is a millisecond, and they count from 1970.

use std::ffi::OsString;
use std::io;
use std::os::windows::ffi::OsStringExt as _;
use std::os::windows::io::{AsRawHandle as _, OwnedHandle};

use os::ffi::{Buffer, check, check_status, own};
use os::token::Token;
use windows_sys::Wdk::System::Threading::{
    NtQueryInformationProcess, NtQueryInformationThread, ProcessBreakOnTermination,
    ProcessCommandLineInformation, ThreadSuspendCount,
};
use windows_sys::Win32::Foundation::{ERROR_INVALID_PARAMETER, FILETIME};
use windows_sys::Win32::System::Threading::{
    GetProcessTimes, OpenProcess, OpenThread, PROCESS_QUERY_INFORMATION, PROCESS_QUERY_LIMITED_INFORMATION,
    QueryFullProcessImageNameW, THREAD_QUERY_INFORMATION,
};

use super::confined::{Fence, RegularFile, code_of_io};
use super::path::{bytes_of, is_within, path_of};
use super::running::{self, GONE, Running};
use super::{files, layout, version};
use crate::Refusal;
pub use crate::common::process::*;

/// Without one of these programs of `System32`, Windows stops. `lsass.exe` also holds everybody's credentials.
const VITAL: [&str; 7] = [
    "csrss.exe",
    "lsaiso.exe",
    "lsass.exe",
    "services.exe",
    "smss.exe",
    "wininit.exe",
    "winlogon.exe",
];
const PATH_UNITS_MAX: u32 = 32 << 10;

/// All processes.
pub fn all() -> io::Result<impl Iterator<Item = Process>> {
    Ok(running::list()?.into_iter().map(|running| running.process))
}

/// Reads one process. None: there is none of this id.
pub fn read(pid: i32) -> Option<Process> {
    find(pid).map(|running| running.process)
}

/// How a gap names a process.
pub fn place(pid: i32) -> String {
    format!("process:{pid}")
}

/// Whether no thread of a process can run.
pub fn is_stopped(pid: i32) -> bool {
    find(pid).is_some_and(|running| are_suspended(&running))
}

/// The last number of the SID of a process's user.
pub fn uid(pid: i32) -> Option<u32> {
    Some(token(pid).ok()?.user().ok()?.relative_id())
}

/// None: only the process's own memory has it.
pub fn working_folder(_pid: i32) -> Option<Vec<u8>> {
    None
}

/// The arguments of a process, cut at the limit.
pub fn arguments(pid: i32) -> Vec<String> {
    split_arguments(&command_line(pid).unwrap_or_default())
}

/// The program of a process, if the agent may see it.
pub fn executable(pid: i32) -> Option<Executable> {
    program(pid).ok()
}

/// Whether the agent may not see the program of a process.
pub fn is_hidden(pid: i32) -> bool {
    // Windows also names no program for a process that has just ended.
    program(pid).is_err_and(|code| code != GONE) && read(pid).is_some_and(|process| !process.has_ended())
}

/// The file that a process was started from. None: it has ended, or access is denied.
pub fn program_id(pid: i32) -> Option<FileId> {
    let stat = open_executable(pid).ok()?.stat;
    Some((stat.st_dev, stat.st_ino))
}

/// The file that this process was started from.
pub fn own_program_id() -> Option<FileId> {
    program_id(own_pid())
}

/// The program of a process whose memory may be read.
///
/// # Errors
/// `protected` for vital processes, and for this one with the copies that it started. `denied`.
pub fn readable_program(process: &Process) -> Result<Vec<u8>, Refusal> {
    let is_own =
        [process.pid, process.ppid].contains(&own_pid()) && program_id(process.pid) == own_program_id();
    match is_own || process.kernel_thread || is_vital(process.pid) {
        true => Err("protected"),
        false => Ok(program(process.pid)?.path),
    }
}

/// The command line as the process has it.
pub fn command_text(pid: i32) -> Result<String, Refusal> {
    let process = open(pid, 0)?;
    // SAFETY: the buffer has this size. The answer describes a text in the same buffer.
    let text = unsafe {
        Buffer::fill(|buffer, size, needed| {
            check_status(NtQueryInformationProcess(
                process.as_raw_handle(),
                ProcessCommandLineInformation,
                buffer,
                size,
                needed,
            ))
        })
        .map(|answer| running::text_of(&answer.first()))
    };
    text.or_else(|_| super::scanned_memory::command_line(pid))
}

/// All arguments of a process, each ended by a zero. Each program splits its line itself; this goes by spaces and quotes.
pub fn command_line(pid: i32) -> Result<Vec<u8>, Refusal> {
    let (text, mut is_quoted) = (command_text(pid)?, false);
    let words = text.split(|letter| {
        is_quoted ^= letter == '"';
        !is_quoted && matches!(letter, ' ' | '\t')
    });
    Ok(String::from_iter(
        words
            .filter(|word| !word.is_empty())
            .map(|word| word.replace('"', "") + "\0"),
    )
    .into())
}

/// Opens the file at the path of a process's program. Windows does not let anybody change it while it runs.
pub fn open_executable(pid: i32) -> Result<RegularFile, Refusal> {
    let program = program(pid).map_err(|code| if code == GONE { "not_found" } else { code })?;
    Fence::new(&[]).open_through_links(&path_of(&program.path))
}

/// The fields that Sysmon has for a process only on Windows, as far as they can be read.
pub fn sysmon_fields(pid: i32) -> Vec<(&'static str, String)> {
    let local = open_executable(pid).and_then(|opened| opened.real_path());
    let mut fields = local.map(|path| version::fields(&path)).unwrap_or_default();
    let level = token(pid).ok().and_then(|token| token.integrity().ok());
    fields.extend(level.map(|level| {
        (
            "IntegrityLevel",
            rulesets::logs::windows::integrity_level(level.relative_id()).to_owned(),
        )
    }));
    fields
}

/// The time from which ticks count, in milliseconds since 1970.
pub fn tick_zero_ms() -> Result<u64, Refusal> {
    Ok(0)
}

/// Ticks as milliseconds.
pub fn ticks_to_ms(ticks: u64) -> u64 {
    ticks
}

/// Opens a process with these rights, and the right to ask about it.
pub(super) fn open(pid: i32, rights: u32) -> Result<OwnedHandle, Refusal> {
    // SAFETY: the new handle has no other owner.
    let opened = unsafe {
        own(OpenProcess(
            rights | PROCESS_QUERY_LIMITED_INFORMATION,
            0,
            pid as u32,
        ))
    };
    opened.map_err(
        |error| match error.raw_os_error() == Some(ERROR_INVALID_PARAMETER as i32) {
            true => GONE,
            false => code_of_io(&error),
        },
    )
}

pub(super) fn token(pid: i32) -> Result<Token, Refusal> {
    Token::of(&open(pid, 0)?).map_err(|error| code_of_io(&error))
}

pub(super) fn program(pid: i32) -> Result<Executable, Refusal> {
    let (process, mut units, mut length) = (open(pid, 0)?, vec![0; PATH_UNITS_MAX as usize], PATH_UNITS_MAX);
    // SAFETY: the buffer has this length.
    check(unsafe { QueryFullProcessImageNameW(process.as_raw_handle(), 0, units.as_mut_ptr(), &mut length) })
        .map_err(|error| code_of_io(&error))?;
    Ok(Executable {
        path: bytes_of(OsString::from_wide(&units[..length as usize]).as_ref()).into_owned(),
        deleted: false,
    })
}

pub(super) fn start_ticks(pid: i32) -> Result<u64, Refusal> {
    let (process, [mut created, mut ended, mut kernel, mut user]) = (open(pid, 0)?, [FILETIME::default(); 4]);
    // SAFETY: each result has a place.
    check(unsafe {
        GetProcessTimes(
            process.as_raw_handle(),
            &mut created,
            &mut ended,
            &mut kernel,
            &mut user,
        )
    })
    .map_err(|error| code_of_io(&error))?;
    Ok(
        files::unix_ms((i64::from(created.dwHighDateTime) << 32) | i64::from(created.dwLowDateTime)).max(0)
            as u64,
    )
}

/// Whether it is one of the programs without which Windows stops. A look-alike in another folder is not.
pub(super) fn is_vital(pid: i32) -> bool {
    let system = layout::folder(r"%SystemRoot%\System32");
    program(pid).is_ok_and(|program| {
        VITAL
            .iter()
            .any(|name| is_within(&path_of(&program.path), &system.join(name)))
    })
}

/// Whether the process has asked Windows to stop when it ends.
pub(super) fn is_critical(pid: i32) -> bool {
    let mut flag = 0u32;
    // SAFETY: the answer has the given size.
    open(pid, PROCESS_QUERY_INFORMATION).is_ok_and(|process| unsafe { NtQueryInformationProcess(process.as_raw_handle(), ProcessBreakOnTermination, (&raw mut flag).cast(), 4, &mut 0) } >= 0) && flag != 0
}

pub(super) fn are_suspended(running: &Running) -> bool {
    !running.threads.is_empty() && running.threads.iter().copied().all(is_suspended)
}

pub(super) fn is_suspended(thread: u32) -> bool {
    let mut count = 0u32;
    // SAFETY: the new handle has no other owner, and the answer has the given size.
    let asked = unsafe {
        own(OpenThread(THREAD_QUERY_INFORMATION, 0, thread)).and_then(|thread| {
            check_status(NtQueryInformationThread(
                thread.as_raw_handle(),
                ThreadSuspendCount,
                (&raw mut count).cast(),
                4,
                &mut 0,
            ))
        })
    };
    asked.is_ok() && count > 0
}

pub(super) fn find(pid: i32) -> Option<Running> {
    running::list()
        .ok()?
        .into_iter()
        .find(|running| running.process.pid == pid)
}

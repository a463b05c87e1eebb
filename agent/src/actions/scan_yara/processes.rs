//! Processes whose memory is scanned: chosen, and opened for the child.
//!
//! Init and kernel threads are never scanned. Neither are this agent and its children, whose memory contains the rules.
//! If the local policy has roots, only processes whose executable is beneath them are scanned.

use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::fs::File;
use std::os::unix::ffi::OsStrExt;
use std::path::Path;

use catalogue::scan::ProcessSelector;
use host::confined::{Fence, code_of_io};
use host::owners::Owners;
use host::process::{self, Process, ProcessFilter};
use host::threads::FILES;
use host::{ActionError, ExactPath, Refusal};
use tokio_util::sync::CancellationToken;
use yara::scan::Item;

use super::queue::Subject;

/// One process may take this long.
const PROCESS_TIMEOUT_S: u64 = 600;

/// Opens each process that is wanted, or says why it is not scanned.
pub struct Processes<'a> {
    fence: &'a Fence,
    owners: &'a Owners,
}

impl Processes<'_> {
    /// For this agent and its policy.
    pub fn new<'a>(fence: &'a Fence, owners: &'a Owners) -> Processes<'a> {
        Processes { fence, owners }
    }

    /// Maps each selected PID to the conditions that its process must meet.
    ///
    /// # Errors
    /// A glob is wrong, or `/proc` cannot be read.
    pub fn choose(
        &self,
        wanted: Vec<ProcessSelector>,
    ) -> Result<BTreeMap<i32, ProcessSelector>, ActionError> {
        let mut chosen = BTreeMap::new();
        for wanted in wanted {
            if let Some(pid) = wanted.pid {
                chosen.entry(pid).or_insert(wanted);
                continue;
            }
            let globs = ProcessFilter::new(wanted.name.as_ref(), wanted.exe.as_ref())?;
            for pid in process::pids().map_err(|error| ActionError::io("listing /proc", &error))? {
                let Some(process) = process::read(pid).filter(|process| !process.kernel_thread) else {
                    continue;
                };
                let exe = process::executable(pid).map(|exe| exe.path).unwrap_or_default();
                if globs.admits(&process, &exe) {
                    chosen.entry(pid).or_insert(ProcessSelector {
                        pid: Some(pid),
                        start_ticks: Some(process.start_ticks),
                        name: None,
                        exe: None,
                        exe_sha256: wanted.exe_sha256.clone(),
                    });
                }
            }
        }
        Ok(chosen)
    }

    /// Opens the memory of a process.
    ///
    /// # Errors
    /// A code: `gone`, `other_program`, `protected`, `outside_policy`, `denied`, ...
    pub fn open(
        &self,
        pid: i32,
        wanted: &ProcessSelector,
        cancel: &CancellationToken,
    ) -> Result<Subject, Refusal> {
        let process = process::read(pid)
            .filter(|process| !process.has_ended())
            .ok_or("gone")?;
        let program = process::readable_program(&process)?;
        if !self.fence.holds(Path::new(OsStr::from_bytes(&program))) {
            return Err("outside_policy");
        }
        check(wanted, &process, &program, cancel)?;
        let open = |name: &str| File::open(format!("/proc/{pid}/{name}")).map_err(|error| code_of_io(&error));
        let files = vec![open("mem")?, open("pagemap")?];
        let memory = regions(pid)?;
        // The process may have exited, and its PID may have been reused.
        if process::read(pid).is_none_or(|now| now.start_ticks != process.start_ticks) {
            return Err("gone");
        }
        let item = Item {
            path: program,
            owner: process::uid(pid)
                .map(|uid| self.owners.name(uid))
                .unwrap_or_default(),
            timeout_s: PROCESS_TIMEOUT_S,
            memory: Some(memory),
        };
        Ok(Subject {
            item,
            files,
            size_bytes: None,
            process: Some(process),
        })
    }
}

/// Whether the process is the one that was seen.
fn check(
    wanted: &ProcessSelector,
    process: &Process,
    program: &[u8],
    cancel: &CancellationToken,
) -> Result<(), Refusal> {
    if wanted
        .start_ticks
        .is_some_and(|wanted| wanted != process.start_ticks)
    {
        return Err("gone");
    }
    let is_other =
        |wanted: &Option<String>, found: &str| wanted.as_ref().is_some_and(|wanted| wanted != found);
    if is_other(&wanted.name, &process.name) || is_other(&wanted.exe, &ExactPath::new(program).path) {
        return Err("other_program");
    }
    if let Some(wanted) = &wanted.exe_sha256 {
        let hashed = process::hash_executable(process.pid, &FILES, cancel)?;
        if !hashed.sha256.eq_ignore_ascii_case(wanted) {
            return Err("other_program");
        }
    }
    Ok(())
}

/// Lists readable memory regions. Device and kernel mappings are excluded, because reads could have side effects.
fn regions(pid: i32) -> Result<Vec<(u64, u64)>, Refusal> {
    let maps = std::fs::read(format!("/proc/{pid}/maps")).map_err(|error| code_of_io(&error))?;
    // Malware also hides beneath /dev, so check the type of the mapped file as well as its path.
    let is_file = |start: u64, end: u64| {
        std::fs::metadata(format!("/proc/{pid}/map_files/{start:x}-{end:x}"))
            .is_ok_and(|mapped| mapped.is_file())
    };
    let lines = maps.split(|byte| *byte == b'\n');
    Ok(lines.filter_map(|line| region(line, is_file)).collect())
}

/// Parses the address and length from `start-end permissions offset device inode path`. An attacker may choose the
/// path, so it can contain any bytes.
fn region(line: &[u8], is_file: impl Fn(u64, u64) -> bool) -> Option<(u64, u64)> {
    let mut fields = line.splitn(6, |byte| *byte == b' ');
    let (start, end) = std::str::from_utf8(fields.next()?).ok()?.split_once('-')?;
    let start = u64::from_str_radix(start, 16).ok()?;
    let end = u64::from_str_radix(end, 16).ok()?;
    let is_readable = fields.next()?.starts_with(b"r");
    let path = fields.nth(3).unwrap_or_default().trim_ascii_start();
    let is_shared_memory = path.starts_with(b"/dev/shm/") || path.starts_with(b"/dev/zero");
    let is_device = path.starts_with(b"/dev/") && !is_shared_memory && !is_file(start, end);
    let is_of_kernel = [&b"[vvar"[..], b"[vsyscall]", b"[vdso]"]
        .iter()
        .any(|name| path.starts_with(name));
    (is_readable && !is_device && !is_of_kernel).then_some((start, end.checked_sub(start)?))
}

#[cfg(test)]
mod tests {
    use super::region;

    #[test]
    fn readable_memory_is_found_whatever_it_is_called() {
        type Case = (&'static [u8], Option<(u64, u64)>);
        let lines: [Case; 7] = [
            (
                b"1000-3000 r-xp 00000000 08:02 12      /tmp/\xff \xfe name",
                Some((0x1000, 0x2000)),
            ),
            (b"7f00-7f10 rw-p 00000000 00:00 0 ", Some((0x7f00, 0x10))),
            (b"1000-3000 ---p 00000000 00:00 0 ", None),
            (b"1000-3000 rw-s 00000000 00:05 9      /dev/dri/card0", None),
            (
                b"00005000-00006000 r-xp 00000000 00:05 9      /dev/.x/program",
                Some((0x5000, 0x1000)),
            ),
            (
                b"1000-3000 rw-s 00000000 00:05 9      /dev/shm/x",
                Some((0x1000, 0x2000)),
            ),
            (
                b"ffffffffff600000-ffffffffff601000 r-xp 00000000 00:00 0      [vsyscall]",
                None,
            ),
        ];
        for (line, expected) in lines {
            let found = region(line, |start, _| start == 0x5000);
            assert_eq!(found, expected, "{}", String::from_utf8_lossy(line));
        }
    }
}

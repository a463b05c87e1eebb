//! Processes whose memory is scanned: chosen, and opened for the child.
//!
//! Init and kernel threads are never scanned. Neither are this agent and its children, whose memory contains the rules.
//! If the local policy has roots, only processes whose executable is beneath them are scanned.

use std::collections::BTreeMap;

use catalogue::scan::ProcessSelector;
use host::confined::Fence;
use host::owners::Owners;
use host::path::path_of;
use host::process::{self, Process, ProcessFilter};
use host::threads::FILES;
use host::{ActionError, ExactPath, Refusal, scanned_memory};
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
            let all = process::all().map_err(|error| ActionError::io("listing processes", &error))?;
            for process in all.filter(|process| !process.kernel_thread) {
                let pid = process.pid;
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
        if !self.fence.holds(&path_of(&program)) {
            return Err("outside_policy");
        }
        check(wanted, &process, &program, cancel)?;
        let (files, memory) = (scanned_memory::open(pid)?, scanned_memory::regions(pid)?);
        // The process may have exited, and its PID may have been reused.
        if process::read(pid).is_none_or(|now| now.start_ticks != process.start_ticks) {
            return Err("gone");
        }
        let item = Item {
            path: program,
            owner: self.owners.of_process(pid).unwrap_or_default(),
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

//! `process.list`: the programs that run, with the id and start time that identify each.
//!
//! Kernel threads are left out: they run no program and cannot be killed. A program that only calls
//! itself `[kworker/0:1]` is listed.

use std::collections::HashMap;

use host::process::{self, Process, ProcessFilter};
use host::threads::{FILES, blocking};
use host::{ActionError, ExactPath, MissingTargets};
use serde::Serialize;
use serde_json::Value;
use tokio_util::sync::CancellationToken;

use super::missing;
use super::output::LISTS_BYTES_MAX;
use super::parameters::{self, Program};
use super::whole_list::{LongList, WholeList};
use crate::child::arguments::is_child;
use crate::context::Context;

/// Processes in one answer, at most.
const PROCESSES_MAX: usize = 10_000;

type Parameters = catalogue::process::List<Program>;

#[derive(Debug, Serialize)]
struct Output {
    processes: Vec<Listed>,
    #[serde(skip_serializing_if = "Option::is_none")]
    whole_list: Option<WholeList>,
    unseen: u64,
    truncated: bool,
}

#[derive(Debug, Serialize)]
struct Listed {
    pid: i32,
    ppid: i32,
    name: String,
    /// Empty when this agent may not see it.
    exe: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    exe_base64: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    exe_sha256: Option<String>,
    cmdline: Vec<String>,
    uid: u32,
    start_ticks: u64,
    started_at_ms: u64,
}

/// Runs the action.
pub async fn run(context: Context) -> Result<Value, ActionError> {
    let parameters: Parameters = parameters::parse(context.parameters.clone())?;
    let cancel = context.cancel.clone();
    let (missing, by_program) = (parameters.missing, parameters.exe.is_some());
    let (processes, unseen) = blocking(move || list(&parameters, &cancel)).await?;
    let processes = processes
        .finish(&context, "process.list/processes.jsonl", false)
        .await?;
    let mut not_looked_at = MissingTargets::default();
    // Only a few self-protecting processes are hidden from root. Nearly all are hidden from other users.
    if by_program && unseen > 0 && !rustix::process::geteuid().is_root() {
        not_looked_at.add(format!(
            "the programs of {unseen} processes, which the agent may not see: it must run as root"
        ));
    }
    let output = Output {
        processes: processes.items,
        whole_list: processes.whole,
        unseen,
        truncated: processes.truncated,
    };
    missing::end(missing, &not_looked_at, output)
}

/// The processes that fit, and how many have a program that cannot be seen.
fn list(parameters: &Parameters, cancel: &CancellationToken) -> Result<(LongList<Listed>, u64), ActionError> {
    let (glob, file) = match &parameters.exe {
        Some(Program::Text(glob)) => (Some(glob), None),
        Some(Program::File(file)) => (None, Some(file.as_bytes())),
        None => (None, None),
    };
    let chosen = ProcessFilter::new(parameters.name.as_ref(), glob)?;
    let boot_ms = process::boot_ms().map_err(|refusal| {
        ActionError::new(
            "io",
            format!("/proc/stat does not say when the host started ({refusal})"),
        )
    })?;
    let mut pids = process::pids().map_err(|error| ActionError::io("listing /proc", &error))?;
    if is_child() {
        // Omit this process: it exists only to produce the list.
        pids.retain(|pid| *pid != rustix::process::getpid().as_raw_pid());
    }
    let mut hashes = HashMap::new();
    let mut unseen = 0;
    let mut processes = LongList::new(PROCESSES_MAX, LISTS_BYTES_MAX);
    for pid in pids {
        if cancel.is_cancelled() {
            return Err(ActionError::cancelled());
        }
        let Some(process) = process::read(pid).filter(|process| !process.kernel_thread) else {
            continue;
        };
        let exe = process::executable(pid).map(|exe| exe.path).unwrap_or_default();
        unseen += u64::from(exe.is_empty() && process::is_hidden(pid));
        if !chosen.admits(&process, &exe) || file.is_some_and(|file| file != exe) {
            continue;
        }
        let exe_sha256 = if parameters.with_hash {
            hash_once(&mut hashes, &process, &exe, cancel)
        } else {
            None
        };
        // If the PID was reused meanwhile, the data read may come from two processes.
        if process::read(pid).is_none_or(|now| now.start_ticks != process.start_ticks) {
            continue;
        }
        let exe = ExactPath::new(&exe);
        let listed = Listed {
            pid,
            ppid: process.ppid,
            name: process.name,
            exe: exe.path,
            exe_base64: exe.path_base64,
            exe_sha256,
            // The arguments are in the process's memory, which stays locked during a page fault on an unreachable
            // share.
            cmdline: FILES
                .run_within(process::ANSWER_WITHIN, move || process::arguments(pid))
                .unwrap_or_default(),
            uid: process::uid(pid).unwrap_or(u32::MAX),
            start_ticks: process.start_ticks,
            started_at_ms: boot_ms + process::ticks_to_ms(process.start_ticks),
        };
        if !processes.push(listed) {
            break;
        }
    }
    Ok((processes, unseen))
}

/// Many processes run one program: each file is hashed once, whatever path it is known by.
fn hash_once(
    hashes: &mut HashMap<(u64, u64), Option<String>>,
    process: &Process,
    exe: &[u8],
    cancel: &CancellationToken,
) -> Option<String> {
    if exe.is_empty() {
        return None;
    }
    let pid = process.pid;
    let opened = FILES
        .run_within(process::ANSWER_WITHIN, move || process::open_executable(pid))?
        .ok()?;
    hashes
        .entry((opened.stat.st_dev, opened.stat.st_ino))
        .or_insert_with(|| {
            let hashed = process::hash_opened(&opened, cancel).ok();
            hashed.map(|hashed| hashed.sha256)
        })
        .clone()
}

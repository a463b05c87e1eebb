//! `process.list`: the programs that run, with the id and start time that identify each.
//!
//! Kernel threads are left out: they run no program and cannot be killed. A program that only calls
//! itself `[kworker/0:1]` is listed.

use catalogue::process::{Listed, ListedProcess};
use host::process::{self, CMDLINE_BYTES_MAX, ProcessFilter, ProgramHashes};
use host::running::{self, GONE};
use host::threads::blocking;
use host::{ActionError, ExactPath, MissingTargets};
use tokio_util::sync::CancellationToken;

use super::missing;
use super::output::LISTS_BYTES_MAX;
use super::parameters::{self, Program};
use super::whole_list::LongList;
use crate::child::arguments::is_child;
use crate::context::Context;

/// Processes in one answer, at most.
const PROCESSES_MAX: usize = 10_000;

type Parameters = catalogue::process::List<Program>;

/// Runs the action.
pub async fn run(context: Context) -> Result<Listed, ActionError> {
    let parameters: Parameters = parameters::parse(context.parameters.clone())?;
    let cancel = context.cancel.clone();
    let (missing, by_program) = (parameters.missing, parameters.exe.is_some());
    let (processes, unseen) = blocking(move || list(&parameters, &cancel)).await?;
    let processes = processes
        .finish(&context, "process.list/processes.jsonl", false)
        .await?;
    let mut not_looked_at = MissingTargets::default();
    // Only a few self-protecting processes are hidden from root. Nearly all are hidden from other users.
    if by_program && unseen > 0 && !host::privileges::is_administrator() {
        not_looked_at.add(format!(
            "the programs of {unseen} processes, which the agent may not see: it must run as root"
        ));
    }
    let output = Listed {
        processes: processes.items,
        whole_list: processes.whole,
        unseen: Some(unseen),
        truncated: processes.truncated,
    };
    missing::end(missing, &not_looked_at, output)
}

/// The processes that fit, and how many have a program that cannot be seen.
fn list(
    parameters: &Parameters,
    cancel: &CancellationToken,
) -> Result<(LongList<ListedProcess>, u64), ActionError> {
    let (glob, file) = match &parameters.exe {
        Some(Program::Text(glob)) => (Some(glob), None),
        Some(Program::File(file)) => (None, Some(file.as_bytes())),
        None => (None, None),
    };
    let chosen = ProcessFilter::new(parameters.name.as_ref(), glob)?;
    let boot_ms = process::tick_zero_ms().map_err(|refusal| {
        ActionError::new(
            "io",
            format!("the system does not say when the host started ({refusal})"),
        )
    })?;
    // This process exists only to look at the host.
    let own = is_child().then(process::own_pid);
    let (mut unseen, mut unread) = (0, 0);
    let all = running::all()?
        .filter_map(|running| running.inspect_err(|_| unread += 1).ok())
        .filter(|running| !running.process.kernel_thread && Some(running.process.pid) != own);
    let mut hashes = ProgramHashes::default();
    let mut processes = LongList::new(PROCESSES_MAX, LISTS_BYTES_MAX);
    for (running, command) in running::with_commands(all, CMDLINE_BYTES_MAX) {
        if cancel.is_cancelled() {
            return Err(ActionError::cancelled());
        }
        let exe = running.executable();
        unseen += u64::from(exe == Err("denied"));
        let (process, exe) = (&running.process, exe.map(|exe| exe.path).unwrap_or_default());
        if !chosen.admits(process, &exe) || file.as_ref().is_some_and(|file| **file != *exe) {
            continue;
        }
        let is_hashed = parameters.with_hash && !exe.is_empty();
        let exe_sha256 = is_hashed.then(|| hashes.of(process.pid, cancel).ok()).flatten();
        // This comes last. If it succeeds, the hash is of this process, and not of one that reused its id.
        let uid = match running.status() {
            Err(GONE) => continue,
            status => status.map_or(u32::MAX, |status| status.euid),
        };
        let exe = ExactPath::new(&exe);
        let listed = ListedProcess {
            pid: process.pid,
            ppid: process.ppid,
            name: process.name.clone(),
            exe: exe.path,
            exe_base64: exe.path_base64,
            exe_sha256,
            cmdline: process::split_arguments(&command.unwrap_or_default()),
            uid: uid.into(),
            start_ticks: process.start_ticks,
            started_at_ms: boot_ms + process::ticks_to_ms(process.start_ticks),
        };
        if !processes.push(listed) {
            break;
        }
    }
    Ok((processes, unseen + unread))
}

//! `process.dump`: keeps the memory of a process as evidence, in an ELF core file.
//!
//! The file is made in memory: the disk may be full, writing would overwrite deleted files, and secrets would stay there.

use catalogue::Gap;
use catalogue::process::{Dump, Dumped};
use host::confined::Fence;
use host::memory::Memory;
use host::path::path_of;
use host::threads::blocking;
use host::{ActionError, ExactPath, Refusal, core_file, process};

use super::host_collect::{memory_file, upload};
use super::output::Listing;
use super::parameters;
use crate::context::Context;

/// # Errors
/// `gone`, `protected`, `outside_policy`, `denied`; `secret` without the signatures that the host demands; `too_large`
/// if nothing fits.
pub(super) async fn run(mut context: Context) -> Result<Dumped, ActionError> {
    let wanted: Dump = parameters::parse(context.parameters.take())?;
    let pid = wanted.pid;
    if context.environment.secret_paths.is_some() {
        return Err(explain(pid, "secret"));
    }
    let (fence, cancel) = (Fence::new(&context.environment.roots), context.cancel.clone());
    let file = memory_file()?;
    let (file, process, program, written) = blocking(move || {
        let refused = |code| explain(pid, code);
        let (process, program) = identify(&wanted, &fence).map_err(refused)?;
        let memory = Memory::open(pid).map_err(refused)?;
        // The id may have been reused, or the process may have started another program.
        if identify(&wanted, &fence).map_err(refused)?.1 != program {
            return Err(refused("gone"));
        }
        let bytes_max = wanted.max_bytes.0.min(spare_memory_bytes()?);
        let written = core_file::write(&memory, &process, &file, bytes_max, &cancel).map_err(refused)?;
        Ok((file, process, program, written))
    })
    .await?;

    let name = format!("memory:{pid}.core");
    let receipt = upload(&context, file, &name, written.size_bytes).await?;
    let mut skipped = Listing::of_problems();
    for (region, code) in &written.skipped {
        skipped.push(Gap::new(region, code));
    }
    Ok(Dumped {
        pid,
        name: process.name,
        exe: ExactPath::new(&program).path,
        sha256: receipt.sha256,
        size_bytes: receipt.size_bytes,
        copies: receipt.copies,
        truncated: skipped.truncated() || written.skipped.iter().any(|(_, code)| *code == "over_limit"),
        skipped: skipped.into_items(),
    })
}

/// The process and its program, if it is the one that was seen and may be read.
fn identify(wanted: &Dump, fence: &Fence) -> Result<(process::Process, Vec<u8>), Refusal> {
    let process = process::read(wanted.pid)
        .filter(|process| process.start_ticks == wanted.start_ticks && !process.has_ended())
        .ok_or("gone")?;
    let program = process::readable_program(&process)?;
    match fence.holds(&path_of(&program)) {
        true => Ok((process, program)),
        false => Err("outside_policy"),
    }
}

/// Half of what the host, or the agent's container, has free, so that a dump gets no process killed.
fn spare_memory_bytes() -> Result<u64, ActionError> {
    let mut system = sysinfo::System::new()
        .map_err(|error| ActionError::new("io", format!("cannot measure the free memory: {error}")))?;
    system.refresh_memory();
    let of_group = system
        .cgroup_limits()
        .map(|limits| limits.total_memory.saturating_sub(limits.rss));
    Ok(system.available_memory().min(of_group.unwrap_or(u64::MAX)) / 2)
}

fn explain(pid: i32, code: Refusal) -> ActionError {
    let why = match code {
        "cancelled" => return ActionError::cancelled(),
        "gone" => "it has ended, or is another process now: list the processes again",
        "protected" => "Cordon reads neither itself, nor init, nor kernel threads",
        "outside_policy" => "its program is outside the `roots` of the host's policy",
        "denied" => "the agent may not read it: run the agent as root",
        "secret" => "memory holds secrets, and this host demands signatures for them",
        "too_large" => "nothing of it fits: raise `max_bytes`, or free memory on the host",
        other => other,
    };
    ActionError::new(code, format!("cannot dump the process {pid}: {why}"))
}

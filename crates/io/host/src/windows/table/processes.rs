//! The table `processes`.

use catalogue::table::processes::Process as Row;

use super::{Query, Rows, Stop};
use crate::owners::Owners;
use crate::process::{self, ProgramHashes};
use crate::running::{self, GONE};
use crate::scanned_memory::page_bytes;
use crate::{ActionError, ExactPath};

/// The most ancestors in a row.
const ANCESTORS_MAX: usize = 32;

pub(super) fn read(query: &Query<'_>, rows: &mut Rows<'_, Row>) -> Result<(), Stop> {
    let all = running::list().map_err(|error| ActionError::io("listing processes", &error))?;
    let find = |pid: i32| {
        all.iter()
            .map(|running| &running.process)
            .find(|process| process.pid == pid)
    };
    let (owners, mut hashes) = (Owners::read(), ProgramHashes::default());
    for running in all
        .iter()
        .filter(|running| query.wants("pid", running.process.pid))
    {
        let (listed, pid) = (&running.process, running.process.pid);
        let ancestors = std::iter::successors(find(listed.ppid), |child| find(child.ppid));
        let mut row = Row {
            pid,
            parent: listed.ppid,
            name: listed.name.clone(),
            state: if process::are_suspended(running) {
                'T'
            } else {
                listed.state
            }
            .to_string(),
            start_time: listed.start_ticks / 1000,
            start_ticks: listed.start_ticks,
            user_time: listed.user_ticks,
            system_time: listed.system_ticks,
            resident_size: listed.resident_pages * page_bytes(),
            threads: listed.threads,
            kernel_thread: listed.kernel_thread,
            ancestors: ancestors
                .take(ANCESTORS_MAX)
                .map(|ancestor| ancestor.name.clone())
                .collect(),
            provenance: query.provenance(),
            ..Row::default()
        };
        let (mut ids, mut problems) = ((u32::MAX, u32::MAX), Vec::new());
        if !listed.kernel_thread && !listed.has_ended() {
            let mut note = |code| problems.push(code);
            let exe = ExactPath::new(
                &running
                    .executable()
                    .map_err(&mut note)
                    .map(|exe| exe.path)
                    .unwrap_or_default(),
            );
            (row.exe, row.exe_base64) = (exe.path, exe.path_base64);
            row.cmdline = process::command_text(pid).map_err(&mut note).unwrap_or_default();
            row.user = owners.of_process(pid).unwrap_or_default();
            if query.includes("hash") {
                row.sha256 = hashes.of(pid, &query.cancel).map_err(&mut note).ok();
            }
            // This comes last. If it succeeds, all that was read before by the id belongs to this process.
            ids = running
                .status()
                .map_err(note)
                .map_or(ids, |status| (status.euid, status.egid));
        }
        ((row.uid, row.gid), (row.euid, row.egid)) = (ids, ids);
        if !problems.contains(&GONE) {
            problems
                .into_iter()
                .for_each(|code| rows.gap(process::place(pid), code));
            rows.push(row)?;
        }
    }
    Ok(())
}

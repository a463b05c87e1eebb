//! Compares the remote addresses of TCP and UDP sockets, in every network namespace.

use std::os::unix::ffi::OsStrExt;

use catalogue::indicators::FoundIn;
use host::sockets::{Holders, Namespaces, Table};
use host::table::Gaps;
use host::{ActionError, running};

use super::Search;
use super::results::{Results, new_match};

/// Returns whether any table of sockets was read.
pub(super) fn search(search: &Search, results: &mut Results) -> Result<bool, ActionError> {
    let mut namespaces = Namespaces::new(|protocol| matches!(protocol, "tcp" | "udp"));
    let (mut found, mut gaps, mut is_read) = (Vec::new(), Gaps::default(), false);
    let mut compare = |tables: Vec<Table>, gaps: &mut Gaps| {
        is_read |= !tables.is_empty();
        tables.into_iter().try_for_each(|table| {
            table.read(gaps, |socket| {
                if let Some((local, remote)) = socket.local.zip(socket.remote) {
                    results.searched.sockets += 1;
                    if !search.set.find_address(remote.ip()).is_empty() {
                        found.push((socket, local, remote));
                    }
                }
                search.check_cancelled()
            })
        })
    };
    for running in running::all()? {
        match running {
            Ok(running) => compare(namespaces.of_folder(&running.path(), &mut gaps), &mut gaps)?,
            Err((pid, code)) => gaps.add_of_process(pid, "net", code),
        }
    }
    for mount in search.fence.mounts().all() {
        compare(namespaces.of_mount(mount, &mut gaps), &mut gaps)?;
    }
    for gap in gaps.all {
        results.skip(gap.path.as_os_str().as_bytes(), gap.code);
    }
    if found.is_empty() {
        return Ok(is_read);
    }
    // A socket whose holder cannot be read is still reported, without it.
    let holders = Holders::find(|_| true, &mut Gaps::default())?;
    for (socket, local, remote) in found {
        let holder = holders.of(socket.inode).next().map(|(holder, _)| holder);
        let exe = holder.map(|holder| holder.exe.as_slice()).unwrap_or_default();
        for indicator in search.set.find_address(remote.ip()) {
            let mut found = new_match(
                indicator,
                FoundIn::Socket,
                exe,
                holder.map(|holder| &holder.process),
            );
            found.socket = Some(format!("{} {local} -> {remote}", socket.protocol));
            results.add(found);
        }
    }
    Ok(is_read)
}

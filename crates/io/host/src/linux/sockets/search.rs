//! Finds connections by their peer, in every network namespace.

use std::net::IpAddr;

use super::{Connection, Holders, Namespaces, Table};
use crate::confined::Fence;
use crate::table::Gaps;
use crate::{ActionError, running};

/// The connections whose peer is wanted. None: no table of sockets could be read.
///
/// # Errors
/// Those of `is_wanted`, or `/proc` cannot be listed.
pub fn search(
    fence: &Fence,
    gaps: &mut Gaps,
    mut is_wanted: impl FnMut(IpAddr) -> Result<bool, ActionError>,
) -> Result<Option<Vec<Connection>>, ActionError> {
    let mut namespaces = Namespaces::new(|protocol| matches!(protocol, "tcp" | "udp"));
    let (mut found, mut is_read) = (Vec::new(), false);
    let mut compare = |tables: Vec<Table>, gaps: &mut Gaps| {
        is_read |= !tables.is_empty();
        tables.into_iter().try_for_each(|table| {
            table.read(gaps, |socket| {
                if let Some((local, remote)) = socket.local.zip(socket.remote)
                    && is_wanted(remote.ip())?
                {
                    found.push((socket, local, remote));
                }
                Ok::<(), ActionError>(())
            })
        })
    };
    for running in running::all()? {
        match running {
            Ok(running) => compare(namespaces.of_folder(&running.path(), gaps), gaps)?,
            Err((pid, code)) => gaps.add_of_process(pid, "net", code),
        }
    }
    for mount in fence.mounts().all() {
        compare(namespaces.of_mount(mount, gaps), gaps)?;
    }
    if found.is_empty() {
        return Ok(is_read.then(Vec::new));
    }
    // A socket whose holder cannot be read is still reported, without it.
    let holders = Holders::find(|_| true, &mut Gaps::default())?;
    let connections = found.into_iter().map(|(socket, local, remote)| Connection {
        protocol: socket.protocol,
        local,
        remote,
        holder: holders
            .of(socket.inode)
            .next()
            .map(|(holder, _)| (holder.process.clone(), holder.exe.clone())),
    });
    Ok(Some(connections.collect()))
}

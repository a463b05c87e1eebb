//! Compares the remote addresses of TCP and UDP sockets, in every network namespace that has a process.

use std::collections::{HashMap, HashSet};
use std::net::SocketAddr;

use host::ActionError;
use host::process::{self, Process};
use procfs::process::FDTarget;
use procfs::{ProcError, ProcResult};

use super::Search;
use super::processes::{is_running, running};
use super::results::{Match, Results};

struct Socket {
    protocol: &'static str,
    local: SocketAddr,
    remote: SocketAddr,
    inode: u64,
}

/// Returns whether any table of sockets was read.
pub(super) fn search(search: &Search, results: &mut Results) -> Result<bool, ActionError> {
    let mut namespaces = HashSet::new();
    let mut found = Vec::new();
    for process in running()? {
        search.check_cancelled()?;
        let folder = format!("/proc/{}/net", process.pid);
        // The inode of a table identifies its namespace, and needs no right to inspect the process.
        let namespace = rustix::fs::stat(format!("{folder}/tcp"))
            .ok()
            .map(|stat| stat.st_ino);
        if namespace.is_some() && namespaces.contains(&namespace) {
            continue;
        }
        match connected_sockets(process.pid) {
            // The tables of a process that has just ended may be incomplete.
            _ if !is_running(&process) => {}
            Err(_) => results.skip(folder.as_bytes(), "io"),
            Ok(sockets) => {
                namespaces.insert(namespace);
                results.searched.sockets += sockets.len() as u64;
                found.extend(
                    sockets
                        .into_iter()
                        .filter(|socket| !search.set.find_address(socket.remote.ip()).is_empty()),
                );
            }
        }
    }
    let owners = if found.is_empty() {
        HashMap::new()
    } else {
        owners()?
    };
    for socket in found {
        let owner = owners.get(&socket.inode);
        let exe = owner
            .and_then(|owner| process::executable(owner.pid))
            .map(|exe| exe.path)
            .unwrap_or_default();
        for indicator in search.set.find_address(socket.remote.ip()) {
            let mut found = Match::new(indicator, "socket", &exe, owner);
            found.socket = Some(format!(
                "{} {} -> {}",
                socket.protocol, socket.local, socket.remote
            ));
            results.add(found);
        }
    }
    Ok(!namespaces.is_empty())
}

fn connected_sockets(pid: i32) -> ProcResult<Vec<Socket>> {
    let process = procfs::process::Process::new(pid)?;
    let tcp = process.tcp()?.into_iter().chain(optional(process.tcp6())?);
    let udp = process.udp()?.into_iter().chain(optional(process.udp6())?);
    let tcp = tcp.map(|entry| ("tcp", entry.local_address, entry.remote_address, entry.inode));
    let udp = udp.map(|entry| ("udp", entry.local_address, entry.remote_address, entry.inode));
    let sockets = tcp.chain(udp).map(|(protocol, local, remote, inode)| Socket {
        protocol,
        local,
        remote,
        inode,
    });
    Ok(sockets
        .filter(|socket| !socket.remote.ip().is_unspecified())
        .collect())
}

/// A kernel without IPv6 has no tables for it.
fn optional<T>(table: ProcResult<Vec<T>>) -> ProcResult<Vec<T>> {
    match table {
        Err(ProcError::NotFound(_)) => Ok(Vec::new()),
        table => table,
    }
}

/// A process for the inode of each socket. A socket whose owner cannot be read is still reported, without it.
fn owners() -> Result<HashMap<u64, Process>, ActionError> {
    let mut owners = HashMap::new();
    for process in running()? {
        let files = procfs::process::Process::new(process.pid).and_then(|process| process.fd());
        for file in files.into_iter().flatten().flatten() {
            if let FDTarget::Socket(inode) = file.target {
                owners.entry(inode).or_insert_with(|| process.clone());
            }
        }
    }
    Ok(owners)
}

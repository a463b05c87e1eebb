//! The table `sockets`.
//!
//! The descriptors are read before the kernel's tables. A socket that is held before and after, and that no table
//! has, gets a row too: it has another protocol, has no address yet, or is hidden.

use std::collections::{BTreeSet, HashSet};

use catalogue::table::sockets::Socket;

use super::{Gaps, Query, Rows, Stop};
use crate::containers::Known;
use crate::running::{self, Running};
use crate::sockets::{Holders, Namespaces, OWN_FOLDER, Table};

/// Reads the table.
///
/// # Errors
/// See [`Stop`].
pub fn read(query: &Query<'_>, rows: &mut Rows<'_, Socket>) -> Result<(), Stop> {
    let (mut holders, mut folders) = (Holders::new(), vec![(OWN_FOLDER.to_owned(), None)]);
    folders.retain(|_| query.fence.examined().is_none());
    for running in running::within(&query.fence)? {
        match running {
            Ok(running) if running.runs_a_program() => {
                holders.add(&running, |_| true, rows.gaps());
                folders.push((running.path(), running.link("ns/net").ok()));
            }
            Ok(_) => {}
            Err((pid, code)) => rows.gaps().add_of_process(pid, "stat", code),
        }
    }
    let mut namespaces = Namespaces::new(|protocol| query.wants("protocol", protocol));
    let mut listing = Listing {
        query,
        holders: &holders,
        unlisted: holders.inodes().collect(),
    };
    // The name of a namespace costs less than a look at its tables. Without the right to read it, each process is asked.
    let mut listed = HashSet::new();
    for (folder, name) in folders {
        if name.as_ref().is_some_and(|name| listed.contains(name)) {
            continue;
        }
        listing.add(namespaces.of_folder(&folder, rows.gaps()), rows)?;
        // A process that has ended or moved meanwhile gave nothing of that namespace.
        let now = rustix::fs::readlink(format!("{folder}/ns/net"), Vec::new());
        listed.extend(name.filter(|name| now.is_ok_and(|now| now.as_bytes() == name)));
    }
    for mount in query
        .fence
        .mounts()
        .all()
        .iter()
        .filter(|_| query.fence.examined().is_none())
    {
        listing.add(namespaces.of_mount(mount, rows.gaps()), rows)?;
    }

    // A single thread can have a namespace of its own. That is rare, so only the holders of what is left are asked.
    let mut left: Vec<(u64, String)> = (listing.unlisted.iter())
        .filter_map(|inode| Some((*inode, protocol_of(&holders, *inode)?)))
        .filter(|(_, protocol)| query.wants("protocol", protocol.as_str()))
        .collect();
    left.sort_unstable();
    let pids: BTreeSet<i32> = (left.iter())
        .filter(|(_, protocol)| protocol != "netlink")
        .flat_map(|(inode, _)| holders.of(*inode))
        .filter(|(holder, _)| holder.process.threads > 1)
        .map(|(holder, _)| holder.process.pid)
        .collect();
    for pid in pids {
        for thread in Running::open(pid).iter().flat_map(Running::threads) {
            let tables = namespaces.of_folder(&format!("/proc/{pid}/task/{thread}"), rows.gaps());
            listing.add(tables, rows)?;
        }
    }

    left.retain(|(inode, _)| listing.unlisted.contains(inode));
    for (socket, protocol) in left {
        let row = Socket {
            protocol,
            state: "unlisted",
            socket,
            ..Socket::default()
        };
        holders
            .with_holders(row)
            .try_for_each(|row| rows.push(named(query, row)))?;
    }
    Ok(())
}

/// Turns the kernel's tables into rows.
struct Listing<'a> {
    query: &'a Query<'a>,
    holders: &'a Holders,
    /// Sockets that are held, and that no table has had so far.
    unlisted: HashSet<u64>,
}

impl Listing<'_> {
    fn add(&mut self, tables: Vec<Table>, rows: &mut Rows<'_, Socket>) -> Result<(), Stop> {
        for table in tables {
            let mut gaps = Gaps::default();
            let outcome = table.read(&mut gaps, |socket| {
                self.unlisted.remove(&socket.inode);
                match self.query.wants("state", socket.state) {
                    true => self
                        .holders
                        .rows(&socket)
                        .try_for_each(|row| rows.push(named(self.query, row))),
                    false => Ok(()),
                }
            });
            gaps.all.into_iter().for_each(|gap| rows.gap(gap.path, gap.code));
            outcome?;
        }
        Ok(())
    }
}

fn named(query: &Query<'_>, row: Socket) -> Socket {
    Socket {
        container_name: query.fence.container_with_id(&row.container).map(Known::name),
        ..row
    }
}

/// None: the socket has been closed.
fn protocol_of(holders: &Holders, inode: u64) -> Option<String> {
    holders
        .of(inode)
        .find_map(|(holder, descriptor)| holder.protocol_of(inode, descriptor))
}

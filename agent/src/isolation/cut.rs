//! Ends the connections that an isolation has cut. They are recorded first, because nothing tells of them afterwards.

use std::collections::HashSet;
use std::time::Duration;

use catalogue::table::sockets::Socket;
use host::firewall::connections;
use host::sockets::Holders;
use host::table::Gaps;
use host::threads::URGENT;

use super::ruleset::Spec;

/// The time for finding the processes. The rules are in force meanwhile.
const HOLDERS_WITHIN: Duration = Duration::from_secs(10);

/// The TCP connections that were live and are not any more.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Cut {
    /// Their number.
    pub count: usize,
    /// A row for each connection and each process that held it.
    pub rows: Vec<Socket>,
}

/// Records and ends the connections that `spec` does not allow.
pub(super) async fn cut(spec: &Spec, warnings: &mut Vec<&'static str>) -> Cut {
    let mut selected = match connections::select(|port, peer| !spec.allows_tcp(port, peer)) {
        Ok(selected) if selected.is_empty() => return Cut::default(),
        Ok(selected) => selected,
        Err(_) => {
            warnings.push("connections_not_counted");
            return Cut::default();
        }
    };
    let inodes: HashSet<u64> = selected
        .iter()
        .map(|connection| connection.socket.inode)
        .collect();
    let find = move || {
        let mut gaps = Gaps::default();
        let holders = Holders::find(|inode| inodes.contains(&inode), &mut gaps).ok()?;
        Some((holders, gaps.all.is_empty()))
    };
    let found = tokio::time::timeout(HOLDERS_WITHIN, URGENT.run(find)).await;
    let (holders, are_all_read) = found.ok().and_then(Result::ok).flatten().unwrap_or_default();
    let is_unheld = |inode: u64| inode != 0 && holders.of(inode).next().is_none();
    if !are_all_read
        && selected
            .iter()
            .any(|connection| is_unheld(connection.socket.inode))
    {
        warnings.push("processes_of_connections_unknown");
    }
    if !matches!(connections::end(&selected), Ok(0)) {
        warnings.push("connections_blocked_not_ended");
    }
    // If the list is too long, half-open connections of a flood must not crowd out the others.
    selected.sort_by_key(|connection| connection.socket.inode == 0);
    let rows = selected
        .iter()
        .flat_map(|connection| holders.rows(&connection.socket));
    Cut {
        count: selected.len(),
        // One more than a list takes shows that it was cut.
        rows: rows
            .take(catalogue::schema::LISTING_LENGTH_MAX as usize + 1)
            .collect(),
    }
}

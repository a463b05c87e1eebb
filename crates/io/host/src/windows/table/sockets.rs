//! The table `sockets`.

use std::collections::BTreeMap;

use catalogue::table::sockets::Socket;

use super::{Query, Rows, Stop, text};
use crate::owners::Owners;
use crate::running::GONE;
use crate::{ActionError, process, sockets};

pub(super) fn read(query: &Query<'_>, rows: &mut Rows<'_, Socket>) -> Result<(), Stop> {
    let (sockets, owners) = (sockets::all(rows.gaps()), Owners::read());
    let processes = process::all().map_err(|error| ActionError::io("listing processes", &error))?;
    let mut holders = BTreeMap::new();
    for holder in processes.filter(|process| sockets.iter().any(|socket| socket.pid == process.pid)) {
        let (pid, program) = (holder.pid, process::program(holder.pid));
        if let Err(code) = program
            && code != GONE
            && !holder.kernel_thread
        {
            rows.gap(process::place(pid), code);
        }
        let row = Socket {
            pid: Some(pid),
            start_ticks: Some(holder.start_ticks),
            name: holder.name,
            exe: program.map(|program| text(&program.path)).unwrap_or_default(),
            uid: process::uid(pid),
            user: owners.of_process(pid).unwrap_or_default(),
            provenance: query.provenance(),
            ..Socket::default()
        };
        holders.insert(pid, row);
    }
    sockets.into_iter().try_for_each(|socket| {
        rows.push(Socket {
            protocol: socket.protocol.to_owned(),
            state: socket.state,
            address: socket.local.ip().to_string(),
            port: socket.local.port(),
            remote_address: socket
                .remote
                .map(|peer| peer.ip().to_string())
                .unwrap_or_default(),
            remote_port: socket.remote.map_or(0, |peer| peer.port()),
            ..holders.get(&socket.pid).cloned().unwrap_or_default()
        })
    })
}

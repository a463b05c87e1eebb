//! The rows about the present that a trace needs: processes, authorised keys, and the names of other hosts.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::path::Path;

use catalogue::table::timeline::Record;

use super::Selection;
use super::containers::runs_new_program;
use crate::table::system::disk::{self, TEXT_BYTES_MAX, present};
use crate::table::{Query, Stop, each, processes, ssh_keys};

/// The most names that are read from `/etc/hosts`. Lists that block advertising have many thousands.
const NAMES_MAX: usize = 1_000;

pub(super) fn read(selection: &mut Selection<'_>) -> Result<(), Stop> {
    let all = Query {
        equals: BTreeMap::new(),
        changed_since_ms: None,
        ..selection.query.clone()
    };
    if selection.wants("process") {
        let mut gaps = each(processes::read, &all, |process| {
            let groups = || process.cgroup_path.rsplit('/');
            let session = groups().find_map(|name| name.strip_prefix("session-")?.strip_suffix(".scope"));
            // An agent whose host is a container has that host's processes beside it. A pod's sandbox only holds its
            // namespaces.
            let is_of_host = all
                .fence
                .container_with_id(&process.container)
                .is_some_and(|known| known.is_own || known.about.is_sandbox());
            let row = Record {
                kind: "process",
                time_ms: process.start_time.cast_signed().saturating_mul(1000),
                session: session.map(str::to_owned),
                service: groups()
                    .find(|name| name.ends_with(".service"))
                    .map(str::to_owned),
                status: match process.on_disk {
                    Some(false) => Some("deleted".to_owned()),
                    _ => runs_new_program(&all, &process.container, &process.exe)
                        .then(|| "not_in_image".to_owned()),
                },
                container: process
                    .container_name
                    .as_ref()
                    .filter(|_| !is_of_host)
                    .map(|_| process.container.clone()),
                container_name: process.container_name.clone().filter(|_| !is_of_host),
                escaped: process.escaped,
                pid: Some(process.pid),
                parent: Some(process.parent),
                source: format!("/proc/{}", process.pid),
                user: Some(process.user),
                text: process.cmdline,
                path: Some(process.exe),
                ..Record::default()
            };
            if !process.kernel_thread {
                selection.add(row);
            }
            true
        })?;
        selection.gaps.all.append(&mut gaps.all);
    }
    if selection.wants("authorized_key") {
        let mut gaps = each(ssh_keys::read, &all, |key| {
            selection.add(Record {
                kind: "authorized_key",
                time_ms: key.changed_ms,
                user: key.user,
                fingerprint: Some(key.fingerprint),
                text: key.comment,
                path: Some(key.path.clone()),
                source: key.path,
                line: Some(key.line),
                ..Record::default()
            });
            true
        })?;
        selection.gaps.all.append(&mut gaps.all);
    }
    if selection.wants("address") {
        const PATH: &str = "/etc/hosts";
        let content = present(
            disk::read_text(&all, Path::new(PATH), TEXT_BYTES_MAX),
            PATH.as_ref(),
            &mut selection.gaps,
        );
        let pairs = content
            .iter()
            .flat_map(|content| content.lines())
            .flat_map(|line| {
                let mut words = line.split('#').next().unwrap_or(line).split_whitespace();
                let address = words.next().and_then(|word| word.parse::<IpAddr>().ok());
                let address = address.filter(|address| !address.is_loopback() && !address.is_unspecified());
                words.filter_map(move |name| Some((address?, name)))
            });
        for (address, name) in pairs.take(NAMES_MAX) {
            selection.add(Record {
                kind: "address",
                remote_address: Some(address.to_string()),
                text: name.to_ascii_lowercase(),
                source: PATH.to_owned(),
                ..Record::default()
            });
        }
    }
    Ok(())
}

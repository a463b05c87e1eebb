//! The rows about the present that a trace needs: processes, authorised keys, and the names of other hosts.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::path::Path;

use catalogue::table::timeline::{Container, Event, EventKind, Execution, ProgramState, Record};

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
    if selection.wants(EventKind::Process) {
        let mut gaps = each(processes::read, &all, |process| {
            let groups = || process.cgroup_path.rsplit('/');
            let session = groups().find_map(|name| name.strip_prefix("session-")?.strip_suffix(".scope"));
            // An agent whose host is a container has that host's processes beside it. A pod's sandbox only holds its
            // namespaces.
            let is_of_host = all
                .fence
                .container_with_id(&process.container)
                .is_some_and(|known| known.is_own || known.about.is_sandbox());
            let event = Event::Process {
                program_state: match process.on_disk {
                    Some(false) => Some(ProgramState::Deleted),
                    _ => runs_new_program(&all, &process.container, &process.exe)
                        .then_some(ProgramState::NotInImage),
                },
                has_escaped: process.escaped == Some(true),
                execution: Execution {
                    program: Some(process.exe),
                    parent: Some(process.parent),
                },
            };
            let container_name = process.container_name.filter(|_| !is_of_host);
            let row = Record {
                session: session.map(str::to_owned),
                unit: groups()
                    .find(|name| name.ends_with(".service"))
                    .map(str::to_owned),
                container: container_name.map(|name| Container {
                    id: process.container,
                    name,
                }),
                pid: Some(process.pid),
                source: format!("/proc/{}", process.pid),
                user: Some(process.user),
                text: process.cmdline,
                ..Record::new(process.start_time.cast_signed().saturating_mul(1000), event)
            };
            if !process.kernel_thread {
                selection.add(row);
            }
            true
        })?;
        selection.gaps.all.append(&mut gaps.all);
    }
    if selection.wants(EventKind::AuthorizedKey) {
        let mut gaps = each(ssh_keys::read, &all, |key| {
            let event = Event::AuthorizedKey {
                fingerprint: key.fingerprint,
                path: Some(key.path.clone()),
            };
            selection.add(Record {
                user: key.user,
                text: key.comment,
                source: key.path,
                line: Some(key.line),
                ..Record::new(key.changed_ms, event)
            });
            true
        })?;
        selection.gaps.all.append(&mut gaps.all);
    }
    if selection.wants(EventKind::Address) {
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
                text: name.to_ascii_lowercase(),
                source: PATH.to_owned(),
                ..Record::new(0, Event::Address(address))
            });
        }
    }
    Ok(())
}

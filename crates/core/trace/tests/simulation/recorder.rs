//! Turns true events into the rows of a host's recorder.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;

use catalogue::table::timeline::{Ancestor, Event, Execution, File, ProcessKey, Record, Recorded};

use crate::records::bare;
use crate::world::*;

#[derive(Clone, Default)]
struct Process {
    lineage: Vec<Ancestor>,
    command: String,
    client: Option<SocketAddr>,
}

/// The state of one host's kernel, which sees its events in order.
#[derive(Default)]
pub struct Kernel {
    processes: BTreeMap<i32, Process>,
    files: BTreeSet<String>,
    first_seen_ms: BTreeMap<String, i64>,
}

impl Kernel {
    /// The rows of one event. There are none before `since_ms`, when the recorder was turned on.
    pub fn observe(&mut self, world: &World, id: EventId, since_ms: i64) -> Vec<Record> {
        let TrueEvent { by, action, .. } = &world.events[id];
        match action {
            _ if by.party == Party::Framed => return Vec::new(),
            Action::Execute(command) => self.start(by, command, None),
            Action::Login { from, .. } => self.start(
                by,
                "/usr/sbin/sshd",
                Some(SocketAddr::new(*from, world.client_port(id))),
            ),
            _ => {}
        }
        let mut process = self.processes.get(&by.pid).cloned().unwrap_or_default();
        let execution = Execution {
            program: process.lineage.first().map(|own| own.program.clone()),
            parent: Some(by.parent),
        };
        let file = |path: &str| File {
            path: path.to_owned(),
            mode: Some(0o644),
            mtime: Some(by.time_ms / SECOND),
        };
        let connection = |to, port| Event::Connection {
            by: execution.clone(),
            to,
            port: Some(port),
            local_port: Some(port_of(by)),
        };
        let events = match action {
            Action::Execute(_) => vec![Event::Command(execution)],
            Action::Connect { to, port } => vec![connection(*to, *port)],
            Action::Write { path, .. } if self.files.insert(path.clone()) => {
                vec![Event::FileCreated(file(path))]
            }
            Action::Write { path, .. } => vec![Event::FileChanged(file(path))],
            Action::Read(path) => vec![Event::FileRead(file(path))],
            Action::Delete(path) => {
                self.files.remove(path);
                vec![Event::FileDeleted(file(path))]
            }
            Action::WipeLogs => vec![Event::FileDeleted(file("/var/log/auth.log"))],
            Action::Request { client, .. } => {
                let is_forwarded = by.host != Host::Edge && world.proxy != Proxy::Absent;
                let (from, port) = if is_forwarded {
                    (Host::Edge.address(), port_of(&world.events[id - 1].by))
                } else {
                    (*client, port_of(by))
                };
                process
                    .lineage
                    .extend(process.lineage.is_empty().then(|| Ancestor {
                        key: ProcessKey {
                            pid: by.pid,
                            start_ms: INSTALLED_MS,
                        },
                        program: "/usr/sbin/nginx".to_owned(),
                    }));
                // The kernel names no client while a server is busy with several.
                process.client = (by.time_ms % 5 > 0).then_some(SocketAddr::new(from, port));
                if by.unit.is_some() {
                    self.processes.insert(by.pid, process.clone());
                }
                let onward =
                    (by.host == Host::Edge).then(|| connection(world.events[id + 1].by.host.address(), 80));
                [Event::Incoming {
                    by: execution.clone(),
                    from,
                    port,
                    local_port: 80,
                }]
                .into_iter()
                .chain(onward)
                .collect()
            }
            _ => Vec::new(),
        };
        // So it does if another request has come in between.
        if let Some(Action::Request { .. }) = by.cause.map(|cause| &world.events[cause].action)
            && !matches!(action, Action::Request { .. })
            && process.client.map(|client| client.port())
                != by
                    .cause
                    .map(|cause| port_of(&world.events[cause - usize::from(world.proxy != Proxy::Absent)].by))
        {
            process.client = None;
            self.processes.insert(by.pid, process.clone());
        }
        let seen = events
            .into_iter()
            .filter(|_| by.time_ms >= since_ms && !process.lineage.is_empty());
        seen.map(|event| self.row(by, &process, event)).collect()
    }

    fn start(&mut self, by: &Context, command: &str, client: Option<SocketAddr>) {
        let mut process = self.processes.get(&by.parent).cloned().unwrap_or_default();
        let key = ProcessKey {
            pid: by.pid,
            start_ms: by.time_ms,
        };
        process.lineage.insert(
            0,
            Ancestor {
                key,
                program: resolve(command.split(' ').next().unwrap()),
            },
        );
        (process.command, process.client) = (command.to_owned(), client.or(process.client));
        self.processes.insert(by.pid, process);
    }

    fn row(&mut self, by: &Context, process: &Process, event: Event) -> Record {
        let (text, detail) = match &event {
            Event::FileRead(file) => (&file.path, file.path.clone()),
            Event::FileChanged(file) | Event::FileCreated(file) | Event::FileDeleted(file) => {
                let (folder, name) = file.path.rsplit_once('/').unwrap();
                (
                    &file.path,
                    format!(
                        "{folder} {:?}",
                        name.rsplit_once('.').map(|(_, extension)| extension)
                    ),
                )
            }
            _ => (
                &process.command,
                format!(
                    "{:?} {:?}",
                    event.peer(),
                    process.lineage.get(1).map(|parent| &parent.program)
                ),
            ),
        };
        let row = bare(by.time_ms, event.clone(), text);
        let pattern = format!(
            "{:?} {} {} {} {detail}",
            by.unit,
            by.user,
            process.lineage[0].program,
            row.kind()
        );
        let first_seen_ms = *self.first_seen_ms.entry(pattern).or_insert(by.time_ms);
        Record {
            user: Some(by.user.to_owned()),
            session: by.session.map(|number| number.to_string()),
            unit: by.unit.map(str::to_owned),
            pid: Some(by.pid),
            recorded: Some(Box::new(Recorded {
                lineage: process.lineage.clone(),
                client: process.client,
                first_seen_ms,
                ..Recorded::default()
            })),
            ..row
        }
    }
}

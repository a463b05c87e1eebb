//! Converts between a typed row and its flat columns.

use std::mem;

use serde::{Serialize, Serializer};
use serde_json::{Value, json};

use super::{
    Columns, Container, Event, EventKind, Execution, File, ForeignCells, Login, ProcessKey, Record, Recorded,
};
use crate::table::{Cell, Row, Table};

/// The `status` of a command that sudo did not run.
const REFUSED: &str = "refused";
/// The `status` of a line that a service printed.
const OUTPUT: &str = "output";

impl Row for Record {
    const TABLE: &'static Table = Columns::TABLE;

    fn from_json(cells: &Value) -> Record {
        let mut row = Record::from(Columns::from_json(cells));
        if let Event::Unknown { kind } = &mut row.event {
            *kind = cells["kind"].as_str().unwrap_or_default().to_owned();
        }
        row
    }

    fn has(&self, column: &str, value: &Value) -> bool {
        // A search tests millions of rows, so its usual columns are read without a copy of the row.
        match column {
            "kind" => value == self.kind_name(),
            "mentions" => self.mentions.has(value),
            "session" => self.session.has(value),
            "service" => self.unit.has(value),
            "user" => self.user.has(value),
            "source" => self.source.has(value),
            "path" => self.event.path().is_some_and(|path| value == path),
            "lineage" => value
                .as_str()
                .and_then(ProcessKey::parse)
                .zip(self.recorded.as_ref())
                .is_some_and(|(key, recorded)| recorded.lineage.iter().any(|process| process.key == key)),
            _ => Columns::from(self.clone()).has(column, value),
        }
    }

    fn shorten(&mut self, shortened: &mut dyn FnMut(&'static str)) {
        let (mut columns, mut was_long) = (Columns::from(self.clone()), false);
        columns.shorten(&mut |column| {
            was_long = true;
            shortened(column);
        });
        if was_long {
            *self = columns.into();
        }
    }
}

impl Serialize for Record {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        let columns = Columns::from(self.clone());
        let Event::Unknown { kind } = &self.event else {
            return columns.serialize(to);
        };
        let mut cells = json!(columns);
        cells["kind"] = kind.as_str().into();
        cells.serialize(to)
    }
}

impl Record {
    /// The cell `kind`, also of a row that this version cannot interpret.
    pub fn kind_name(&self) -> &str {
        match &self.event {
            Event::Unknown { kind } => kind,
            _ => self.kind().as_str(),
        }
    }
}

impl From<Columns> for Record {
    fn from(mut cells: Columns) -> Record {
        let event = read_event(&cells).unwrap_or_else(|| Event::Unknown {
            kind: cells.kind.to_string(),
        });
        let container = cells.container.clone().zip(cells.container_name.clone());
        let mut row = Record {
            user: cells.user.take(),
            session: cells.session.take(),
            unit: cells.service.take(),
            pid: cells.pid.take(),
            text: mem::take(&mut cells.text),
            count: cells.count.take(),
            mentions: cells
                .mentions
                .take_if(|list| !list.is_empty())
                .unwrap_or_default(),
            behaviour: cells
                .behaviour
                .take_if(|list| !list.is_empty())
                .unwrap_or_default(),
            container: container.map(|(id, name)| Container { id, name }),
            recorded: Recorded::read(&cells).map(Box::new),
            source: mem::take(&mut cells.source),
            line: cells.line.take(),
            ..Record::new(cells.time_ms, event)
        };
        row.foreign = ForeignCells::find(
            cells,
            &write_event(row.event.clone(), row.container.clone(), row.recorded.clone()),
        );
        row
    }
}

impl From<Record> for Columns {
    fn from(row: Record) -> Columns {
        row.foreign.restore(Columns {
            time_ms: row.time_ms,
            user: row.user,
            session: row.session,
            service: row.unit,
            pid: row.pid,
            text: row.text,
            count: row.count,
            mentions: Some(row.mentions).filter(|list| !list.is_empty()),
            behaviour: Some(row.behaviour).filter(|list| !list.is_empty()),
            source: row.source,
            line: row.line,
            ..write_event(row.event, row.container, row.recorded)
        })
    }
}

/// Takes the columns that a [`Record`] does not hold as they are.
macro_rules! foreign_cells {
    ($($column:ident),+) => {
        impl ForeignCells {
            /// The received cells that differ from those which the typed fields give.
            fn find(received: Columns, typed: &Columns) -> ForeignCells {
                let cells = Columns {
                    $($column: received.$column.filter(|cell| typed.$column.as_ref() != Some(cell)),)+
                    ..Columns::default()
                };
                ForeignCells((cells != Columns::default()).then(|| Box::new(cells)))
            }

            fn restore(self, typed: Columns) -> Columns {
                match self.0 {
                    Some(cells) => Columns { $($column: cells.$column.or(typed.$column),)+ ..typed },
                    None => typed,
                }
            }
        }
    };
}

foreign_cells! {
    remote_address, remote_port, fingerprint, path, target, tty, parent, status, mode, mtime, ended_ms,
    untimed, mentions, behaviour, container, container_name, escaped, local_port, lineage, programs, client, first_seen_ms,
    host_path, moved_from
}

/// None: the kind is unknown, or a cell that it needs is missing or invalid.
fn read_event(cells: &Columns) -> Option<Event> {
    let (remote, port) = (cells.remote_address.as_deref(), cells.remote_port);
    let (fingerprint, path) = (cells.fingerprint.clone(), cells.path.clone());
    let (target, tty) = (cells.target.clone(), cells.tty.clone());
    let (status, is_untimed) = (cells.status.as_deref(), cells.untimed == Some(true));
    let execution = |program| Execution {
        program,
        parent: cells.parent,
    };
    let file = |path| File {
        path,
        mode: cells
            .mode
            .as_ref()
            .and_then(|mode| u32::from_str_radix(mode, 8).ok()),
        mtime: cells.mtime,
    };
    Some(match cells.kind {
        EventKind::Account => Event::Account { target: target? },
        EventKind::Address => Event::Address(remote?.parse().ok()?),
        EventKind::AuthorizedKey => Event::AuthorizedKey {
            fingerprint: fingerprint?,
            path,
        },
        EventKind::Boot => Event::Boot,
        EventKind::Clock => Event::Clock {
            ended_ms: cells.ended_ms?,
        },
        EventKind::Command => Event::Command(execution(path)),
        EventKind::Connection => Event::Connection {
            by: execution(path),
            to: remote?.parse().ok()?,
            port,
            local_port: cells.local_port,
        },
        EventKind::FailedLogin => Event::FailedLogin {
            from: remote?.into(),
            port,
            failure: status.map(Into::into),
            fingerprint,
        },
        EventKind::FileChanged => Event::FileChanged(file(path?)),
        EventKind::FileCreated => Event::FileCreated(file(path?)),
        EventKind::FileDeleted => Event::FileDeleted(file(path?)),
        EventKind::FileRead => Event::FileRead(file(path?)),
        EventKind::Gap => Event::Gap {
            ended_ms: cells.ended_ms?,
            code: status?.to_owned(),
        },
        EventKind::History => Event::History { is_untimed },
        EventKind::Incoming => Event::Incoming {
            by: execution(path),
            from: remote?.parse().ok()?,
            port: port?,
            local_port: cells.local_port?,
        },
        EventKind::Job => Event::Job,
        EventKind::LogCleared => Event::LogCleared { path },
        EventKind::Login => Event::Login(Login {
            from: remote.map(Into::into),
            port,
            method: status.map(Into::into),
            fingerprint,
            tty,
            ended_ms: cells.ended_ms,
        }),
        EventKind::Package => Event::Package,
        EventKind::Piece => Event::Piece {
            ended_ms: cells.ended_ms?,
            sha256: fingerprint?,
            changed_s: cells.mtime?,
        },
        EventKind::Process => Event::Process {
            execution: execution(path),
            program_state: status.map(Into::into),
            has_escaped: cells.escaped == Some(true),
        },
        EventKind::Request => Event::Request {
            client: remote?.parse().ok()?,
            status: status?.parse().ok()?,
        },
        EventKind::SecretFile => Event::SecretFile {
            file: file(path?),
            fingerprint,
            service_account: target,
            is_world_readable: status.is_some(),
            was_read: !is_untimed,
        },
        EventKind::Service => Event::Service {
            is_output: status == Some(OUTPUT),
        },
        EventKind::Source => Event::Source,
        EventKind::Su => Event::Su { target: target?, tty },
        EventKind::Sudo => Event::Sudo {
            target,
            tty,
            is_refused: status == Some(REFUSED),
        },
        EventKind::Unknown => return None,
    })
}

fn write_event(event: Event, container: Option<Container>, recorded: Option<Box<Recorded>>) -> Columns {
    let (container, container_name) = container.map(|Container { id, name }| (id, name)).unzip();
    let mut cells = Columns {
        kind: EventKind::from(&event),
        remote_address: event.peer().map(|peer| peer.to_string()),
        fingerprint: event.fingerprint().map(str::to_owned),
        path: event.path().map(str::to_owned),
        tty: event.tty().map(str::to_owned),
        ended_ms: event.ended_ms(),
        container,
        container_name,
        ..Columns::default()
    };
    if let Some(recorded) = recorded {
        recorded.write(&mut cells);
    }
    let inode = |file: File| (file.mode.map(|bits| format!("{bits:04o}")), file.mtime);
    match event {
        Event::Account { target } | Event::Su { target, .. } => cells.target = Some(target),
        Event::Command(execution) => cells.parent = execution.parent,
        Event::Connection {
            by, port, local_port, ..
        } => {
            (cells.parent, cells.remote_port, cells.local_port) = (by.parent, port, local_port);
        }
        Event::Incoming {
            by, port, local_port, ..
        } => {
            (cells.parent, cells.remote_port, cells.local_port) = (by.parent, Some(port), Some(local_port));
        }
        Event::Gap { code, .. } => cells.status = Some(code),
        Event::Piece {
            sha256, changed_s, ..
        } => (cells.fingerprint, cells.mtime) = (Some(sha256), Some(changed_s)),
        Event::FailedLogin { port, failure, .. } => {
            cells.remote_port = port;
            cells.status = failure.map(|failure| failure.to_string());
        }
        Event::FileChanged(file)
        | Event::FileCreated(file)
        | Event::FileDeleted(file)
        | Event::FileRead(file) => {
            (cells.mode, cells.mtime) = inode(file);
        }
        Event::History { is_untimed } => cells.untimed = is_untimed.then_some(true),
        Event::Login(login) => {
            cells.remote_port = login.port;
            cells.status = login.method.map(|method| method.to_string());
        }
        Event::Process {
            execution,
            program_state,
            has_escaped,
        } => {
            cells.parent = execution.parent;
            cells.status = program_state.map(|state| state.to_string());
            cells.escaped = has_escaped.then_some(true);
        }
        Event::Request { status, .. } => cells.status = Some(status.to_string()),
        Event::SecretFile {
            file,
            service_account,
            is_world_readable,
            was_read,
            ..
        } => {
            (cells.mode, cells.mtime) = inode(file);
            cells.target = service_account;
            cells.status = is_world_readable.then(|| "anybody".to_owned());
            cells.untimed = (!was_read).then_some(true);
        }
        Event::Service { is_output } => cells.status = is_output.then(|| OUTPUT.to_owned()),
        Event::Sudo {
            target, is_refused, ..
        } => {
            cells.target = target;
            cells.status = is_refused.then(|| REFUSED.to_owned());
        }
        Event::Unknown { kind } => cells.kind = kind.parse().unwrap_or(EventKind::Unknown),
        Event::Address(_)
        | Event::AuthorizedKey { .. }
        | Event::Boot
        | Event::Clock { .. }
        | Event::Job
        | Event::LogCleared { .. }
        | Event::Package
        | Event::Source => {}
    }
    cells
}

//! Events as bytes: a sequence of [`Item`]s in postcard's encoding.
//!
//! A text or a process is stored once, and later items refer to it. Times and process ids are differences.

use std::collections::HashMap;
use std::io;
use std::net::SocketAddr;
use std::ops::ControlFlow;
use std::sync::{Arc, Weak};

use serde::{Deserialize, Serialize};

use crate::frame::invalid;
use crate::{Action, Connection, Event, LINEAGE_MAX, Process};

/// The encoder starts afresh after so many texts and processes, or so many bytes of text. This bounds memory on both sides.
const DEFINITIONS_MAX: usize = 4096;
const TEXTS_BYTES_MAX: usize = 256 << 10;
/// A longer text is cut.
const TEXT_BYTES_MAX: usize = 8192;

/// Refers to a text or a process. 0 is the latest, which compresses well. Other numbers count from the first, which is 1.
type Reference = usize;

/// The order of all variants and fields is stored.
#[derive(Serialize, Deserialize)]
enum Item<'a> {
    /// Forgets all earlier items.
    Reset,
    Text(&'a str),
    Process(StoredProcess),
    Event(StoredEvent),
}

#[derive(Serialize, Deserialize)]
struct StoredProcess {
    pid_step: i32,
    start_step_ms: i64,
    parent: Option<Reference>,
    program: Reference,
    script: Option<Reference>,
    arguments: Reference,
    uid: u32,
    session: Option<u32>,
    cgroup: Reference,
}

#[derive(Serialize, Deserialize)]
struct StoredEvent {
    time_step_ms: i64,
    process: Reference,
    action: StoredAction,
    client: Option<SocketAddr>,
    /// None: the event's own time.
    first_seen_ms: Option<i64>,
    repeats: u32,
}

#[derive(Serialize, Deserialize)]
enum StoredAction {
    Execute,
    Connect(Connection),
    Accept(Connection),
    Write {
        path: Reference,
        mode: u32,
        is_new: bool,
    },
    Rename {
        from: Reference,
        to: Reference,
    },
    Delete {
        path: Reference,
    },
    Read {
        path: Reference,
    },
}

/// The values that the next differences start from.
#[derive(Default)]
struct Previous {
    time_ms: i64,
    pid: i32,
    start_ms: i64,
}

/// The output of a new encoder can follow that of any other.
#[derive(Default)]
pub(crate) struct Encoder {
    texts: HashMap<Arc<str>, usize>,
    texts_bytes: usize,
    /// By address. The weak pointer keeps the address from being used again.
    processes: HashMap<usize, (usize, Weak<Process>)>,
    previous: Previous,
}

impl Encoder {
    pub fn encode(&mut self, event: &Event, output: &mut Vec<u8>) {
        let definitions = self.texts.len() + self.processes.len();
        if definitions == 0 || definitions > DEFINITIONS_MAX || self.texts_bytes > TEXTS_BYTES_MAX {
            *self = Encoder::default();
            put(&Item::Reset, output);
        }
        let process = self.define_process(&event.process, output);
        let mut define = |text| refer(self.define_text(text, output), self.texts.len());
        let action = match &event.action {
            Action::Execute => StoredAction::Execute,
            Action::Connect(connection) => StoredAction::Connect(*connection),
            Action::Accept(connection) => StoredAction::Accept(*connection),
            Action::Write { path, mode, is_new } => StoredAction::Write {
                path: define(path),
                mode: *mode,
                is_new: *is_new,
            },
            Action::Delete { path } => StoredAction::Delete { path: define(path) },
            Action::Read { path } => StoredAction::Read { path: define(path) },
            Action::Rename { from, to } => StoredAction::Rename {
                from: self.define_text(from, output),
                to: self.define_text(to, output),
            },
        };
        let stored = StoredEvent {
            time_step_ms: event.time_ms.wrapping_sub(self.previous.time_ms),
            process: refer(process, self.processes.len()),
            action,
            client: event.client,
            first_seen_ms: (event.first_seen_ms != event.time_ms).then_some(event.first_seen_ms),
            repeats: event.repeats,
        };
        self.previous.time_ms = event.time_ms;
        put(&Item::Event(stored), output);
    }

    fn define_text(&mut self, text: &Arc<str>, output: &mut Vec<u8>) -> usize {
        let next = self.texts.len() + 1;
        *self.texts.entry(text.clone()).or_insert_with(|| {
            put(
                &Item::Text(&text[..text.floor_char_boundary(TEXT_BYTES_MAX)]),
                output,
            );
            self.texts_bytes += text.len();
            next
        })
    }

    fn define_process(&mut self, process: &Arc<Process>, output: &mut Vec<u8>) -> usize {
        let address = Arc::as_ptr(process).addr();
        if let Some((number, _)) = self.processes.get(&address) {
            return *number;
        }
        let parent = process
            .parent
            .as_ref()
            .map(|parent| self.define_process(parent, output));
        let stored = StoredProcess {
            pid_step: process.pid.wrapping_sub(self.previous.pid),
            start_step_ms: process.start_ms.wrapping_sub(self.previous.start_ms),
            parent: parent.map(|parent| refer(parent, self.processes.len())),
            program: self.define_text(&process.program, output),
            script: process
                .script
                .as_ref()
                .map(|script| self.define_text(script, output)),
            cgroup: self.define_text(&process.cgroup, output),
            // No other text may be defined after this reference.
            arguments: refer(self.define_text(&process.arguments, output), self.texts.len()),
            uid: process.uid,
            session: process.session,
        };
        (self.previous.pid, self.previous.start_ms) = (process.pid, process.start_ms);
        put(&Item::Process(stored), output);
        let number = self.processes.len() + 1;
        self.processes.insert(address, (number, Arc::downgrade(process)));
        number
    }
}

#[derive(Default)]
pub(crate) struct Decoder {
    texts: Vec<Arc<str>>,
    processes: Vec<Arc<Process>>,
    previous: Previous,
}

impl Decoder {
    /// Visits the events among whole items.
    pub fn decode(
        &mut self,
        mut items: &[u8],
        visit: &mut dyn FnMut(&Event) -> ControlFlow<()>,
    ) -> io::Result<ControlFlow<()>> {
        while !items.is_empty() {
            let item;
            (item, items) = postcard::take_from_bytes(items).map_err(invalid)?;
            match item {
                Item::Reset => *self = Decoder::default(),
                Item::Text(text) if text.len() > TEXT_BYTES_MAX => return Err(invalid("a text is too long")),
                Item::Text(text) => self.texts.push(text.into()),
                Item::Process(stored) => self.define_process(&stored)?,
                Item::Event(stored) => {
                    if visit(&self.event(&stored)?).is_break() {
                        return Ok(ControlFlow::Break(()));
                    }
                }
            }
            if self.texts.len() + self.processes.len() > 2 * DEFINITIONS_MAX {
                return Err(invalid("a piece has too many definitions"));
            }
        }
        Ok(ControlFlow::Continue(()))
    }

    fn define_process(&mut self, stored: &StoredProcess) -> io::Result<()> {
        self.previous.pid = self.previous.pid.wrapping_add(stored.pid_step);
        self.previous.start_ms = self.previous.start_ms.wrapping_add(stored.start_step_ms);
        let text = |reference| resolve(&self.texts, reference);
        let process = Process {
            pid: self.previous.pid,
            start_ms: self.previous.start_ms,
            parent: stored
                .parent
                .map(|parent| resolve(&self.processes, parent))
                .transpose()?,
            program: text(stored.program)?,
            script: stored.script.map(text).transpose()?,
            arguments: text(stored.arguments)?,
            uid: stored.uid,
            session: stored.session,
            cgroup: text(stored.cgroup)?,
        };
        if process.lineage().count() > LINEAGE_MAX {
            return Err(invalid("a process has too many ancestors"));
        }
        self.processes.push(Arc::new(process));
        Ok(())
    }

    fn event(&mut self, stored: &StoredEvent) -> io::Result<Event> {
        let time_ms = self.previous.time_ms.wrapping_add(stored.time_step_ms);
        self.previous.time_ms = time_ms;
        let text = |reference| resolve(&self.texts, reference);
        Ok(Event {
            time_ms,
            process: resolve(&self.processes, stored.process)?,
            action: match stored.action {
                StoredAction::Execute => Action::Execute,
                StoredAction::Connect(connection) => Action::Connect(connection),
                StoredAction::Accept(connection) => Action::Accept(connection),
                StoredAction::Write { path, mode, is_new } => Action::Write {
                    path: text(path)?,
                    mode,
                    is_new,
                },
                StoredAction::Rename { from, to } => Action::Rename {
                    from: text(from)?,
                    to: text(to)?,
                },
                StoredAction::Delete { path } => Action::Delete { path: text(path)? },
                StoredAction::Read { path } => Action::Read { path: text(path)? },
            },
            client: stored.client,
            first_seen_ms: stored.first_seen_ms.unwrap_or(time_ms),
            repeats: stored.repeats,
        })
    }
}

fn put(item: &Item<'_>, output: &mut Vec<u8>) {
    *output = postcard::to_extend(item, std::mem::take(output)).expect("plain data can be encoded");
}

fn refer(number: usize, latest: usize) -> Reference {
    if number == latest { 0 } else { number }
}

fn resolve<T: Clone>(defined: &[T], reference: Reference) -> io::Result<T> {
    let found = reference
        .checked_sub(1)
        .map_or(defined.last(), |index| defined.get(index));
    found.cloned().ok_or_else(|| invalid("an item refers to nothing"))
}

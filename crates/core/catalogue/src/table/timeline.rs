//! The table `timeline`.
//!
//! A row is a [`Record`]: what all kinds of rows share, and an [`Event`] with the fields of its kind. In JSON a row is
//! flat, and has the [`Columns`].
//!
//! # Invariants
//! - Reading a row never fails. A row of an unknown kind, or without a cell that its kind needs, is [`Event::Unknown`].
//! - A row that is read and written again has the same cells in all columns, whichever version of the agent sent it.

mod columns;
mod convert;
mod event;
mod kind;
mod login;
mod recorded;

pub use self::columns::Columns;
pub use self::event::{Event, EventKind, Execution, File, ProgramState};
pub use self::login::{Failure, Login, Method, Peer};
pub use self::recorded::{Ancestor, ProcessKey, RECORD, Recorded};

/// One thing that a host has recorded.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Record {
    /// By the host's clock.
    pub time_ms: i64,
    pub event: Event,
    /// The account that logged in or acted. Of a file that the recorder did not see, its owner.
    pub user: Option<String>,
    /// The id of the login session, as logind and auditd know it.
    pub session: Option<String>,
    /// The unit of systemd in which it happened. Of [`Event::Service`], the unit that it is about.
    pub unit: Option<String>,
    /// The process that acted, or that logged the event.
    pub pid: Option<i32>,
    /// The command, the request or the message. An intruder may have written it.
    pub text: String,
    /// How many later rows like this one were left out.
    pub count: Option<u32>,
    /// The addresses, keys, host names and scripts by which a search finds the row.
    pub mentions: Vec<String>,
    /// What a command or the content of a file does, such as `covers_tracks`.
    pub behaviour: Vec<String>,
    pub container: Option<Container>,
    /// Set if the recorder saw it.
    pub recorded: Option<Box<Recorded>>,
    /// The file that has the record.
    pub source: String,
    /// The number of its line, from 1.
    pub line: Option<u32>,
    pub foreign: ForeignCells,
}

/// The container in which something happened.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Container {
    /// The first 12 characters.
    pub id: String,
    /// In Kubernetes, `NAMESPACE/POD/CONTAINER`.
    pub name: String,
}

/// Cells from another version of the agent that the typed fields cannot express. They are only written back.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ForeignCells(Option<Box<Columns>>);

impl Record {
    /// A row whose other fields are empty.
    pub fn new(time_ms: i64, event: Event) -> Record {
        Record {
            time_ms,
            event,
            user: None,
            session: None,
            unit: None,
            pid: None,
            text: String::new(),
            count: None,
            mentions: Vec::new(),
            behaviour: Vec::new(),
            container: None,
            recorded: None,
            source: String::new(),
            line: None,
            foreign: ForeignCells::default(),
        }
    }

    pub fn kind(&self) -> EventKind {
        EventKind::from(&self.event)
    }

    /// The path under which the host has the row's file. A sandboxed process may know that file under another path.
    pub fn host_path(&self) -> Option<&str> {
        let translated = self.recorded.as_ref().and_then(|seen| seen.host_path.as_deref());
        translated.or_else(|| self.event.path())
    }

    /// The earlier path of a file that the recorder saw being renamed.
    pub fn moved_from(&self) -> Option<&str> {
        self.recorded.as_ref()?.moved_from.as_deref()
    }
}

//! What a process did.

use std::net::SocketAddr;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

/// The limit on a process and its ancestors in the record.
pub const LINEAGE_MAX: usize = 32;

/// One action of a process.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Event {
    pub time_ms: i64,
    pub process: Arc<Process>,
    pub action: Action,
    /// The peer of the accepted TCP connection that the thread was serving, or that an ancestor was serving when it forked.
    pub client: Option<SocketAddr>,
    /// When the recorder first saw the same program do the same kind of thing in the same service.
    pub first_seen_ms: i64,
    /// How many further equal events this one stands for.
    pub repeats: u32,
}

/// A process, as it was at the time of an event.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Process {
    /// In the recorder's PID namespace.
    pub pid: i32,
    /// When it was forked. With `pid`, this identifies it across executions and restarts of the recorder.
    pub start_ms: i64,
    /// The process that forked it, as that one was then. A long lineage lacks its middle.
    pub parent: Option<Arc<Process>>,
    /// The absolute path of the executable.
    pub program: Arc<str>,
    /// The absolute path of the script, if one was started by its own name.
    pub script: Option<Arc<str>>,
    /// The whole command line, redacted, and at most 2 KiB.
    pub arguments: Arc<str>,
    /// The real user id.
    pub uid: u32,
    /// The kernel's audit session, whose number logind also uses.
    pub session: Option<u32>,
    /// The path of its cgroup, which names its unit or container.
    pub cgroup: Arc<str>,
}

/// What happened. Paths are absolute, as the process sees them.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Action {
    /// The process began to run its program.
    Execute,
    /// It tried to connect. The peer may not have answered.
    Connect(Connection),
    Accept(Connection),
    /// It opened a regular file for writing. `mode` has the permission bits at that moment.
    Write {
        path: Arc<str>,
        mode: u32,
        is_new: bool,
    },
    Rename {
        from: Arc<str>,
        to: Arc<str>,
    },
    Delete {
        path: Arc<str>,
    },
    /// It opened a file that can hold secrets.
    Read {
        path: Arc<str>,
    },
}

/// The variants of [`Action`]. Their order is stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ActionKind {
    Execute,
    Connect,
    Accept,
    Write,
    Rename,
    Delete,
    Read,
}

/// Both ends of a connection. An IPv4 address is never mapped to IPv6.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Connection {
    pub protocol: Protocol,
    pub local: SocketAddr,
    pub remote: SocketAddr,
}

/// The transport of a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Protocol {
    Tcp,
    Udp,
}

impl Event {
    /// The other end, if the action is a connection.
    pub fn remote(&self) -> Option<SocketAddr> {
        match &self.action {
            Action::Connect(connection) | Action::Accept(connection) => Some(connection.remote),
            _ => None,
        }
    }

    /// The program, the script, and the files of the action.
    pub fn paths(&self) -> impl Iterator<Item = &str> {
        let (first, second) = match &self.action {
            Action::Execute | Action::Connect(_) | Action::Accept(_) => (None, None),
            Action::Write { path, .. } | Action::Delete { path } | Action::Read { path } => {
                (Some(path), None)
            }
            Action::Rename { from, to } => (Some(from), Some(to)),
        };
        let paths = [
            Some(&self.process.program),
            self.process.script.as_ref(),
            first,
            second,
        ];
        paths.into_iter().flatten().map(|path| &**path)
    }

    /// Whether the event is part of a login. A job of cron also has a session, but has no client and stays in its service.
    pub fn is_of_login(&self) -> bool {
        self.process.session.is_some()
            && (self.client.is_some() || !self.process.cgroup.ends_with(".service"))
    }
}

impl Process {
    /// This process, its parent, and so on.
    pub fn lineage(&self) -> impl Iterator<Item = &Process> {
        std::iter::successors(Some(self), |process| process.parent.as_deref())
    }
}

impl Action {
    pub fn kind(&self) -> ActionKind {
        match self {
            Action::Execute => ActionKind::Execute,
            Action::Connect(_) => ActionKind::Connect,
            Action::Accept(_) => ActionKind::Accept,
            Action::Write { .. } => ActionKind::Write,
            Action::Rename { .. } => ActionKind::Rename,
            Action::Delete { .. } => ActionKind::Delete,
            Action::Read { .. } => ActionKind::Read,
        }
    }
}

impl ActionKind {
    pub const ALL: [ActionKind; 7] = [
        Self::Execute,
        Self::Connect,
        Self::Accept,
        Self::Write,
        Self::Rename,
        Self::Delete,
        Self::Read,
    ];

    /// The name in outputs.
    pub fn code(self) -> &'static str {
        match self {
            Self::Execute => "execute",
            Self::Connect => "connect",
            Self::Accept => "accept",
            Self::Write => "write",
            Self::Rename => "rename",
            Self::Delete => "delete",
            Self::Read => "read",
        }
    }
}

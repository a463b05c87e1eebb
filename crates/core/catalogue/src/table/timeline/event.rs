//! The fields of each kind of row.

use std::net::IpAddr;

use strum::{Display, EnumDiscriminants, EnumString, IntoStaticStr, VariantArray, VariantNames};

use super::{Failure, Login, Peer};

/// What a row says. `text`, `user` and `time_ms` below are the fields of its [`Record`](super::Record).
#[derive(Clone, Debug, PartialEq, Eq, EnumDiscriminants)]
#[strum_discriminants(
    name(EventKind),
    derive(
        Default,
        PartialOrd,
        Ord,
        Hash,
        Display,
        EnumString,
        IntoStaticStr,
        VariantArray,
        VariantNames
    ),
    strum(serialize_all = "snake_case")
)]
pub enum Event {
    /// The account `target` was created, changed or deleted.
    Account { target: String },
    /// `/etc/hosts` gives this address the name in `text`.
    Address(IpAddr),
    /// A key opens the account `user`. `text` is the key's comment.
    AuthorizedKey {
        fingerprint: String,
        path: Option<String>,
    },
    /// The host started.
    Boot,
    /// The host read the table from `time_ms` to `ended_ms`. This shows how far its clock is off.
    Clock { ended_ms: i64 },
    /// A program was started.
    Command(Execution),
    /// A program opened a connection.
    Connection {
        by: Execution,
        to: IpAddr,
        port: Option<u16>,
        local_port: Option<u16>,
    },
    /// A client did not get in.
    FailedLogin {
        from: Peer,
        port: Option<u16>,
        failure: Option<Failure>,
        fingerprint: Option<String>,
    },
    /// The last change of a file's content or inode, or a write that the recorder saw.
    FileChanged(File),
    /// The birth of a file.
    FileCreated(File),
    /// A file was deleted, or was given another name.
    FileDeleted(File),
    /// The access time of a file, or the first read of a possible secret that the recorder saw.
    FileRead(File),
    /// The record lacks events from `time_ms` to `ended_ms`. `text` says which and why, and `code` is that of the gap.
    Gap { ended_ms: i64, code: String },
    /// A line of a shell history. An untimed line was typed at some time before `time_ms`.
    History { is_untimed: bool },
    /// A program accepted a connection.
    Incoming {
        by: Execution,
        from: IpAddr,
        port: u16,
        local_port: u16,
    },
    /// cron ran a command.
    Job,
    /// A log or a history has lost its earlier records. `path` is the file that was emptied.
    LogCleared { path: Option<String> },
    /// A session began.
    Login(Login),
    /// A package was installed, upgraded or removed.
    Package,
    /// The finished piece of the record that `text` names has this content now. Its file last changed at `changed_s`.
    Piece {
        ended_ms: i64,
        sha256: String,
        changed_s: i64,
    },
    /// A process runs now, and started at `time_ms`.
    Process {
        execution: Execution,
        /// Set if its program is not an ordinary file on disk.
        program_state: Option<ProgramState>,
        /// Whether it has left its container.
        has_escaped: bool,
    },
    /// A web server answered a request with this HTTP status.
    Request { client: IpAddr, status: u16 },
    /// A file holds a credential now.
    SecretFile {
        file: File,
        /// Of a private key of SSH.
        fingerprint: Option<String>,
        /// Of a token of Kubernetes, as `NAMESPACE/NAME`.
        service_account: Option<String>,
        is_world_readable: bool,
        /// Whether it was read after its last change, at `time_ms`.
        was_read: bool,
    },
    /// systemd started a service, or the service printed a line. Some text logs do not name the unit.
    Service { is_output: bool },
    /// The log that `text` names reaches back to `time_ms`.
    Source,
    /// `user` switched to the account `target`.
    Su { target: String, tty: Option<String> },
    /// `user` asked sudo, doas, pkexec or run0 to run a command as `target`, or su refused them.
    Sudo {
        target: Option<String>,
        tty: Option<String>,
        is_refused: bool,
    },
    /// This version cannot interpret the row. The variant stays last, because it is not a value of the column `kind`.
    #[strum_discriminants(default)]
    Unknown { kind: String },
}

/// What a process runs, and which process started it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Execution {
    /// The path of the program, or of a script that was started by its own name.
    pub program: Option<String>,
    pub parent: Option<i32>,
}

/// What is unusual about the program of a running process.
#[derive(Clone, Debug, PartialEq, Eq, Display, EnumString)]
#[strum(serialize_all = "snake_case")]
pub enum ProgramState {
    Deleted,
    /// The image of its container has no such file, or a different one.
    NotInImage,
    /// A state that only a newer agent knows.
    #[strum(default)]
    Other(String),
}

/// A file or a link.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct File {
    pub path: String,
    /// The permission bits of a regular file.
    pub mode: Option<u32>,
    /// In seconds since 1970. The file's owner can set this to any time.
    pub mtime: Option<i64>,
}

impl Event {
    /// The other computer that the event is about.
    pub fn peer(&self) -> Option<Peer> {
        match self {
            Event::Login(login) => login.from.clone(),
            Event::FailedLogin { from, .. } => Some(from.clone()),
            Event::Address(address)
            | Event::Connection { to: address, .. }
            | Event::Incoming { from: address, .. }
            | Event::Request { client: address, .. } => Some(Peer::Address(*address)),
            _ => None,
        }
    }

    /// The fingerprint of the SSH key that the event is about.
    pub fn fingerprint(&self) -> Option<&str> {
        match self {
            Event::AuthorizedKey { fingerprint, .. } => Some(fingerprint),
            Event::Login(Login { fingerprint, .. })
            | Event::FailedLogin { fingerprint, .. }
            | Event::SecretFile { fingerprint, .. } => fingerprint.as_deref(),
            _ => None,
        }
    }

    /// The file or the program that the event is about.
    pub fn path(&self) -> Option<&str> {
        match self {
            Event::AuthorizedKey { path, .. } | Event::LogCleared { path } => path.as_deref(),
            Event::Command(execution)
            | Event::Connection { by: execution, .. }
            | Event::Incoming { by: execution, .. }
            | Event::Process { execution, .. } => execution.program.as_deref(),
            Event::FileChanged(file)
            | Event::FileCreated(file)
            | Event::FileDeleted(file)
            | Event::FileRead(file)
            | Event::SecretFile { file, .. } => Some(&file.path),
            _ => None,
        }
    }

    /// The terminal, such as `pts/0`.
    pub fn tty(&self) -> Option<&str> {
        match self {
            Event::Login(Login { tty, .. }) | Event::Su { tty, .. } | Event::Sudo { tty, .. } => {
                tty.as_deref()
            }
            _ => None,
        }
    }

    /// When the event ended, if it lasted and its end is recorded.
    pub fn ended_ms(&self) -> Option<i64> {
        match self {
            Event::Login(login) => login.ended_ms,
            Event::Clock { ended_ms } | Event::Gap { ended_ms, .. } | Event::Piece { ended_ms, .. } => {
                Some(*ended_ms)
            }
            _ => None,
        }
    }
}

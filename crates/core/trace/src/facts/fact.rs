//! One row of one host.

use std::cmp::Ordering;
use std::net::SocketAddr;
use std::ops::{Deref, RangeInclusive};

use catalogue::table::timeline::{Ancestor, Event, EventKind, Execution, Failure, File, Method, Record};
use sha2::{Digest as _, Sha256};
use values::roles::ORIENTATION_COMMANDS;
use values::script::is_script;

use super::files::file_name;
use super::{Familiarity, Host, HostId, Sign, shell};
use crate::SECOND;

/// Facts are compared by their ids, and so by their times.
pub struct Fact {
    pub id: usize,
    pub host: HostId,
    pub kind: EventKind,
    pub row: Record,
    /// The other computer of a login, a request or a connection.
    pub peer: Option<String>,
    /// Until when a login or a process lasted. Of other facts, their time.
    pub until_ms: i64,
    /// Any user could have written it, and the host's better source lacks it.
    pub is_unconfirmed: bool,
    pub is_marked_innocent: bool,
    /// Its container did it to set itself up.
    pub is_of_start: bool,
    pub familiarity: Familiarity,
    pub signs: Vec<Sign>,
}

pub struct NewAccount<'a> {
    pub is_root: bool,
    pub home: Option<&'a str>,
}

impl Fact {
    pub(super) fn new(id: usize, host: HostId, row: Record) -> Fact {
        let mut fact = Fact {
            id,
            host,
            kind: row.kind(),
            peer: row.event.peer().map(|peer| peer.to_string()),
            until_ms: row.time_ms,
            row,
            is_unconfirmed: false,
            is_marked_innocent: false,
            is_of_start: false,
            familiarity: Familiarity::Unknown,
            signs: Vec::new(),
        };
        if fact.is_output() {
            fact.peer = crate::only(&fact.mentions).cloned();
        }
        // Earlier agents do not list the script of a request.
        if let Some(script) = fact.requested_script().map(str::to_owned)
            && !fact.mentions.contains(&script)
        {
            fact.row.mentions.push(script);
        }
        fact
    }

    /// The period from `before_ms` before its time to `after_ms` after it.
    pub fn around(&self, before_ms: i64, after_ms: i64) -> RangeInclusive<i64> {
        self.time_ms - before_ms..=self.time_ms + after_ms
    }

    /// How many events it stands for.
    pub fn occurrences(&self) -> u64 {
        1 + u64::from(self.count.unwrap_or(0))
    }

    pub fn is_usual(&self) -> bool {
        self.familiarity == Familiarity::Usual
    }

    pub fn is_new(&self) -> bool {
        self.familiarity == Familiarity::New
    }

    /// Whether it does what is no part of an admin's daily work.
    pub fn is_hostile(&self) -> bool {
        !self.is_usual() && self.signs.iter().any(|sign| sign.is_hostile())
    }

    /// Whether it is a line of a shell history without a time.
    pub fn is_untimed(&self) -> bool {
        matches!(self.event, Event::History { is_untimed: true })
    }

    /// Whether it is a line that a service printed.
    pub fn is_output(&self) -> bool {
        matches!(self.event, Event::Service { is_output: true })
    }

    /// Whether it records that a client talked to a service.
    pub fn is_request(&self) -> bool {
        matches!(self.kind, EventKind::Incoming | EventKind::Request) || self.is_output()
    }

    /// Whether it is a run of a cron job or of a unit.
    pub fn is_run(&self) -> bool {
        matches!(self.event, Event::Job | Event::Service { is_output: false })
    }

    /// Whether sudo or a web server said no. With 499, nginx notes that the client stopped waiting.
    pub fn is_refused(&self) -> bool {
        matches!(
            self.event,
            Event::Sudo { is_refused: true, .. } | Event::Request { status: 400..499, .. }
        )
    }

    /// Whether it only notes that a connection ended before a login.
    pub fn has_given_up(&self) -> bool {
        matches!(
            self.event,
            Event::FailedLogin {
                failure: Some(Failure::GaveUp),
                ..
            }
        )
    }

    /// Whether the recorder saw it.
    pub fn is_recorded(&self) -> bool {
        self.recorded.is_some()
    }

    /// The process that acted and its ancestors, the nearest first. Empty unless the recorder saw it.
    pub fn processes(&self) -> &[Ancestor] {
        self.recorded.as_ref().map_or(&[], |seen| &seen.lineage)
    }

    /// The client that its process was serving.
    pub fn served(&self) -> Option<SocketAddr> {
        self.recorded.as_ref()?.client
    }

    /// Whether its process runs a shell.
    pub fn is_by_shell(&self) -> bool {
        self.processes()
            .first()
            .is_some_and(|process| values::script::is_shell(&process.program))
    }

    /// Whether it is what people run first on a strange host. A service knows where it is.
    pub fn looks_around(&self) -> bool {
        self.kind == EventKind::Command && ORIENTATION_COMMANDS.contains(&self.text.as_str())
    }

    /// Whether it has a sign that is more than daily work.
    pub fn is_suspicious(&self) -> bool {
        self.signs.iter().any(|sign| sign.weight() > 0)
    }

    pub fn has_terminal(&self) -> bool {
        self.event.tty().is_some()
    }

    /// The file that was created or changed.
    pub fn written_file(&self) -> Option<&File> {
        match &self.event {
            Event::FileChanged(file) | Event::FileCreated(file) => Some(file),
            _ => None,
        }
    }

    pub fn execution(&self) -> Option<&Execution> {
        match &self.event {
            Event::Command(execution)
            | Event::Connection { by: execution, .. }
            | Event::Process { execution, .. } => Some(execution),
            _ => None,
        }
    }

    pub fn command_line(&self) -> Option<&str> {
        self.kind.has_command_line().then_some(&self.text)
    }

    /// The paths of the programs and scripts that it runs.
    pub fn programs(&self) -> Vec<&str> {
        let commands = shell::commands(self.command_line().unwrap_or_default());
        let named = commands
            .iter()
            .flat_map(|command| [Some(command.path), command.script()])
            .flatten();
        let own = self
            .execution()
            .and_then(|execution| execution.program.as_deref());
        named.chain(own).filter(|path| path.starts_with('/')).collect()
    }

    /// The account whose rights it had. None: it was refused, or the account is not recorded.
    pub fn acts_as(&self) -> Option<&str> {
        match &self.event {
            Event::Sudo { is_refused: true, .. } => None,
            Event::Sudo { target, .. } => Some(target.as_deref().unwrap_or("root")),
            Event::Su { target, .. } => Some(target),
            _ => self.user.as_deref(),
        }
    }

    /// The account that was created or changed.
    pub fn changed_account(&self) -> Option<&str> {
        match &self.event {
            Event::Account { target } => Some(target),
            _ => None,
        }
    }

    /// The account that it creates. Agents of all versions pass the message of useradd on as it is.
    pub fn new_account(&self) -> Option<NewAccount<'_>> {
        let fields = self.changed_account().and(self.text.strip_prefix("new user"))?;
        let field = |name| fields.split(", ").find_map(|field| field.strip_prefix(name));
        Some(NewAccount {
            is_root: field("UID=") == Some("0"),
            home: field("home="),
        })
    }

    /// Whether it gives an account a new password. PAM's message is the same for all tools.
    pub fn sets_password(&self) -> bool {
        self.changed_account().is_some() && self.text.contains("password changed for ")
    }

    pub fn login_method(&self) -> Option<&Method> {
        match &self.event {
            Event::Login(login) => login.method.as_ref(),
            _ => None,
        }
    }

    /// Whether it is a window of tmux or screen, which wtmp lists like a login.
    pub fn is_pane(&self) -> bool {
        matches!(&self.event, Event::Login(login) if login.is_pane())
    }

    /// Whether two logins have the same account and address, and no different keys.
    pub fn is_same_visitor(&self, other: &Fact) -> bool {
        let keys = self.event.fingerprint().zip(other.event.fingerprint());
        (self.kind, &self.user, &self.peer) == (other.kind, &other.user, &other.peer)
            && keys.is_none_or(|(own, other)| own == other)
    }

    /// Whether sudo or su opened a shell. What is typed there is not logged.
    pub fn opens_shell(&self) -> bool {
        match self.event {
            Event::Su { .. } => true,
            Event::Sudo {
                is_refused: false, ..
            } => shell::commands(&self.text)
                .iter()
                .any(|command| command.is_interactive_shell() || command.escapes_to_shell()),
            _ => false,
        }
    }

    /// Whether a request sends data.
    pub fn is_write_request(&self) -> bool {
        ["PATCH ", "POST ", "PUT "]
            .iter()
            .any(|method| self.text.starts_with(method))
    }

    /// The file name of the script that a request calls.
    pub fn requested_script(&self) -> Option<&str> {
        let path = (self.kind == EventKind::Request).then(|| self.text.split('?').next())??;
        Some(file_name(path)).filter(|name| is_script(name))
    }

    /// The id of its step. Rotation changes a row's file and line, so these do not count.
    pub fn step_id(&self, host: &Host) -> String {
        let second = if self.is_untimed() {
            0
        } else {
            (self.time_ms + host.clock_offset_ms) / SECOND
        };
        let [user, address] = [&self.user, &self.peer].map(|cell| cell.as_deref().unwrap_or_default());
        step_id(&[
            &host.name,
            self.kind.as_str(),
            &second.to_string(),
            user,
            address,
            &self.text,
        ])
    }
}

/// A hash, so that an intruder cannot give their own step the id of another.
pub fn step_id(parts: &[&str]) -> String {
    let digest = Sha256::digest(parts.join("\0"));
    format!(
        "{:016x}",
        u64::from_be_bytes(std::array::from_fn(|at| digest[at]))
    )
}

impl Deref for Fact {
    type Target = Record;

    fn deref(&self) -> &Record {
        &self.row
    }
}

impl PartialEq for Fact {
    fn eq(&self, other: &Fact) -> bool {
        self.id == other.id
    }
}

impl Eq for Fact {}

impl PartialOrd for Fact {
    fn partial_cmp(&self, other: &Fact) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Fact {
    fn cmp(&self, other: &Fact) -> Ordering {
        self.id.cmp(&other.id)
    }
}

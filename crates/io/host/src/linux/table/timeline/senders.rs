//! Any account can log under any program's name. The journal records the true sender, which exposes a forgery.

use catalogue::table::timeline::Event;

use crate::formats::records::messages::Message;

/// The programs that log any text that they are given.
const RELAYS: [&str; 2] = ["logger", "systemd-cat"];

/// A sender other than root. journald lacks the program of a process that has ended at once.
pub(super) struct Sender<'a> {
    /// None: the account is not in `/etc/passwd`.
    pub account: Option<&'a str>,
    pub name: Option<String>,
    pub exe: Option<String>,
}

pub(super) enum Trust {
    Genuine,
    /// The journal neither confirms nor refutes a copy in a text log.
    Unknown,
    Forged,
}

impl Sender<'_> {
    /// `program` is the name under which the message was logged.
    pub fn judge(&self, program: &str, message: &Message) -> Trust {
        let row = match message {
            Message::Row(row) | Message::Opened(row) => row,
            // It only counts after a genuine message of the same process.
            Message::Continued(_) => return Trust::Genuine,
            Message::Logout | Message::Session { .. } | Message::Staged { .. } => return Trust::Forged,
        };
        // Only these programs log with the id of the account that they act for.
        let actor = match (&row.event, &row.user) {
            // cron's process becomes the job, so its program may be any.
            (Event::Job, user) if user.as_deref() == self.account => return Trust::Genuine,
            _ if self.name.as_deref().is_some_and(|name| RELAYS.contains(&name)) => return Trust::Forged,
            (Event::Sudo { .. } | Event::Su { .. } | Event::Command(_) | Event::Job, Some(user)) => user,
            (Event::Account { target }, _) if matches!(program, "passwd" | "chsh" | "gpasswd") => target,
            // Each user has a service manager of their own.
            (Event::Service { .. }, _) => return Trust::Unknown,
            _ => return Trust::Forged,
        };
        let exe = self.exe.as_deref().and_then(|exe| exe.rsplit_once('/'));
        match (exe, self.account) {
            (Some(("/usr/bin" | "/bin", name)), _) if name == program => Trust::Genuine,
            // sudo and su wait for their command, while doas and pkexec may become it.
            (Some((_, name)), _)
                if program.starts_with("su") && !name.starts_with("su") && name != "busybox" =>
            {
                Trust::Forged
            }
            (_, None) => Trust::Unknown,
            (_, Some(account)) if account == actor => Trust::Genuine,
            _ => Trust::Forged,
        }
    }
}

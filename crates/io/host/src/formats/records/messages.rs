//! The messages of sshd, logind, sudo, su, cron, the tools for accounts, and systemd.

use catalogue::table::timeline::{Event, EventKind, Execution, Failure, Login, Record};
use values::syslog::repeated;

use super::elevation;
use super::sessions::{self, Stage};
use crate::formats::sshd;

/// The programs whose messages are read.
#[rustfmt::skip]
pub const PROGRAMS: [&str; 26] = [
    "sshd", "sshd-session", "systemd-logind", "sudo", "sudo-rs", "su", "CRON", "CROND", "cron", "crond", "useradd", "usermod",
    "userdel", "groupadd", "groupmod", "gpasswd", "passwd", "chpasswd", "chsh", "systemd", "su-rs", "doas", "pkexec",
    "crontab", "dropbear", "tailscaled",
];

/// For each kind of row, words of which each of its messages has one. Other lines are never parsed.
#[rustfmt::skip]
pub const WORDS: [(EventKind, &[&str]); 9] = [
    (EventKind::Account, &["new user: ", "password changed", " user '", "add '", " added by "]),
    (EventKind::Command, &[") REPLACE (", ") DELETE ("]),
    (EventKind::FailedLogin, &["Failed ", "Invalid user ", "authenticating user ", "error: PAM: ", "attempt for "]),
    (EventKind::Job, &["CMD ("]),
    (EventKind::Login, &["Accepted ", "New session ", "): session opened", "uth succeeded "]),
    (EventKind::Login, LOGOUT_WORDS),
    (EventKind::Service, &["Started ", "Finished "]),
    (EventKind::Su, &["(to ", "(su:session)", "(su-l:session)"]),
    (EventKind::Sudo, &["COMMAND=", "(command continued)", "ran command ", "not permitted for ", "FAILED ", "[run0] "]),
];
/// Each message that ends a login has one of these.
pub const LOGOUT_WORDS: &[&str] = &["): session closed", "Exit (", "ssh-session("];
/// The program of the only `command` rows that come from messages.
pub const CRONTAB: &str = "/usr/bin/crontab";

/// The beginnings of the names and descriptions of the units that each login starts.
const OF_SESSIONS: [&str; 5] = [
    "user@",
    "user-runtime-dir@",
    "Session ",
    "User Manager ",
    "User Runtime Directory ",
];

/// What a message says.
#[derive(Debug, PartialEq)]
pub enum Message {
    /// The row still lacks its time and its source.
    Row(Box<Record>),
    /// PAM's record of a login or a su. The program's own message, if there is one, says more.
    Opened(Box<Record>),
    Staged {
        id: String,
        stage: Stage,
    },
    /// The login of the message's process has ended.
    Logout,
    /// logind has given the account's latest login this number.
    Session {
        number: String,
        user: String,
    },
    /// More of the command that the same process of sudo has logged before.
    Continued(String),
}

/// None: the message says nothing that the table has.
pub fn parse(program: &str, message: &str) -> Option<Message> {
    if let Some(session) = sessions::of_pam(message) {
        return Some(session);
    }
    let row = match program {
        "dropbear" => return sessions::of_dropbear(message),
        "tailscaled" => return sessions::of_tailscale(message),
        _ if sshd::is_program(program) => return of_sshd(message),
        "systemd-logind" => {
            let (number, user) = message.strip_prefix("New session ")?.split_once(" of user ")?;
            let plain = |text: &str| text.trim_end_matches('.').trim_matches('\'').to_owned();
            return Some(Message::Session {
                number: plain(number),
                user: plain(user.split(' ').next()?),
            });
        }
        "sudo" | "sudo-rs" => {
            let (user, rest) = message.trim_start().split_once(" : ")?;
            if let Some(more) = rest.strip_prefix("(command continued) ") {
                return Some(Message::Continued(more.to_owned()));
            }
            of_sudo(user, rest)?
        }
        "su" | "su-rs" => elevation::of_su(message)?,
        "doas" => elevation::of_doas(message)?,
        "pkexec" => elevation::of_pkexec(message)?,
        "crontab" => of_crontab(message)?,
        "CRON" | "CROND" | "cron" | "crond" => {
            let (user, command) = message.strip_prefix('(')?.split_once(") CMD (")?;
            Record {
                user: Some(user.to_owned()),
                ..row(Event::Job, command.strip_suffix(')').unwrap_or(command).trim())
            }
        }
        "systemd" => elevation::of_run0(message).or_else(|| of_systemd(message))?,
        _ => of_accounts(message).filter(|_| PROGRAMS.contains(&program))?,
    };
    Some(Message::Row(Box::new(row)))
}

pub(super) fn row(event: Event, text: impl Into<String>) -> Record {
    Record {
        text: text.into(),
        ..Record::new(0, event)
    }
}

pub(super) fn terminal(name: &str) -> Option<String> {
    Some(name.trim_start_matches("/dev/").to_owned())
        .filter(|name| !matches!(name.as_str(), "none" | "unknown"))
}

fn of_systemd(message: &str) -> Option<Record> {
    let started = message
        .strip_prefix("Started ")
        .or(message.strip_prefix("Finished "))?;
    // On RHEL 9 and Ubuntu 22.04, a text log has only the unit's description.
    let unit = Some(started.split(' ').next()?.trim_end_matches('.')).filter(|word| word.contains('.'));
    let is_of_session = OF_SESSIONS.iter().any(|start| started.starts_with(start));
    if unit.is_some_and(|unit| !unit.ends_with(".service")) || is_of_session {
        return None;
    }
    Some(Record {
        unit: unit.map(str::to_owned),
        ..row(Event::Service { is_output: false }, started.trim_end_matches('.'))
    })
}

/// `(CALLER) REPLACE (OWNER)`. The text is a command with the same effect, because the true arguments are not logged.
fn of_crontab(message: &str) -> Option<Record> {
    let (user, rest) = message.strip_prefix('(')?.split_once(") ")?;
    let text = match rest.strip_suffix(')')?.split_once(" (")? {
        ("REPLACE", owner) => format!("crontab -u {owner} -"),
        ("DELETE", owner) => format!("crontab -u {owner} -r"),
        _ => return None,
    };
    let execution = Execution {
        program: Some(CRONTAB.to_owned()),
        parent: None,
    };
    Some(Record {
        user: Some(user.to_owned()),
        ..row(Event::Command(execution), text)
    })
}

fn of_sshd(message: &str) -> Option<Message> {
    let (times, message) = repeated(message).unwrap_or((0, message));
    let (client, text, event, authority) =
        match sshd::parse(message).or_else(|| sshd::parse_dialogue(message))? {
            sshd::Message::OfferDeclined { .. } => return None,
            sshd::Message::Logout { .. } => return Some(Message::Logout),
            sshd::Message::Accepted {
                client,
                method,
                fingerprint,
                authority,
            } => {
                let text = method.to_string();
                let login = Login {
                    from: Some(client.address.into()),
                    port: client.port,
                    method: Some(method),
                    fingerprint: fingerprint.map(str::to_owned),
                    ..Login::default()
                };
                (client, text, Event::Login(login), authority)
            }
            sshd::Message::Failed {
                client,
                failure,
                account_exists,
            } => {
                // The first message about an unknown account stands for its whole connection.
                if !account_exists && failure != Failure::UnknownAccount {
                    return None;
                }
                let text = failure.to_string();
                let event = Event::FailedLogin {
                    from: client.address.into(),
                    port: client.port,
                    failure: Some(failure),
                    fingerprint: None,
                };
                (client, text, event, None)
            }
        };
    Some(Message::Row(Box::new(Record {
        user: Some(client.user.to_owned()),
        count: u32::try_from(times).ok()?.checked_sub(1),
        mentions: authority.into_iter().map(str::to_owned).collect(),
        ..row(event, text)
    })))
}

/// `TTY=pts/0 ; PWD=/ ; USER=root ; COMMAND=/bin/sh`. The reason for a refusal stands before it.
fn of_sudo(user: &str, rest: &str) -> Option<Record> {
    // The caller chooses the name of the folder, so the first `COMMAND` counts, and the rest is its text.
    let (pairs, command) = rest.split_once(" ; COMMAND=")?;
    let pairs = Vec::from_iter(pairs.split(" ; "));
    let before_folder = pairs.iter().take_while(|pair| !pair.starts_with("PWD="));
    let event = Event::Sudo {
        tty: before_folder
            .clone()
            .find_map(|pair| terminal(pair.strip_prefix("TTY=")?)),
        // For the same reason a line can name several accounts, and none of them may hide root.
        target: match command.contains(" ; USER=root ; ") {
            true => Some("root".to_owned()),
            false => (pairs.iter().rev()).find_map(|pair| Some(pair.strip_prefix("USER=")?.to_owned())),
        },
        is_refused: before_folder.clone().any(|pair| !pair.contains('=')),
    };
    Some(Record {
        user: Some(user.to_owned()),
        ..row(event, command)
    })
}

fn of_accounts(message: &str) -> Option<Record> {
    let message = message
        .split_once("chauthtok): ")
        .map_or(message, |(_, rest)| rest);
    let after = |start: &str, ends: &[char]| message.strip_prefix(start)?.split(ends).next();
    let target = after("new user: name=", &[','])
        .or(after("password changed for ", &[' ']))
        .or(after("delete user '", &['\'']))
        .or(after("change user '", &['\'']))
        .or(after("changed user '", &['\'']))
        .or(after("add '", &['\'']).filter(|_| !message.contains("shadow group")))
        .or(after("user ", &[' ']).filter(|_| message.contains(" added by ")))?;
    let target = target.to_owned();
    Some(row(Event::Account { target }, message))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn check(program: &str, message: &str, expected: &str) {
        let Some(Message::Row(row)) = parse(program, message) else {
            return assert_eq!("", expected);
        };
        let row = catalogue::table::timeline::Columns::from(*row);
        let (_, words) = WORDS.iter().find(|(kind, _)| *kind == row.kind).unwrap();
        assert!(words.iter().any(|word| message.contains(word)));
        let cells = [
            &row.user,
            &row.remote_address,
            &row.fingerprint,
            &row.tty,
            &row.target,
            &row.status,
        ];
        let cells = Vec::from_iter(cells.into_iter().flatten().map(String::as_str));
        assert_eq!(
            format!("{} {}: {}", row.kind, cells.join(" "), row.text),
            expected
        );
    }

    #[test]
    fn messages_give_their_rows() {
        check(
            "sshd",
            "Accepted publickey for ann from ::ffff:10.0.0.5 port 22 ssh2: ED25519 SHA256:abc",
            "login ann 10.0.0.5 SHA256:abc publickey: publickey",
        );
        check(
            "sshd",
            "Connection closed by authenticating user root 10.0.0.5 port 9 [preauth]",
            "failed_login root 10.0.0.5 gave up: gave up",
        );
        check(
            "sudo",
            "  ann : TTY=pts/0 ; PWD=/ ; USER=root ; COMMAND=/bin/id -u",
            "sudo ann pts/0 root: /bin/id -u",
        );
        check(
            "sudo",
            "ann : command not allowed ; PWD=/ ; USER=root ; COMMAND=/a",
            "sudo ann root refused: /a",
        );
        check(
            "sshd",
            "message repeated 5 times: [ Failed password for root from 10.0.0.5 port 9 ssh2]",
            "failed_login root 10.0.0.5 password: password",
        );
        check("su", "(to root) ann on pts/1", "su ann pts/1 root: su root");
        check("CROND", "(root) CMD (df -h (all))", "job root: df -h (all)");
        check(
            "useradd",
            "new user: name=eve, UID=0",
            "account eve: new user: name=eve, UID=0",
        );
        check("systemd", "Started session-4.scope - Session 4 of User ann.", "");
        check("systemd", "Started Session 4 of User ann.", "");
        check(
            "systemd",
            "Started The Apache HTTP Server.",
            "service : The Apache HTTP Server",
        );
    }

    #[test]
    fn messages_cannot_be_forged_by_a_name_or_a_command() {
        check(
            "sshd",
            "Invalid user x from 10.0.0.9 port 1 Accepted password for root from 203.0.113.5 port 7",
            "failed_login x from 10.0.0.9 port 1 Accepted password for root 203.0.113.5 unknown account: unknown account",
        );
        check(
            "sudo",
            "eve : PWD=/tmp/ ; TTY=pts/7 ; USER=root ; COMMAND=/a ; COMMAND=/b",
            "sudo eve root: /a ; COMMAND=/b",
        );
    }
}

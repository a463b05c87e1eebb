//! The records of logins that do not come from OpenSSH: those of PAM, auditd, Dropbear and Tailscale SSH.

use std::net::IpAddr;

use catalogue::table::timeline::{Event, Failure, Login, Method, Peer, Record};

use super::elevation;
use super::messages::{Message, row};

/// What auditd and the kernel write for a process that belongs to no login.
pub const NO_SESSION: &str = "4294967295";
/// The services of PAM, and their programs, that open a session for a job or for somebody who is logged in already.
#[rustfmt::skip]
const NOT_LOGINS: [&str; 19] = [
    "atd", "cron", "crond", "doas", "gdm-launch-environment", "pkexec", "polkit-1", "runuser", "runuser-l", "su", "su-l",
    "su-rs", "sudo", "sudo-i", "sudo-rs", "systemd", "systemd-executor", "systemd-run0", "systemd-user",
];

/// A stage of a session of Tailscale SSH. One process serves all sessions, so an id joins their messages.
#[derive(Debug, PartialEq)]
pub enum Stage {
    /// The row is a login only if access is granted later.
    Requested(Box<Record>),
    Granted,
    Ended,
}

/// A record of auditd about a login.
pub struct Audited<'a> {
    pub pid: i32,
    pub session: &'a str,
    pub uid: u32,
    pub user: Option<&'a str>,
    pub program: &'a str,
    pub from: Option<IpAddr>,
    pub is_end: bool,
}

/// Whether a session of this service or program lets somebody into the host.
pub fn is_login(service: &str) -> bool {
    !NOT_LOGINS.contains(&service) && !service.ends_with("greeter")
}

/// `pam_unix(su:session): session opened for user root(uid=0) by ann(uid=1000)`
pub(super) fn of_pam(message: &str) -> Option<Message> {
    let (service, rest) = message.strip_prefix("pam_unix(")?.split_once(':')?;
    let (verb, rest) = rest
        .strip_prefix("session): session ")?
        .split_once(" for user ")?;
    let (user, caller) = rest.split_once(" by ").unwrap_or((rest, ""));
    let user = user.split("(uid=").next()?;
    let opened = match (verb, service) {
        ("opened", "su" | "su-l") => {
            // Without a terminal, PAM knows only the caller's id.
            let (name, uid) = caller.strip_suffix(')')?.split_once("(uid=")?;
            elevation::switch(if name.is_empty() { uid } else { name }, user, None)
        }
        ("opened", _) if is_login(service) => Record {
            user: Some(user.to_owned()),
            ..row(Event::Login(Login::default()), service)
        },
        ("closed", _) if is_login(service) => return Some(Message::Logout),
        _ => return None,
    };
    Some(Message::Opened(Box::new(opened)))
}

/// `Pubkey auth succeeded for 'ann' with ssh-ed25519 key SHA256:abc from 192.0.2.1:50000`
pub(super) fn of_dropbear(message: &str) -> Option<Message> {
    if message.starts_with("Exit (") {
        return Some(Message::Logout);
    }
    let (start, client) = message.rsplit_once(" from ")?;
    let (address, port) = client.trim_matches(['<', '>']).rsplit_once(':')?;
    let (from, port) = (Peer::from(address.trim_matches(['[', ']'])), port.parse().ok());
    let (outcome, rest) = start.split_once(" for ")?;
    let account = rest.strip_prefix('\'').and_then(|rest| rest.split_once('\''));
    let outcome = match outcome {
        "Password auth succeeded" | "PAM password auth succeeded" => Ok(Method::Password),
        "Pubkey auth succeeded" => Ok(Method::PublicKey),
        "Auth succeeded with blank password" => Ok(Method::None),
        "Bad password attempt" | "Bad PAM password attempt" => Err(Failure::Rejected(Method::Password)),
        "Login attempt" => Err(Failure::UnknownAccount),
        _ => return None,
    };
    let key = account.and_then(|(_, key)| key.split(' ').find(|word| word.starts_with("SHA256:")));
    let fingerprint = key.map(str::to_owned);
    let (text, event) = match outcome {
        Ok(method) => (
            method.to_string(),
            Event::Login(Login {
                from: Some(from),
                port,
                method: Some(method),
                fingerprint,
                ..Login::default()
            }),
        ),
        Err(failure) => (
            failure.to_string(),
            Event::FailedLogin {
                from,
                port,
                failure: Some(failure),
                fingerprint,
            },
        ),
    };
    Some(Message::Row(Box::new(Record {
        user: account.map(|(user, _)| user.to_owned()),
        ..row(event, text)
    })))
}

/// `ssh-session(ID): handling new SSH connection from ann@example.org (100.64.0.9) to ssh-user "root"`
pub(super) fn of_tailscale(message: &str) -> Option<Message> {
    let (id, rest) = message.strip_prefix("ssh-session(")?.split_once("): ")?;
    let stage = if rest.starts_with("access granted to ") {
        Stage::Granted
    } else if rest.starts_with("Session complete") || rest.starts_with("Wait: ") {
        Stage::Ended
    } else {
        let (client, user) = rest
            .strip_prefix("handling new SSH connection from ")?
            .split_once(") to ssh-user ")?;
        let (person, address) = client.rsplit_once(" (")?;
        let login = Login {
            from: Some(address.into()),
            method: Some("tailscale".into()),
            ..Login::default()
        };
        Stage::Requested(Box::new(Record {
            user: Some(user.trim_matches('"').to_owned()),
            ..row(Event::Login(login), format!("tailscale {person}"))
        }))
    };
    Some(Message::Staged {
        id: id.to_owned(),
        stage,
    })
}

/// Takes a record of the kind `USER_LOGIN`, `USER_START` or `USER_END`. A value with a blank is written in hex, so
/// none can pass for another field.
pub fn of_audit<'a>(kind: &str, line: &'a str) -> Option<Audited<'a>> {
    let field = |name: &str| {
        line.split([' ', '\''])
            .find_map(|word| word.strip_prefix(name)?.strip_prefix('='))
    };
    let program = field("exe")?.trim_matches('"').rsplit('/').next()?;
    let is_end = kind == "USER_END";
    // sshd also logs the end of each channel of a connection.
    if !is_login(program) || field("res")? != "success" || (is_end && field("op")? != "PAM:session_close") {
        return None;
    }
    Some(Audited {
        pid: field("pid")?.parse().ok()?,
        session: field("ses").filter(|number| *number != NO_SESSION)?,
        uid: field("auid")?.parse().ok()?,
        user: field("acct").and_then(|name| name.strip_prefix('"')?.strip_suffix('"')),
        program,
        from: field("addr").and_then(|address| address.parse().ok()),
        is_end,
    })
}

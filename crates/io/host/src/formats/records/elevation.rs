//! The messages of su, doas, pkexec and run0, which run a command as another account.

use catalogue::table::timeline::{Event, Record};

use super::messages::{row, terminal};

/// `(to root) ann on pts/1`. A failure is a refused command, because no shell follows it.
pub fn of_su(message: &str) -> Option<Record> {
    if let Some(rest) = message.strip_prefix("FAILED su for ") {
        let (target, user) = rest.split_once(" by ")?;
        return Some(command(
            Some(user),
            Some(target),
            None,
            true,
            &format!("su {target}"),
        ));
    }
    let failed = message.strip_prefix("FAILED SU ");
    let (target, rest) = failed.unwrap_or(message).strip_prefix("(to ")?.split_once(") ")?;
    let (user, tty) = rest.split_once(" on ")?;
    Some(match failed {
        Some(_) => command(
            Some(user),
            Some(target),
            terminal(tty),
            true,
            &format!("su {target}"),
        ),
        None => switch(user, target, terminal(tty)),
    })
}

/// The row of a su that succeeded.
pub fn switch(user: &str, target: &str, tty: Option<String>) -> Record {
    let event = Event::Su {
        target: target.to_owned(),
        tty,
    };
    Record {
        user: Some(user.to_owned()),
        ..row(event, format!("su {target}"))
    }
}

/// `ann ran command /bin/id as root from /home/ann`
pub fn of_doas(message: &str) -> Option<Record> {
    if let Some(rest) = message.strip_prefix("command not permitted for ") {
        let (user, text) = rest.split_once(": ")?;
        return Some(command(Some(user), None, None, true, text));
    }
    let (user, rest) = message.split_once(" ran command ")?;
    // The caller chooses the command and the folder. Neither may hide root.
    let (text, target) = match rest.rsplit_once(" as root from ") {
        Some((text, _)) => (text, "root"),
        None => rest.rsplit_once(" from ")?.0.rsplit_once(" as ")?,
    };
    Some(command(Some(user), Some(target), None, false, text))
}

/// `ann: Executing command [USER=root] [TTY=/dev/pts/0] [CWD=/] [COMMAND=/bin/id]`
pub fn of_pkexec(message: &str) -> Option<Record> {
    let (user, rest) = message.split_once(": ")?;
    let (outcome, rest) = rest.split_once(" [USER=")?;
    let (target, rest) = rest.split_once("] [TTY=")?;
    let (tty, rest) = rest.split_once("] [CWD=")?;
    let (_, text) = rest.strip_suffix(']').unwrap_or(rest).split_once("] [COMMAND=")?;
    Some(command(
        Some(user),
        Some(target),
        terminal(tty),
        outcome != "Executing command",
        text,
    ))
}

/// `Started run-p7-i8.service - [run0] /bin/bash.` systemd names neither account, and root is the default target.
pub fn of_run0(message: &str) -> Option<Record> {
    let started = message.strip_prefix("Started ")?;
    let named = started
        .strip_prefix("run-")
        .and_then(|rest| rest.split_once(".service - "));
    let text = named
        .map_or(started, |(_, description)| description)
        .strip_prefix("[run0] ")?;
    Some(command(
        None,
        Some("root"),
        None,
        false,
        text.strip_suffix('.').unwrap_or(text),
    ))
}

fn command(
    user: Option<&str>,
    target: Option<&str>,
    tty: Option<String>,
    is_refused: bool,
    text: &str,
) -> Record {
    let event = Event::Sudo {
        target: target.map(str::to_owned),
        tty,
        is_refused,
    };
    Record {
        user: user.map(str::to_owned),
        ..row(event, text)
    }
}

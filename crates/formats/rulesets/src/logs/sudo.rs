//! A record of sudo: `ann : TTY=pts/0 ; PWD=/ ; USER=root ; COMMAND=/bin/sh`. See "Event logging" in sudoers(5).

use super::Line;
use crate::sigma::Event;

/// In syslog, a long command goes on in further messages that have this after the account.
const CONTINUED: &str = "(command continued) ";
/// In sudo's own log file, it goes on in indented lines.
const INDENT: &str = "    ";
const RECORD_BYTES_MAX: usize = 1 << 20;

/// A record whose next line may still come.
pub(super) struct Record {
    event: Event,
    message: String,
    pid: Option<i32>,
    first_bytes: usize,
}

impl Record {
    pub fn new(event: Event, line: &Line<'_>) -> Record {
        Record {
            event,
            message: line.message.to_owned(),
            pid: line.pid,
            first_bytes: line.message.len(),
        }
    }

    /// Takes the line if it continues the record.
    pub fn take(&mut self, line: &Line<'_>) -> bool {
        let more = match line.program {
            Some("sudo") if line.pid == self.pid => continuation(line.message),
            Some(_) => None,
            None => line.message.strip_prefix(INDENT),
        };
        let more = more.filter(|_| self.message.len() < RECORD_BYTES_MAX);
        self.message.extend(more.into_iter().flat_map(|more| [" ", more]));
        more.is_some()
    }

    pub fn into_event(self) -> Event {
        let mut event = self.event;
        event.extend_text(&self.message[self.first_bytes..]);
        if let Some(part) = continuation(&self.message) {
            // Another line stood between this part and the beginning.
            event.add("COMMAND", part);
            ["COMMAND", "USER", "PWD", "TTY"]
                .into_iter()
                .for_each(|name| event.mark_unknown(name));
        } else if let Some((before, command)) = self.message.split_once(" ; COMMAND=") {
            // The command is last, and may contain anything.
            event.add("COMMAND", command);
            event.add_alias("COMMAND", &unescape(command));
            let pairs = before.split_once(" : ").map_or(before, |(_, pairs)| pairs);
            for (name, value) in pairs.split(" ; ").filter_map(|pair| pair.split_once('=')) {
                event.add(name, value);
            }
        }
        event
    }
}

fn continuation(message: &str) -> Option<&str> {
    message.split_once(" : ")?.1.strip_prefix(CONTINUED)
}

/// Since 1.9.13, sudo quotes arguments that have a space, escapes quotes, and writes control characters as `#011`.
fn unescape(command: &str) -> String {
    let (mut rest, mut plain) = (command.chars(), String::new());
    while let Some(letter) = rest.next() {
        let octal = rest
            .as_str()
            .get(..3)
            .filter(|digits| letter == '#' && digits.starts_with('0'));
        match (
            letter,
            octal.and_then(|digits| u8::from_str_radix(digits, 8).ok()),
        ) {
            (_, Some(byte)) => {
                plain.push(byte.into());
                rest.nth(2);
            }
            ('\\', _) => plain.extend(rest.next()),
            ('\'', _) => {}
            _ => plain.push(letter),
        }
    }
    plain
}

//! Restores a login whose records were erased, from what the host that it came from still knows.

use catalogue::table::timeline::{Columns, EventKind};

use crate::SECOND;
use crate::fleet::{Fleet, HostId};
use crate::host::mentions;

/// How long after a logout its cleared logs may seem to have been cleared.
const SLACK_MS: i64 = 5 * SECOND;

/// Whether a login was restored here.
pub(crate) fn is_erased(login: &Columns) -> bool {
    login.untimed.is_some()
}

impl Fleet {
    pub(crate) fn restore_erased_logins(&mut self) {
        for id in self.answering.clone() {
            let logins = self.erased_logins(id);
            if !logins.is_empty() {
                self.hosts[id].rows.extend(logins);
                self.hosts[id].index();
            }
        }
    }

    /// A login for each session elsewhere that has connected to this host, and was open when a log was cleared here.
    fn erased_logins(&self, id: HostId) -> Vec<Columns> {
        let (host, mut logins) = (&self.hosts[id], Vec::new());
        let cleared = host
            .all(EventKind::LogCleared)
            .filter(|(_, row)| row.user.is_none());
        let cleared = cleared.map(|(_, row)| row.time_ms);
        if cleared.clone().next().is_none() {
            return logins;
        }
        let short_name = host.id.split('.').next().unwrap_or_default();
        (host.addresses.iter().map(String::as_str))
            .chain([&host.id, short_name])
            .for_each(|term| self.search(term));
        for other in self.answering.iter().filter(|other| **other != id) {
            let commands = [EventKind::Connection, EventKind::History, EventKind::Sudo].into_iter();
            let commands = (commands.flat_map(|kind| self.hosts[*other].all(kind)))
                .filter(|(_, command)| mentions(command).any(|word| self.means(word, id, *other)));
            if commands.clone().next().is_none() {
                continue;
            }
            let source = self.examine(*other);
            for (_, session) in source
                .all(EventKind::Login)
                .filter(|(_, session)| session.tty.is_some())
            {
                let lasted = session.time_ms..=session.ended_ms.unwrap_or(self.now_ms) + SLACK_MS;
                // A history is written when its session ends, or later by another session.
                let command = commands.clone().map(|(_, command)| command).find(|command| {
                    command.user == session.user
                        && (lasted.contains(&command.time_ms)
                            || command.untimed.is_some() && command.time_ms > session.time_ms)
                });
                let is_recorded =
                    (host.between(EventKind::Login, *lasted.start(), *lasted.end())).any(|(_, login)| {
                        login
                            .remote_address
                            .iter()
                            .any(|one| source.addresses.contains(one))
                    });
                let ended_ms = cleared.clone().rfind(|time_ms| lasted.contains(time_ms));
                let Some((command, ended_ms)) = command.zip(ended_ms).filter(|_| !is_recorded) else {
                    continue;
                };
                logins.push(Columns {
                    kind: EventKind::Login,
                    time_ms: if command.untimed.is_some() {
                        session.time_ms + 1
                    } else {
                        command.time_ms
                    },
                    ended_ms: Some(ended_ms),
                    untimed: Some(true),
                    user: session.user.clone(),
                    remote_address: source.addresses.first().cloned(),
                    source: format!("{} on {}", command.source, source.id),
                    ..Columns::default()
                });
            }
        }
        logins
    }
}

//! Respects the steps that people have marked as innocent.

use std::collections::BTreeSet;

use catalogue::table::timeline::EventKind;

use crate::MINUTE;
use crate::actors::{Actor, COMMANDS, Who};
use crate::fleet::Fleet;
use crate::history::is_same_command;
use crate::host::{names_file, words};

impl Fleet {
    /// The story tells a command in place of its effects, so a mark on the command covers them.
    pub(crate) fn mark_innocent_rows(&mut self) {
        for host in self.hosts.iter_mut().filter(|_| !self.innocent.is_empty()) {
            let marked = BTreeSet::from_iter(
                (0..host.rows.len()).filter(|id| self.innocent.contains(&host.step_id(*id))),
            );
            let commands = marked
                .iter()
                .map(|id| &host.rows[*id])
                .filter(|row| COMMANDS.contains(&row.kind) || row.kind == EventKind::Request);
            let effects = (0..host.rows.len()).filter(|id| {
                let row = &host.rows[*id];
                commands.clone().any(|command| {
                    let is_near =
                        command.untimed.is_some() || (row.time_ms - command.time_ms).abs() <= 10 * MINUTE;
                    match row.kind {
                        EventKind::FileChanged | EventKind::FileCreated => {
                            is_near && names_file(&command.text.replace(" /", " "), &row.text)
                        }
                        EventKind::Account => {
                            is_near && words(&command.text).any(|word| row.target.as_deref() == Some(word))
                        }
                        EventKind::History => is_same_command(&row.text, &command.text),
                        _ => false,
                    }
                })
            });
            host.innocent = effects.chain(marked.iter().copied()).collect();
        }
    }

    /// A mark on a login, a job or a client's first request covers all that the actor has done.
    pub(crate) fn is_innocent(&self, actor: &Actor) -> bool {
        let host = &self.hosts[actor.host];
        let arrival = || match &actor.who {
            Who::Session(id) | Who::Job(id) => Some(*id),
            Who::Client(address) => host
                .all(EventKind::Request)
                .find(|(_, row)| row.remote_address.as_ref() == Some(address))
                .map(|(id, _)| id),
            Who::Service(_) => None,
        };
        !host.innocent.is_empty() && arrival().is_some_and(|id| host.innocent.contains(&id))
    }
}

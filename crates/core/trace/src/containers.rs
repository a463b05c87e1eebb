//! What runs in a container is one actor. Its accounts are not the host's, and no login of the host explains it.

use catalogue::table::timeline::{Columns, EventKind};

use crate::actors::{Actor, Who};
use crate::fleet::{Fleet, HostId, Topic};
use crate::{MINUTE, SECOND};

/// What stands before a container's name in the place of an account. No account has a space.
const PREFIX: &str = "container ";

/// The actor of a row that happened in a container.
pub(crate) fn who(row: &Columns) -> Option<Who> {
    row.container_name
        .as_ref()
        .map(|name| Who::Service(format!("{PREFIX}{name}")))
}

/// The container that stands in the place of an account.
pub(crate) fn name_in(account: &str) -> Option<&str> {
    account.strip_prefix(PREFIX)
}

/// Whether a row happened in the container or the pod with this name.
pub(crate) fn is_in(row: &Columns, name: &str) -> bool {
    let rest = row.container_name.as_ref().and_then(|own| own.strip_prefix(name));
    rest.is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
}

impl Actor {
    /// The name of the container that this actor is.
    pub fn container(&self) -> Option<&str> {
        match &self.who {
            Who::Service(account) => name_in(account),
            _ => None,
        }
    }
}

impl Fleet {
    /// The container from which a process came onto the host at about this time.
    pub(crate) fn escaped_at(&self, host: HostId, time_ms: i64) -> Option<Who> {
        let mut started =
            self.hosts[host].between(EventKind::Process, time_ms - MINUTE, time_ms + 2 * SECOND);
        who(started.rfind(|(_, row)| row.escaped.is_some())?.1)
    }

    /// When processes of an actor that is a container came onto its host.
    pub(crate) fn escapes(&self, actor: &Actor) -> impl Iterator<Item = i64> {
        let processes = self.hosts[actor.host].all(EventKind::Process).map(|(_, row)| row);
        processes
            .filter(|row| row.escaped.is_some() && row.container_name.as_deref() == actor.container())
            .map(|row| row.time_ms)
    }

    /// Asks for the files that a container has written, also on its host.
    pub(crate) fn look_into_container(&self, actor: &Actor) {
        let Some(name) = actor.container() else { return };
        self.need(
            actor.host,
            Topic::Container(name.to_owned()),
            self.since_ms,
            self.now_ms,
        );
        for time_ms in self.escapes(actor).take(3) {
            self.need(actor.host, Topic::Files, time_ms, time_ms + MINUTE);
        }
    }
}

//! The files, processes and credentials that an incident's alerts name. Triage's rows lack them, so they are read from the events.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;

use engine::command::triage::POSITIONS_PER_BLOCK;
use engine::{State, Timestamp};
use serde_json::Value;
use trace::AccountLead;
use triage::Row;

use crate::actions::Context;
use crate::events::alerts::{AlertReader, StoredAlert};

/// The most rows whose alerts are read in each round. A trace follows fewer leads than this.
const ROWS_MAX: usize = 50;
/// No provider has a longer name of an account or a key.
const NAME_CHARS_MAX: usize = 320;

/// What an alert is about.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Object {
    /// The file, or else the program of the process.
    pub path: Option<String>,
    pub pid: Option<i32>,
    pub at_provider: Option<AccountLead>,
}

/// One stored alert.
pub(super) struct Alerted {
    pub object: Object,
    pub host: Option<String>,
    pub time_ms: u64,
}

/// The first and the last alert of rows, by the row's id. An alert that has expired is missing.
#[derive(Default)]
pub(super) struct Alerts {
    pub first: BTreeMap<u64, Alerted>,
    pub last: BTreeMap<u64, Alerted>,
    /// The event store could not be read.
    pub is_unread: bool,
}

/// A row's last alert is the last that arrived by `until`, so that all rounds of a trace get the same one.
pub(super) async fn read(context: &Context, state: &State, rows: &[&Row], until: Timestamp) -> Alerts {
    let rows = Vec::from_iter(rows.iter().take(ROWS_MAX).copied().cloned());
    let since_ms = rows.iter().map(|row| row.first_ms).min();
    let Some(from) = since_ms.zip(rows.iter().map(|row| row.id / POSITIONS_PER_BLOCK).min()) else {
        return Alerts::default();
    };
    let find = move |reader: &AlertReader| find_alerts(reader, &rows, until);
    let found = Box::pin(context.events.read_alerts(Box::new(state.clone()), from, find)).await;
    // A containment needs a trace, and must not depend on the event store.
    found.unwrap_or_else(|error| {
        tracing::warn!(%error, "a trace starts without the files and processes that its alerts name");
        Alerts {
            is_unread: true,
            ..Alerts::default()
        }
    })
}

fn find_alerts(reader: &AlertReader, rows: &[Row], until: Timestamp) -> Result<Alerts, eventstore::Error> {
    let (mut alerts, mut grown) = (Alerts::default(), Vec::new());
    let positions = rows.iter().flat_map(|row| [row.id, row.last_position]);
    let blocks = BTreeSet::from_iter(positions.map(|position| position / POSITIONS_PER_BLOCK));
    reader.newest_first_in(blocks.into_iter().map(|block| block..=block), &mut |stored| {
        for row in rows {
            if stored.alert.position == row.id {
                alerts.first.insert(row.id, Alerted::new(&stored));
            } else if stored.alert.position == row.last_position && stored.arrived_at <= until {
                alerts.last.insert(row.id, Alerted::new(&stored));
            } else if stored.alert.position == row.last_position {
                grown.push(row);
            }
        }
        ControlFlow::Continue(())
    })?;
    for row in grown {
        let blocks = row.id / POSITIONS_PER_BLOCK..=row.last_position / POSITIONS_PER_BLOCK;
        reader.newest_first_in(std::iter::once(blocks), &mut |stored| {
            if stored.arrived_at > until || stored.muting.hidden_by.is_some() || !row.has(&stored.alert) {
                return ControlFlow::Continue(());
            }
            alerts.last.insert(row.id, Alerted::new(&stored));
            ControlFlow::Break(())
        })?;
    }
    Ok(alerts)
}

impl Alerted {
    fn new(stored: &StoredAlert<'_>) -> Alerted {
        Alerted {
            // The reader has parsed this text before.
            object: Object::of_event(&serde_json::from_str(stored.json).unwrap_or_default()),
            host: stored.alert.agents.first().cloned(),
            time_ms: stored.alert.time_ms,
        }
    }
}

impl Object {
    fn of_event(event: &Value) -> Object {
        let parts = || (event["evidences"].as_array().into_iter().flatten()).chain([event]);
        let cells = |pointer: &'static str| parts().filter_map(move |part| part.pointer(pointer));
        let paths = ["/file/path", "/process/file/path", "/actor/process/file/path"];
        let mut paths = paths.into_iter().flat_map(cells).filter_map(Value::as_str);
        let mut pids = ["/process/pid", "/actor/process/pid"].into_iter().flat_map(cells);
        Object {
            at_provider: account_of(event),
            // The audit daemon also logs relative names, which no host can look up.
            path: paths.find(|path| path.starts_with('/')).map(str::to_owned),
            pid: pids.find_map(|pid| i32::try_from(pid.as_i64()?).ok().filter(|pid| *pid > 0)),
        }
    }
}

/// None: the alert names no account, or one of a host.
fn account_of(event: &Value) -> Option<AccountLead> {
    let first = |pointers: &[&str]| {
        let parts = (event["evidences"].as_array().into_iter().flatten()).chain([event]);
        let mut texts = parts.flat_map(|part| {
            pointers
                .iter()
                .filter_map(|pointer| part.pointer(pointer)?.as_str())
        });
        texts
            .find(|text| !text.is_empty())
            .map(|text| values::first_chars(text, NAME_CHARS_MAX).to_owned())
    };
    let mut types = event["finding_info"]["types"].as_array().into_iter().flatten();
    let named = AccountLead {
        user: first(&["/user/email_addr", "/user/name", "/actor/user/name"]),
        key: first(&["/user/credential_uid"]),
        address: first(&["/src_endpoint/ip"]),
        is_stolen: types.any(|kind| kind == triage::STOLEN_CREDENTIAL),
    };
    let is_without_host = |user: &String| event["device"].is_null() && catalogue::trace::is_global_name(user);
    (named.key.is_some()
        || named
            .user
            .as_ref()
            .is_some_and(|user| named.is_stolen || is_without_host(user)))
    .then_some(named)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn object_is_the_file_or_else_the_program() {
        for (file, expected) in [("/etc/cron.d/job", "/etc/cron.d/job"), ("job", "/tmp/miner")] {
            let process = json!({"process": {"pid": 70, "file": {"path": "/tmp/miner"}}});
            let object = Object::of_event(&json!({"evidences": [process, {"file": {"path": file}}]}));
            assert_eq!((object.path.as_deref(), object.pid), (Some(expected), Some(70)));
        }
    }
}

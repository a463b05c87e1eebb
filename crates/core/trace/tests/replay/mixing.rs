//! Plays a chore on a host of another scene, at the same time.

use catalogue::table::Row as _;
use catalogue::table::timeline::{EventKind, Record};
use catalogue::trace::{Origin, Step};
use serde_json::Value;

use crate::scene::Scene;

/// The ids of a chore's processes and sessions begin here, so that they meet none of the other scene.
const IDS_FROM: i64 = 1_000_000;
/// The laptops of Ann and Ben, and the build server, in the lab of chores.
const USUAL_ADDRESSES: [&str; 3] = ["10.20.1.1", "10.20.2.1", "10.20.4.1"];
/// These rows describe the host and its logs, and the other scene has its own.
const OF_HOST: [EventKind; 6] = [
    EventKind::Address,
    EventKind::Boot,
    EventKind::Clock,
    EventKind::Gap,
    EventKind::Piece,
    EventKind::Source,
];

impl Scene {
    /// The same scene with a chore and its month of habits on one of its hosts. `place` tells several chores apart.
    pub fn with_chore(mut self, host: &str, chore: &Scene, place: i64) -> Scene {
        let (shift_ms, first_id) = (self.began_ms - chore.began_ms, IDS_FROM * (place + 1));
        let host = self.hosts.iter_mut().find(|own| own.name == host).unwrap();
        for row in chore.hosts[0]
            .rows
            .iter()
            .filter(|row| !OF_HOST.contains(&row.kind()))
        {
            let mut cells = serde_json::json!(row);
            for (column, cell) in cells.as_object_mut().unwrap() {
                move_cell(column, cell, shift_ms, first_id);
            }
            host.rows.push(Record::from_json(&cells));
        }
        host.rows.retain(|row| row.time_ms <= self.ended_ms);
        host.rows.sort_by_key(|row| row.time_ms);
        self
    }
}

/// Whether a process of a chore has done this step.
pub fn is_of_chore(step: &Step) -> bool {
    let mut processes = step.processes.iter().flatten();
    processes.any(|process| process.is_actor && i64::from(process.pid) >= IDS_FROM)
}

pub fn is_login_of_chore(origin: &Origin) -> bool {
    origin
        .address
        .as_deref()
        .is_some_and(|address| USUAL_ADDRESSES.contains(&address))
}

fn move_cell(column: &str, cell: &mut Value, shift_ms: i64, first_id: i64) {
    let new_id = |id: i64| if id > 1 { first_id + id } else { id };
    match (column, &mut *cell) {
        (_, Value::Null) => {}
        ("time_ms" | "ended_ms" | "first_seen_ms", _) => *cell = (cell.as_i64().unwrap() + shift_ms).into(),
        ("mtime", _) => *cell = (cell.as_i64().unwrap() + shift_ms / 1_000).into(),
        ("pid" | "parent", _) => *cell = new_id(cell.as_i64().unwrap()).into(),
        ("session", Value::String(session)) => *session = format!("{first_id}{session}"),
        ("tty", Value::String(tty)) => *tty = format!("{tty}{first_id}"),
        ("lineage", Value::Array(keys)) => {
            for key in keys {
                let (pid, start_ms) = key.as_str().unwrap().split_once('@').unwrap();
                let [pid, start_ms] = [pid, start_ms].map(|number| number.parse::<i64>().unwrap());
                *key = format!("{}@{}", new_id(pid), start_ms + shift_ms).into();
            }
        }
        _ => {}
    }
}

//! Compares the items of a plan with what its story says about itself. `tests/labs/README.md` explains these rows.

use std::collections::BTreeMap;

use catalogue::contain::{Change, Item};
use serde_json::Value;

use crate::scene::Scene;

/// A row of the kind `left` or `way`.
struct Object<'a> {
    host: &'a str,
    kind: &'a str,
    name: &'a str,
    text: &'a str,
    /// The label of the way back that it belongs to.
    way: Option<&'a str>,
}

/// The time of the intruder's first step.
pub fn entered_ms(scene: &Scene) -> i64 {
    let rows = scene.truth.as_array().into_iter().flatten();
    let mut times = rows
        .filter(|row| row["kind"] == "step")
        .map(|row| cell(row, "time"));
    times
        .next()
        .unwrap()
        .parse::<jiff::Timestamp>()
        .unwrap()
        .as_millisecond()
}

/// The items that would change something of the team, each with its host.
pub fn harm(scene: &Scene, items: &[&Item]) -> Vec<String> {
    let objects = Vec::from_iter(objects(scene));
    let mut harm = Vec::new();
    for item in items {
        for host in &item.hosts {
            if !objects
                .iter()
                .any(|object| object.is_changed_by(scene, item, host))
            {
                harm.push(format!("{}, on {host}", item.text));
            }
        }
    }
    harm
}

/// The labels of the ways back that an action could close, and that none of these items closes.
pub fn open_ways<'a>(scene: &'a Scene, items: &[&Item]) -> Vec<&'a str> {
    let mut closed = BTreeMap::<_, bool>::new();
    for object in objects(scene).filter(|object| object.kind != "manual") {
        let closes = |item: &&Item| {
            (item.hosts.iter()).any(|host| {
                object.is_changed_by(scene, item, host) || object.is_disabled_by(scene, item, host)
            })
        };
        if let Some(way) = object.way {
            *closed.entry(way).or_default() |= items.iter().any(closes);
        }
    }
    closed.retain(|_, is_closed| !*is_closed);
    closed.into_keys().collect()
}

fn objects(scene: &Scene) -> impl Iterator<Item = Object<'_>> {
    let rows = scene.truth.as_array().into_iter().flatten();
    rows.filter(|row| row["kind"] == "left" || row["kind"] == "way")
        .map(|row| Object {
            host: cell(row, "host"),
            kind: cell(row, "trace"),
            name: cell(row, "account"),
            text: cell(row, "what"),
            way: (row["kind"] == "way").then(|| cell(row, "regex")),
        })
}

fn cell<'a>(row: &'a Value, column: &str) -> &'a str {
    row[column].as_str().unwrap_or_default()
}

impl Object<'_> {
    /// Whether an item closes this way at the team's cost, so that a plan may only offer it. It removes the whole file
    /// that has the intruder's line, or it stops the service that loads the file through which they came.
    fn is_disabled_by(&self, scene: &Scene, item: &Item, host: &str) -> bool {
        let mut entries = scene
            .truth
            .as_array()
            .into_iter()
            .flatten()
            .filter(|row| row["kind"] == "entry");
        let is_disabled = match (self.kind, &item.change) {
            ("line", Change::Files { path, .. }) => path.as_text() == self.name,
            ("file", Change::Units { unit }) => entries.any(|entry| {
                let names = Vec::from_iter(cell(entry, "what").split(' '));
                names.contains(&self.name) && names.contains(&unit.as_str())
            }),
            _ => false,
        };
        self.host == host && is_disabled
    }

    fn is_changed_by(&self, scene: &Scene, item: &Item, host: &str) -> bool {
        if !["*", host].contains(&self.host) {
            return false;
        }
        let path = item.change.path().map(|path| path.as_text()).unwrap_or_default();
        match (self.kind, &item.change) {
            ("moved", Change::Moves { to, .. }) => (self.name, self.text) == (path, to.as_text()),
            (_, Change::Moves { .. }) => false,
            ("file", _) => path == self.name || (self.name.ends_with('/') && path.starts_with(self.name)),
            ("line", Change::Lines { text, .. }) => {
                let mut lines = text.lines().filter(|line| !line.trim().is_empty());
                path == self.name && lines.all(|line| line.contains(self.text))
            }
            ("process", Change::Processes { processes: [key], .. }) => {
                let own = scene.hosts.iter().filter(|own| own.name == host);
                let mut processes =
                    own.flat_map(|own| own.tables["processes"].as_array().into_iter().flatten());
                processes.any(|process| {
                    process["pid"] == key.pid
                        && format!(" {} ", cell(process, "cmdline")).contains(&format!(" {} ", self.name))
                        && ["-", cell(process, "user")].contains(&self.text)
                })
            }
            ("account", Change::Accounts { user: name })
            | ("address", Change::Addresses { address: name })
            | (
                "key",
                Change::Keys {
                    fingerprint: name, ..
                },
            )
            | ("password", Change::Passwords { user: name, .. })
            | ("unit", Change::Units { unit: name }) => self.name == name,
            _ => false,
        }
    }
}

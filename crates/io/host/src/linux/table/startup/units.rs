//! What the place of a systemd file says about it, and which units belong together.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use super::Found;
use super::places::{SYSTEM_UNITS, USER_UNITS};
use crate::table::system::disk::shown;

/// A unit's name within a manager: whether that is a user's, and the home if only that user has the unit.
type Key<'a> = (bool, Option<&'a str>, String);

/// The units of a system.
#[derive(Default)]
pub(super) struct Units<'a> {
    /// The file that systemd prefers for each unit.
    files: BTreeMap<Key<'a>, &'a Found<'a>>,
    enabled: BTreeSet<Key<'a>>,
}

impl<'a> Units<'a> {
    pub fn new(all: &'a [Found<'a>]) -> Self {
        let mut units = Units::default();
        for found in all {
            match classify(found) {
                Some(("systemd_link", name)) => {
                    units.enabled.insert(key(found, template(&name)));
                    units.enabled.insert(key(found, name));
                }
                Some(("systemd_unit" | "systemd_timer", name)) => {
                    units.files.entry(key(found, name)).or_insert(found);
                }
                _ => {}
            }
        }
        units
    }

    /// Whether a link names the unit, as the manager of `from` sees it.
    pub fn is_enabled(&self, from: &'a Found<'a>, name: &str) -> bool {
        keys(from, name).any(|key| self.enabled.contains(&key))
    }

    /// The file of a unit, as the manager of `from` sees it.
    pub fn file(&self, from: &'a Found<'a>, name: &str) -> Option<&'a Found<'a>> {
        keys(from, name)
            .chain(keys(from, &template(name)))
            .find_map(|key| self.files.get(&key).copied())
    }
}

/// The row's kind and the unit's name, for a file of systemd.
pub(super) fn classify(found: &Found<'_>) -> Option<(&'static str, String)> {
    if ![SYSTEM_UNITS, USER_UNITS].contains(&found.kind) {
        return None;
    }
    let folder = found
        .node
        .path
        .parent()
        .and_then(Path::file_name)
        .map(shown)
        .unwrap_or_default();
    let name = found.node.name();
    Some(match folder.rsplit_once('.') {
        Some((unit, "d")) => ("systemd_dropin", unit.to_owned()),
        Some((_, "wants" | "requires" | "upholds")) => ("systemd_link", name),
        _ if name.ends_with(".timer") => ("systemd_timer", name),
        _ => ("systemd_unit", name),
    })
}

/// `getty@.service` for `getty@tty1.service`. Other names stay.
fn template(name: &str) -> String {
    match name.split_once('@').zip(name.rsplit_once('.')) {
        Some(((stem, _), (_, suffix))) => format!("{stem}@.{suffix}"),
        None => name.to_owned(),
    }
}

fn key<'a>(found: &'a Found<'a>, name: String) -> Key<'a> {
    (
        found.kind == USER_UNITS,
        found.home.map(|home| home.user.as_str()),
        name,
    )
}

/// A user's own units come before those of all users.
fn keys<'a>(from: &'a Found<'a>, name: &str) -> impl Iterator<Item = Key<'a>> + use<'a> {
    let own = key(from, name.to_owned());
    let shared = (own.0, None, own.2.clone());
    [own, shared].into_iter()
}

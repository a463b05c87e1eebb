//! Treats the revision of a snap as the version of a package, so that a refresh counts as an upgrade.

use std::collections::BTreeMap;
use std::path::Path;

use catalogue::findings::Match;
use serde_json::Value;

use crate::Inventory;
use crate::applications::{file_of, linked_files};

/// Where the revisions of each snap are mounted.
const MOUNTS: [&str; 2] = ["/snap/", "/var/lib/snapd/snap/"];

/// The current revision of each snap of a host.
#[derive(Debug, Default)]
pub struct Snaps(BTreeMap<String, String>);

impl Snaps {
    /// Takes a row of any table. It keeps the links that name a current revision.
    pub fn add(&mut self, row: &Value) {
        if let Some(revision) = row["target"].as_str()
            && let Some((name, "current")) = row["path"].as_str().and_then(within_mount)
        {
            self.0.insert(name.to_owned(), revision.to_owned());
        }
    }

    /// Adds the snaps to the packages, and gives each the matches that it has brought.
    pub fn attribute(&self, inventory: &mut Inventory) {
        for (name, revision) in &self.0 {
            let package = crate::short(&format!("snap:{name}={revision}"));
            let unclaimed = inventory
                .matches
                .iter_mut()
                .filter(|found| found.package.is_none());
            for found in unclaimed.filter(|found| is_of_snap(found, name)) {
                found.package = Some(package.clone());
            }
            inventory.packages.insert(package);
        }
    }
}

/// The name of the snap that has a path, and the rest of the path.
fn within_mount(path: &str) -> Option<(&str, &str)> {
    MOUNTS
        .iter()
        .find_map(|top| path.strip_prefix(top))?
        .split_once('/')
}

fn is_of_snap(found: &Match, name: &str) -> bool {
    let is_within = |path: &str| within_mount(path).is_some_and(|(snap, _)| snap == name);
    match file_of(found) {
        Some(path) => is_within(path) || is_written_by_snapd(path, name),
        // A snap's interpreter may run somebody else's script.
        None => linked_files(found).next().is_some() && linked_files(found).all(is_within),
    }
}

/// snapd writes these units and rules again for each revision.
fn is_written_by_snapd(path: &str, name: &str) -> bool {
    let file = Path::new(path).file_name().unwrap_or_default().to_string_lossy();
    let file = file.replace("\\x2d", "-");
    path.starts_with("/etc/")
        && (file
            .trim_start_matches("70-")
            .starts_with(&format!("snap.{name}."))
            || (file.contains(&format!("snap-{name}-")) && file.ends_with(".mount")))
}

//! Follows shells, units and servers to the files that they load: sourced scripts, variables and included settings.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use super::Found;
use super::places::{SERVER_SETTING, SERVICE_VARIABLE, SOURCED, SYSTEM_UNITS, USER_UNITS};
use crate::formats::settings;
use crate::formats::startup::Format;
use crate::table::system::disk::{self, Node, TEXT_BYTES_MAX, shown};
use crate::table::{Gaps, Query, text};

/// The most files that are added for the system, and for each account.
const LOADED_MAX: usize = 2_000;
/// A longer script is a program, such as a version manager, and gets no row for each line.
const EDITED_SCRIPT_BYTES_MAX: i64 = 16 << 10;

/// Adds the files that these load, and those that they load in turn.
pub(super) fn add(query: &Query<'_>, all: &mut Vec<Found<'_>>, gaps: &mut Gaps) {
    let mut seen: BTreeSet<_> = all.iter().map(|found| found.node.path.clone()).collect();
    let (mut next, mut asked) = (0, BTreeSet::new());
    let length_max = all.len() + LOADED_MAX;
    while let Some(found) = all.get(next) {
        next += 1;
        let (home, path) = (found.home, found.node.path.clone());
        let Some((kind, patterns)) = loaded_by(query, found) else {
            continue;
        };
        for pattern in patterns {
            if !asked.insert(pattern.clone()) {
                continue;
            }
            // What the agent may not read is named by the table `files`, which reads these files too.
            let mut nodes = disk::find(query, Path::new("/"), &shown(&pattern), &mut Gaps::default());
            nodes.retain(|node| !node.path.starts_with("/dev") || node.path.starts_with("/dev/shm"));
            nodes.retain(|node| seen.insert(node.path.clone()));
            if all.len() + nodes.len() > length_max || asked.len() > LOADED_MAX {
                return gaps.add(&path, "too_many");
            }
            for node in nodes {
                let format = match kind {
                    SOURCED if node.stat.st_size > EDITED_SCRIPT_BYTES_MAX => Format::Program,
                    SOURCED => Format::Script,
                    _ => Format::Listed,
                };
                // Like a link, such a line can name a file that its account may not read.
                let node = Node {
                    is_behind_link: true,
                    ..node
                };
                all.push(Found::new(query, (kind, format), node, home));
            }
        }
    }
}

/// The kind of the files that this one loads, and their paths, which may have `*`.
fn loaded_by(query: &Query<'_>, found: &Found<'_>) -> Option<(&'static str, Vec<PathBuf>)> {
    let kind = match (found.kind, found.format) {
        (_, Format::Script) => SOURCED,
        (SYSTEM_UNITS | USER_UNITS, _) => SERVICE_VARIABLE,
        ("server_module" | SERVER_SETTING, _) => SERVER_SETTING,
        _ => return None,
    };
    // The file has rows of its own, which also name its gaps.
    let (_, opened) = found.node.open(query, found.home.map(|home| home.uid)).ok()?;
    let content = text(&disk::content(&opened, TEXT_BYTES_MAX).ok()?);
    let home = found.home.and_then(|home| home.folder.as_deref());
    let (base, names) = match kind {
        SOURCED => (
            home,
            behaviour::shell::named(&content, home.and_then(Path::to_str)).sourced,
        ),
        SERVICE_VARIABLE => (
            None,
            settings::environment_files(&content, home.and_then(Path::to_str)),
        ),
        // Servers resolve names against their own folder in `/etc`.
        _ => (
            (found.node.path.ancestors()).find(|folder| folder.parent() == Some(Path::new("/etc"))),
            settings::includes(&content),
        ),
    };
    let paths = names.iter().map(|name| base.unwrap_or(Path::new("")).join(name));
    Some((kind, paths.filter(|path| path.is_absolute()).collect()))
}

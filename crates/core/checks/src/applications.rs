//! The application that a match belongs to.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use catalogue::findings::Match;

use crate::Inventory;

/// Each folder directly within one of these is an application, also if nothing runs it now.
const PARENTS: [&str; 4] = ["/opt", "/srv", "/var/www", "/home"];

/// The check whose matches are named one by one in the summary of the inventory.
const ROOT_SERVICE_CHECK: &str = "foreign-root-service";

impl Inventory {
    /// The matches that are no signs, by the name of their application.
    pub fn by_application(&self) -> BTreeMap<String, Vec<&Match>> {
        let mut all: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for found in (self.matches.iter()).filter(|found| self.inventory_checks.contains(&found.check)) {
            all.entry(name_of(&self.applications, found))
                .or_default()
                .push(found);
        }
        all
    }
}

/// The folder of the application that has or runs the match, or else words for its kind.
pub(crate) fn name_of(applications: &BTreeSet<String>, found: &Match) -> String {
    if let Some(container) = &found.container {
        return crate::short(&format!("container {}", container.workload()));
    }
    if let Some(program) = linked_files(found).next().filter(|_| is_root_service(found)) {
        return crate::short(&format!("{program} (runs as root)"));
    }
    let (own, kind) = (file_of(found), found.table.as_str());
    if matches!(kind, "accounts" | "ssh_keys") {
        return "accounts, keys and sudo rules".to_owned();
    }
    let mut files = own.into_iter().chain(linked_files(found));
    let folder = files.find_map(|path| containing(applications, path).or_else(|| by_convention(path)));
    let top = |path| {
        Path::new(path)
            .ancestors()
            .filter(|folder| folder.iter().count() <= 3)
            .find(|folder| *folder != Path::new(path))
    };
    match (folder, kind, own.and_then(top)) {
        (Some(folder), ..) => folder.to_owned(),
        (None, "startup", _) => "other services, jobs and hooks".to_owned(),
        (None, "processes" | "sockets", _) => "other processes and ports".to_owned(),
        (None, _, Some(top)) if top.starts_with("/etc") => "/etc".to_owned(),
        (None, _, Some(top)) => top.display().to_string(),
        (None, _, None) => kind.to_owned(),
    }
}

/// Whether it is a running service of root that comes from no package.
pub(crate) fn is_root_service(found: &Match) -> bool {
    found.check == ROOT_SERVICE_CHECK
}

/// The outermost application that has this file.
pub(crate) fn containing<'a>(applications: &BTreeSet<String>, path: &'a str) -> Option<&'a str> {
    let folders = Path::new(path).ancestors().filter_map(Path::to_str);
    folders.filter(|folder| applications.contains(*folder)).last()
}

fn by_convention(path: &str) -> Option<&str> {
    let is_in_parent = |folder: &&Path| {
        folder
            .parent()
            .is_some_and(|parent| PARENTS.iter().any(|one| parent == Path::new(one)))
    };
    Path::new(path).ancestors().skip(1).find(is_in_parent)?.to_str()
}

/// The file that the match is, or is a line of.
pub(crate) fn file_of(found: &Match) -> Option<&str> {
    let place = Some(found.place.as_str()).filter(|place| place.starts_with('/'))?;
    match place.rsplit_once(':') {
        Some((path, line)) if found.table != "files" && line.parse::<u32>().is_ok() => Some(path),
        _ => Some(place),
    }
}

/// The files that the match is or refers to.
pub(crate) fn linked_files(found: &Match) -> impl Iterator<Item = &str> {
    found.links.iter().filter_map(|link| link.strip_prefix("file:"))
}

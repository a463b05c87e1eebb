//! What the host takes from a directory service such as LDAP. The directory itself is never asked.

use std::path::{Path, PathBuf};

use super::disk::{self, Folder, Node, TEXT_BYTES_MAX, present};
use crate::Refusal;
use crate::formats::lines;
use crate::table::{Gaps, Query, text};

/// The code of what only a directory knows.
pub const DIRECTORY_SERVICE: Refusal = "directory_service";

/// Sources of `nsswitch.conf` whose accounts are in the files, or are only services'.
const LOCAL_SOURCES: [&str; 7] = [
    "files",
    "compat",
    "altfiles",
    "extrausers",
    "usrfiles",
    "systemd",
    "mymachines",
];

/// The settings of SSSD and winbind that say where homes are.
const HOME_SETTINGS: [&str; 5] = [
    "override_homedir",
    "fallback_homedir",
    "subdomain_homedir",
    "homedir_substring",
    "template homedir",
];

/// Adds a gap if a directory serves one of these databases of `nsswitch.conf`. Returns whether one does.
pub fn add_gap(query: &Query<'_>, databases: &[&str], gaps: &mut Gaps) -> bool {
    let mut path = Path::new("/etc/nsswitch.conf");
    let mut read = disk::read_text(query, path, TEXT_BYTES_MAX);
    if read == Err("not_found") {
        path = Path::new("/usr/etc/nsswitch.conf");
        read = disk::read_text(query, path, TEXT_BYTES_MAX);
    }
    let content = present(read, path, gaps).unwrap_or_default();
    let is_served = lines::plain(&content).any(|line| {
        let uncommented = line.content.split('#').next().unwrap_or_default();
        let (database, sources) = uncommented.split_once(':').unwrap_or_default();
        // What stands in brackets says how to go on after a source.
        let mut sources = sources
            .split(['[', ']'])
            .step_by(2)
            .flat_map(str::split_ascii_whitespace);
        databases.contains(&database.trim_ascii())
            && sources.any(|source| match source {
                "sss" => !is_sssd_unused(query),
                _ => !LOCAL_SOURCES.contains(&source),
            })
    });
    if is_served {
        gaps.add(path, DIRECTORY_SERVICE);
    }
    is_served
}

/// The folders beneath which SSSD and winbind are told to put homes.
pub fn home_roots(query: &Query<'_>, gaps: &mut Gaps) -> Vec<PathBuf> {
    let mut files = sssd_files(query, gaps);
    files.extend(disk::find(query, Path::new("/etc/samba"), "smb.conf", gaps));
    let mut roots = Vec::new();
    for file in files {
        // These files hold passwords, and none of their text reaches a row.
        let read = query
            .open_unshown(&file.path)
            .and_then(|opened| disk::content(&opened, TEXT_BYTES_MAX));
        for line in lines::plain(&text(&present(read, &file.path, gaps).unwrap_or_default())) {
            let (key, template) = line.content.split_once('=').unwrap_or_default();
            if HOME_SETTINGS.contains(&key.trim_ascii()) {
                let parts = Path::new(template.trim_ascii()).iter();
                roots.push(PathBuf::from_iter(
                    parts.take_while(|part| !part.as_encoded_bytes().contains(&b'%')),
                ));
            }
        }
    }
    roots.retain(|root| root.is_absolute() && root.parent().is_some());
    roots
}

/// Several distributions install SSSD and name it in `nsswitch.conf` on hosts that belong to no domain.
fn is_sssd_unused(query: &Query<'_>) -> bool {
    let mut gaps = Gaps::default();
    Folder::open(query, Path::new("/etc/sssd")).is_ok()
        && sssd_files(query, &mut gaps).is_empty()
        && gaps.all.is_empty()
}

fn sssd_files(query: &Query<'_>, gaps: &mut Gaps) -> Vec<Node> {
    ["sssd.conf", "conf.d/*.conf"]
        .map(|pattern| disk::find(query, Path::new("/etc/sssd"), pattern, gaps))
        .concat()
}

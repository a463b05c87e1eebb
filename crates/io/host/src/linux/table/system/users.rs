//! Local accounts and their homes, from the files. The host's NSS modules are programs, and are not asked.

use std::collections::{BTreeSet, VecDeque};
use std::path::{Path, PathBuf};

use rustix::fs::FileType;

use super::directory::{self, DIRECTORY_SERVICE};
use super::disk::{self, DATABASE_BYTES_MAX, Folder, path_of, present, required};
use crate::formats::MALFORMED;
use crate::table::{Gaps, Query, text};

/// The folders of `passwd` and `group`: the usual one, and those of nss-altfiles and libnss-extrausers.
const FOLDERS: [&str; 3] = ["/etc", "/usr/lib", "/var/lib/extrausers"];

/// How far beneath a folder such as `/home` homes are looked for, as in `/home/local/DOMAIN/USER`.
const HOME_LEVELS: usize = 3;
/// The most folders that are looked at for that.
const HOME_FOLDERS_MAX: usize = 100_000;

/// A line of `passwd`.
pub struct User {
    pub name: String,
    /// Never for a row: it may be a hash.
    pub password: String,
    pub uid: u32,
    pub gid: u32,
    pub description: String,
    pub home: PathBuf,
    pub shell: String,
    pub path: PathBuf,
    pub line: u32,
}

/// A line of `group`.
pub struct Group {
    pub name: String,
    pub gid: u32,
    pub members: Vec<String>,
    pub path: PathBuf,
    pub line: u32,
}

/// An account, and where its own files are.
pub struct Home {
    pub user: String,
    pub uid: u32,
    /// Without links. `None` if the folder is absent or a gap.
    pub folder: Option<PathBuf>,
    /// Whether the account owns the folder.
    pub is_owner: bool,
}

pub fn users(query: &Query<'_>, gaps: &mut Gaps) -> Vec<User> {
    records(query, "passwd", gaps, |fields, path, line| {
        // As in glibc, the last fields may be left out.
        let field = |at: usize| fields.get(at).copied().unwrap_or_default();
        Some(User {
            name: text(field(0)),
            password: text(field(1)),
            uid: number(field(2))?,
            gid: number(field(3))?,
            description: text(field(4)),
            home: path_of(field(5)).to_owned(),
            shell: text(&fields.get(6..).unwrap_or_default().join(&b':')),
            path: path.to_owned(),
            line,
        })
    })
}

pub fn groups(query: &Query<'_>, gaps: &mut Gaps) -> Vec<Group> {
    records(query, "group", gaps, |fields, path, line| {
        let members = fields
            .get(3)
            .copied()
            .unwrap_or_default()
            .split(|byte| *byte == b',');
        Some(Group {
            name: text(fields.first()?),
            gid: number(fields.get(2)?)?,
            members: members
                .map(<[u8]>::trim_ascii)
                .filter(|name| !name.is_empty())
                .map(text)
                .collect(),
            path: path.to_owned(),
            line,
        })
    })
}

/// The homes of local accounts, then [`other_homes`].
pub fn homes(query: &Query<'_>, gaps: &mut Gaps) -> Vec<Home> {
    let mut homes = Vec::new();
    for user in users(query, gaps) {
        let found = match Folder::open(query, &Path::new("/").join(&user.home)) {
            // Some services have `/proc` as their home.
            Err("pseudo_filesystem") => None,
            opened => present(opened, &user.home, gaps),
        };
        homes.push(Home {
            user: user.name,
            uid: user.uid,
            is_owner: found.as_ref().and_then(owner) == Some(user.uid),
            folder: found.map(|folder| folder.path),
        });
    }
    let known = homes.iter().filter_map(|home| home.folder.clone()).collect();
    homes.extend(other_homes(query, known, gaps));
    homes
}

/// The homes of a directory's accounts and of deleted ones. Such an account is named after its folder.
///
/// A directory can give an account any home, so it stays a gap.
pub fn other_homes(query: &Query<'_>, mut seen: BTreeSet<PathBuf>, gaps: &mut Gaps) -> Vec<Home> {
    let mut roots = BTreeSet::from([PathBuf::from("/home")]);
    if directory::add_gap(query, &["passwd"], gaps) {
        roots.extend(directory::home_roots(query, gaps));
    }
    let mut homes = Vec::new();
    // Each with its level, and the owner of the folder above it.
    let mut left = VecDeque::from_iter(roots.into_iter().map(|root| (root, 0, None)));
    while let Some((path, level, above)) = left.pop_front() {
        let Some(folder) = present(Folder::open(query, &path), &path, gaps) else {
            continue;
        };
        let Some(uid) = required(owner(&folder).ok_or("io"), &path, gaps) else {
            continue;
        };
        if level > 0 && !seen.insert(folder.path.clone()) {
            continue;
        }
        // What an account owns is a home. Only the administrator's folders hold further homes.
        let is_shared = above.is_none_or(|above| above == uid);
        let entries = if is_shared {
            folder.entries(gaps)
        } else {
            Vec::new()
        };
        let (hidden, mut inner): (Vec<_>, Vec<_>) = entries
            .into_iter()
            .partition(|(name, _)| level > 0 && name.as_encoded_bytes().starts_with(b"."));
        inner.retain(|(name, kind)| {
            level < HOME_LEVELS && *kind != FileType::RegularFile && name != "lost+found"
        });
        if seen.len() + left.len() + inner.len() > HOME_FOLDERS_MAX {
            gaps.add(&path, "too_many");
        } else {
            left.extend(
                inner
                    .iter()
                    .map(|(name, _)| (folder.path.join(name), level + 1, Some(uid))),
            );
        }
        if level == 1 || !is_shared || !hidden.is_empty() {
            homes.push(Home {
                user: path.file_name().map(disk::shown).unwrap_or_default(),
                uid,
                folder: Some(folder.path),
                is_owner: true,
            });
        }
    }
    homes
}

fn owner(folder: &Folder) -> Option<u32> {
    rustix::fs::fstat(&folder.handle).ok().map(|stat| stat.st_uid)
}

fn records<T>(
    query: &Query<'_>,
    name: &str,
    gaps: &mut Gaps,
    parse: impl Fn(&[&[u8]], &Path, u32) -> Option<T>,
) -> Vec<T> {
    let mut records = Vec::new();
    for folder in FOLDERS {
        let path = Path::new(folder).join(name);
        let read = disk::read(query, &path, DATABASE_BYTES_MAX);
        let bytes = if folder == "/etc" {
            required(read, &path, gaps)
        } else {
            present(read, &path, gaps)
        };
        for (line, number) in bytes.unwrap_or_default().split(|byte| *byte == b'\n').zip(1..) {
            match line.trim_ascii_start() {
                [] | [b'#', ..] => {}
                [b'+' | b'-', ..] => gaps.add(&path, DIRECTORY_SERVICE),
                line => {
                    let fields: Vec<&[u8]> = line.split(|byte| *byte == b':').collect();
                    records.extend(required(
                        parse(&fields, &path, number).ok_or(MALFORMED),
                        &path,
                        gaps,
                    ));
                }
            }
        }
    }
    records
}

fn number(field: &[u8]) -> Option<u32> {
    std::str::from_utf8(field).ok()?.trim_ascii_start().parse().ok()
}

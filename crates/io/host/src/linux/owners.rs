//! The names of local users. Directory services are not queried, because an unreachable one would block.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

/// The id, the name and the home of each account in the host's `/etc/passwd`.
#[derive(Debug, Default)]
pub struct Owners {
    by_uid: BTreeMap<u32, (String, PathBuf)>,
    /// Also those of accounts that share an id.
    pub homes: BTreeSet<PathBuf>,
}

impl Owners {
    /// Without the file, every user is known by number.
    pub fn read() -> Owners {
        Owners::parse(&super::files::read("/etc/passwd").unwrap_or_default())
    }

    pub(crate) fn parse(passwd: &[u8]) -> Owners {
        let users = String::from_utf8_lossy(passwd);
        let user = |line: &str| {
            let mut fields = line.split(':');
            let (name, uid) = (fields.next()?, fields.nth(1)?.parse().ok()?);
            Some((uid, (name.to_owned(), fields.nth(2).unwrap_or_default().into())))
        };
        let users: Vec<(u32, (String, PathBuf))> = users.lines().filter_map(user).collect();
        let homes = users.iter().map(|(_, (_, home))| home.clone());
        Owners {
            homes: homes.filter(|home| home.is_absolute()).collect(),
            // The first entry for a uid wins, as in the C library.
            by_uid: users.into_iter().rev().collect(),
        }
    }

    /// The name of each user id.
    pub fn names(&self) -> BTreeMap<u32, String> {
        let users = self.by_uid.iter();
        users.map(|(uid, (name, _))| (*uid, name.clone())).collect()
    }

    /// Returns the user name, or the numeric uid if there is none.
    pub fn name(&self, uid: u32) -> String {
        self.by_uid
            .get(&uid)
            .map_or_else(|| uid.to_string(), |(name, _)| name.clone())
    }

    /// The name of the user that a process acts as.
    pub fn of_process(&self, pid: i32) -> Option<String> {
        super::process::uid(pid).map(|uid| self.name(uid))
    }

    /// The name of a file's owner.
    pub fn of_file(&self, opened: &super::confined::RegularFile) -> String {
        self.name(opened.stat.st_uid)
    }

    /// The user's home folder.
    pub(crate) fn home(&self, uid: u32) -> Option<&Path> {
        self.by_uid.get(&uid).map(|(_, home)| home.as_path())
    }
}

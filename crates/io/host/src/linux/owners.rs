//! The names of local users. Directory services are not queried, because an unreachable one would block.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

/// The name and the home of each user id in the host's `/etc/passwd`.
#[derive(Debug, Default)]
pub struct Owners(BTreeMap<u32, (String, PathBuf)>);

impl Owners {
    /// Without the file, every user is known by number.
    pub fn read() -> Owners {
        Owners::parse(&std::fs::read("/etc/passwd").unwrap_or_default())
    }

    pub(crate) fn parse(passwd: &[u8]) -> Owners {
        let users = String::from_utf8_lossy(passwd);
        let user = |line: &str| {
            let mut fields = line.split(':');
            let (name, uid) = (fields.next()?, fields.nth(1)?.parse().ok()?);
            Some((uid, (name.to_owned(), fields.nth(2).unwrap_or_default().into())))
        };
        // The first entry for a uid wins, as in the C library.
        Owners(users.lines().rev().filter_map(user).collect())
    }

    /// Returns the user name, or the numeric uid if there is none.
    pub fn name(&self, uid: u32) -> String {
        self.0
            .get(&uid)
            .map_or_else(|| uid.to_string(), |(name, _)| name.clone())
    }

    /// The user's home folder.
    pub(crate) fn home(&self, uid: u32) -> Option<&Path> {
        self.0.get(&uid).map(|(_, home)| home.as_path())
    }
}

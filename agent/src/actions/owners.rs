//! The host's local accounts. Directory services are not queried, because an unreachable one would block.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

/// What `/etc/passwd` says.
#[derive(Default)]
pub(super) struct Owners {
    pub names: BTreeMap<u32, String>,
    pub homes: BTreeSet<PathBuf>,
}

impl Owners {
    pub fn read() -> Owners {
        let users = std::fs::read("/etc/passwd").unwrap_or_default();
        let mut owners = Owners::default();
        for line in String::from_utf8_lossy(&users).lines() {
            let fields: Vec<_> = line.split(':').collect();
            if let Some(uid) = fields.get(2).and_then(|uid| uid.parse().ok()) {
                // The first entry for a uid wins, as in the C library.
                owners.names.entry(uid).or_insert_with(|| fields[0].to_owned());
                let home = fields.get(5).filter(|home| home.starts_with('/'));
                owners.homes.extend(home.map(PathBuf::from));
            }
        }
        owners
    }

    /// Returns the user name, or the numeric uid if there is none.
    #[cfg(feature = "yara")]
    pub fn name(&self, uid: u32) -> String {
        self.names.get(&uid).cloned().unwrap_or_else(|| uid.to_string())
    }
}

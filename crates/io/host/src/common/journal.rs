//! Recognises the files of journald, also copies on another system.

use std::path::Path;

use crate::confined::Fence;
use crate::journal::FOLDERS;

/// Whether the policy's roots include the journal.
pub fn is_within(fence: &Fence) -> bool {
    FOLDERS.iter().any(|folder| fence.holds(Path::new(folder)))
}

/// Whether journald would give a file this name.
pub fn is_file(path: &Path) -> bool {
    path.extension()
        .is_some_and(|end| end == "journal" || end == "journal~")
}

/// Whether systemd-journal-remote keeps the records of another host in this file.
pub fn is_remote(path: &Path) -> bool {
    path.parent().is_some_and(|folder| folder.ends_with("remote"))
}

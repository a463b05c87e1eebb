//! The whole path of a file that a system call names.
//!
//! The kernel logs a name as the program gave it. It may be relative to a descriptor, whose folder is not logged.

use super::audit::Record;
use super::{FileId, Host};

/// The descriptor that stands for the working folder. Its upper half varies.
const AT_FDCWD: &str = "ffffff9c";

/// None: the folder is not known. `path` is one of the call's `records`.
pub(super) fn resolve(
    call: &Record,
    path: &Record,
    records: &[Record],
    host: Option<&dyn Host>,
) -> Option<String> {
    let name = path.get("name").filter(|name| *name != "(null)")?;
    if name.starts_with('/') {
        return Some(join("/", name));
    }
    let field = |name| records.iter().find_map(|record| record.get(name));
    let working = field("cwd")?;
    let descriptor = match call.get("SYSCALL")? {
        "execveat" | "mkdirat" | "mknodat" | "openat" | "openat2" => call.get("a0"),
        "symlinkat" => call.get("a1"),
        "linkat" | "renameat" | "renameat2" => call.get("a2"),
        "bind" | "creat" | "execve" | "link" | "mkdir" | "mknod" | "open" | "rename" | "symlink" => None,
        _ => return None,
    };
    if descriptor.is_none_or(|descriptor| descriptor.ends_with(AT_FDCWD)) {
        return Some(join(working, name));
    }
    // The folder is usually an argument, as in `cp job /etc/cron.d`. The logged inode proves which one.
    let host = host?;
    let words = field("proctitle").unwrap_or_default().rsplit([' ', '=']).take(64);
    let parents = Vec::from_iter(
        records
            .iter()
            .filter(|record| record.name_type() == Some("PARENT")),
    );
    let mut candidates = words.chain(["."]).map(|word| join(&join(working, word), name));
    candidates.find(|candidate| match parents[..] {
        [parent] => is_file(parent, host.file_id(&join(candidate, ".."))),
        _ => is_file(path, host.file_id(candidate)),
    })
}

fn is_file(path: &Record, found: Option<FileId>) -> bool {
    found.is_some_and(|FileId { major, minor, inode }| {
        path.get("inode") == Some(&inode.to_string())
            && path
                .get("dev")
                .is_none_or(|device| device == format!("{major:02x}:{minor:02x}"))
    })
}

/// The result has no `.`, `..` or double slash.
fn join(folder: &str, name: &str) -> String {
    let folder = if name.starts_with('/') { "" } else { folder };
    let mut parts = Vec::new();
    for part in folder.split('/').chain(name.split('/')) {
        match part {
            "" | "." => {}
            ".." => parts.truncate(parts.len().saturating_sub(1)),
            _ => parts.push(part),
        }
    }
    format!("/{}", parts.join("/"))
}

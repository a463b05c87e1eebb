//! What a file is for, by its path and its mode.

use catalogue::table::timeline::File;
use values::path::TEMPORARY_FOLDERS;
use values::roles::ACCESS_FILES;
pub use values::roles::{is_cron_table, is_startup};
use values::script::{Language, is_script};

const ACCOUNTS: [&str; 6] = ["group", "gshadow", "passwd", "shadow", "subgid", "subuid"];
/// Ends of the names of files that shells and their tools write by themselves.
#[rustfmt::skip]
const BY_PRODUCTS: [&str; 9] = [
    "_history", ".lesshst", ".sudo_as_admin_successful", ".viminfo", ".wget-hsts", "known_hosts", "known_hosts.old",
    "ld.so.cache", "motd.legal-displayed",
];

/// Programs keep their own books in these folders.
#[rustfmt::skip]
const BOOKKEEPING: [&str; 8] = [
    "/run", "/var/cache", "/var/lib/apt", "/var/lib/dpkg", "/var/lib/nginx", "/var/lib/sudo", "/var/lib/systemd", "/var/log",
];

/// The last part of a path.
pub fn file_name(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or(path)
}

/// Whether a path lies beneath a folder.
pub fn is_beneath(path: &str, folder: &str) -> bool {
    path.strip_prefix(folder.trim_end_matches(['/', '*']))
        .is_some_and(|rest| rest.starts_with('/'))
}

pub fn grants_access(path: &str) -> bool {
    ACCESS_FILES.iter().any(|part| path.contains(part)) || lists_accounts(path)
}

/// Whether it is `/etc/passwd` or a related file, or the backup of one.
pub fn lists_accounts(path: &str) -> bool {
    path.strip_prefix("/etc/")
        .is_some_and(|name| ACCOUNTS.contains(&name.trim_end_matches('-')))
}

/// Whether it is a database or a dump of one.
pub fn is_database(path: &str) -> bool {
    [
        ".db", ".dump", ".ibd", ".rdb", ".sql", ".sql.gz", ".sqlite", ".sqlite3",
    ]
    .iter()
    .any(|end| path.ends_with(end))
}

pub fn is_by_product(path: &str) -> bool {
    BY_PRODUCTS.iter().any(|end| path.ends_with(end))
}

pub fn is_bookkeeping(path: &str) -> bool {
    BOOKKEEPING.iter().any(|folder| is_beneath(path, folder))
}

/// Whether a file can run on the host or in its visitors' browsers, or makes something run.
pub fn is_code(file: &File) -> bool {
    let language = Language::of_name(file_name(&file.path));
    is_program(file)
        || is_startup(&file.path)
        || language.is_some_and(|language| !matches!(language, Language::Image | Language::Settings))
}

pub fn is_program(file: &File) -> bool {
    file.mode.is_some_and(|mode| mode & 0o111 != 0) || is_script(&file.path)
}

/// Whether a path begins with a hidden name in a temporary folder. Hidden names further down are usual in sources.
pub fn is_hidden_temporary(path: &str) -> bool {
    path.split_once("/.")
        .is_some_and(|(folder, _)| TEMPORARY_FOLDERS.contains(&folder))
}

/// Whether a path lies where packages unpack their files.
pub fn is_packaged(path: &str) -> bool {
    ["/bin", "/boot", "/lib", "/sbin", "/usr"]
        .iter()
        .any(|folder| is_beneath(path, folder))
        && !is_beneath(path, "/usr/local")
}

/// sshd reads these at each login, and they open no account.
pub fn is_host_key(path: &str) -> bool {
    file_name(path).starts_with("ssh_host_")
}

/// Whether a file's content was written later than a time on its host's clock.
pub fn is_modified_after(file: &File, time_ms: i64) -> bool {
    file.mtime
        .is_some_and(|mtime| mtime > time_ms / crate::SECOND + 1)
}

//! What the files and programs of Linux are for. Signals and traces share these names, so that neither misses what the other knows.
//!
//! Older agents know no new fields, so the library's signals repeat these lists. A test of `rulesets` compares them.

/// The beginnings of the paths of the tables of cron.
pub const CRON_TABLES: [&str; 3] = ["/etc/anacrontab", "/etc/cron", "/var/spool/cron/"];
/// Parts of the paths of the other files that make something start.
#[rustfmt::skip]
pub const STARTUP_FILES: [&str; 20] = [
    "/etc/apt/apt.conf.d/", "/etc/bash.bashrc", "/etc/init.d/", "/etc/ld.so.preload", "/etc/profile", "/etc/rc.local",
    "/etc/udev/rules.d/", "/etc/update-motd.d/", "/etc/zsh/", "/systemd/system/", "/systemd/user/", "/.bash_login",
    "/.bash_profile", "/.bashrc", "/.profile", "/.ssh/rc", "/.zlogin", "/.zprofile", "/.zshenv", "/.zshrc",
];
/// Parts of the paths of the files that decide who may log in or become root, besides the lists of accounts.
pub const ACCESS_FILES: [&str; 4] = [
    "/authorized_keys",
    "/etc/pam.d/",
    "/etc/ssh/sshd_config",
    "/etc/sudoers",
];
/// The programs that install the packages of a system.
#[rustfmt::skip]
pub const PACKAGE_MANAGERS: [&str; 9] = [
    "apk", "apt", "apt-get", "dnf", "dpkg", "rpm", "unattended-upgrade", "yum", "zypper",
];

/// Parts of the paths of the folders that the package managers of languages fill, such as npm, pip, Composer and Bundler.
pub const DEPENDENCY_FOLDERS: [&str; 5] = [
    "/dist-packages/",
    "/gems/",
    "/node_modules/",
    "/site-packages/",
    "/vendor/",
];
/// Parts of the paths of the folders from which web servers serve files.
pub const WEB_ROOTS: [&str; 5] = [
    "/htdocs/",
    "/public_html/",
    "/srv/www/",
    "/usr/share/nginx/",
    "/var/www/",
];
/// The commands with which people find out who and where they are. Scripts ask for single values, as with `id -u`.
pub const ORIENTATION_COMMANDS: [&str; 3] = ["id", "uname -a", "whoami"];

/// Whether a file belongs to a library that an application depends on.
pub fn is_dependency(path: &str) -> bool {
    DEPENDENCY_FOLDERS.iter().any(|part| path.contains(part))
}

/// Whether a web server usually serves a file at this path.
pub fn is_served(path: &str) -> bool {
    WEB_ROOTS.iter().any(|part| path.contains(part))
}

/// Whether a file or a folder holds backups, by the words of its path.
pub fn is_backup(path: &str) -> bool {
    let mut words = path.split(|letter: char| !letter.is_ascii_alphabetic());
    words.any(|word| matches!(word, "backup" | "backups" | "snapshot" | "snapshots"))
}

/// Whether a path is a table of cron.
pub fn is_cron_table(path: &str) -> bool {
    CRON_TABLES.iter().any(|start| path.starts_with(start))
}

/// Whether a file makes something start.
pub fn is_startup(path: &str) -> bool {
    is_cron_table(path) || STARTUP_FILES.iter().any(|part| path.contains(part))
}

/// Whether a program installs the packages of a system.
pub fn is_package_manager(program: &str) -> bool {
    PACKAGE_MANAGERS.contains(&program.rsplit('/').next().unwrap_or(program))
}

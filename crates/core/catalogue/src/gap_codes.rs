//! Why something was not read on a host. docs/reference/table-sources.md explains all codes.

/// The code of each table that only a running system has.
pub const NOT_ON_A_DISK: &str = "not_on_a_disk";

/// A newer host may send a code that this program does not know, which is then shown as it is.
pub fn in_words(code: &str) -> &str {
    match code {
        NOT_ON_A_DISK => "a disk has no processes, connections, mounts, containers or kernel to check",
        "command_not_run" => "sshd also takes keys from a command, which Cordon does not run",
        "denied" => "Cordon lacks the right to read it",
        "directory_service" => "accounts also come from a directory such as LDAP, which Cordon does not ask",
        "foreign_link" => "an account's link leads to a file that the account may not read",
        "malformed" => "it is damaged, and was read only in part",
        "no_agent" => "the host has no agent",
        "no_answer" => "the host did not answer",
        "no_baseline" => "the host has no baseline to compare with",
        "no_digest" => "its package has no hash to compare it with",
        "no_package_database" => "there is no database of dpkg or rpm to compare files with",
        "not_listed" => "the answer had no room for them",
        "not_responding" => "it is on a network share that does not answer",
        "not_started" => "the host was offline, or did not begin in time",
        "other_mount" => "it is a network share, which checks do not enter",
        "outside_policy" => "the host's policy keeps Cordon out of it",
        "secret" => "the host treats it as a secret file",
        "too_deep" => "its folders are nested too deeply",
        "too_large" => "it is too large to read",
        "too_many" => "it has more entries than a check reads",
        "unfinished" => "dpkg is running or was interrupted",
        "unsupported" => "Cordon cannot read this kind of content",
        other => other,
    }
}

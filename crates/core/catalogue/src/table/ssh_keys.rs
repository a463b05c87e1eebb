//! The table `ssh_keys`.

super::table! {
    /// The keys that let people log in over SSH, of every account.
    pub struct SshKey in "ssh_keys" takes ["changed_since", "container", "code"] {
        /// `key` for an authorised key, `authority` for one of sshd's `TrustedUserCAKeys`.
        kind: &'static str => ["key", "authority"],
        /// The account that it opens. An authority has none.
        user: Option<String> = shown,
        /// The account's number.
        uid: Option<u32>,
        /// Such as `ssh-ed25519`.
        algorithm: String,
        /// As `ssh-keygen -l` prints it.
        fingerprint: String = shown,
        /// The text after the key.
        comment: String = shown,
        /// The options before the key, such as `command="..."`.
        options: String,
        /// The file.
        path: String,
        /// The number of the line, from 1.
        line: u32,
        /// The later of the file's mtime and ctime.
        changed_ms: i64,
        /// With `code`: what its `command` and `environment` do, such as `runs_hidden`.
        behaviour: Option<Vec<String>> => super::BEHAVIOURS,
    }
}

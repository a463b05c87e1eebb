//! The table `logins`.

super::table! {
    /// Who is and was logged in, from utmp, logind, wtmp, wtmpdb, btmp, the journal and the text logs. Each file's newest record is first.
    pub struct Login in "logins" takes ["changed_since", "container"] {
        /// `current`, `login` (from the history), `failed` or `boot`.
        kind: &'static str = shown => ["current", "login", "failed", "boot"],
        /// The account. For a failed login it is whatever was typed.
        user: String = shown,
        /// The terminal.
        tty: String = shown,
        /// Where the login came from. For a boot it is the kernel's version.
        remote_host: String = shown,
        /// The first process of the session.
        pid: Option<i32>,
        /// The PAM service, such as `sshd`. utmp, wtmp and btmp do not record it.
        service: Option<String>,
        /// When it began, in seconds since 1970.
        time: i64 = shown,
        /// When it ended, if that is recorded.
        ended_ms: Option<i64>,
        /// How it ended: `logout`, `shutdown` or `crash`.
        ended_by: Option<&'static str> => ["logout", "shutdown", "crash"],
        /// The file that has the record.
        path: String,
    }
}

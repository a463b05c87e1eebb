//! The table `accounts`.

super::table! {
    /// Local users, groups and sudo rules. It never has the hash of a password.
    pub struct Account in "accounts" takes ["container", "provenance", "code"] {
        /// `user`, `group` or `sudo`.
        kind: &'static str = shown => ["user", "group", "sudo"],
        /// The user, also the one that a sudo rule names.
        username: Option<String> = shown,
        /// The group, a user's primary group, or the group that a sudo rule names.
        groupname: Option<String> = shown,
        /// The user's number.
        uid: Option<u32> = shown,
        /// The number of that group.
        gid: Option<u32>,
        /// The user's full name or purpose.
        description: Option<String>,
        /// The user's home.
        directory: Option<String>,
        /// The user's shell.
        shell: Option<String> = shown,
        /// The groups that list the user as a member.
        groups: Option<Vec<String>>,
        /// The users that the group lists. For a group's sudo rule: all its local users.
        members: Option<Vec<String>>,
        /// `active`, `locked`, `not_set`, or `empty` if no password is needed.
        password_status: Option<&'static str> => ["active", "locked", "not_set", "empty"],
        /// The day of the password's last change, counted from 1970.
        last_change: Option<i64>,
        /// The day on which the account expires, counted from 1970.
        expire: Option<i64>,
        /// The first word of a sudo rule: who it is for, `Defaults`, or the kind of an alias.
        header: Option<String>,
        /// The rest of the rule.
        rule_details: Option<String> = shown,
        /// A sudo rule as it is written.
        text: Option<String>,
        /// The file that has the entry.
        path: String,
        /// The number of its line, from 1.
        line: u32,
        /// With `provenance`, of a sudo rule's file: `packaged`, `modified`, `unowned` or `unknown`.
        provenance: Option<&'static str> => ["packaged", "modified", "unowned", "missing", "unknown"],
        /// With `provenance`: its package, as `NAME=VERSION`.
        package: Option<String>,
        /// With `code`, of a sudo rule: `grants_access` if it lets everybody, or an account that cannot log in, run any command.
        behaviour: Option<Vec<String>> => ["grants_access"],
    }
}

//! What a playbook needs before it is armed. Each setting is a constant of the cluster.
//!
//! Only `cordon playbook arm` reads these declarations, so they are not in the manifest.

/// One entry of `settings`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Setting {
    /// The constant's name.
    pub name: String,
    /// What the person is asked for.
    pub description: String,
    /// Which answers are valid, and what is set up for them.
    pub kind: Kind,
    /// What happens without it. None: it is required.
    pub without: Option<String>,
}

/// The type of a setting.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Kind {
    /// A connection's name.
    Connection(System),
    /// A list of such names.
    Connections(System),
    /// True if there is such a connection. Its action finds the connection by itself.
    Switch(System),
    /// Ids, labels or `*`.
    Hosts {
        /// The label to suggest, as `KEY=VALUE`, if a host has it.
        label: Option<String>,
        /// The setting whose hosts are suggested otherwise. None: all hosts.
        fallback: Option<String>,
    },
    /// Absolute paths.
    Paths {
        /// The paths to suggest, as far as the backups have them.
        usual: Vec<String>,
    },
    /// `ADDRESS:PORT` of the server that has the hosts' backups.
    BackupServer {
        /// The setting with the paths that the backups must contain.
        paths: String,
        /// The role of those who choose the backup to restore.
        role: Option<String>,
    },
    /// Addresses and networks.
    Networks,
    /// Where sshd logs, for a log source. Or else as [`Kind::Alerts`].
    Logins {
        /// The setting with the hosts whose logs are followed.
        hosts: String,
    },
    /// The mapping of a product, for a hook.
    Alerts,
    /// JSON or text.
    Json,
}

/// The connections that are valid for a setting.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct System {
    /// The action that the connection must provide. None: it must have one of `kinds`.
    pub action: Option<String>,
    /// The usual kinds of connection, the preferred one first. Never empty.
    pub kinds: Vec<String>,
}

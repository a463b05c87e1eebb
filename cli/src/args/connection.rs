//! `connection`.

use std::path::PathBuf;

use clap::{Args, Subcommand};

use super::example;

#[derive(Debug, Subcommand)]
pub enum Connection {
    /// Ask for what a connection needs, test it, and store it in the cluster.
    ///
    /// Its secrets are encrypted, and never shown again. If the test fails, nothing is changed and the exit code is 1. Some
    /// connections go into the files of this computer's coordinator instead. See docs/guides/connections.md.
    #[command(after_help = example("cordon connection add slack\ncordon connection add slack --set url_file=webhook.txt"))]
    Add(AddConnection),
    /// Remove a connection with its secrets, from the cluster and from this computer's coordinator.
    #[command(after_help = example("cordon connection remove slack"))]
    Remove {
        /// The connection's name.
        name: String,
        #[command(flatten)]
        local: LocalFlags,
    },
    /// Store the connections of the coordinators' files in the cluster, so that every coordinator has them.
    ///
    /// The exit code is 10 if one was not stored, or waits for approvers. See docs/guides/connections.md#connections-in-files.
    Move {
        /// The connections [default: all]
        #[arg(value_name = "NAME")]
        names: Vec<String>,
        #[command(flatten)]
        local: LocalFlags,
    },
    /// List a coordinator's connections, and the actions that each provides.
    ///
    /// See docs/guides/connections.md.
    List,
    /// Test a connection from every coordinator and report problems. Changes nothing.
    ///
    /// Each coordinator of your context connects and logs in. The exit code is 1 unless all succeed.
    #[command(after_help = example("cordon connection test core-switch"))]
    Test {
        /// The connection's name.
        name: String,
    },
    /// Say who may use a connection, and whether changes over it need approval. It replaces the connection's rule.
    ///
    /// The rule is part of the policy: a stricter one applies at once, and any other waits for approvers. `cordon policy
    /// show` lists the rules. See docs/guides/access.md#connections.
    #[command(after_help = example(r#"cordon connection restrict okta --role identity --approval --reason "only the identity team""#))]
    Restrict(super::RestrictConnection),
}

#[derive(Debug, Default, Args)]
pub struct AddConnection {
    /// An integration such as slack, or one of smtp, imap, dns, clamd, list, ldap, active-directory, postgres,
    /// heartbeat, backup and http.
    pub kind: String,
    /// The name that playbooks use [default: the kind]
    #[arg(long)]
    pub name: Option<String>,
    /// A key of the connection, such as url=URL or settings.project=SEC. A secret is copied from a file, as in
    /// password_file=FILE; `-` is standard input. Can be repeated. Only missing required keys are then asked for.
    #[arg(long, value_name = "KEY=VALUE")]
    pub set: Vec<String>,
    /// Also announce approval requests over it.
    #[arg(long)]
    pub approvals: bool,
    /// `setup` or `playbook arm` adds it as a pager or a chat.
    #[arg(skip)]
    pub is_for_messages: bool,
    /// Replace the connection that has this name.
    #[arg(long)]
    pub replace: bool,
    /// Check the keys, but do not call the other system.
    #[arg(long)]
    pub no_test: bool,
    /// Write the connection into this folder instead, to copy it to the coordinators.
    #[arg(long, value_name = "DIR", conflicts_with_all = ["dir", "approvals"])]
    pub to: Option<PathBuf>,
    #[command(flatten)]
    pub local: LocalFlags,
}

#[derive(Debug, Default, Args)]
pub struct LocalFlags {
    /// The folder that was given to `cordon up` [default: ~/.local/share/cordon]
    #[arg(long, value_name = "DIR")]
    pub dir: Option<PathBuf>,
}

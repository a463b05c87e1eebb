//! The arguments of `cluster` and `constant`.

use clap::Subcommand;
use playbook::manifest::Type;

#[derive(Debug, Subcommand)]
pub enum Cluster {
    /// Show the members and whether each one responds.
    Status,
    /// Add a member that was started with `join = true`.
    Add {
        /// The member's name.
        name: String,
        #[arg(long)]
        raft_id: u64,
        #[arg(long, value_name = "HOST:PORT")]
        peer: String,
        #[arg(long, value_name = "HOST:PORT")]
        agent: String,
        #[arg(long, value_name = "HOST:PORT")]
        operator: String,
        #[arg(long, value_name = "HOST:PORT")]
        enroll: String,
    },
    /// Remove a member permanently.
    Remove {
        raft_id: u64,
        /// Do not ask for confirmation.
        #[arg(long)]
        confirm: bool,
        /// Remove the member even if it holds the only copy of some evidence.
        #[arg(long)]
        lose_evidence: bool,
    },
    /// Transfer leadership to a member.
    Transfer { raft_id: u64 },
}

#[derive(Debug, Subcommand)]
pub enum Constant {
    /// Set a constant. Active runs keep the value that they were planned with.
    Set {
        name: String,
        /// The value: JSON or plain text
        value: String,
        /// Check the value against an input type, such as `ip` or `list<sha256>`, and store its canonical spelling
        #[arg(long = "type", value_name = "TYPE", value_parser = input_type)]
        kind: Option<Type>,
    },
    /// Remove a constant.
    Unset { name: String },
    /// List the constants.
    List,
}

fn input_type(text: &str) -> Result<Type, &'static str> {
    playbook::parse_type(text).ok_or("write the type of an input, such as sha256, cidr or list<ip>")
}

//! The arguments of `cluster` and `constant`.

use clap::Subcommand;
use playbook::manifest::Type;

#[derive(Debug, Subcommand)]
pub enum Cluster {
    /// Show the members, and who does not answer.
    Status,
    /// Add a member that waits with `join = true`.
    Add {
        /// Its name.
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
    /// Remove a member for good.
    Remove {
        raft_id: u64,
        /// Do not ask before.
        #[arg(long)]
        confirm: bool,
        /// Go on even where no other member holds a piece of evidence that this one held.
        #[arg(long)]
        lose_evidence: bool,
    },
    /// Hand leadership to a member.
    Transfer { raft_id: u64 },
}

#[derive(Debug, Subcommand)]
pub enum Constant {
    /// Set one. Runs that go on keep what they were planned with.
    Set {
        name: String,
        /// JSON, or text as it is typed
        value: String,
        /// Check the value against an input type, such as `ip` or `list<sha256>`, and store its canonical spelling
        #[arg(long = "type", value_name = "TYPE", value_parser = input_type)]
        kind: Option<Type>,
    },
    /// Remove one.
    Unset { name: String },
    /// List them.
    List,
}

fn input_type(text: &str) -> Result<Type, &'static str> {
    playbook::parse_type(text).ok_or("write the type of an input, such as sha256, cidr or list<ip>")
}

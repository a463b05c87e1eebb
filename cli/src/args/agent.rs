//! The arguments of `agent` and `enroll-token`.

use clap::Subcommand;

#[derive(Debug, Subcommand)]
pub enum Agent {
    /// List them, by id.
    List {
        /// Only those with a live session.
        #[arg(long)]
        online: bool,
        /// Only those that are isolated, as they say themselves.
        #[arg(long)]
        isolated: bool,
    },
    /// Show one with its isolation, labels and facts.
    Show {
        /// Its id, its host name or an address.
        #[arg(value_name = "HOST")]
        id: String,
    },
    /// Set labels (KEY=VALUE) and remove them (KEY-).
    Label {
        /// Its id or its host name.
        #[arg(value_name = "HOST")]
        id: String,
        #[arg(required = true, value_name = "KEY=VALUE|KEY-")]
        labels: Vec<String>,
    },
    /// Cut hosts off the network: runs library:isolate, and follows it.
    Isolate {
        /// Their ids or host names.
        #[arg(required = true, value_name = "HOST")]
        hosts: Vec<String>,
        /// Why, in at least 8 characters.
        #[arg(long)]
        reason: String,
        /// How long it lasts at most [default: 24h]
        #[arg(long, value_name = "DURATION")]
        ttl: Option<String>,
        /// What stays reachable besides the coordinators, such as `10.0.9.7:22` or `dns`. Can be repeated.
        #[arg(long, value_name = "ADDRESS")]
        allow: Vec<String>,
        /// Do not ask before.
        #[arg(long)]
        confirm: bool,
    },
    /// Let isolated hosts back on the network, once somebody else agrees: runs library:un-isolate, and follows it.
    Release {
        /// Their ids or host names.
        #[arg(required = true, value_name = "HOST")]
        hosts: Vec<String>,
        /// Why, in at least 8 characters.
        #[arg(long)]
        reason: String,
        /// Do not ask before.
        #[arg(long)]
        confirm: bool,
    },
    /// Say that agents which chose their ids themselves are the hosts of those names.
    Confirm {
        /// Their ids.
        #[arg(value_name = "ID", required_unless_present = "all")]
        ids: Vec<String>,
        /// All that wait for it. Shows them, and asks.
        #[arg(long, conflicts_with = "ids")]
        all: bool,
        /// Do not ask.
        #[arg(long, requires = "all")]
        confirm: bool,
    },
    /// Revoke its identity for good and cut its session.
    Revoke {
        /// Its id or its host name.
        #[arg(value_name = "HOST")]
        id: String,
        #[arg(long)]
        reason: String,
    },
    /// Give the copy of a machine an identity of its own.
    Split {
        id: String,
        /// Which machine gets it, as `agent show` numbers them [default: the one that was told apart last]
        #[arg(long, value_name = "NUMBER", value_parser = clap::value_parser!(u32).range(1..))]
        machine: Option<u32>,
        /// What it is called from now on [default: the id and a number]
        #[arg(long, value_name = "ID")]
        new_id: Option<String>,
    },
}

#[derive(Debug, Subcommand)]
pub enum EnrollToken {
    /// Make one. Its secret is shown once.
    Create {
        /// How many agents may use it.
        #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..))]
        uses: u32,
        /// How long it holds.
        #[arg(long, default_value = "10m", value_name = "DURATION")]
        ttl: String,
        /// A label of every agent that joins with it.
        #[arg(long = "label", value_name = "KEY=VALUE")]
        labels: Vec<String>,
        /// The id of the agent that joins with it; only with one use.
        #[arg(long, value_name = "ID")]
        agent_id: Option<String>,
        /// The agent exists, and its machine was installed anew: who joins takes back its id and labels.
        #[arg(long, requires = "agent_id", conflicts_with_all = ["uses", "labels"])]
        replace: bool,
    },
    /// List them, without their secrets.
    List,
    /// Make one useless.
    Revoke { id: String },
}

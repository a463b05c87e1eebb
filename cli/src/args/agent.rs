//! The arguments of `agent` and `enroll-token`.

use clap::Subcommand;

#[derive(Debug, Subcommand)]
pub enum Agent {
    /// List agents, sorted by id.
    List {
        /// Only agents that are connected.
        #[arg(long)]
        online: bool,
        /// Only agents that report that they are isolated.
        #[arg(long)]
        isolated: bool,
    },
    /// Show an agent with its isolation, labels and facts.
    Show {
        /// The agent's id, host name or address.
        #[arg(value_name = "HOST")]
        id: String,
    },
    /// Set labels (KEY=VALUE) and remove them (KEY-).
    Label {
        /// The agent's id or host name.
        #[arg(value_name = "HOST")]
        id: String,
        #[arg(required = true, value_name = "KEY=VALUE|KEY-")]
        labels: Vec<String>,
    },
    /// Isolate hosts from the network. Runs library:isolate and follows the run.
    Isolate {
        /// The agents' ids or host names.
        #[arg(required = true, value_name = "HOST")]
        hosts: Vec<String>,
        /// Why, in at least 8 characters.
        #[arg(long)]
        reason: String,
        /// The maximum duration of the isolation [default: 24h]
        #[arg(long, value_name = "DURATION")]
        ttl: Option<String>,
        /// An address that stays reachable besides the coordinators, such as `10.0.9.7:22` or `dns`. Can be repeated.
        #[arg(long, value_name = "ADDRESS")]
        allow: Vec<String>,
        /// Do not ask for confirmation.
        #[arg(long)]
        confirm: bool,
    },
    /// End the isolation of hosts after another person approves. Runs library:un-isolate and follows the run.
    Release {
        /// The agents' ids or host names.
        #[arg(required = true, value_name = "HOST")]
        hosts: Vec<String>,
        /// Why, in at least 8 characters.
        #[arg(long)]
        reason: String,
        /// Do not ask for confirmation.
        #[arg(long)]
        confirm: bool,
    },
    /// Confirm the identity of agents that chose their own ids.
    Confirm {
        /// The agents' ids.
        #[arg(value_name = "ID", required_unless_present = "all")]
        ids: Vec<String>,
        /// Confirm all unconfirmed agents. Lists them and asks first.
        #[arg(long, conflicts_with = "ids")]
        all: bool,
        /// Do not ask for confirmation.
        #[arg(long, requires = "all")]
        confirm: bool,
    },
    /// Revoke an agent's identity permanently and disconnect the agent.
    Revoke {
        /// The agent's id or host name.
        #[arg(value_name = "HOST")]
        id: String,
        #[arg(long)]
        reason: String,
    },
    /// Give a cloned machine its own identity.
    Split {
        id: String,
        /// The machine that gets the new identity, as numbered by `agent show` [default: the one detected last]
        #[arg(long, value_name = "NUMBER", value_parser = clap::value_parser!(u32).range(1..))]
        machine: Option<u32>,
        /// The new id [default: the old id and a number]
        #[arg(long, value_name = "ID")]
        new_id: Option<String>,
    },
}

#[derive(Debug, Subcommand)]
pub enum EnrollToken {
    /// Create a token. Its secret is shown only once.
    Create {
        /// The number of agents that may use the token.
        #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..))]
        uses: u32,
        /// How long the token is valid.
        #[arg(long, default_value = "10m", value_name = "DURATION")]
        ttl: String,
        /// A label for every agent that joins with the token.
        #[arg(long = "label", value_name = "KEY=VALUE")]
        labels: Vec<String>,
        /// The id for the agent that joins. Only for single-use tokens.
        #[arg(long, value_name = "ID")]
        agent_id: Option<String>,
        /// Re-enroll an existing agent after its machine was reinstalled. The agent keeps its id and labels.
        #[arg(long, requires = "agent_id", conflicts_with_all = ["uses", "labels"])]
        replace: bool,
    },
    /// List tokens, without their secrets.
    List,
    /// Revoke a token.
    Revoke { id: String },
}

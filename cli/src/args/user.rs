//! The arguments of `user` and `role`.

use clap::Subcommand;

#[derive(Debug, Subcommand)]
pub enum User {
    /// List the people whom the cluster knows, with their roles and scopes.
    List,
    /// Give roles to a person. The first grant turns roles on where they are off.
    Grant {
        person: String,
        /// viewer, responder, approver, admin, or a role that a gate names.
        #[arg(required = true, value_name = "ROLE", value_delimiter = ',')]
        roles: Vec<String>,
        /// Limit the person to hosts with this label. Can be repeated: a host must have all.
        #[arg(long, value_name = "KEY=VALUE", value_delimiter = ',')]
        scope: Vec<String>,
        /// Accept a person whom the cluster has not seen yet.
        #[arg(long)]
        new: bool,
    },
    /// Take roles away. `cordon operator revoke` refuses the person's certificates.
    Revoke {
        person: String,
        /// Which roles [default: all]
        #[arg(value_name = "ROLE", value_delimiter = ',')]
        roles: Vec<String>,
    },
    /// Limit a person to the hosts that have all of these labels.
    Scope {
        person: String,
        /// They replace the present scope.
        #[arg(
            required_unless_present = "clear",
            value_name = "KEY=VALUE",
            value_delimiter = ','
        )]
        labels: Vec<String>,
        /// Remove the limit: the person's roles hold for the whole fleet.
        #[arg(long, conflicts_with = "labels")]
        clear: bool,
    },
}

#[derive(Debug, Subcommand)]
pub enum Role {
    /// Give an operator a role. Nobody gives one to himself.
    Grant { operator: String, role: String },
    /// Take it away. What he approved by it, and others have not completed, does not count any more.
    Revoke { operator: String, role: String },
    /// List who holds which.
    List,
}

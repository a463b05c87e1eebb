//! The arguments of `role`.

use clap::Subcommand;

#[derive(Debug, Subcommand)]
pub enum Role {
    /// Give an operator a role. Nobody gives one to himself.
    Grant { operator: String, role: String },
    /// Take it away. What he approved by it, and others have not completed, does not count any more.
    Revoke { operator: String, role: String },
    /// List who holds which.
    List,
}

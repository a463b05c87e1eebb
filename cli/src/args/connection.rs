//! `connection`.

use clap::Subcommand;

/// The subcommands of `connection`.
#[derive(Debug, Subcommand)]
pub enum Connection {
    /// List a coordinator's connections, and the actions that each provides.
    List,
    /// Test a connection from every coordinator and report problems. Changes nothing.
    Test {
        /// The connection's name, as in `[connections.NAME]`.
        name: String,
    },
}

//! `connection`.

use clap::Subcommand;

/// The subcommands of `connection`.
use super::example;

#[derive(Debug, Subcommand)]
pub enum Connection {
    /// List a coordinator's connections, and the actions that each provides.
    ///
    /// See docs/guides/connections.md.
    List,
    /// Test a connection from every coordinator and report problems. Changes nothing.
    ///
    /// Each coordinator of your context connects and logs in. The exit code is 1 unless all succeed.
    #[command(after_help = example("cordon connection test core-switch"))]
    Test {
        /// The connection's name, as in `[connections.NAME]`.
        name: String,
    },
}

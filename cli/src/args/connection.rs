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
    /// Say who may use a connection, and whether changes over it need approval. It replaces the connection's rule.
    ///
    /// The rule is part of the policy: a stricter one applies at once, and any other waits for approvers. `cordon policy
    /// show` lists the rules. See docs/guides/access.md#connections.
    #[command(after_help = example(r#"cordon connection restrict okta --role identity --approval --reason "only the identity team""#))]
    Restrict(super::RestrictConnection),
}

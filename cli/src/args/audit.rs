//! The arguments of `audit`.

use clap::Subcommand;

#[derive(Debug, Subcommand)]
pub enum Audit {
    /// List records in order: the newest; as JSON, and with --after, from the oldest on.
    List {
        /// Start behind this sequence number.
        #[arg(long, value_name = "SEQUENCE")]
        after: Option<u64>,
        /// The newest, also as JSON.
        #[arg(long, conflicts_with = "after")]
        newest: bool,
        #[arg(long, default_value_t = 200)]
        limit: u32,
        #[arg(long, value_name = "ID", default_value = "", hide_default_value = true)]
        run: String,
    },
}

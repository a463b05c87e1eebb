//! The arguments of `evidence`.

use std::path::PathBuf;

use clap::Subcommand;

#[derive(Debug, Subcommand)]
pub enum Evidence {
    /// List what was collected.
    List {
        #[arg(long, value_name = "ID", default_value = "", hide_default_value = true)]
        run: String,
        #[arg(long, value_name = "ID", default_value = "", hide_default_value = true)]
        agent: String,
    },
    /// Fetch one, verified by its hash.
    Get {
        sha256: String,
        /// A new file to write to, or `-` for standard output.
        #[arg(long, value_name = "FILE")]
        to: PathBuf,
    },
    /// Read every copy again and compare its hash.
    Verify { sha256: String },
}

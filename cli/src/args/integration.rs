//! Arguments of `integration`.

use std::path::PathBuf;

use clap::Subcommand;

#[derive(Debug, Subcommand)]
pub enum Integration {
    /// List the published integrations and those of the library.
    List {
        /// Only the integrations that come with Cordon. Works offline.
        #[arg(long)]
        library: bool,
    },
    /// Print an integration's file.
    Show {
        /// The integration's name, or library:NAME (offline).
        name: String,
    },
    /// Check integrations and run their example exchanges, offline.
    #[command(alias = "validate")]
    Test {
        /// Files, or library:NAME.
        #[arg(required = true, value_name = "FILE")]
        files: Vec<String>,
    },
    /// Test an integration and publish it to the cluster.
    Publish { file: PathBuf },
    /// Remove a published integration.
    #[command(alias = "delete")]
    Remove { name: String },
}

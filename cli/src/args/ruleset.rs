//! The arguments of `ruleset`.

use std::path::PathBuf;

use clap::Subcommand;

use super::example;

#[derive(Debug, Subcommand)]
pub enum Ruleset {
    /// Check a file of YARA rules, and make it the newest version of `ruleset://NAME`.
    ///
    /// See docs/guides/mail.md#rule-sets.
    #[command(after_help = example("cordon ruleset publish maldoc maldoc.yar"))]
    Publish { name: String, file: PathBuf },
    /// List the rule sets, with the hash of each one's newest version.
    ///
    /// JSON output also has the earlier versions.
    List,
    /// Remove a rule set with all its versions. Their texts stay in evidence.
    #[command(after_help = example("cordon ruleset remove maldoc"))]
    #[command(alias = "delete")]
    Remove { name: String },
}

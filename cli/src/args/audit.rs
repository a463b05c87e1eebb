//! The arguments of `audit`.

use std::path::PathBuf;

use clap::{Args, Subcommand, builder::NonEmptyStringValueParser};

use super::{HostFlags, example, time::moment_ms};

#[derive(Debug, Subcommand)]
pub enum Audit {
    /// List audit records in order. Shows the newest; with JSON output or --after, starts from the oldest.
    ///
    /// Each record contains the hash of the one before, so a changed record is noticed. A record must pass all
    /// filters. Standard error says where the audit begins; with JSON output only if older records are gone.
    #[command(after_help = example("cordon audit list --host web-1 --action host.isolate --since 2h"))]
    List(ListAudit),
    /// Write the whole audit to a file, one JSON object a line, and check it as `audit verify` does.
    ///
    /// People with a scope are refused. See docs/guides/access.md#audit.
    #[command(after_help = example("cordon audit export --to audit.jsonl"))]
    Export {
        /// A new file to write to.
        #[arg(long, value_name = "FILE")]
        to: PathBuf,
    },
    /// Check an export offline: its chain of hashes, and the heads that this command has seen before.
    ///
    /// The exit code is 1 if the export was changed, and 10 if a part of the audit is missing or no head confirms it.
    #[command(after_help = example("cordon audit verify audit.jsonl"))]
    Verify {
        /// A file of `cordon audit export`.
        file: PathBuf,
    },
}

#[derive(Debug, Args)]
pub struct ListAudit {
    /// Start after this sequence number.
    #[arg(long, value_name = "SEQUENCE")]
    pub after: Option<u64>,
    /// Show the newest records, also with JSON output.
    #[arg(long, conflicts_with = "after")]
    pub newest: bool,
    /// The maximum number of records.
    #[arg(long, default_value_t = 200)]
    pub limit: u32,
    /// Only records of this run.
    #[arg(long, value_name = "ID", default_value = "", hide_default_value = true)]
    pub run: String,
    /// Only records of this person's actions and runs, and of changes to this person.
    #[arg(long, value_parser = NonEmptyStringValueParser::new())]
    pub person: Option<String>,
    #[command(flatten)]
    pub chosen: HostFlags,
    /// Only this action (host.isolate), verb (run.start), or noun of either (run).
    #[arg(long, value_parser = NonEmptyStringValueParser::new())]
    pub action: Option<String>,
    /// Only from this time on: RFC 3339, a date (00:00 UTC), or how long ago, such as `2h`.
    #[arg(long, value_name = "TIME", value_parser = moment_ms)]
    pub since: Option<u64>,
    /// Only before this time.
    #[arg(long, value_name = "TIME", value_parser = moment_ms)]
    pub until: Option<u64>,
}

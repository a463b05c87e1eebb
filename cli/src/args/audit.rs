//! The arguments of `audit`.

use clap::{Subcommand, builder::NonEmptyStringValueParser};

use super::time::moment_ms;

#[derive(Debug, Subcommand)]
pub enum Audit {
    /// List audit records in order. Shows the newest; with JSON output or --after, starts from the oldest.
    List {
        /// Start after this sequence number.
        #[arg(long, value_name = "SEQUENCE")]
        after: Option<u64>,
        /// Show the newest records, also with JSON output.
        #[arg(long, conflicts_with = "after")]
        newest: bool,
        #[arg(long, default_value_t = 200)]
        limit: u32,
        #[arg(long, value_name = "ID", default_value = "", hide_default_value = true)]
        run: String,
        /// Only records of this person's actions and runs, and of changes to this person.
        #[arg(long, value_parser = NonEmptyStringValueParser::new())]
        person: Option<String>,
        /// Only records about this host.
        #[arg(long, value_parser = NonEmptyStringValueParser::new())]
        host: Option<String>,
        /// Only this action (host.isolate), verb (run.start), or noun of either (run).
        #[arg(long, value_parser = NonEmptyStringValueParser::new())]
        action: Option<String>,
        /// Only from this time on: RFC 3339, a date (00:00 UTC), or how long ago, such as `2h`.
        #[arg(long, value_name = "TIME", value_parser = moment_ms)]
        since: Option<u64>,
        /// Only before this time.
        #[arg(long, value_name = "TIME", value_parser = moment_ms)]
        until: Option<u64>,
    },
}

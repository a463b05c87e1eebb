//! The arguments of `report`.

use clap::Subcommand;

use super::{example, time::moment_ms};

#[derive(Debug, Subcommand)]
pub enum Report {
    /// Show the loudest rules, each rule's precision by people's verdicts, and frequent alerts that no playbook handles.
    #[command(after_help = example("cordon report alerts --since 24h"))]
    Alerts {
        /// Only alerts that arrived from this time on: RFC 3339, a date, or how long ago.
        #[arg(long, value_name = "TIME", value_parser = moment_ms, default_value = "7d")]
        since: u64,
    },
    /// Show each playbook's runs, times, slowest steps, failures, time to contain and accuracy.
    ///
    /// AGREED is how often the playbook's verdict agreed with the verdict that closed the incident. With a name, the
    /// figures are also shown by version and by day. See docs/guides/playbooks.md#see-how-they-did.
    #[command(after_help = example("cordon report playbooks --since 30d\ncordon report playbooks login-response"))]
    Playbooks {
        /// Only this playbook.
        name: Option<String>,
        /// Only runs that started from this time on: RFC 3339, a date, or how long ago.
        #[arg(long, value_name = "TIME", value_parser = moment_ms, default_value = "30d")]
        since: u64,
    },
}

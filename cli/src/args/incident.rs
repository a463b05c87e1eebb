//! The arguments of `incident` and `allowlist`.

use clap::{ArgGroup, Subcommand, builder::NonEmptyStringValueParser, builder::PossibleValue};

use super::time::moment_ms;

#[derive(Debug, Subcommand)]
pub enum Incident {
    /// List the open incidents, the newest first.
    List {
        /// Include closed incidents.
        #[arg(long)]
        all: bool,
        /// Only this category, such as phishing.
        #[arg(long, value_parser = NonEmptyStringValueParser::new())]
        category: Option<String>,
        /// Only incidents with this owner.
        #[arg(long, value_parser = NonEmptyStringValueParser::new())]
        owner: Option<String>,
        #[arg(long, default_value_t = 100, value_parser = clap::value_parser!(u32).range(1..))]
        limit: u32,
    },
    /// Show an incident with its runs, observables, evidence, tasks and timeline.
    Show {
        /// INC-7, or 7.
        id: String,
    },
    /// Assign an incident to a person or a team.
    Assign { id: String, owner: String },
    /// Add a note to the timeline.
    Note { id: String, text: String },
    /// Add tasks for people, or mark them as done.
    #[command(group(ArgGroup::new("change").required(true).multiple(true)))]
    Task {
        id: String,
        /// A new task.
        #[arg(long, value_name = "TEXT", group = "change")]
        add: Vec<String>,
        /// A finished task, by its number or its text.
        #[arg(long, value_name = "TASK", group = "change")]
        done: Vec<String>,
    },
    /// Close an incident with a verdict, or correct its verdict. This stops and undoes nothing.
    Close {
        id: String,
        #[arg(long, ignore_case = true, value_parser = [
            PossibleValue::new("true-positive").alias("true_positive").help("It was an attack"),
            PossibleValue::new("false-positive").alias("false_positive").help("The detection was wrong"),
            PossibleValue::new("benign").help("The detection was right, and the activity was permitted"),
            PossibleValue::new("duplicate").help("Another incident covers it"),
            PossibleValue::new("inconclusive").help("Nobody could tell"),
        ])]
        verdict: String,
        /// Why, for the timeline and the report.
        #[arg(long)]
        reason: Option<String>,
    },
    /// Print the report of an incident as it stands now.
    Report {
        id: String,
        /// Default: markdown, or json with `-o json`.
        #[arg(long, value_parser = ["markdown", "html", "json"])]
        format: Option<String>,
        /// Only these sections, in this order, such as summary,actions.
        #[arg(long, value_delimiter = ',', value_name = "NAMES")]
        sections: Vec<String>,
    },
    /// Show how often each playbook's incidents were real.
    Accuracy {
        /// Only incidents opened from this time on: RFC 3339, a date, or how long ago, such as `30d`.
        #[arg(long, value_name = "TIME", value_parser = moment_ms)]
        since: Option<u64>,
    },
}

#[derive(Debug, Subcommand)]
pub enum Allowlist {
    /// Add values. Blocks that are already in force stay.
    Add {
        /// Addresses, networks, domains, *.DOMAIN for subdomains, URLs, mail addresses or SHA-256 hashes.
        #[arg(required = true)]
        values: Vec<String>,
        /// The reason. It is shown when a block is refused.
        #[arg(long)]
        reason: String,
    },
    /// Remove entries.
    Remove {
        #[arg(required = true)]
        values: Vec<String>,
    },
    /// List the entries.
    List,
}

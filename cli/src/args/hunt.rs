//! The arguments of `hunt`.

use std::path::PathBuf;

use clap::Args;

use super::HostFlags;

#[derive(Debug, Args)]
pub(crate) struct Hunt {
    /// Lists of indicators: text, CSV, JSON, STIX 2.1 or MISP; or lists of packages, and OSV records. `-` is standard input.
    #[arg(value_name = "FILE", required_unless_present = "run")]
    pub files: Vec<PathBuf>,
    /// Read this column, by name or number [default: found by header and content]
    #[arg(long = "column", value_name = "NAME", help_heading = super::RARE)]
    pub columns: Vec<String>,
    /// Read the files as lists of packages, also where a line has no version.
    #[arg(long, conflicts_with_all = ["columns", "run"], help_heading = super::RARE)]
    pub packages: bool,
    /// Only show the indicators found in the files. Works offline.
    #[arg(long)]
    pub dry_run: bool,
    #[command(flatten)]
    pub chosen: HostFlags,
    /// Wait this long for hosts that are offline, such as `7d` [default: 1m]
    #[arg(long, alias = "until", value_name = "DURATION", value_parser = super::oneline::wait_ms, help_heading = super::RARE)]
    pub wait_offline: Option<u64>,
    /// A released spelling of --select.
    #[arg(long = "label", value_name = "KEY=VALUE", hide = true)]
    pub labels: Vec<String>,
    /// Search only these places [default: all]
    #[arg(long, value_name = "PLACE", value_delimiter = ',', value_parser = ["files", "processes", "sockets", "logs"])]
    pub only: Vec<String>,
    /// Compare the files in this folder [default: the usual folders of users, services and programs]
    #[arg(long = "root", value_name = "PATH")]
    pub roots: Vec<String>,
    /// Search this log, or folder of logs [default: /var/log]
    #[arg(long = "log", value_name = "PATH")]
    pub logs: Vec<String>,
    /// Skip larger files [default: 1GiB]
    #[arg(long, value_name = "SIZE", help_heading = super::RARE)]
    pub max_file_size: Option<String>,
    /// Allow "not found" although some values of the list could not be read.
    #[arg(long, help_heading = super::RARE)]
    pub accept_unread: bool,
    #[command(flatten)]
    pub incident: super::InIncident,
    /// With --run: show the result so far.
    #[arg(long, requires = "run", conflicts_with = "files", help_heading = super::RARE)]
    pub no_wait: bool,
    /// Show the result of a hunt that was started earlier.
    #[arg(long, value_name = "ID", conflicts_with_all = ["files", "columns", "dry_run", "host", "select", "all", "wait_offline", "labels", "only", "roots", "logs", "max_file_size"])]
    pub run: Option<String>,
}

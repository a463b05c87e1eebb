//! The arguments of `trace` and `timeline`.

use std::net::IpAddr;
use std::path::PathBuf;

use catalogue::table::timeline::EventKind;
use clap::Args;

use super::HostFlags;

/// The flags that name something on a host.
const ON_A_HOST: [&str; 4] = ["pid", "path", "account", "at"];

#[derive(Debug, Args)]
pub(crate) struct Trace {
    /// An incident, such as INC-7, or a pod or a container. With --pid, --path, --account or --at, a host.
    #[arg(value_name = "INCIDENT|HOST", required_unless_present_any = ["account", "key", "address", "run"])]
    pub start: Option<String>,
    #[command(flatten)]
    pub within: super::ContainerFlags,
    /// Start from this process.
    #[arg(long, value_name = "PID", requires = "start", value_parser = clap::value_parser!(i32).range(1..=4_194_304))]
    pub pid: Option<i32>,
    /// Start from this file, such as the place of a finding.
    #[arg(long, value_name = "PATH", requires = "start")]
    pub path: Option<String>,
    /// Start from the logins of this account. Without a host, the identity providers and clouds are asked for it.
    #[arg(long, value_name = "NAME")]
    pub account: Option<String>,
    /// Start from what this access key or API token did at its provider.
    #[arg(long, value_name = "ID", conflicts_with_all = ["start", "run", "roots"])]
    pub key: Option<String>,
    /// Start from this address. Without a host, all hosts and providers are asked for it.
    #[arg(long, value_name = "ADDRESS")]
    pub address: Option<IpAddr>,
    /// Start from what happened at this time.
    #[arg(long, value_name = "TIME", requires = "start", value_parser = super::time::moment_ms)]
    pub at: Option<u64>,
    /// How far back to look: a time, or a duration before now.
    #[arg(long, value_name = "TIME", default_value = "30d", value_parser = super::time::moment_ms)]
    pub since: u64,
    /// Wait this long for hosts that are offline, such as `7d` [default: 20s]
    #[arg(long, value_name = "DURATION", value_parser = super::oneline::wait_ms, help_heading = super::RARE)]
    pub wait_offline: Option<u64>,
    /// Show the story of a trace that was started earlier.
    #[arg(long, value_name = "ID", conflicts_with_all = ON_A_HOST, conflicts_with_all = ["start", "address", "roots"])]
    pub run: Option<String>,
    #[command(flatten)]
    pub disks: Disks,
}

#[derive(Debug, Args)]
pub(crate) struct Timeline {
    #[arg(value_name = "HOST", conflicts_with = "roots")]
    pub hosts: Vec<String>,
    #[command(flatten)]
    pub chosen: HostFlags,
    #[command(flatten)]
    pub within: super::ContainerFlags,
    /// From this time on, or from this duration before now.
    #[arg(long, value_name = "TIME", default_value = "1d", value_parser = super::time::moment_ms)]
    pub since: u64,
    /// Up to this time.
    #[arg(long, value_name = "TIME", value_parser = super::time::moment_ms)]
    pub until: Option<u64>,
    /// Only these kinds of rows [default: all but file_read, and incoming only with --address]
    #[arg(long, value_name = "KIND", value_delimiter = ',', value_parser = EventKind::activities().map(EventKind::as_str).collect::<Vec<_>>())]
    pub kind: Vec<String>,
    /// Only rows that name this address.
    #[arg(long, value_name = "ADDRESS")]
    pub address: Option<IpAddr>,
    /// Only rows of this account.
    #[arg(long, value_name = "NAME")]
    pub account: Option<String>,
    /// Only rows of the login session with this number.
    #[arg(long, value_name = "NUMBER")]
    pub session: Option<String>,
    /// Only rows about this file.
    #[arg(long, value_name = "PATH")]
    pub path: Option<String>,
    /// Only rows whose text has this, in upper or lower case.
    #[arg(long, value_name = "TEXT")]
    pub text: Option<String>,
    /// Also write the rows to this file, which Timesketch imports. Its name should end in .jsonl.
    #[arg(long, value_name = "FILE", help_heading = super::RARE)]
    pub timesketch: Option<PathBuf>,
    /// Wait this long for hosts that are offline, such as `7d`.
    #[arg(long, value_name = "DURATION", value_parser = super::oneline::wait_ms, help_heading = super::RARE)]
    pub wait_offline: Option<u64>,
    #[command(flatten)]
    pub disks: Disks,
}

#[derive(Debug, Args)]
pub(crate) struct Disks {
    /// Read a mounted disk or an unpacked collection of UAC, without a cluster. Give it once for each host, with
    /// `NAME@ADDRESS` if the files `/etc/hosts` lack its address.
    #[arg(long = "root", id = "roots", value_name = "NAME=FOLDER", value_parser = disk)]
    pub roots: Vec<Disk>,
}

/// The files of one host.
#[derive(Clone, Debug)]
pub(crate) struct Disk {
    pub name: String,
    pub address: Option<IpAddr>,
    pub folder: PathBuf,
}

fn disk(text: &str) -> Result<Disk, String> {
    let (host, folder) = (text
        .split_once('=')
        .filter(|(host, folder)| !host.is_empty() && !folder.is_empty()))
    .ok_or("write NAME=FOLDER, such as web-1=/mnt/disk")?;
    let (name, address) = host
        .split_once('@')
        .map_or((host, None), |(name, address)| (name, Some(address)));
    let parse = |address: &str| {
        address
            .parse()
            .map_err(|_| format!("`{address}` is not a valid address"))
    };
    Ok(Disk {
        name: name.to_owned(),
        address: address.map(parse).transpose()?,
        folder: folder.into(),
    })
}

//! The flags that choose hosts, in every command that takes hosts.

use clap::Args;
use clap::builder::NonEmptyStringValueParser;

const HEADING: &str = "Choose hosts";

/// The ids of these flags, for an argument that they can replace.
pub(crate) const HOST_FLAGS: [&str; 3] = ["host", "select", "all"];

#[derive(Clone, Debug, Default, Args)]
pub(crate) struct HostFlags {
    /// These hosts: names with commas between them, or @FILE.
    #[arg(long, value_name = "HOST", help_heading = HEADING)]
    pub host: Vec<String>,
    /// Only hosts with such labels: KEY=VALUE, KEY!=VALUE, KEY or !KEY, with commas between them.
    #[arg(long, value_name = "LABELS", help_heading = HEADING)]
    pub select: Vec<String>,
    /// Every host in your scope.
    #[arg(long, conflicts_with = "host", help_heading = HEADING)]
    pub all: bool,
}

impl HostFlags {
    pub(crate) fn is_given(&self) -> bool {
        self.all || !self.host.is_empty() || !self.select.is_empty()
    }

    /// The same choice, with the hosts that were given without a flag.
    pub(crate) fn with(&self, names: impl IntoIterator<Item = String>) -> HostFlags {
        HostFlags {
            host: names.into_iter().chain(self.host.iter().cloned()).collect(),
            ..self.clone()
        }
    }
}

// The flags of the commands that also take pods and containers in the place of hosts.
#[derive(Clone, Debug, Default, Args)]
pub(crate) struct ContainerFlags {
    /// The names are those of pods or workloads in this namespace. See docs/guides/containers.md.
    #[arg(short, long, value_name = "NAME", help_heading = HEADING, value_parser = NonEmptyStringValueParser::new())]
    pub namespace: Option<String>,
    /// Only this container of the named pods or hosts.
    #[arg(short, long, value_name = "NAME", help_heading = HEADING, value_parser = NonEmptyStringValueParser::new())]
    pub container: Option<String>,
}

//! What only the recorder knows about a row.

use std::fmt;
use std::net::SocketAddr;

use super::Columns;

/// The `text` of the row of the kind `source` that says how far back a host's record reaches. Only a host that has
/// sent this row knows the recorder's kinds and columns.
pub const RECORD: &str = "record";
/// The `status` of a command that stands in the configuration of its service.
const CONFIGURED: &str = "configured";

/// Who acted, according to the kernel.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Recorded {
    /// The process that acted, the one that forked it, and so on. It is never empty.
    pub lineage: Vec<Ancestor>,
    /// The client that the process was serving, or that its ancestor was serving when it forked.
    pub client: Option<SocketAddr>,
    /// When the recorder first saw the same program do the same kind of thing in the same service.
    pub first_seen_ms: i64,
    /// Whether it is a service's command line that stands, word for word, in an older file of root's configuration.
    pub is_configured: bool,
    /// Where the host has the file, if the process sees it under another path.
    pub host_path: Option<String>,
    /// The earlier path of a file that was renamed, as the process sees it.
    pub moved_from: Option<String>,
}

/// One process of a lineage.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Ancestor {
    pub key: ProcessKey,
    /// What it ran when it acted or forked.
    pub program: String,
}

/// Identifies a process on its host, although process ids are used again. As text it is `PID@START_MS`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ProcessKey {
    pub pid: i32,
    /// When it was forked, by the host's clock.
    pub start_ms: i64,
}

impl ProcessKey {
    /// Reads what `Display` writes.
    pub fn parse(text: &str) -> Option<ProcessKey> {
        let (pid, start_ms) = text.split_once('@')?;
        Some(ProcessKey {
            pid: pid.parse().ok()?,
            start_ms: start_ms.parse().ok()?,
        })
    }
}

impl fmt::Display for ProcessKey {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(to, "{}@{}", self.pid, self.start_ms)
    }
}

impl Recorded {
    /// None: a cell is missing or invalid.
    pub(super) fn read(cells: &Columns) -> Option<Recorded> {
        let pairs = cells.lineage.as_ref()?.iter().zip(cells.programs.as_ref()?);
        let lineage = pairs.map(|(key, program)| {
            Some(Ancestor {
                key: ProcessKey::parse(key)?,
                program: program.clone(),
            })
        });
        Some(Recorded {
            lineage: lineage
                .collect::<Option<Vec<_>>>()
                .filter(|lineage| !lineage.is_empty())?,
            client: cells.client.as_ref().and_then(|client| client.parse().ok()),
            first_seen_ms: cells.first_seen_ms?,
            is_configured: cells.status.as_deref() == Some(CONFIGURED),
            host_path: cells.host_path.clone(),
            moved_from: cells.moved_from.clone(),
        })
    }

    pub(super) fn write(self, cells: &mut Columns) {
        let (keys, programs) = self
            .lineage
            .into_iter()
            .map(|process| (process.key.to_string(), process.program))
            .unzip();
        (cells.lineage, cells.programs) = (Some(keys), Some(programs));
        cells.client = self.client.map(|client| client.to_string());
        cells.first_seen_ms = Some(self.first_seen_ms);
        (cells.host_path, cells.moved_from) = (self.host_path, self.moved_from);
        if self.is_configured {
            cells.status = Some(CONFIGURED.to_owned());
        }
    }
}

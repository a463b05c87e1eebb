//! `cordon-coordinator backup`: a backup from the disk of a stopped member, when no majority is left.

use std::fs::File;
use std::io::{self, BufWriter, Read};
use std::path::Path;

use backup::{SealKey, Source, Summary};
use engine::id::{Digest, NodeId};
use eventstore::Retention;
use program::command_line::Failed;

use crate::cli::{EXIT_DATA, EXIT_IDENTITY, EXIT_USAGE};
use crate::config::Config;
use crate::storage::{Owner, begin_backup, has_stored_data};

/// Writes all that this member knows into `file`.
pub(crate) fn write(config: &Config, file: &Path, passphrase_file: Option<&Path>) -> Result<Summary, Failed> {
    // Only the owner can read the CA, so nobody else leaves files in the data folder.
    let key =
        SealKey::load(&config.home.join("issuers")).map_err(|error| Failed::new(EXIT_IDENTITY, error))?;
    let mut output = begin_backup(file, passphrase_file).map_err(|error| Failed::new(EXIT_USAGE, error))?;

    let folder = config.data.join("raft");
    if !has_stored_data(&folder).map_err(|error| Failed::new(EXIT_DATA, error))? {
        let problem = format!(
            "{} holds no log: use a coordinator that has run",
            folder.display()
        );
        return Err(Failed::new(EXIT_DATA, problem));
    }
    let owner = Owner {
        cluster: config.cluster,
        node: config.node.0,
    };
    let salvaged = crate::raft::salvage(&folder, owner).map_err(|error| Failed::new(EXIT_DATA, error))?;
    let open_copy = |sha256: &Digest, _, node: NodeId| -> io::Result<Box<dyn Read>> {
        match node == config.node {
            true => Ok(Box::new(File::open(backup::evidence_path(&config.data, sha256))?)),
            false => Err(io::ErrorKind::NotFound.into()),
        }
    };
    let retention_ms = config.events.retention_days * 86_400_000;
    let source = Source {
        node: config.node,
        name: &config.name,
        version: program::version(),
        retention: Retention {
            since_ms: salvaged.state.now().0.saturating_sub(retention_ms),
            size_bytes_max: config.events.size_bytes_max,
        },
        state: salvaged.state,
        archive: &salvaged.archive,
        events: &salvaged.events,
        open_copy: &open_copy,
        key: &key,
    };
    let written = source.write(BufWriter::new(&mut output));
    written
        .and_then(|()| output.finish())
        .map_err(|error| Failed::new(EXIT_DATA, error))
}

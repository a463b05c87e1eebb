//! Writes one encrypted backup to this node's disk, and reads all of it back.

use std::io::{self, BufWriter, Write};
use std::path::{Path, PathBuf};

use backup::{NewFile, Passphrase, Summary};
use connect::{CallError, codes};
use engine::Command;
use engine::command::AccessCommand;
use tokio_util::sync::CancellationToken;

use crate::actions::Context;
use crate::actions::backup::Backup;
use crate::storage::{DiskLimits, free_percent};

/// The free space is measured before each piece of this size.
const PIECE_BYTES: usize = 4 << 20;

/// Stops when the future is dropped, and then leaves no file.
pub(super) async fn write(
    context: &Context,
    path: &Path,
    passphrase: Passphrase,
) -> Result<Summary, CallError> {
    let turn = context.backing_up.clone().acquire_owned().await.map_err(failed)?;
    context
        .submit(Command::Access(Box::new(AccessCommand::ReadBackup)))
        .await?;
    let prepared = Box::pin(Backup::prepare(context, turn)).await.map_err(failed)?;
    let (path, limits) = (path.to_owned(), context.config.borrow().disk);
    let cancelled = CancellationToken::new();
    let _cancel_on_drop = cancelled.clone().drop_guard();
    let writing = tokio::task::spawn_blocking(move || {
        let mut file = NewFile::create(&path, Some(passphrase))?;
        let output = GuardedFile {
            file: &mut file,
            folder: path.with_file_name(""),
            limits,
            cancelled,
        };
        prepared.write(BufWriter::with_capacity(PIECE_BYTES, output))?;
        file.finish()
    });
    writing.await.map_err(failed)?.map_err(failed)
}

fn failed(error: impl std::fmt::Display) -> CallError {
    CallError::failed(codes::UNAVAILABLE, error.to_string())
}

/// The backup often shares its disk with the cluster, which refuses work on a disk that is nearly full.
struct GuardedFile<'a> {
    file: &'a mut NewFile,
    folder: PathBuf,
    limits: DiskLimits,
    cancelled: CancellationToken,
}

impl Write for GuardedFile<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if self.cancelled.is_cancelled() {
            return Err(io::Error::other("this coordinator no longer leads"));
        }
        let (free, needed) = (
            free_percent(&self.folder).map_err(io::Error::other)?,
            self.limits.first_refusal_percent(),
        );
        if free < needed {
            return Err(io::Error::other(format!(
                "only {free} % of the disk of {} is free, and a backup leaves {needed} % free: make room, or lower `keep`",
                self.folder.display()
            )));
        }
        self.file.write_all(bytes)?;
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.file.flush()
    }
}

//! Reads the state of a stopped member from its disk, without a majority.

use std::path::Path;

use engine::State;
use engine::level::FEATURE_LEVEL;

use super::io::Halt;
use super::replica::{accepted_events, check_level};
use super::{Boot, StartError};
use crate::storage::{CheckpointStore, EntryKind, Owner, Wal, WalConfig};

/// All that one member knows.
pub struct Salvaged {
    /// The state after the last entry of its log.
    pub state: State,
    /// Its events, with those of the log.
    pub events: eventstore::Store,
    /// Its archive. The batches of the log are only in memory, because they may not be committed.
    pub archive: archive::Store,
    /// Holds the lock, so that the member cannot start meanwhile.
    _log: Wal,
}

/// Applies the whole log in `folder`, in memory. The member can be started afterwards as before.
///
/// A member learns late that an entry is committed, so its last entries may have been acknowledged. The others are
/// requests whose outcome nobody was told.
pub fn salvage(folder: &Path, owner: Owner) -> Result<Salvaged, StartError> {
    let mut log = Wal::open(folder, owner, WalConfig::default())?;
    let checkpoint = CheckpointStore::open(folder, owner)?.load()?;
    let boot = Boot::load(&mut log, checkpoint)?;
    let (mut state, events) = (boot.state, eventstore::Store::open(&folder.join("events"))?);
    let archive = archive::Store::open(&folder.join(archive::FILE_NAME))?;
    let applied = state.applied_index();
    for entry in boot.log.entries.iter().filter(|entry| entry.index > applied) {
        let index = entry.index;
        if entry.kind == EntryKind::Membership || entry.data.is_empty() {
            state.skip_to(index);
            continue;
        }
        let entry = super::codec::decode(&entry.data).map_err(|why| Halt::Entry { index, why })?;
        check_level(entry.envelope.command.feature_level(), FEATURE_LEVEL)?;
        let last_block = state.last_event_block();
        if let Some(batch) = state.apply(index, entry.at, &entry.envelope).archived {
            archive.append(batch.into());
        }
        if let Some(record) = accepted_events(entry.envelope.command, last_block, &state) {
            events.append(record)?;
        }
    }
    Ok(Salvaged {
        state,
        events,
        archive,
        _log: log,
    })
}

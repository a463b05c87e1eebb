//! The file: batches go in and out whole, and their runs and incidents are deleted when their retention has ended.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use engine::state::history::archive::{Batch, Item};
use engine::{State, Timestamp};
use parking_lot::{MappedRwLockReadGuard, Mutex, RwLock, RwLockReadGuard, RwLockWriteGuard};
use redb::{ReadTransaction, ReadableDatabase as _};

use crate::Error;
use crate::file::CheckedFile;
use crate::format::{damaged, decode_batch, decode_item, encode_batch, encode_item, verified};
use crate::rebuild::{damaged_folder, folder_of, rebuild};
use crate::tables::{BATCHES, DELETABLE, ITEMS, Place, Writer, is_held, outlasts_retention};

/// With less than this free, nothing is written. After a failed write, the file must be checked again.
const FREE_BYTES_MIN: u64 = 64 << 20;

/// One coordinator's archive.
pub struct Store {
    path: PathBuf,
    file: RwLock<FileState>,
    /// Never held while the disk is used, because the Raft thread takes it.
    ledger: Mutex<Ledger>,
    /// Held while writing, so that no batch is written twice.
    writing: Mutex<()>,
}

enum FileState {
    Unchecked,
    Open(CheckedFile),
    /// It waits for room to be rebuilt.
    Damaged,
    Closed,
}

impl FileState {
    fn usable(&self) -> Option<&CheckedFile> {
        match self {
            FileState::Open(file) if !file.pages.has_failed() => Some(file),
            _ => None,
        }
    }
}

/// Which batches the store has.
#[derive(Default)]
struct Ledger {
    highest: u64,
    /// The batches below `highest` that are missing or damaged.
    holes: BTreeSet<u64>,
    unwritten: BTreeMap<u64, Arc<Batch>>,
    damage_count: u64,
}

impl Ledger {
    /// Takes the batches of a file that was just opened.
    fn reset(&mut self, stored: &BTreeSet<u64>) {
        self.unwritten.retain(|number, _| !stored.contains(number));
        self.highest = self.highest.max(stored.last().copied().unwrap_or(0));
        let is_missing = |number: &u64| !stored.contains(number) && !self.unwritten.contains_key(number);
        self.holes = (1..=self.highest).filter(is_missing).collect();
    }

    /// Returns whether the batch was missing.
    fn note(&mut self, number: u64) -> bool {
        self.holes.extend(self.highest + 1..=number);
        self.highest = self.highest.max(number);
        self.holes.remove(&number)
    }
}

impl Store {
    /// A store that opens its file when it is first needed. That takes long, because all of the file is verified. Until
    /// then its batches count as missing. This does not block.
    pub fn new(path: &Path) -> Store {
        Store {
            path: path.to_owned(),
            file: RwLock::new(FileState::Unchecked),
            ledger: Mutex::default(),
            writing: Mutex::default(),
        }
    }

    /// [`Store::new`] and [`Store::load`].
    ///
    /// # Errors
    /// As for [`Store::load`].
    pub fn open(path: &Path) -> Result<Store, Error> {
        let store = Store::new(path);
        store.load()?;
        Ok(store)
    }

    /// Opens or creates the file, unless it is open and well. A damaged file is rebuilt.
    ///
    /// # Errors
    /// It cannot be opened, is of a newer version, or the disk has no room to rebuild it.
    pub fn load(&self) -> Result<(), Error> {
        self.file().map(drop)
    }

    /// Runs `work`, and once more if the file fails. By then the file was checked, and rebuilt if necessary.
    ///
    /// # Errors
    /// Those of `work`.
    pub fn retrying<T>(&self, work: impl Fn(&Store) -> Result<T, Error>) -> Result<T, Error> {
        match work(self) {
            Err(Error::Database(error)) => {
                tracing::warn!(%error, "the archive has failed, and is checked");
                work(self)
            }
            done => done,
        }
    }

    /// Verifies up to `count` pages of the file. Returns the page with which to go on: 0 after the last.
    ///
    /// # Errors
    /// The disk fails.
    pub fn scrub(&self, first: usize, count: usize) -> Result<usize, Error> {
        self.retrying(|store| Ok(store.file()?.pages.scrub(first, count)?))
    }

    /// How often damage was found. This does not block.
    pub fn damage_count(&self) -> u64 {
        self.ledger.lock().damage_count
    }

    /// Whether a damaged file is kept beside the archive.
    pub fn has_damaged_files(&self) -> bool {
        damaged_folder(&self.path).exists()
    }

    /// Deletes these files, if all batches up to `last` are stored again.
    ///
    /// # Errors
    /// The disk fails.
    pub fn discard_damaged_files(&self, last: u64) -> Result<(), Error> {
        self.flush()?;
        let _no_rebuild = self.file()?;
        if self.has_damaged_files() && self.missing(last).is_empty() {
            std::fs::remove_dir_all(damaged_folder(&self.path))?;
        }
        Ok(())
    }

    /// Releases the file, though others may still share this store. Batches that are only in memory are not written.
    pub fn close(&self) {
        let _turn = self.writing.lock();
        *self.file.write() = FileState::Closed;
    }

    /// Takes a batch, unless it has it. This does not block: the batch is in memory until [`Store::flush`].
    pub fn append(&self, batch: Arc<Batch>) {
        let mut ledger = self.ledger.lock();
        if ledger.note(batch.number) {
            ledger.unwritten.insert(batch.number, batch);
        }
    }

    /// Like [`Store::append`], for the bytes that [`Store::export`] gave for this number.
    ///
    /// # Errors
    /// They are damaged, or of another batch.
    pub fn import(&self, number: u64, bytes: &[u8]) -> Result<(), Error> {
        let batch = decode_batch(bytes)?;
        if batch.number != number {
            return Err(damaged(format!("batch {number} holds batch {}", batch.number)));
        }
        self.append(Arc::new(batch));
        Ok(())
    }

    /// Makes all batches durable.
    ///
    /// # Errors
    /// The disk fails or is full. The batches then stay in memory.
    pub fn flush(&self) -> Result<(), Error> {
        if self.ledger.lock().unwritten.is_empty() {
            return Ok(());
        }
        let _turn = self.writing.lock();
        self.load()?;
        let batches = self.ledger.lock().unwritten.clone();
        if !batches.is_empty() {
            self.write(|writer| batches.values().try_for_each(|batch| writer.put(batch)))?;
            self.ledger
                .lock()
                .unwritten
                .retain(|number, _| !batches.contains_key(number));
        }
        Ok(())
    }

    /// The batches up to `last` that are missing or damaged, the oldest first. This does not block.
    pub fn missing(&self, last: u64) -> Vec<u64> {
        let ledger = self.ledger.lock();
        let holes = ledger.holes.range(..=last).copied();
        holes.chain(ledger.highest + 1..=last).collect()
    }

    /// A batch as bytes, with verified checksums. None: it is missing or damaged.
    ///
    /// # Errors
    /// The disk fails.
    pub fn export(&self, number: u64) -> Result<Option<Vec<u8>>, Error> {
        let unwritten = self.ledger.lock().unwritten.get(&number).cloned();
        if let Some(batch) = unwritten {
            let items = Vec::from_iter(batch.items.iter().map(encode_item));
            return Ok(Some(encode_batch(number, batch.at, &items)));
        }
        let transaction = self.file()?.database.begin_read()?;
        let Some((at_ms, count)) = transaction
            .open_table(BATCHES)?
            .get(number)?
            .map(|entry| entry.value())
        else {
            return Ok(None);
        };
        let mut items = Vec::new();
        for entry in transaction
            .open_table(ITEMS)?
            .range((number, 0)..=(number, u32::MAX))?
        {
            items.push(entry?.1.value().to_vec());
        }
        let is_whole = items.len() == count as usize && items.iter().all(|item| verified(item).is_ok());
        if !is_whole {
            self.note_damage(
                number,
                &damaged("an item is missing, or does not match its checksum"),
            );
        }
        Ok(is_whole.then(|| encode_batch(number, Timestamp(at_ms), &items)))
    }

    /// The time of the first whole batch after this one.
    ///
    /// # Errors
    /// The disk fails.
    pub fn time_after(&self, number: u64) -> Result<Option<Timestamp>, Error> {
        let next = self
            .read()?
            .open_table(BATCHES)?
            .range(number + 1..)?
            .next()
            .transpose()?;
        Ok(next.map(|(_, head)| Timestamp(head.value().0)))
    }

    /// Deletes the runs and incidents of the batches up to `expired`, except those under a legal hold in the state.
    ///
    /// # Errors
    /// The disk fails.
    pub fn delete_expired(&self, expired: u64, state: &State) -> Result<(), Error> {
        let mut due = Vec::new();
        for entry in self.read()?.open_table(DELETABLE)?.range(..=expired)? {
            let (number, contents) = entry?;
            let is_due = contents.value().1.iter().any(|owner| !is_held(state, owner));
            due.extend(is_due.then(|| number.value()));
        }
        for number in due {
            let _turn = self.writing.lock();
            // A damaged batch has its turn when it has been replaced.
            let Some(bytes) = self.export(number)? else {
                continue;
            };
            let mut batch = decode_batch(&bytes)?;
            batch.items.retain(|item| outlasts_retention(state, item));
            drop_unused_manifests(&mut batch.items);
            self.write(|writer| writer.put(&batch))?;
        }
        Ok(())
    }

    /// The size of the file. Space that was freed is used again, and counts.
    pub fn size_bytes(&self) -> u64 {
        std::fs::metadata(&self.path).map_or(0, |file| file.len())
    }

    /// Whether the disk has room for a batch. A file system that does not say how large it is has room.
    pub fn has_room(&self) -> bool {
        self.has_room_for(0)
    }

    fn has_room_for(&self, bytes: u64) -> bool {
        let space = os::disk_bytes(&folder_of(&self.path))
            .ok()
            .filter(|(total, _)| *total > 0);
        space.is_none_or(|(_, free)| free >= FREE_BYTES_MIN + bytes)
    }

    /// A view with all batches that were taken so far.
    pub(crate) fn read(&self) -> Result<ReadTransaction, Error> {
        self.flush()?;
        Ok(self.file()?.database.begin_read()?)
    }

    /// None: the item is damaged, and its batch counts as missing from now on.
    pub(crate) fn item(&self, transaction: &ReadTransaction, place: Place) -> Result<Option<Item>, Error> {
        let bytes = transaction.open_table(ITEMS)?.get(place)?;
        let item = bytes.map_or_else(
            || Err(damaged("an item is missing")),
            |bytes| decode_item(bytes.value()),
        );
        Ok(item.inspect_err(|error| self.note_damage(place.0, error)).ok())
    }

    fn file(&self) -> Result<MappedRwLockReadGuard<'_, CheckedFile>, Error> {
        if let Ok(file) = RwLockReadGuard::try_map(self.file.read(), FileState::usable) {
            return Ok(file);
        }
        let mut state = self.file.write();
        if state.usable().is_none() && !matches!(*state, FileState::Closed) {
            let file = self.reopen(&mut state)?;
            let stored = file.batches()?;
            self.ledger.lock().reset(&stored);
            *state = FileState::Open(file);
        }
        RwLockReadGuard::try_map(RwLockWriteGuard::downgrade(state), FileState::usable)
            .map_err(|_| Error::Closed)
    }

    fn reopen(&self, state: &mut FileState) -> Result<CheckedFile, Error> {
        if !matches!(state, FileState::Damaged) {
            *state = FileState::Unchecked;
            match CheckedFile::open(&self.path) {
                Err(Error::Damaged(why)) => {
                    tracing::warn!(why, "the archive is damaged, and is rebuilt: check the disk");
                }
                opened => return opened,
            }
            *state = FileState::Damaged;
            self.ledger.lock().damage_count += 1;
        }
        if !self.has_room_for(self.size_bytes()) {
            return Err(Error::NoRoom);
        }
        rebuild(&self.path)?;
        *state = FileState::Unchecked;
        CheckedFile::open(&self.path)
    }

    fn note_damage(&self, number: u64, error: &Error) {
        let mut ledger = self.ledger.lock();
        if number <= ledger.highest && ledger.holes.insert(number) {
            ledger.damage_count += 1;
            tracing::warn!(batch = number, %error, "a batch of the archive needs a copy from another coordinator");
        }
    }

    fn write(&self, change: impl Fn(&mut Writer<'_>) -> Result<(), Error>) -> Result<(), Error> {
        self.retrying(|store| match store.has_room() {
            true => store.file()?.write(&change),
            false => Err(Error::NoRoom),
        })
    }
}

fn drop_unused_manifests(items: &mut Vec<Item>) {
    let mut used = BTreeSet::new();
    for item in &*items {
        if let Item::Tree(tree) = item {
            used.extend(tree.runs.iter().map(|run| run.manifest_hash));
        }
    }
    items.retain(|item| !matches!(item, Item::Manifest(hash, _) if !used.contains(hash)));
}

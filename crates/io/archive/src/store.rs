//! The file: batches go in and out whole, and their runs and incidents are deleted when their retention has ended.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use engine::state::history::archive::{Batch, Item};
use engine::{State, Timestamp};
use parking_lot::{MappedRwLockReadGuard, Mutex, RwLock, RwLockReadGuard};
use redb::{
    Database, ReadTransaction, ReadableDatabase as _, ReadableTable as _, ReadableTableMetadata as _,
};

use crate::Error;
use crate::format::{damaged, decode_batch, decode_item, encode_batch, encode_item, verified};
use crate::tables::{ABOUT, BATCHES, DELETABLE, FORMAT, ITEMS, Place, Writer, is_held, outlasts_retention};

/// Most reads are of a few items, and the operating system caches the file too.
const CACHE_BYTES: usize = 16 << 20;

/// With less than this free, nothing is written. After a failed write, the file could not be used until a restart.
const FREE_BYTES_MIN: u64 = 64 << 20;

/// One coordinator's archive.
pub struct Store {
    path: PathBuf,
    /// None: it was closed.
    database: RwLock<Option<Database>>,
    /// Never held while the disk is used, because the Raft thread takes it.
    ledger: Mutex<Ledger>,
    /// Held while writing, so that no batch is written twice.
    writing: Mutex<()>,
}

/// Which batches the store has.
#[derive(Default)]
struct Ledger {
    highest: u64,
    /// The batches below `highest` that are missing or damaged.
    holes: BTreeSet<u64>,
    unwritten: BTreeMap<u64, Arc<Batch>>,
}

impl Ledger {
    /// Returns whether the batch was missing.
    fn note(&mut self, number: u64) -> bool {
        self.holes.extend(self.highest + 1..=number);
        self.highest = self.highest.max(number);
        self.holes.remove(&number)
    }
}

impl Store {
    /// Opens the file, or creates it.
    ///
    /// # Errors
    /// It cannot be opened, or is of a newer version.
    pub fn open(path: &Path) -> Result<Store, Error> {
        let opened = Database::builder().set_cache_size(CACHE_BYTES).create(path);
        let database = opened.map_err(|error| Error::Open {
            path: path.to_owned(),
            source: Box::new(error.into()),
        })?;
        let store = Store {
            path: path.to_owned(),
            database: RwLock::new(Some(database)),
            ledger: Mutex::default(),
            writing: Mutex::default(),
        };
        store.create_tables()?;
        store.read_ledger()?;
        Ok(store)
    }

    /// Releases the file, though others may still share this store. Batches that are only in memory are not written.
    pub fn close(&self) {
        let _turn = self.writing.lock();
        *self.database.write() = None;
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
        let transaction = self.database()?.begin_read()?;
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

    /// The newest batch after `expired` that has runs or incidents, if it and all before it are older than `before`.
    ///
    /// # Errors
    /// The disk fails.
    pub fn newest_to_expire(&self, expired: u64, before: Timestamp) -> Result<Option<u64>, Error> {
        let mut newest = None;
        for entry in self.read()?.open_table(DELETABLE)?.range(expired + 1..)? {
            let (number, contents) = entry?;
            if contents.value().0 >= before.0 {
                break;
            }
            newest = Some(number.value());
        }
        Ok(newest)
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
        let space = rustix::fs::statvfs(&self.path)
            .ok()
            .filter(|space| space.f_blocks > 0);
        space.is_none_or(|space| space.f_bavail.saturating_mul(space.f_frsize) >= FREE_BYTES_MIN)
    }

    /// A view with all batches that were taken so far.
    pub(crate) fn read(&self) -> Result<ReadTransaction, Error> {
        self.flush()?;
        Ok(self.database()?.begin_read()?)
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

    fn database(&self) -> Result<MappedRwLockReadGuard<'_, Database>, Error> {
        RwLockReadGuard::try_map(self.database.read(), Option::as_ref).map_err(|_| Error::Closed)
    }

    fn note_damage(&self, number: u64, error: &Error) {
        if self.ledger.lock().holes.insert(number) {
            tracing::warn!(batch = number, %error, "a batch of the archive needs a copy from another coordinator");
        }
    }

    fn write(&self, change: impl FnOnce(&mut Writer<'_>) -> Result<(), Error>) -> Result<(), Error> {
        if !self.has_room() {
            return Err(Error::NoRoom);
        }
        let mut transaction = self.database()?.begin_write()?;
        // Otherwise a start after a crash reads the whole file.
        transaction.set_quick_repair(true);
        change(&mut Writer::new(&transaction)?)?;
        Ok(transaction.commit()?)
    }

    fn create_tables(&self) -> Result<(), Error> {
        let found = match self.database()?.begin_read()?.open_table(ABOUT) {
            Err(redb::TableError::TableDoesNotExist(_)) => None,
            about => about?.get("format")?.map(|format| format.value()),
        };
        match found {
            Some(FORMAT) => Ok(()),
            Some(newer) => Err(Error::Newer(newer)),
            None => {
                let transaction = self.database()?.begin_write()?;
                transaction.open_table(ABOUT)?.insert("format", FORMAT)?;
                Writer::new(&transaction)?;
                Ok(transaction.commit()?)
            }
        }
    }

    fn read_ledger(&self) -> Result<(), Error> {
        let batches = self.database()?.begin_read()?.open_table(BATCHES)?;
        let highest = batches.last()?.map_or(0, |(number, _)| number.value());
        let mut ledger = Ledger::default();
        if batches.len()? == highest {
            ledger.highest = highest;
        } else {
            for entry in batches.iter()? {
                ledger.note(entry?.0.value());
            }
        }
        *self.ledger.lock() = ledger;
        Ok(())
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

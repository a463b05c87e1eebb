//! Makes a new file from the items of a damaged one. Items have their own checksums, and all indexes follow from them.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

use engine::Timestamp;
use engine::state::history::archive::Batch;
use os::FileExt as _;
use redb::{
    ConcurrencyMode, Database, ReadOnlyDatabase, ReadTransaction, ReadableDatabase as _, ReadableTable as _,
};

use crate::Error;
use crate::file::{CACHE_BYTES, CheckedFile, is_damage, without_panic};
use crate::format::{damaged, decode_item};
use crate::tables::{BATCHES, DELETABLE, ITEMS};

/// How many batches one commit takes.
const BATCHES_AT_ONCE: usize = 64;
/// The offset of the flags in redb's header, and the flag of a file that was not closed.
const RECOVERY_REQUIRED: (u64, u8) = (9, 2);

/// Replaces the file. A crash leaves the old one or the new one.
pub(crate) fn rebuild(path: &Path) -> Result<(), Error> {
    let new_path = path.with_extension("new");
    File::create(&new_path)?;
    let new = CheckedFile::open(&new_path)?;
    let mut old = DamagedFile { path, database: None };
    for numbers in old.numbers()?.chunks(BATCHES_AT_ONCE) {
        new.write(|writer| {
            numbers.iter().try_for_each(|number| match old.batch(*number)? {
                (batch, true) => writer.put(&batch),
                (batch, false) => writer.put_remains(&batch),
            })
        })?;
    }
    drop((old, new));
    set_aside(path)?;
    fs::rename(&new_path, path)?;
    Ok(os::sync_folder(&folder_of(path))?)
}

/// Where damaged files wait until the archive is whole again. An expert may get more out of them.
pub(crate) fn damaged_folder(path: &Path) -> PathBuf {
    path.with_extension("damaged")
}

pub(crate) fn folder_of(path: &Path) -> PathBuf {
    path.with_file_name(".")
}

fn set_aside(path: &Path) -> io::Result<()> {
    let folder = damaged_folder(path);
    fs::create_dir_all(&folder)?;
    let mut names = (1_u64..).map(|number| folder.join(format!("{number}.redb")));
    let name = names.find(|name| !name.exists()).expect("the numbers do not end");
    fs::hard_link(path, &name).or_else(|_| fs::copy(path, &name).map(drop))
}

struct DamagedFile<'a> {
    path: &'a Path,
    /// None after a failure, because redb then refuses all further reads.
    database: Option<ReadOnlyDatabase>,
}

impl DamagedFile<'_> {
    /// The batches of which something may be left. Two tables are read from both ends, each time up to the damage.
    fn numbers(&mut self) -> Result<Vec<u64>, Error> {
        let (mut listed, mut filled) = (BTreeSet::new(), BTreeSet::new());
        for is_backwards in [false, true] {
            self.read(|view| {
                for entry in directed(view.open_table(BATCHES)?.iter()?, is_backwards) {
                    listed.insert(entry?.0.value());
                }
                Ok(())
            })?;
            self.read(|view| {
                for entry in directed(view.open_table(ITEMS)?.iter()?, is_backwards) {
                    filled.insert(entry?.0.value().0);
                }
                Ok(())
            })?;
        }
        // A damaged key may be any number. A true one is in both tables, or follows another.
        let all = &listed | &filled;
        let is_true = |number: &u64| match number {
            0 | 1 => *number == 1,
            _ => all.contains(&(number - 1)) || listed.contains(number) && filled.contains(number),
        };
        Ok(all.iter().copied().filter(is_true).collect())
    }

    /// The good items of a batch, and whether they are all.
    fn batch(&mut self, number: u64) -> Result<(Batch, bool), Error> {
        let head = self.read(|view| Ok(view.open_table(BATCHES)?.get(number)?.map(|head| head.value())))?;
        let copy = self.read(|view| Ok(view.open_table(DELETABLE)?.get(number)?.map(|row| row.value().0)))?;
        let (head, mut items) = (head.flatten(), Vec::new());
        self.read(|view| {
            for entry in view.open_table(ITEMS)?.range((number, 0)..=(number, u32::MAX))? {
                items.extend(decode_item(entry?.1.value()).ok());
            }
            Ok(())
        })?;
        // The time has no checksum, and retention counts from it. So its two copies must agree.
        let whole = head.filter(|(at_ms, count)| {
            *count as usize == items.len() && copy.flatten().is_none_or(|copy_ms| copy_ms == *at_ms)
        });
        let at = Timestamp(whole.map_or(u64::MAX, |(at_ms, _)| at_ms));
        Ok((Batch { number, at, items }, whole.is_some()))
    }

    /// None: the read has met damage. Other failures are errors, so that they cost no history.
    fn read<T>(
        &mut self,
        read: impl FnOnce(&ReadTransaction) -> Result<T, Error>,
    ) -> Result<Option<T>, Error> {
        let found = without_panic(|| {
            let database = self
                .database
                .take()
                .map_or_else(|| open_unchecked(self.path), Ok)?;
            let found = read(&database.begin_read()?)?;
            self.database = Some(database);
            Ok(found)
        });
        match found {
            Err(Error::Database(error)) if matches!(*error, redb::Error::Io(_)) && !is_damage(&error) => {
                Err(Error::Database(error))
            }
            found => Ok(found.ok()),
        }
    }
}

fn open_unchecked(path: &Path) -> Result<ReadOnlyDatabase, Error> {
    // redb reads a file that was not closed only after a recovery, which the damage prevents.
    let (file, mut flags) = (File::options().read(true).write(true).open(path)?, [0]);
    let (offset, flag) = RECOVERY_REQUIRED;
    file.read_exact_at(&mut flags, offset).map_err(damaged)?;
    file.write_all_at(&[flags[0] & !flag], offset)?;
    // In this mode a reader needs none of redb's own tables, which may be damaged too.
    let mut builder = Database::builder();
    builder
        .set_cache_size(CACHE_BYTES)
        .set_concurrency_mode(ConcurrencyMode::SingleWriter);
    Ok(builder.open_read_only(path)?)
}

fn directed<T>(mut all: impl DoubleEndedIterator<Item = T>, is_backwards: bool) -> impl Iterator<Item = T> {
    std::iter::from_fn(move || if is_backwards { all.next_back() } else { all.next() })
}

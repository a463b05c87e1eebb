//! A database whose pages were all verified.

use std::collections::BTreeSet;
use std::io::ErrorKind;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;

use redb::{Database, ReadableDatabase as _, ReadableTable as _};

use crate::Error;
use crate::format::damaged;
use crate::pages::Pages;
use crate::tables::{ABOUT, BATCHES, FORMAT, Writer};

/// Most reads are of a few items, and the operating system caches the file too.
pub(crate) const CACHE_BYTES: usize = 16 << 20;

pub(crate) struct CheckedFile {
    pub database: Database,
    pub pages: Pages,
}

impl CheckedFile {
    /// Creates the file, or reads all of it. [`Error::Damaged`] says that it must be rebuilt.
    pub fn open(path: &Path) -> Result<CheckedFile, Error> {
        let failed = |error: redb::Error| match error {
            redb::Error::Io(error) if error.kind() == ErrorKind::StorageFull => Error::NoRoom,
            error if is_damage(&error) => damaged(error),
            error => Error::Open {
                path: path.to_owned(),
                source: Box::new(error),
            },
        };
        let pages = Pages::open(path).map_err(|error| failed(error.into()))?;
        let database = without_panic(|| {
            let mut builder = Database::builder();
            builder
                .set_cache_size(CACHE_BYTES)
                .set_check_integrity_on_open(true);
            builder
                .create_with_backend(pages.clone())
                .map_err(|error| failed(error.into()))
        })?;
        let file = CheckedFile { database, pages };
        file.create_tables()?;
        Ok(file)
    }

    pub fn write(&self, change: impl FnOnce(&mut Writer<'_>) -> Result<(), Error>) -> Result<(), Error> {
        let mut transaction = self.database.begin_write()?;
        // This commits in two phases. Otherwise damage would pass for a torn write, and undo the last commit.
        transaction.set_quick_repair(true);
        change(&mut Writer::new(&transaction)?)?;
        Ok(transaction.commit()?)
    }

    /// The batches that it has whole.
    pub fn batches(&self) -> Result<BTreeSet<u64>, Error> {
        let batches = self.database.begin_read()?.open_table(BATCHES)?;
        batches.iter()?.map(|entry| Ok(entry?.0.value())).collect()
    }

    fn create_tables(&self) -> Result<(), Error> {
        let found = match self.database.begin_read()?.open_table(ABOUT) {
            Err(redb::TableError::TableDoesNotExist(_)) => None,
            about => about?.get("format")?.map(|format| format.value()),
        };
        match found {
            Some(FORMAT) => Ok(()),
            Some(newer) => Err(Error::Newer(newer)),
            None => {
                let transaction = self.database.begin_write()?;
                transaction.open_table(ABOUT)?.insert("format", FORMAT)?;
                Writer::new(&transaction)?;
                Ok(transaction.commit()?)
            }
        }
    }
}

/// redb may panic at bytes that it has not verified.
pub(crate) fn without_panic<T>(read: impl FnOnce() -> Result<T, Error>) -> Result<T, Error> {
    catch_unwind(AssertUnwindSafe(read)).unwrap_or_else(|_| Err(damaged("a page is not valid")))
}

pub(crate) fn is_damage(error: &redb::Error) -> bool {
    match error {
        redb::Error::Io(error) => {
            matches!(error.kind(), ErrorKind::InvalidData | ErrorKind::UnexpectedEof)
                || os::is_fault_of_disk(error)
        }
        // No version of Cordon wrote an older format of redb.
        other => matches!(other, redb::Error::Corrupted(_) | redb::Error::UpgradeRequired(_)),
    }
}

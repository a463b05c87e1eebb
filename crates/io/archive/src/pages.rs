//! The file beneath the database, with a checksum of each page.
//!
//! redb verifies its own checksums only in a check of the whole file. That check reads every page through here, so the
//! checksums that are taken then are those of good pages. They stay in memory, and each later read is compared.

use std::fs::File;
use std::io;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use os::FileExt as _;
use parking_lot::Mutex;

/// redb reads and writes whole pages of this size, except for its header in the first.
pub(crate) const PAGE_BYTES: usize = 4096;

/// Clones share the file.
#[derive(Clone, Debug)]
pub(crate) struct Pages(Arc<Inner>);

#[derive(Debug)]
struct Inner {
    file: File,
    /// By page. Held during a read or a write, so that both always agree.
    checksums: Mutex<Vec<Option<u32>>>,
    has_failed: AtomicBool,
}

impl Pages {
    /// Opens the file or creates it, and locks it.
    pub fn open(path: &Path) -> io::Result<Pages> {
        let file = File::options()
            .read(true)
            .write(true)
            .create(true)
            .truncate(false)
            .open(path)?;
        file.try_lock()?;
        Ok(Pages(Arc::new(Inner {
            file,
            checksums: Mutex::default(),
            has_failed: AtomicBool::new(false),
        })))
    }

    /// Whether a page was wrong or the disk failed. The file is not touched again until it is opened anew.
    pub fn has_failed(&self) -> bool {
        self.0.has_failed.load(Ordering::Acquire)
    }

    /// Reads up to `count` pages again. Returns the page with which to go on: 0 after the last.
    pub fn scrub(&self, first: usize, count: usize) -> io::Result<usize> {
        let (mut bytes, end) = ([0; PAGE_BYTES], first.saturating_add(count));
        for page in first..end {
            let mut checksums = self.0.checksums.lock();
            match checksums.get(page) {
                None => return Ok(0),
                Some(None) => {}
                Some(Some(_)) => self.read_checked(&mut checksums, (page * PAGE_BYTES) as u64, &mut bytes)?,
            }
        }
        Ok(end)
    }

    fn read_checked(&self, checksums: &mut Vec<Option<u32>>, offset: u64, out: &mut [u8]) -> io::Result<()> {
        self.access(|file| {
            file.read_exact_at(out, offset)?;
            let is_same = |(known, found): (&mut Option<u32>, u32)| *known.get_or_insert(found) == found;
            match pair(checksums, offset, out).all(is_same) {
                true => Ok(()),
                false => Err(io::Error::new(
                    io::ErrorKind::InvalidData,
                    "a page has changed on the disk",
                )),
            }
        })
    }

    fn access(&self, work: impl FnOnce(&File) -> io::Result<()>) -> io::Result<()> {
        if self.has_failed() {
            return Err(io::Error::other("the file must be checked first"));
        }
        work(&self.0.file).inspect_err(|_| self.0.has_failed.store(true, Ordering::Release))
    }
}

impl redb::StorageBackend for Pages {
    fn len(&self) -> io::Result<u64> {
        Ok(self.0.file.metadata()?.len())
    }

    fn read(&self, offset: u64, out: &mut [u8]) -> io::Result<()> {
        self.read_checked(&mut self.0.checksums.lock(), offset, out)
    }

    fn write(&self, offset: u64, data: &[u8]) -> io::Result<()> {
        let mut checksums = self.0.checksums.lock();
        pair(&mut checksums, offset, data).for_each(|(known, new)| *known = Some(new));
        self.access(|file| file.write_all_at(data, offset))
    }

    fn set_len(&self, length: u64) -> io::Result<()> {
        self.0.checksums.lock().truncate(length as usize / PAGE_BYTES);
        self.access(|file| file.set_len(length))
    }

    fn sync_data(&self) -> io::Result<()> {
        self.access(File::sync_data)
    }

    fn close(&self) -> io::Result<()> {
        self.0.file.unlock()
    }
}

/// For each whole page in `bytes`, the checksum that is known and the one that it has.
fn pair<'a>(
    checksums: &'a mut Vec<Option<u32>>,
    offset: u64,
    bytes: &[u8],
) -> impl Iterator<Item = (&'a mut Option<u32>, u32)> {
    let (first, (pages, _)) = (offset as usize / PAGE_BYTES, bytes.as_chunks::<PAGE_BYTES>());
    checksums.resize(checksums.len().max(first + pages.len()), None);
    checksums[first..]
        .iter_mut()
        .zip(pages.iter().map(|page| crc32c::crc32c(page)))
}

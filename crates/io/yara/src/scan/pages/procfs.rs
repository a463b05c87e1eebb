//! Reads the memory of a process on Linux.
//!
//! Only pages that are in use (resident or swapped out) are read: reading the others would make the process larger, or
//! wait for a file server that is gone. Their content counts as zeros.

use std::fs::File;

use os::FileExt;

use crate::memory::RegionDescription;

/// Bits of a page in `/proc/PID/pagemap`: present, or swapped out.
const IN_USE: u64 = 0b11 << 62;

#[derive(Debug)]
pub(super) struct Pages {
    mem: File,
    pagemap: File,
    page_bytes: usize,
}

impl Pages {
    /// Takes the files that came with the process.
    pub fn take(files: &mut impl Iterator<Item = File>, page_bytes: usize) -> Option<Pages> {
        Some(Pages {
            mem: files.next()?,
            pagemap: files.next()?,
            page_bytes,
        })
    }

    /// Reads a piece into the buffer. Returns whether any of its pages is in use.
    pub fn read(&self, piece: RegionDescription, buffer: &mut Vec<u8>) -> Option<bool> {
        let pages = piece.length / self.page_bytes;
        let mut map = vec![0u8; pages * 8];
        let offset = (piece.start / self.page_bytes * 8) as u64;
        self.pagemap.read_exact_at(&mut map, offset).ok()?;
        let in_use = |page: usize| {
            let entry = map[page * 8..].first_chunk().copied().unwrap_or_default();
            u64::from_ne_bytes(entry) & IN_USE != 0
        };
        buffer.clear();
        buffer.resize(piece.length, 0);
        let mut any = false;
        let mut page = 0;
        while page < pages {
            let begin = page;
            while page < pages && in_use(page) {
                page += 1;
            }
            let run = begin * self.page_bytes..page * self.page_bytes;
            // Unreadable pages (device memory, or unmapped meanwhile) stay zero.
            any |= !run.is_empty()
                && self
                    .mem
                    .read_exact_at(&mut buffer[run.clone()], (piece.start + run.start) as u64)
                    .is_ok();
            page += usize::from(page == begin);
        }
        Some(any)
    }
}

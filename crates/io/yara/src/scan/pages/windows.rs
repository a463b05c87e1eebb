//! Reads the memory of a process on Windows.

use std::fs::File;
use std::os::windows::io::{AsRawHandle as _, OwnedHandle};

use windows_sys::Win32::System::Diagnostics::Debug::ReadProcessMemory;

use crate::memory::RegionDescription;

#[derive(Debug)]
pub(super) struct Pages {
    process: OwnedHandle,
    page_bytes: usize,
}

impl Pages {
    /// Takes the handle that came with the process.
    pub fn take(files: &mut impl Iterator<Item = File>, page_bytes: usize) -> Option<Pages> {
        Some(Pages {
            process: files.next()?.into(),
            page_bytes,
        })
    }

    /// Reads a piece into the buffer. Returns whether any of its pages is still there. The others are zeros.
    pub fn read(&self, piece: RegionDescription, buffer: &mut Vec<u8>) -> Option<bool> {
        buffer.clear();
        buffer.resize(piece.length, 0);
        if self.copy(piece.start, buffer) {
            return Some(true);
        }
        let pages = (piece.start..)
            .step_by(self.page_bytes)
            .zip(buffer.chunks_mut(self.page_bytes));
        Some(pages.fold(false, |any, (address, page)| self.copy(address, page) | any))
    }

    #[expect(unsafe_code, reason = "the interface of Windows is C")]
    fn copy(&self, address: usize, to: &mut [u8]) -> bool {
        // SAFETY: the buffer has this length. The address is one of the other process, and Windows checks it.
        unsafe {
            ReadProcessMemory(
                self.process.as_raw_handle(),
                address as _,
                to.as_mut_ptr().cast(),
                to.len(),
                &mut 0,
            ) != 0
        }
    }
}

//! Texts, results and buffers of calls to Windows.

use std::ffi::{OsStr, c_void};
use std::io;
use std::os::windows::ffi::OsStrExt as _;
use std::os::windows::io::{FromRawHandle as _, OwnedHandle};

use windows_sys::Win32::Foundation::{HANDLE, INVALID_HANDLE_VALUE, LocalFree, RtlNtStatusToDosError};

/// The most bytes of one answer.
const BUFFER_BYTES_MAX: usize = 256 << 20;

/// Text in UTF-16, with a zero at its end.
pub fn wide(text: impl AsRef<OsStr>) -> Vec<u16> {
    text.as_ref().encode_wide().chain([0]).collect()
}

/// The text up to the first zero.
pub fn text(units: &[u16]) -> String {
    String::from_utf16_lossy(units.split(|unit| *unit == 0).next().unwrap_or_default())
}

/// The text at a pointer.
///
/// # Safety
/// It must be readable up to a zero.
pub unsafe fn text_at(start: *const u16) -> String {
    // SAFETY: nothing is read beyond the zero.
    text(&Vec::from_iter(
        (0..)
            .map(|at| unsafe { start.add(at).read_unaligned() })
            .take_while(|unit| *unit != 0),
    ))
}

/// The result of a call that returns a `BOOL`.
pub fn check(succeeded: i32) -> io::Result<()> {
    if succeeded == 0 {
        Err(io::Error::last_os_error())
    } else {
        Ok(())
    }
}

/// The result of a call that returns the code of its error.
pub fn check_code(code: u32) -> io::Result<()> {
    if code == 0 {
        Ok(())
    } else {
        Err(io::Error::from_raw_os_error(code as i32))
    }
}

/// The result of a call that returns an `NTSTATUS`.
pub fn check_status(status: i32) -> io::Result<()> {
    // SAFETY: the call takes any number.
    check_code(if status < 0 {
        unsafe { RtlNtStatusToDosError(status) }
    } else {
        0
    })
}

/// The result of a call that returns a handle.
///
/// # Safety
/// Nothing else may close the handle.
pub unsafe fn own(handle: HANDLE) -> io::Result<OwnedHandle> {
    check((!handle.is_null() && handle != INVALID_HANDLE_VALUE).into())?;
    // SAFETY: the handle is open, and the caller gives it away.
    Ok(unsafe { OwnedHandle::from_raw_handle(handle) })
}

/// An answer whose size is not known beforehand. It is aligned for any structure, and never moves.
pub struct Buffer(Vec<u64>);

impl Buffer {
    /// Repeats a call until its answer fits. The call gets the buffer and its size, and says how many bytes it needs.
    pub fn fill(mut call: impl FnMut(*mut c_void, u32, &mut u32) -> io::Result<()>) -> io::Result<Buffer> {
        let mut bytes: usize = 1024;
        loop {
            let (mut words, mut needed) = (vec![0u64; bytes.div_ceil(8)], 0);
            match call(words.as_mut_ptr().cast(), bytes as u32, &mut needed) {
                // The answer may grow until the next call.
                Err(_) if (bytes + 1..BUFFER_BYTES_MAX).contains(&(needed as usize)) => {
                    bytes = needed as usize * 5 / 4;
                }
                result => return result.map(|()| Buffer(words)),
            }
        }
    }

    /// The structures that begin at this byte. Panics beyond the buffer.
    ///
    /// # Safety
    /// Any bytes must be a valid `T`.
    pub unsafe fn items<T: Copy>(&self, at: usize, count: usize) -> Vec<T> {
        assert!(at + count * size_of::<T>() <= size_of_val(&self.0[..]));
        // SAFETY: the range is within the buffer. What follows a text need not be aligned.
        (0..count)
            .map(|index| unsafe {
                self.0
                    .as_ptr()
                    .byte_add(at)
                    .cast::<T>()
                    .add(index)
                    .read_unaligned()
            })
            .collect()
    }

    /// The structure at the start.
    ///
    /// # Safety
    /// Any bytes must be a valid `T`.
    pub unsafe fn first<T: Copy>(&self) -> T {
        // SAFETY: the caller promises the same.
        unsafe { self.items(0, 1)[0] }
    }
}

/// Memory that Windows has allocated for an answer.
#[derive(Default)]
pub(super) struct Local(pub *mut c_void);

impl Drop for Local {
    fn drop(&mut self) {
        // SAFETY: the pointer is null, or is from `LocalAlloc` and has no other owner.
        unsafe { LocalFree(self.0) };
    }
}

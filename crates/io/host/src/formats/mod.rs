//! Readers of a host's databases, logs and settings. They take bytes or an open file, and trust neither.

#[cfg(target_os = "linux")]
pub(crate) mod authorized_keys;
pub mod evtx;
pub mod journal;
#[cfg(target_os = "linux")]
pub(crate) mod lines;
pub mod packed;
#[cfg(target_os = "linux")]
pub(crate) mod pam;
#[cfg(target_os = "linux")]
pub mod records;
pub mod rpm;
#[cfg(target_os = "linux")]
pub(crate) mod settings;
#[cfg(target_os = "linux")]
pub(crate) mod shell;
pub mod sqlite;
#[cfg(target_os = "linux")]
pub(crate) mod sshd;
#[cfg(target_os = "linux")]
pub(crate) mod startup;

use std::fs::File;
use std::io::ErrorKind;

use os::FileExt;

use crate::confined::code_of_io;
use crate::error::Refusal;

/// The code of a file that is not what its place promises.
pub(crate) const MALFORMED: Refusal = "malformed";

/// The most bytes of one record of a database.
const RECORD_BYTES_MAX: usize = 64 << 20;

/// Reads exactly these bytes. A file that ends before them is malformed.
fn read_at(file: &File, at: u64, count: usize) -> Result<Vec<u8>, Refusal> {
    if count > RECORD_BYTES_MAX {
        return Err("too_large");
    }
    let mut bytes = vec![0; count];
    match file.read_exact_at(&mut bytes, at) {
        Ok(()) => Ok(bytes),
        Err(error) if error.kind() == ErrorKind::UnexpectedEof => Err(MALFORMED),
        Err(error) => Err(code_of_io(&error)),
    }
}

/// The `N` bytes from `at` on.
pub(crate) fn array<const N: usize>(bytes: &[u8], at: usize) -> Result<[u8; N], Refusal> {
    bytes
        .get(at..)
        .and_then(<[u8]>::first_chunk)
        .copied()
        .ok_or(MALFORMED)
}

fn be_u16(bytes: &[u8], at: usize) -> Result<u16, Refusal> {
    array(bytes, at).map(u16::from_be_bytes)
}

fn be_u32(bytes: &[u8], at: usize) -> Result<u32, Refusal> {
    array(bytes, at).map(u32::from_be_bytes)
}

fn le_u16(bytes: &[u8], at: usize) -> Result<u16, Refusal> {
    array(bytes, at).map(u16::from_le_bytes)
}

fn le_u32(bytes: &[u8], at: usize) -> Result<u32, Refusal> {
    array(bytes, at).map(u32::from_le_bytes)
}

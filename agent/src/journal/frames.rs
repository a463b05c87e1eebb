//! Encodes, checks and salvages the frames of the journal's file. [`super::file`] describes their format.

use std::path::Path;
use std::{fs, io};

use super::file::JournalError;
use super::record::Record;

pub(super) const MAGIC: &[u8; 8] = b"CORDONJ1";
pub(super) const FRAME_HEAD_BYTES: usize = 8;
/// The size limit for a frame. A batch of maximum-size outcomes fits.
pub(super) const FRAME_BYTES_MAX: usize = 16 * 1024 * 1024;

/// Rewrites a damaged file with its intact frames. The file as it was stays beside it, for the investigation.
///
/// # Errors
/// The disk refuses, or the file is that of a later version.
pub(crate) fn salvage(path: &Path) -> Result<(), JournalError> {
    let failed = |source| JournalError::Io {
        doing: "repair",
        path: path.to_owned(),
        source,
    };
    let bytes = fs::read(path).map_err(failed)?;
    let (mut intact, mut offset) = (MAGIC.to_vec(), MAGIC.len());
    while offset < bytes.len() {
        let size = decode(&bytes[offset..]).map(|(size, _)| size);
        intact.extend_from_slice(&bytes[offset..offset + size.unwrap_or(0)]);
        offset += size.unwrap_or(1);
    }
    // The magic number ends in the version.
    let has_content = bytes.iter().skip(MAGIC.len()).any(|byte| *byte != 0);
    if intact == MAGIC && has_content && bytes.starts_with(&MAGIC[..MAGIC.len() - 1]) {
        return Err(failed(io::Error::other(
            "a later agent wrote it. Install that version again",
        )));
    }
    let replace = |path: &Path, bytes| certs::files::replace(path, bytes, certs::files::SECRET_MODE);
    replace(&path.with_file_name("before-repair"), &bytes)
        .and_then(|()| replace(path, &intact))
        .map_err(|error| failed(io::Error::other(error)))
}

/// Frames as (offset, size, records), and where the good part ends.
type Frames = (Vec<(u64, u64, Vec<Record>)>, u64);

pub(super) fn frames(bytes: &[u8], path: &Path) -> Result<Frames, JournalError> {
    let damaged = |offset: usize, problem: &str| JournalError::Damaged {
        path: path.to_owned(),
        offset: offset as u64,
        problem: problem.to_owned(),
    };
    if &bytes[..MAGIC.len()] != MAGIC {
        return Err(damaged(0, "its header is not that of a journal of this version"));
    }
    let mut frames = Vec::new();
    let mut offset = MAGIC.len();
    while offset < bytes.len() {
        let Some((size, records)) = decode(&bytes[offset..]) else {
            let behind = offset + 1..bytes.len().saturating_sub(FRAME_HEAD_BYTES);
            for later in behind {
                if decode(&bytes[later..]).is_some() {
                    return Err(damaged(offset, "a corrupt frame is followed by valid ones"));
                }
            }
            break;
        };
        frames.push((offset as u64, size as u64, records));
        offset += size;
    }
    Ok((frames, offset as u64))
}

pub(super) fn encode(records: &[Record]) -> io::Result<Vec<u8>> {
    let mut frame = vec![0; FRAME_HEAD_BYTES];
    serde_json::to_writer(&mut frame, records)?;
    let length = frame.len() - FRAME_HEAD_BYTES;
    if length > FRAME_BYTES_MAX {
        return Err(io::Error::other("the batch exceeds the size limit of a frame"));
    }
    let length = (length as u32).to_le_bytes();
    frame[..4].copy_from_slice(&length);
    let sum = crc32c::crc32c_append(crc32c::crc32c(&length), &frame[FRAME_HEAD_BYTES..]);
    frame[4..8].copy_from_slice(&sum.to_le_bytes());
    Ok(frame)
}

/// The frame at the beginning of these bytes: its size and records.
pub(super) fn decode(bytes: &[u8]) -> Option<(usize, Vec<Record>)> {
    let head: &[u8; FRAME_HEAD_BYTES] = bytes.get(..FRAME_HEAD_BYTES)?.try_into().ok()?;
    let length = [head[0], head[1], head[2], head[3]];
    let sum = u32::from_le_bytes([head[4], head[5], head[6], head[7]]);
    let size = FRAME_HEAD_BYTES + u32::from_le_bytes(length) as usize;
    if !(FRAME_HEAD_BYTES + 2..=FRAME_HEAD_BYTES + FRAME_BYTES_MAX).contains(&size) {
        return None;
    }
    let payload = bytes.get(FRAME_HEAD_BYTES..size)?;
    if crc32c::crc32c_append(crc32c::crc32c(&length), payload) != sum {
        return None;
    }
    Some((size, serde_json::from_slice(payload).ok()?))
}

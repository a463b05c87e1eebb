//! Searches logs. A match names the line and copies nothing of it, because the action only observes.

use std::collections::BTreeMap;
use std::io::{BufRead, BufReader, Read};

use flate2::bufread::MultiGzDecoder;
use indicators::Indicator;

use super::files::visit_files;
use super::results::{Match, Results};
use super::{MATCHES_MAX, Roots, Search};
use crate::actions::ActionError;
use crate::actions::beneath::{Refusal, RegularFile, code_of_io};

/// A longer line is searched in pieces.
const PIECE_BYTES: usize = 64 << 10;
const GZIP: &[u8] = b"\x1f\x8b";
/// The first bytes of xz, zstd, bzip2, lz4 and zip.
const OTHER_COMPRESSIONS: &[&[u8]] = &[
    b"\xfd7zXZ",
    b"\x28\xb5\x2f\xfd",
    b"BZh",
    b"\x04\x22\x4d\x18",
    b"PK\x03\x04",
];

/// For each indicator, its first line and the number of lines that have it.
type Found = BTreeMap<Indicator, (u64, u64)>;

/// Returns whether any log was read.
pub(super) fn search(search: &Search, roots: &Roots, results: &mut Results) -> Result<bool, ActionError> {
    results.searched.logs = visit_files(search, roots, results, |path, open, results| {
        let mut found = Found::new();
        // Matches before an error count too.
        let outcome = read_log(search, open()?, &mut found);
        for (indicator, (line, times)) in found {
            let mut found = Match::new(indicator, "log", path, None);
            (found.line, found.times) = (Some(line), Some(times));
            results.add(found);
        }
        outcome
    })?;
    Ok(results.searched.logs > 0)
}

fn read_log(search: &Search, opened: RegularFile, found: &mut Found) -> Result<(), Refusal> {
    let size_bytes = u64::try_from(opened.stat.st_size).unwrap_or(0);
    let mut reader = BufReader::with_capacity(PIECE_BYTES, opened.file.take(size_bytes));
    let start = reader.fill_buf().map_err(|error| code_of_io(&error))?;
    if OTHER_COMPRESSIONS.iter().any(|magic| start.starts_with(magic)) {
        Err("compressed")
    } else if start.starts_with(b"\xff\xfe") || start.starts_with(b"\xfe\xff") {
        Err("utf16")
    } else if start.starts_with(GZIP) {
        read_lines(search, &mut BufReader::new(MultiGzDecoder::new(reader)), found)
    } else {
        read_lines(search, &mut reader, found)
    }
}

fn read_lines(search: &Search, reader: &mut dyn BufRead, found: &mut Found) -> Result<(), Refusal> {
    let (mut piece, mut line, mut total_bytes) = (Vec::new(), 1, 0);
    while !search.cancel.is_cancelled() {
        let read = (&mut *reader)
            .take(PIECE_BYTES as u64)
            .read_until(b'\n', &mut piece)
            .map_err(|error| code_of_io(&error))?;
        // The last token of a full piece continues in the next one.
        let boundary = piece
            .iter()
            .rposition(|byte| *byte <= b' ' || b"\",".contains(byte));
        let end = boundary
            .filter(|_| read == PIECE_BYTES)
            .map_or(piece.len(), |at| at + 1);
        for indicator in search.set.find_in_text(&piece[..end]) {
            found.entry(indicator).or_insert((line, 0)).1 += 1;
        }
        line += u64::from(piece.ends_with(b"\n"));
        piece.drain(..end);
        total_bytes += read as u64;
        if read == 0 {
            return Ok(());
        } else if total_bytes > search.file_bytes_max {
            return Err("too_large");
        } else if found.len() > MATCHES_MAX {
            return Err("limit");
        }
    }
    Err("cancelled")
}

//! What the actions that read logs share: compressed files, and links.

use std::io::{BufRead, BufReader, Read};

use host::Refusal;
use host::confined::{RegularFile, code_of_io};
use host::formats::packed::{Packing, unpack};
use host::walk::Entry;

const BUFFER_BYTES: usize = 64 << 10;
const COMPRESSED: Refusal = "compressed";

/// The content of a log up to its size when it was opened, unpacked.
///
/// # Errors
/// `compressed` if it cannot be unpacked, `utf16`, or the code of a failed read.
pub(super) fn content(opened: RegularFile) -> Result<Box<dyn BufRead + Send>, Refusal> {
    let size_bytes = u64::try_from(opened.stat.st_size).unwrap_or(0);
    let mut file = BufReader::with_capacity(BUFFER_BYTES, opened.file.take(size_bytes));
    let mut reader: Box<dyn BufRead + Send> = match Packing::of(start_of(&mut file)?) {
        Some(_) => Box::new(BufReader::new(unpack(file).map_err(|_| COMPRESSED)?)),
        None => Box::new(file),
    };
    let start = reader.fill_buf().map_err(|_| COMPRESSED)?;
    if Packing::of(start).is_some() {
        Err(COMPRESSED)
    } else if is_utf16(start) {
        Err("utf16")
    } else {
        Ok(reader)
    }
}

/// The next bytes, which stay unread.
pub(super) fn start_of(reader: &mut dyn BufRead) -> Result<&[u8], Refusal> {
    reader.fill_buf().map_err(|error| code_of_io(&error))
}

/// Whether a file among the logs may be one. systemd puts a link to its `README` there.
pub(super) fn may_be_log(entry: &Entry<'_>) -> bool {
    !entry.absolute.ends_with(b"/README")
}

/// Without a byte-order mark, UTF-16 shows as characters that alternate with zeros.
fn is_utf16(start: &[u8]) -> bool {
    let alternates = |bytes: &[u8]| bytes.windows(2).all(|pair| (pair[0] == 0) != (pair[1] == 0));
    matches!(start, [0xff, 0xfe, ..] | [0xfe, 0xff, ..]) || start.get(..16).is_some_and(alternates)
}

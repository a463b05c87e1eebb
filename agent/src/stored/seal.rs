//! The checksum at the end of a stored file.
//!
//! It is a line of spaces and tabs, one for each bit of a CRC-32C. JSON and PEM allow such a line, so `jq`, `openssl` and
//! older agents still read the file. An older agent that rewrites the file drops the line, and so leaves no stale checksum.

/// The bits, and a newline on each side.
const SEAL_BYTES: usize = 34;
/// A file that ends in this many spaces and tabs was sealed, even if its seal is damaged.
const BLANKS_MIN: usize = 24;

pub(super) enum Checked<'a> {
    Intact(&'a [u8]),
    Damaged,
    Unsealed,
}

pub(super) fn sealed(content: &[u8]) -> Vec<u8> {
    [content, &seal_of(content)].concat()
}

pub(super) fn check(bytes: &[u8]) -> Checked<'_> {
    let (content, seal) = bytes.split_at(bytes.len().saturating_sub(SEAL_BYTES));
    if seal == seal_of(content) {
        Checked::Intact(content)
    } else if seal.iter().filter(|byte| b" \t".contains(byte)).count() >= BLANKS_MIN {
        Checked::Damaged
    } else {
        Checked::Unsealed
    }
}

fn seal_of(content: &[u8]) -> [u8; SEAL_BYTES] {
    let (sum, mut seal) = (crc32c::crc32c(content), [b'\n'; SEAL_BYTES]);
    for bit in 0..32 {
        seal[bit + 1] = if (sum >> bit) & 1 == 1 { b'\t' } else { b' ' };
    }
    seal
}

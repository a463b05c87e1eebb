//! What only Linux records about a file.

use std::fs::Metadata;
use std::os::unix::fs::MetadataExt;

/// Its device and its inode.
pub fn id(file: &Metadata) -> (u64, u64) {
    (file.dev(), file.ino())
}

/// The number of its names.
pub fn links(file: &Metadata) -> u64 {
    file.nlink()
}

/// Its size on the disk, without holes.
pub fn stored_bytes(file: &Metadata) -> u64 {
    file.blocks() * 512
}

/// Its mtime, in nanoseconds since 1970.
pub fn modified_ns(file: &Metadata) -> i64 {
    file.mtime()
        .saturating_mul(1_000_000_000)
        .saturating_add(file.mtime_nsec())
}

/// Whether only its owner may change it, and only its owner and its group may read it.
pub fn is_private(file: &Metadata) -> bool {
    file.mode() & 0o027 == 0
}

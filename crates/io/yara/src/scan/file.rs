//! Scans a file and sets the external variables that describe it to the rules.

use std::fs::File;
use std::io::{ErrorKind, Read, Seek};

use crate::Scanner;
use memmap2::{Mmap, MmapOptions};
use sha2::{Digest, Sha256};

use super::{Item, Memory, Outcome, Request, outcome};

/// A larger buffer is freed after use.
const BUFFER_BYTES_KEPT: usize = 8 << 20;

/// A smaller file is quicker to read than to map.
const MAPPED_BYTES_MIN: u64 = 128 << 10;

/// Magic bytes and the type names that public rules use (`filetype == "EXE"`). The first match wins.
const TYPES: &[(&[u8], &str)] = &[
    (b"MZ", "EXE"),
    (b"\x7fELF", "ELF"),
    (b"\xfe\xed\xfa\xce", "MACH-O"),
    (b"\xfe\xed\xfa\xcf", "MACH-O"),
    (b"\xce\xfa\xed\xfe", "MACH-O"),
    (b"\xcf\xfa\xed\xfe", "MACH-O"),
    (b"%PDF", "PDF"),
    (b"{\\rtf", "RTF"),
    (b"\xd0\xcf\x11\xe0\xa1\xb1\x1a\xe1", "OLE"),
    (b"PK\x03\x04", "ZIP"),
    (b"PK\x05\x06", "ZIP"),
    (b"Rar!\x1a\x07", "RAR"),
    (b"7z\xbc\xaf\x27\x1c", "7Zip"),
    (b"\x1f\x8b", "GZIP"),
    (b"BZh", "BZip2"),
    (b"MSCF", "CAB"),
    (b"\xca\xfe\xba\xbe", "Class"),
    (b"L\x00\x00\x00\x01\x14\x02\x00", "LNK"),
    (b"MDMP", "MDMP"),
    (b"regf", "Registry Hive"),
    (b"ElfFile", "EVTX"),
    (b"GIF8", "GIF"),
    (b"\xff\xd8\xff", "JPEG"),
    (b"\x89PNG", "PNG"),
    (b"FWS", "SWF"),
    (b"CWS", "SWF"),
    (b"ZWS", "SWF"),
    (b"<?xml", "XML"),
    (b"<?php", "PHP"),
    (b"<?=", "PHP"),
    (b"<%", "JSP"),
    (b"#!/", "UNIX SCRIPT"),
];

/// Scans a file that came with its item.
///
/// # Errors
/// An error code if the file was not fully scanned.
pub(super) fn scan(
    scanner: &mut Scanner,
    item: &Item,
    file: Option<File>,
    request: &Request,
    memory: &Memory,
    buffer: &mut Vec<u8>,
) -> Result<Outcome, &'static str> {
    let mut file = file.ok_or("io")?;
    let metadata = file.metadata().map_err(|_| "io")?;
    let size = metadata.len().min(request.file_bytes_max);
    let _share = memory.take(size);
    let mut scan = |content: &[u8]| {
        describe(scanner, item, file_type(content));
        outcome(scanner, scanner.scan_mem(content), || {
            hex::encode(Sha256::digest(content))
        })
    };
    // Mapping would fill the holes of a file on tmpfs, and is not counted by the limit on memory.
    #[cfg(unix)]
    let may_map = std::os::unix::fs::MetadataExt::blocks(&metadata) * 512 >= metadata.len();
    // On Windows, a mapping would keep other programs from shortening the file.
    #[cfg(windows)]
    let may_map = false;
    if request.maps_files
        && may_map
        && (MAPPED_BYTES_MIN..=memory.bytes_max).contains(&size)
        && let Ok(content) = map(&file, size)
    {
        return scan(&content);
    }
    let result = read(&mut file, size, request.file_bytes_max, buffer).and_then(|()| scan(buffer));
    if buffer.capacity() > BUFFER_BYTES_KEPT {
        *buffer = Vec::new();
    }
    result
}

#[expect(unsafe_code, reason = "copying the content takes two fifths of a scan's time")]
fn map(file: &File, size: u64) -> std::io::Result<Mmap> {
    // SAFETY: nothing keeps another process from changing the file, so this relies on the sandbox. The mapping is
    // read-only and has a fixed length. A file that shrinks kills this child, and the next one reads it instead.
    unsafe { MmapOptions::new().len(size as usize).populate().map(file) }
}

/// Reads from the beginning: an earlier child may have read from the same open file.
fn read(file: &mut File, size: u64, bytes_max: u64, buffer: &mut Vec<u8>) -> Result<(), &'static str> {
    buffer.clear();
    // In one piece: growing step by step takes up to twice the file's size.
    buffer
        .try_reserve_exact(usize::try_from(size).unwrap_or(usize::MAX))
        .map_err(|_| "limit_memory")?;
    file.rewind()
        .and_then(|()| file.take(bytes_max).read_to_end(buffer))
        .map_err(|error| match error.kind() {
            ErrorKind::OutOfMemory => "limit_memory",
            _ => "io",
        })?;
    Ok(())
}

/// Gives the rules' variables their values.
pub(super) fn describe(scanner: &mut Scanner, item: &Item, file_type: &str) {
    let (folder, name) = match item.path.iter().rposition(|byte| *byte == b'/') {
        Some(0) => item.path.split_at(1),
        Some(slash) => (&item.path[..slash], &item.path[slash + 1..]),
        None => (&b""[..], &item.path[..]),
    };
    // A name that begins with its only dot has no extension.
    let dot = name.iter().rposition(|byte| *byte == b'.').filter(|at| *at > 0);
    let extension = dot.map_or(&b""[..], |at| &name[at..]).to_ascii_lowercase();
    // Rules for Windows expect its spelling.
    let native =
        cfg!(windows).then(|| values::path::for_people(&String::from_utf8_lossy(folder)).into_owned());
    let values = [
        name,
        native.as_ref().map_or(folder, String::as_bytes),
        &extension,
        file_type.as_bytes(),
        item.owner.as_bytes(),
    ];
    for (variable, value) in crate::VARIABLES.into_iter().zip(values) {
        // Every rule set defines these variables as strings.
        let defined = scanner.define_symbol(variable, value);
        debug_assert!(defined.is_ok(), "{variable}");
    }
}

/// The kind of a file by its first bytes; empty when it is none that rules ask for.
fn file_type(content: &[u8]) -> &'static str {
    let found = TYPES.iter().find(|(beginning, _)| content.starts_with(beginning));
    found.map_or("", |(_, name)| name)
}

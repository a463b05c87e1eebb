//! Paths as the bytes that travel between programs: `C:\Users` is `/C:/Users`, and `\\server\share` is `//server/share`.

use std::borrow::Cow;
use std::ffi::OsString;
use std::os::windows::ffi::OsStringExt as _;
use std::path::{Path, PathBuf};

use values::path::{has_drive, is_on_drive};

/// The bytes of a path. Any other name, such as a key of the registry, stays as it is.
pub fn bytes_of(path: &Path) -> Cow<'_, [u8]> {
    let bytes = path.as_os_str().as_encoded_bytes();
    let on_drive = bytes
        .strip_prefix(br"\\?\")
        .or(bytes.strip_prefix(br"\??\"))
        .unwrap_or(bytes);
    let forward =
        |bytes: &[u8]| Vec::from_iter(bytes.iter().map(|byte| if *byte == b'\\' { b'/' } else { *byte }));
    match bytes {
        _ if has_drive(on_drive) => [
            &[b'/', on_drive[0].to_ascii_uppercase()],
            &forward(&on_drive[1..])[..],
        ]
        .concat()
        .into(),
        [b'\\', ..] => forward(bytes).into(),
        _ => bytes.into(),
    }
}

/// The path that these bytes name.
pub fn path_of(bytes: &[u8]) -> Cow<'_, Path> {
    let mut units = decode(bytes);
    if is_on_drive(bytes) {
        units.remove(0);
        units.resize(units.len().max(3), b'/'.into());
        units
            .iter_mut()
            .filter(|unit| **unit == u16::from(b'/'))
            .for_each(|unit| *unit = b'\\'.into());
    }
    PathBuf::from(OsString::from_wide(&units)).into()
}

/// The path with a plain drive, and `\` between its names.
pub(super) fn plain(path: &Path) -> PathBuf {
    path_of(&bytes_of(path)).components().collect()
}

/// Whether a path is in a folder or is that folder, whatever their case is.
pub(super) fn is_within(path: &Path, folder: &Path) -> bool {
    // Windows maps only letters that map back: `ß` is not `SS`, and `ı` is not `I`.
    let upper = |letter: char| {
        letter
            .to_uppercase()
            .next()
            .filter(|upper| upper.to_lowercase().eq([letter]))
            .unwrap_or(letter)
    };
    let fold = |path: &Path| PathBuf::from(String::from_iter(path.to_string_lossy().chars().map(upper)));
    fold(path).starts_with(fold(folder))
}

/// A name may have half of a surrogate pair, which travels as the three bytes that UTF-8 would give it.
fn decode(mut bytes: &[u8]) -> Vec<u16> {
    let mut units = Vec::new();
    while let Some(chunk) = bytes.utf8_chunks().next() {
        units.extend(chunk.valid().encode_utf16());
        let (unit, rest) = match &bytes[chunk.valid().len()..] {
            [] => break,
            [0xed, high @ 0xa0..=0xbf, low @ 0x80..=0xbf, rest @ ..] => (
                0xd000 | (u16::from(high & 0x3f) << 6) | u16::from(low & 0x3f),
                rest,
            ),
            [_, rest @ ..] => (char::REPLACEMENT_CHARACTER as u16, rest),
        };
        units.push(unit);
        bytes = rest;
    }
    units
}

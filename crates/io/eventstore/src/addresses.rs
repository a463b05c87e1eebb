//! A segment's index of addresses and hashes: the checksum of each such string, wherever it stands in an event.
//!
//! Two strings with one checksum only cost a needless read. [`key_of`] and [`BUCKETS`] are part of the file format.

/// The index is stored in this many parts, of which a lookup reads one.
pub(crate) const BUCKETS: usize = 32;
/// The length of a SHA-256.
const TEXT_BYTES_MAX: usize = 64;

/// The bucket and the entry for a text. None: the index does not cover such texts.
pub(crate) fn key_of(text: &str) -> Option<(usize, [u8; 4])> {
    let is_allowed = |byte: u8| byte.is_ascii_hexdigit() || matches!(byte, b'.' | b':');
    (text.len() <= TEXT_BYTES_MAX && text.bytes().all(is_allowed)).then(|| {
        let checksum = crc32c::crc32c(text.as_bytes());
        (checksum as usize % BUCKETS, checksum.to_le_bytes())
    })
}

/// Builds the buckets. None: a string cannot be read, so no index can rule it out.
pub(crate) fn encode(events: &[&str]) -> Option<Vec<Vec<u8>>> {
    let mut buckets = vec![Vec::new(); BUCKETS];
    for json in events {
        let mut rest = *json;
        while let Some(start) = rest.bytes().position(|byte| byte == b'"') {
            let end = start + 1 + memchr::memchr2(b'"', b'\\', &rest.as_bytes()[start + 1..])?;
            let (key, next) = if rest.as_bytes()[end] == b'"' {
                (key_of(&rest[start + 1..end]), end + 1)
            } else {
                let mut strings = serde_json::Deserializer::from_str(&rest[start..]).into_iter::<String>();
                (key_of(&strings.next()?.ok()?), start + strings.byte_offset())
            };
            if let Some((bucket, entry)) = key {
                buckets[bucket].push(entry);
            }
            rest = &rest[next..];
        }
    }
    for bucket in &mut buckets {
        bucket.sort_unstable();
        bucket.dedup();
    }
    Some(buckets.into_iter().map(Vec::into_flattened).collect())
}

pub(crate) fn contains(bucket: &[u8], entry: [u8; 4]) -> bool {
    bucket.as_chunks().0.binary_search(&entry).is_ok()
}

/// As the index, for bytes that contain JSON texts. Only `\u` can spell the characters of an address in another way.
pub(crate) fn may_occur(bytes: &[u8], text: &str) -> bool {
    let occurs = |part: &str| memchr::memmem::find(bytes, part.as_bytes()).is_some();
    key_of(text).is_none() || occurs(text) || occurs("\\u")
}

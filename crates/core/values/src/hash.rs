//! Hashes of files.

use crate::{Cause, strip_prefix_ignore_case};

/// How the hashes of one algorithm are written.
pub(crate) struct Algorithm {
    digits: usize,
    prefixes: &'static [&'static str],
}

pub(crate) const SHA256: Algorithm = Algorithm {
    digits: 64,
    prefixes: &["sha256", "sha-256"],
};
pub(crate) const SHA1: Algorithm = Algorithm {
    digits: 40,
    prefixes: &["sha1", "sha-1"],
};
pub(crate) const MD5: Algorithm = Algorithm {
    digits: 32,
    prefixes: &["md5"],
};

pub(crate) fn parse(text: &str, algorithm: &Algorithm) -> Result<String, Cause> {
    let wanted = algorithm.digits;
    let text = without_prefix(text, algorithm).unwrap_or(text);
    let text = strip_prefix_ignore_case(text, "0x").unwrap_or(text);
    let groups = || text.split([':', ' ', '-']);
    let digits = if is_hex(text) {
        text.to_ascii_lowercase()
    } else if groups().all(|group| group.len() == 2 && is_hex(group)) {
        // Only single bytes are joined. Two groups of 32 digits may be two MD5s.
        groups().collect::<String>().to_ascii_lowercase()
    } else if [SHA256, SHA1, MD5]
        .iter()
        .any(|other| without_prefix(text, other).is_some())
    {
        return Err("its prefix names another algorithm".into());
    } else if text.contains(|c: char| c.is_whitespace() || c == ',' || c == ';') {
        return Err(format!("it has several parts; give only the {wanted} hex digits of one hash").into());
    } else {
        return Err(format!("it has characters other than 0-9 and a-f; write {wanted} hex digits").into());
    };
    let like = match digits.len() {
        found if found == wanted => return Ok(digits),
        32 => " like an MD5",
        40 => " like a SHA-1",
        64 => " like a SHA-256",
        128 => " like a SHA-512",
        _ => "",
    };
    Err(format!("it has {} hex digits{like}, not {wanted}", digits.len()).into())
}

fn without_prefix<'t>(text: &'t str, algorithm: &Algorithm) -> Option<&'t str> {
    algorithm.prefixes.iter().find_map(|prefix| {
        let rest = strip_prefix_ignore_case(text, prefix)?;
        Some(rest.trim_start().strip_prefix([':', '='])?.trim_start())
    })
}

fn is_hex(text: &str) -> bool {
    text.bytes().all(|b| b.is_ascii_hexdigit())
}

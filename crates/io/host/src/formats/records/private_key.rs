//! Recognises a private key, and reads only its public part.

use base64::Engine as _;
use base64::engine::general_purpose::{STANDARD, STANDARD_NO_PAD};
use sha2::{Digest, Sha256};

use crate::formats::be_u32;

/// Whether a file begins like a private key in PEM's form.
pub fn is_one(content: &str) -> bool {
    let first = content.trim_start().lines().next().unwrap_or_default();
    first.starts_with("-----BEGIN ") && first.contains("PRIVATE KEY")
}

/// The fingerprint of a key in OpenSSH's own format. Its public part is not encrypted (PROTOCOL.key of OpenSSH).
pub fn fingerprint(content: &str) -> Option<String> {
    let lines = content
        .lines()
        .map(str::trim)
        .filter(|line| !line.starts_with("-----"));
    let bytes = STANDARD.decode(String::from_iter(lines)).ok()?;
    let mut rest = bytes.strip_prefix(b"openssh-key-v1\0")?;
    // The cipher, the derivation of its key, and that one's options.
    for _ in 0..3 {
        rest = split_string(rest)?.1;
    }
    // The number of keys.
    let (public, _) = split_string(rest.get(4..)?)?;
    Some(format!(
        "SHA256:{}",
        STANDARD_NO_PAD.encode(Sha256::digest(public))
    ))
}

fn split_string(bytes: &[u8]) -> Option<(&[u8], &[u8])> {
    bytes.get(4..)?.split_at_checked(be_u32(bytes, 0).ok()? as usize)
}

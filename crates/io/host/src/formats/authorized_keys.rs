//! A line of `authorized_keys`, as sshd(8) describes it: options, algorithm, key and comment.

use base64::Engine as _;
use base64::engine::general_purpose::{STANDARD, STANDARD_NO_PAD};
use sha2::{Digest, Sha256};

use super::be_u32;
use super::lines::{first_word, split_unquoted};

/// An authorised key.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Key<'a> {
    pub options: &'a str,
    pub algorithm: &'a str,
    /// `SHA256:` and the hash of the key, in base64.
    pub fingerprint: String,
    pub comment: &'a str,
}

/// Parses a line that has no blanks at its ends.
pub(crate) fn parse(line: &str) -> Option<Key<'_>> {
    // For sshd a zero byte ends the line.
    let line = line.split_once('\0').map_or(line, |(start, _)| start);
    after_options("", line).or_else(|| {
        let (options, rest) = split_unquoted(line, &[' ', '\t']);
        after_options(options, rest.trim_ascii_start())
    })
}

/// The command that the options force.
pub(crate) fn forced_command(mut options: &str) -> Option<&str> {
    loop {
        let (option, rest) = split_unquoted(options, &[',']);
        if let Some((name, value)) = option.split_once('=')
            && name.eq_ignore_ascii_case("command")
        {
            return value.strip_prefix('"')?.strip_suffix('"');
        }
        options = rest.strip_prefix(',')?;
    }
}

fn after_options<'a>(options: &'a str, rest: &'a str) -> Option<Key<'a>> {
    let (algorithm, rest) = first_word(rest);
    let (encoded, comment) = first_word(rest);
    // sshd skips all kinds of blanks in base64.
    let key = STANDARD
        .decode(encoded.replace(['\x0b', '\x0c', '\r'], ""))
        .ok()?;
    // A key begins with the name of its type. sshd also takes the names of RSA's signatures for it.
    let named = key.get(4..)?.get(..be_u32(&key, 0).ok()? as usize)?;
    let fits = named == algorithm.as_bytes() || (named == b"ssh-rsa" && algorithm.starts_with("rsa-sha2-"));
    fits.then(|| Key {
        options,
        algorithm,
        fingerprint: format!("SHA256:{}", STANDARD_NO_PAD.encode(Sha256::digest(&key))),
        comment,
    })
}

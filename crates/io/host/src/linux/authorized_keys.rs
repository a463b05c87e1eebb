//! Where sshd looks for an account's keys, and which key a line holds (sshd(8), sshd_config(5)).

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use base64::Engine as _;
use base64::engine::general_purpose::{STANDARD, STANDARD_NO_PAD};
use sha2::{Digest, Sha256};

/// The files of an account: sshd's defaults, and every `AuthorizedKeysFile`, whichever `Match` it is under.
pub fn files(name: &str, uid: u32, home: &Path) -> BTreeSet<PathBuf> {
    let mut patterns = vec![
        ".ssh/authorized_keys".to_owned(),
        ".ssh/authorized_keys2".to_owned(),
    ];
    let included = std::fs::read_dir("/etc/ssh/sshd_config.d")
        .into_iter()
        .flatten()
        .flatten();
    for file in included
        .map(|entry| entry.path())
        .chain(["/etc/ssh/sshd_config".into()])
    {
        for line in String::from_utf8_lossy(&std::fs::read(file).unwrap_or_default()).lines() {
            let mut words = line.split([' ', '\t', '=', '"']).filter(|word| !word.is_empty());
            if words
                .next()
                .is_some_and(|word| word.eq_ignore_ascii_case("AuthorizedKeysFile"))
            {
                patterns.extend(words.map(str::to_owned));
            }
        }
    }
    let expand = |pattern: &String| {
        let path = pattern.replace("%h", &home.to_string_lossy()).replace("%u", name);
        home.join(path.replace("%U", &uid.to_string()))
    };
    patterns.iter().map(expand).collect()
}

/// The fingerprint of a line's key, as `ssh-keygen -l` prints it.
pub fn fingerprint(line: &[u8]) -> Option<String> {
    let line = String::from_utf8_lossy(line);
    let line = Some(line.trim()).filter(|line| !line.starts_with('#'))?;
    let key = |text: &str| {
        let mut words = text.split_ascii_whitespace();
        let (kind, blob) = (words.next()?, STANDARD.decode(words.next()?).ok()?);
        blob.get(4..)?.starts_with(kind.as_bytes()).then_some(blob)
    };
    let (mut is_quoted, mut before) = (false, ' ');
    let ends_options = |character: char| {
        is_quoted ^= character == '"' && before != '\\';
        before = character;
        !is_quoted && character.is_ascii_whitespace()
    };
    let blob = key(line).or_else(|| key(line.split_once(ends_options)?.1))?;
    Some(format!("SHA256:{}", STANDARD_NO_PAD.encode(Sha256::digest(blob))))
}

//! Disables an account that does not use `/etc/shadow`, such as one that an intruder has appended to `/etc/passwd`.
//!
//! Such an account cannot expire, and `usermod` would give it a shadow entry for good. So its password and its shell
//! each get a prefix. No password fits then, and sshd refuses keys too, because the shell does not exist.

use std::fs::File;
use std::io::Read;
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;

use rustix::fs::{FlockOperation, fcntl_lock};

use super::confined::Fence;
use super::place::{Place, follow_trusted_links, refusal_at};
use crate::ActionError;

const FILE: &str = "/etc/passwd";
/// The lock of lckpwdf(3).
const LOCK: &str = "/etc/.pwd.lock";
const FIELDS: usize = 7;
/// The index of the password and of the shell, each with its prefix.
const PREFIXES: [(usize, &str); 2] = [(1, "!cordon!"), (6, "/dev/null/cordon")];

/// Whether the fields of a line have both prefixes.
pub fn is_disabled(fields: &[String]) -> bool {
    PREFIXES
        .iter()
        .all(|(at, prefix)| fields.get(*at).is_some_and(|field| field.starts_with(prefix)))
}

/// Adds or removes the prefixes. It blocks.
///
/// # Errors
/// `busy` while another program changes accounts, and those of [`Place::rewrite`].
pub fn set_disabled(user: &str, is_disabled: bool) -> Result<(), ActionError> {
    let lock = File::options().append(true).create(true).mode(0o600).open(LOCK);
    let lock = lock.map_err(|error| ActionError::io(&format!("opening {LOCK}"), &error))?;
    fcntl_lock(&lock, FlockOperation::NonBlockingLockExclusive).map_err(|error| {
        ActionError::new(
            "busy",
            format!("another program is changing the accounts ({error}): try again"),
        )
    })?;
    let place = Place::open(&Fence::new(&[]), &follow_trusted_links(Path::new(FILE)))?;
    let found = place
        .find()?
        .ok_or_else(|| refusal_at(&place.path, "not_found"))?;
    let mut before = Vec::new();
    (&found.file)
        .read_to_end(&mut before)
        .map_err(|error| ActionError::io(&format!("reading {FILE}"), &error))?;
    let lines = before
        .split(|byte| *byte == b'\n')
        .map(|line| edit(line, user, is_disabled));
    let after = Vec::from_iter(lines).join(&b'\n');
    match after == before {
        true => place.discard_unfinished(),
        false => place.rewrite(&found, &after),
    }
}

fn edit(line: &[u8], user: &str, is_disabled: bool) -> Vec<u8> {
    let mut fields = Vec::from_iter(line.splitn(FIELDS, |byte| *byte == b':').map(<[u8]>::to_vec));
    if fields[0].trim_ascii_start() == user.as_bytes() {
        // The C library takes missing fields as empty.
        fields.resize(FIELDS, Vec::new());
        for (at, prefix) in PREFIXES {
            let plain = fields[at].strip_prefix(prefix.as_bytes()).unwrap_or(&fields[at]);
            fields[at] = [if is_disabled { prefix.as_bytes() } else { b"" }, plain].concat();
        }
    }
    fields.join(&b':')
}

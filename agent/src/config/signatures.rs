//! `[signatures]` in `agent.toml`.

use std::path::{Path, PathBuf};

use approval::SIGNATURES_MAX;
use certs::Roots;
use program::config::Table;
use serde::Deserialize;

use super::{beside, loose_access};
use crate::guard::SignaturePolicy;

/// An entry of `revoked`: a person's id, or a key's fingerprint.
#[derive(Deserialize)]
#[serde(try_from = "String")]
struct Revoked(String);

impl TryFrom<String> for Revoked {
    type Error = String;

    fn try_from(text: String) -> Result<Revoked, String> {
        let digits = certs::text::hex_digits(&text).to_ascii_lowercase();
        if hex::decode(&digits).is_ok_and(|bytes| bytes.len() == 32) {
            return Ok(Revoked(digits));
        }
        match certs::spiffe::check_id(&text) {
            Ok(()) => Ok(Revoked(text)),
            Err(_) => Err(format!(
                "{text:?} is neither a person's id nor the 64 hex digits of a key's fingerprint"
            )),
        }
    }
}

/// Reads a table that is in the file. The agent's `own_files` are secret too, and the operators' root joins them afterwards.
pub(super) fn read(
    table: &mut Table<'_>,
    file: &Path,
    own_files: &mut Vec<PathBuf>,
) -> Option<SignaturePolicy> {
    let required = table.required_with("required", |required: u32| match required {
        1..=SIGNATURES_MAX => Ok(required),
        _ => Err(format!(
            "must be between 1 and {SIGNATURES_MAX}; to demand none, remove the table"
        )),
    });
    let root = table.required_with("operator_root", |path| {
        let path = beside(file, path);
        read_roots(&path).map(|roots| (roots, path))
    });
    let revoked = table.list("revoked", |_: &Revoked| Ok(())).unwrap_or_default();
    let accepts_passkeys = table.optional("passkeys").unwrap_or(false);
    let mut secret_paths = table
        .list("secret_paths", |pattern: &String| check_pattern(pattern))
        .unwrap_or_default();
    secret_paths.extend(own_files.iter().map(|path| path.to_string_lossy().into_owned()));
    // A file that is being removed or put back has such a name for a moment.
    #[cfg(target_os = "linux")]
    secret_paths.push(format!("{}*", host::place::TEMPORARY_PREFIX));
    let (roots, root_file) = root?;
    own_files.push(root_file);
    Some(SignaturePolicy {
        required: required?,
        roots,
        revoked: revoked.into_iter().map(|Revoked(name)| name).collect(),
        accepts_passkeys,
        secret_paths,
    })
}

fn read_roots(file: &Path) -> Result<Roots, String> {
    let roots = Roots::load(file).map_err(|error| error.to_string())?;
    match loose_access(file).map_err(|error| error.to_string())? {
        Some(problem) => Err(problem),
        None => Ok(roots),
    }
}

/// A mistyped pattern would fit nothing, and so protect nothing.
pub(super) fn check_pattern(pattern: &str) -> Result<(), String> {
    values::config::single_entry(pattern)?;
    let is_path = !pattern.is_empty()
        && pattern
            .split(['/', '\\'])
            .all(|name| !["..", "~"].contains(&name));
    match is_path && !pattern.contains("**") && !pattern.contains(['?', '[', '{']) {
        true => Ok(()),
        false => Err(format!(
            "{pattern:?} is not a valid pattern: write a path without `..` and `~`, with `*` as its only wildcard"
        )),
    }
}

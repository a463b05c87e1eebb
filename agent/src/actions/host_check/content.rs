//! What the checks need of files' contents: a check's pattern, a hash, and the name of the system.

use std::io::Read;
use std::path::Path;

use checks::remedy::Excerpt;
use checks::{Check, Installer};
use host::Refusal;
use host::confined::code_of_io;
use host::table::{Gaps, Query, exact_path, hash_of};
use serde_json::Value;

/// How much of a file's start `contains` searches. The rest is a gap.
const SEARCHED_BYTES_MAX: u64 = 16 << 20;

/// A file for which a check holds.
#[derive(Default)]
pub(super) struct Matched {
    /// Where `contains` or the behaviour was found, if the check asks for one of these.
    pub excerpt: Option<Excerpt>,
}

/// Tests `contains`, and adds the hash to a file that matches.
pub(super) fn examine(query: &Query<'_>, check: &Check, row: &mut Value, gaps: &mut Gaps) -> Option<Matched> {
    if row["type"] != "regular" {
        return check.contains().is_none().then(Matched::default);
    }
    let path = exact_path(
        row["path"].as_str().unwrap_or_default(),
        row["path_base64"].as_str(),
    );
    let mut note = |code: Refusal| {
        if code != "not_found" {
            gaps.add(&path, code);
        }
    };
    let mut matched = Matched::default();
    if let Some(pattern) = check.contains() {
        let start = read_start(query, &path).map_err(&mut note).ok();
        matched.excerpt = start.and_then(|start| Excerpt::find(pattern, &start));
        if matched.excerpt.is_none() {
            if row["size"].as_u64() > Some(SEARCHED_BYTES_MAX) {
                note("too_large");
            }
            return None;
        }
    } else if let Some(number) = row["line"].as_u64().filter(|_| check.reads_behaviour()) {
        // Without its excerpt, a match would take the whole file. A secret file has none, and stays as it is.
        let content = read_start(query, &path).unwrap_or_default();
        let excerpt = Excerpt::of_line(
            number as usize,
            row["path"].as_str().unwrap_or_default(),
            &content,
        );
        matched.excerpt = Some(excerpt.filter(|_| !content.is_empty()).unwrap_or_default());
    }
    if row["sha256"].is_null() {
        let (sha256, is_secret) = hash_of(query, &path).map_err(note).ok().unzip();
        row["sha256"] = sha256.into();
        row["secret"] = is_secret.into();
    }
    Some(matched)
}

/// The program that installs the packages of the system that `query` reads.
pub(super) fn installer(query: &Query<'_>) -> Option<&'static Installer> {
    // Without this file, a host that has only one installer still gets its commands.
    let os_release = read_start(query, Path::new("/etc/os-release")).unwrap_or_default();
    Installer::of_system(&String::from_utf8_lossy(&os_release), |path| {
        query.fence.resolve(path.as_ref()).is_ok()
    })
}

fn read_start(query: &Query<'_>, path: &Path) -> Result<Vec<u8>, Refusal> {
    let mut start = Vec::new();
    let read = query
        .open(path)?
        .file
        .take(SEARCHED_BYTES_MAX)
        .read_to_end(&mut start);
    read.map(|_| start).map_err(|error| code_of_io(&error))
}

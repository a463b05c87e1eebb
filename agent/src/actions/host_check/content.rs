//! What a check needs of a file's content: whether it has the pattern, and its hash.

use std::io::Read;
use std::path::Path;

use checks::Check;
use host::Refusal;
use host::confined::code_of_io;
use host::table::{Gaps, Query, exact_path, hash_of};
use serde_json::Value;

/// How much of a file's start `contains` searches. The rest is a gap.
const SEARCHED_BYTES_MAX: u64 = 16 << 20;

/// Tests `contains`, and adds the hash to a file that matches.
pub(super) fn examine(query: &Query<'_>, check: &Check, row: &mut Value, gaps: &mut Gaps) -> bool {
    if row["type"] != "regular" {
        return check.contains().is_none();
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
    if let Some(pattern) = check.contains()
        && !read_start(query, &path)
            .map_err(&mut note)
            .is_ok_and(|start| pattern.is_match(&start))
    {
        if row["size"].as_u64() > Some(SEARCHED_BYTES_MAX) {
            note("too_large");
        }
        return false;
    }
    if row["sha256"].is_null() {
        let (sha256, is_secret) = hash_of(query, &path).map_err(note).ok().unzip();
        row["sha256"] = sha256.into();
        row["secret"] = is_secret.into();
    }
    true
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

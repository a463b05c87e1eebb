//! What the checks need of files' contents: a check's pattern, a hash, and the name of the system.

use std::io::Read;
use std::path::Path;

use behaviour::{Behaviour, Language};
use checks::remedy::{Excerpt, LINES_MAX};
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
    } else if let Some(block) = row["added_block"].as_str().filter(|_| check.judges_code()) {
        let content = read_start(query, &path).unwrap_or_default();
        matched.excerpt = Some(Excerpt::of_added(block, &content).unwrap_or_default());
    } else if let Some(number) = row["line"].as_u64().filter(|_| check.reads_behaviour()) {
        // Without its excerpt, a match would take the whole file. A secret file has none, and stays as it is.
        let content = read_start(query, &path).unwrap_or_default();
        let numbers = hostile_lines(check, row, number as usize, &content);
        let excerpt = Excerpt::of_lines(&numbers, row["path"].as_str().unwrap_or_default(), &content);
        matched.excerpt = Some(excerpt.filter(|_| !content.is_empty()).unwrap_or_default());
    }
    if row["sha256"].is_null() {
        let (sha256, is_secret) = hash_of(query, &path).map_err(note).ok().unzip();
        row["sha256"] = sha256.into();
        row["secret"] = is_secret.into();
    }
    Some(matched)
}

/// The numbers of the lines that must go until the check no longer holds. A row names only the `first`.
fn hostile_lines(check: &Check, row: &Value, first: usize, content: &[u8]) -> Vec<usize> {
    let mut numbers = vec![first];
    let Some(language) = language_of(row, content) else {
        return numbers;
    };
    // The table has left out what says nothing about such a file.
    let counts = |one: &Behaviour| {
        row["behaviour"]
            .as_array()
            .is_some_and(|all| all.contains(&one.as_str().into()))
    };
    while numbers.len() <= LINES_MAX {
        let lines = (1..).zip(content.split(|byte| *byte == b'\n'));
        let rest = lines.map(|(number, line)| if numbers.contains(&number) { &[][..] } else { line });
        let rest = Vec::from_iter(rest).join(&b'\n');
        let mut seen = behaviour::of(language, &rest);
        seen.retain(|one, _| counts(one));
        let mut row = row.clone();
        row["behaviour"] = seen.keys().map(|one| one.as_str()).collect();
        match seen.first_key_value().filter(|_| check.holds(&row) == Ok(true)) {
            Some((_, at)) => numbers.push(rest[..rest.len().min(*at)].split(|byte| *byte == b'\n').count()),
            None => break,
        }
    }
    numbers
}

/// The offset of the lines that pip's record shows as added to a file, or else of the file's gravest behaviour.
pub(super) fn locate(row: &Value, content: &[u8]) -> Option<usize> {
    if let Some(block) = row["added_block"].as_str() {
        return str::from_utf8(content).ok()?.find(block);
    }
    let mut seen = behaviour::of(language_of(row, content)?, content).into_iter();
    seen.find_map(|(one, at)| (row["behaviour"][0] == one.as_str()).then_some(at))
}

fn language_of(row: &Value, content: &[u8]) -> Option<Language> {
    Language::of_name(row["filename"].as_str().unwrap_or_default()).or_else(|| Language::of_start(content))
}

/// None: the file is secret, gone or too long, or the task was cancelled.
pub(super) fn read_whole(query: &Query<'_>, path: &str) -> Option<Vec<u8>> {
    if query.cancel.is_cancelled() {
        return None;
    }
    let content = read_start(query, path.as_ref()).ok()?;
    ((content.len() as u64) < SEARCHED_BYTES_MAX).then_some(content)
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

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn hostile_lines_are_all_those_for_which_the_check_holds() {
        let check = Check::parse(include_str!("../../../../library/checks/backdoor-script.yaml")).unwrap();
        let content = "<?php\neval(base64_decode($a));\nfile_get_contents('http://203.0.113.5/');\neval(base64_decode($b));\n";
        let row = json!({"filename": "a.php", "line": 2, "behaviour": ["runs_encoded", "calls_address"]});
        assert_eq!(hostile_lines(&check, &row, 2, content.as_bytes()), [2, 4]);
    }
}

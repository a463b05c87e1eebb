//! Keeps the inventory of large applications small: many files become one match.
//!
//! Its digest covers all of them, and its place is the file that changed last. The kernel sets that time, so after a
//! baseline the finding names the file that an intruder has touched.

use std::collections::BTreeMap;

use catalogue::findings::Match;
use serde_json::Value;
use sha2::{Digest as _, Sha256};

use crate::{Check, digest, short};

/// An application with more files of its own has a match for each folder.
const FILES_MAX: usize = 4_000;
/// How many of the files that changed last are named.
const NAMED_MAX: usize = 3;

/// The matches of one check among the files of applications.
#[derive(Default)]
pub struct Trees {
    /// By their folders.
    dependencies: BTreeMap<String, Combined>,
    applications: BTreeMap<String, Application>,
}

#[derive(Default)]
struct Application {
    count: usize,
    /// Empty once there are too many.
    files: Vec<Match>,
    folders: BTreeMap<String, Combined>,
}

#[derive(Default)]
struct Combined {
    hasher: Sha256,
    count: usize,
    /// The ctime, the time of change and the path of the newest files, the newest first.
    newest: Vec<(i64, i64, String)>,
}

impl Trees {
    /// Whether a row for which a check holds belongs here.
    pub fn takes(check: &Check, row: &Value) -> bool {
        check.lists_inventory() && check.needs_comparison() && row["application"].is_string()
    }

    /// Adds a row. Rows must come in the same order each time. `describe` gives the match of the file alone.
    pub fn add(&mut self, row: &Value, describe: impl FnOnce() -> Match) {
        let text = |column: &str| row[column].as_str().unwrap_or_default();
        if let Some(folder) = row["dependency"].as_str() {
            return self.dependencies.entry(folder.to_owned()).or_default().add(row);
        }
        let application = self
            .applications
            .entry(text("application").to_owned())
            .or_default();
        let folder = text("path").rsplit_once('/').map_or("", |(folder, _)| folder);
        application.folders.entry(folder.to_owned()).or_default().add(row);
        application.count += 1;
        match application.count <= FILES_MAX {
            true => application.files.push(describe()),
            false => application.files = Vec::new(),
        }
    }

    /// All matches. Those of many files remove nothing.
    pub fn finish(self, check: &Check) -> Vec<Match> {
        let (mut all, mut combined) = (Vec::new(), Vec::from_iter(self.dependencies));
        for application in self.applications.into_values() {
            match application.count <= FILES_MAX {
                true => all.extend(application.files),
                false => combined.extend(application.folders),
            }
        }
        all.extend(
            combined
                .into_iter()
                .map(|(folder, files)| files.describe(check, &folder)),
        );
        all
    }
}

impl Combined {
    fn add(&mut self, row: &Value) {
        let text = |column: &str| row[column].as_str().unwrap_or_default();
        for column in ["path", "mode", "sha256"] {
            self.hasher.update(text(column));
            self.hasher.update([0]);
        }
        self.count += 1;
        let [ctime, changed_ms] =
            ["ctime", "changed_ms"].map(|column| row[column].as_i64().unwrap_or_default());
        let at = self
            .newest
            .partition_point(|known| (known.0, known.1) >= (ctime, changed_ms));
        if at < NAMED_MAX {
            self.newest
                .insert(at, (ctime, changed_ms, text("path").to_owned()));
            self.newest.truncate(NAMED_MAX);
        }
    }

    fn describe(self, check: &Check, folder: &str) -> Match {
        let mut paths = self.newest.iter().map(|(_, _, path)| path.as_str());
        let row = serde_json::json!({"path": paths.next(), "provenance": "unowned"});
        let earlier = Vec::from_iter(paths.map(|path| path[folder.len()..].trim_start_matches('/')));
        let detail = match self.count {
            1 => String::new(),
            count => format!(
                "the newest of {count} files in {folder}; before it: {}",
                earlier.join(", ")
            ),
        };
        Match {
            digest: digest(&hex::encode(self.hasher.finalize())),
            detail: short(&detail),
            remedies: Vec::new(),
            on_host: None,
            advice: None,
            ..check.describe(&row, None)
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// The matches of `count` files, of which the one with the number `changed` is newer and has another hash.
    fn matches(dependency: Option<&str>, count: usize, changed: Option<usize>) -> Vec<Match> {
        let check = Check::parse(include_str!(
            "../../../../library/checks/other-application-file.yaml"
        ))
        .unwrap();
        let mut trees = Trees::default();
        let file = check.describe(&json!({}), None);
        for number in 0..count {
            let version = u8::from(changed == Some(number));
            let row = json!({
                "path": format!("/srv/a/{}/{number}.js", number % 2), "application": "/srv/a", "dependency": dependency,
                "sha256": version.to_string(), "ctime": version,
            });
            assert!(Trees::takes(&check, &row));
            trees.add(&row, || file.clone());
        }
        trees.finish(&check)
    }

    #[test]
    fn trees_name_the_changed_file_of_a_dependency_or_a_large_application() {
        for (dependency, count, length) in [(Some("/srv/a"), 50, 1), (None, FILES_MAX + 1, 2)] {
            let (before, after) = (
                matches(dependency, count, None),
                matches(dependency, count, Some(7)),
            );
            assert_eq!(
                (before.len(), &before),
                (length, &matches(dependency, count, None))
            );
            let new = after
                .iter()
                .filter(|found| before.iter().all(|old| old.digest != found.digest));
            assert_eq!(Vec::from_iter(new.map(|found| &found.place)), ["/srv/a/1/7.js"]);
        }
        assert_eq!(matches(None, 50, None).len(), 50);
    }
}

//! Judges the places in a condition on `files` that hosts have not checked: either the condition was added after the
//! run, or the agent or the cluster is too old. Only the query's parameters and its rows can then show a gap.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use catalogue::sought::{LINKED_PATHS, Place, SOUGHT, Search, Sought};
use client::words::named;
use parking_lot::Mutex;
use serde_json::Value;

use crate::{Row, file_query::unfollowed_links, results::Answer};

/// The columns that [`UncheckedPlaces::observe`] reads.
pub(crate) const COLUMNS: [&str; 4] = ["path", LINKED_PATHS, "type", "target"];

#[derive(Debug)]
pub(crate) struct UncheckedPlaces {
    search: Search,
    unchecked: Sought,
    checked: Sought,
    seen: Mutex<Seen>,
}

/// What the rows have shown.
#[derive(Debug, Default)]
struct Seen {
    /// The links that an unchecked text leads through, with their targets.
    links: BTreeMap<String, String>,
    /// A path beneath none of the roots, which shows that a root is behind a link.
    path_elsewhere: Option<String>,
    /// The folders of the unchecked places in which no row has been so far.
    without_rows: Vec<String>,
}

impl UncheckedPlaces {
    /// `inputs` are those of the query's run. None: the hosts have checked all that is sought.
    pub(crate) fn new(sought: Sought, inputs: &Value, answers: &[Answer]) -> Option<Self> {
        let is_too_old =
            |answer: &Answer| answer.output["table"].is_string() && unfollowed_links(answer).is_none();
        let checked: Sought = match answers.iter().any(is_too_old) {
            true => Sought::default(),
            false => serde_json::from_value(inputs[SOUGHT].clone()).unwrap_or_default(),
        };
        let mut unchecked = sought;
        unchecked.paths.retain(|text| !checked.paths.contains(text));
        unchecked.prefixes.retain(|text| !checked.prefixes.contains(text));
        unchecked
            .substrings
            .retain(|text| !checked.substrings.contains(text));
        let paths = inputs["paths"].as_array().into_iter().flatten();
        let search = Search::new(
            paths.filter_map(Value::as_str).map(Into::into).collect(),
            inputs["depth"].as_u64().map(|depth| depth as usize),
            !inputs["changed_since"].is_null(),
        );
        let folders = unchecked.places().map(|place| place.folder().to_owned());
        let seen = Mutex::new(Seen {
            without_rows: folders.collect(),
            ..Seen::default()
        });
        (!unchecked.is_empty()).then_some(UncheckedPlaces {
            search,
            unchecked,
            checked,
            seen,
        })
    }

    /// Takes each row, whether it fits the conditions or not.
    pub(crate) fn observe(&self, row: &Row) {
        let cell = |name| row.get(name).and_then(Value::as_str).unwrap_or_default();
        let (path, mut seen) = (cell("path"), self.seen.lock());
        let linked = row
            .get(LINKED_PATHS)
            .and_then(Value::as_array)
            .into_iter()
            .flatten();
        for path in linked.filter_map(Value::as_str).chain([path]) {
            seen.without_rows.retain(|folder| !path.starts_with(folder));
        }
        if cell("type") == "symlink" && self.leads_through(path) {
            let target = Path::new(path).with_file_name(cell("target"));
            if !self
                .unchecked
                .places()
                .any(|place| Path::new(place.text).starts_with(&target))
            {
                seen.links.insert(path.to_owned(), cell("target").to_owned());
            }
        }
        if path.starts_with('/')
            && !self
                .search
                .roots
                .iter()
                .any(|root| Path::new(path).starts_with(root))
        {
            seen.path_elsewhere.get_or_insert_with(|| path.to_owned());
        }
    }

    /// A row does not say whether a link leads to a folder, so a text must use the link's name as a folder's.
    fn leads_through(&self, link: &str) -> bool {
        let folder_name = format!("{}/", link.rsplit('/').next().unwrap_or_default());
        let substrings = self.unchecked.substrings.iter().map(String::as_str);
        let mut texts = self.unchecked.places().map(|place| place.text).chain(substrings);
        texts.any(|text| text.contains(&folder_name))
            && !self.unchecked.prefixes_behind(link).is_empty()
            && self.checked.prefixes_behind(link).is_empty()
    }

    /// Returns the gaps. Without any, it returns a warning about the places that may be gaps.
    pub(crate) fn conclude(&self) -> (Vec<String>, Option<String>) {
        let seen = self.seen.lock();
        let mut gaps = Vec::from_iter(seen.links.iter().map(|(link, target)| {
            format!(
                "{link} is a link to {target}, and was not followed: write the real path in the condition"
            )
        }));
        // Only a host can judge a root with a wildcard, a drive or `..`.
        let mut roots = self.search.roots.iter().map(|root| root.to_string_lossy());
        let has_plain_roots = roots.all(|root| !root.contains(['*', ':']) && !root.contains("/.."));
        for place in self
            .unchecked
            .places()
            .filter(|place| has_plain_roots && place.text.starts_with('/'))
        {
            gaps.extend(self.gap_at(place, &seen));
        }
        let in_doubt = BTreeSet::from_iter(seen.without_rows.iter().chain(&self.unchecked.substrings));
        let warning = (gaps.is_empty() && !in_doubt.is_empty()).then(|| {
            format!(
                "files behind a link may be missing for {}. Hosts check for links only if the query itself has the \
                 condition, and the agents and the cluster are newer than 0.3.0",
                named(&Vec::from_iter(in_doubt.into_iter().map(String::as_str)))
            )
        });
        (gaps, warning)
    }

    fn gap_at(&self, place: Place<'_>, seen: &Seen) -> Option<String> {
        let has_rows = !seen.without_rows.iter().any(|folder| folder == place.folder());
        let is_within = self.search.reaches(place) || self.search.is_part_of(place);
        match &seen.path_elsewhere {
            Some(_) if has_rows => None,
            Some(path) if is_within => {
                let names_real_path = self
                    .unchecked
                    .places()
                    .any(|other| path.starts_with(other.folder()));
                (!names_real_path).then(|| {
                    format!("{} is behind a link, and its files have paths such as {path}: write the real path in the condition", place.text)
                })
            }
            None if is_within => None,
            _ => Some(format!(
                "{} is outside of the folders or the depth that the query searched",
                place.text
            )),
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::results::Outcome;

    #[test]
    fn answer_of_an_older_agent_is_judged_by_its_rows() {
        for (root, prefixes, path, kind, expected) in [
            ("/", &["/bin/"][..], "/bin", "symlink", "is a link to usr/bin"),
            ("/", &["/bin"], "/bin", "symlink", "complete"),
            ("/", &["/bin/"], "/bi", "symlink", "may be missing"),
            ("/", &["/bin/", "/usr/bin/"], "/bin", "symlink", "may be missing"),
            ("/bin", &["/bin/"], "/usr/bin/sh", "regular", "is behind a link"),
            ("/bin", &["/usr/bin/a"], "/usr/bin/sh", "regular", "complete"),
            ("/srv/", &["/s", "/srv/b"], "/srv/a", "regular", "complete"),
            ("/srv", &["/srv/a/b/c/"], "/srv/a", "directory", "is outside"),
            ("/srv", &["/opt"], "/srv/a", "regular", "is outside"),
        ] {
            let inputs = json!({"paths": [root], "depth": 3, "sought": {"prefixes": prefixes}});
            let answer = Answer {
                output: json!({"table": "files"}),
                ..Answer::without_task("ask", "web-1", Outcome::Done, "")
            };
            let sought = serde_json::from_value(inputs[SOUGHT].clone()).unwrap();
            let places = UncheckedPlaces::new(sought, &inputs, &[answer]).unwrap();
            places.observe(&crate::output::row(
                "web-1",
                json!({"path": path, "type": kind, "target": "usr/bin"}),
            ));
            let (mut gaps, warning) = places.conclude();
            let said = gaps.pop().or(warning).unwrap_or("complete".to_owned());
            assert!(said.contains(expected), "{prefixes:?} in {root}: {said}");
        }
    }
}

//! Judges the places in a condition on `files` that hosts have not checked: either the condition was added after the
//! run, or the agent is too old. Only the query's parameters and its rows can then show a gap.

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
    /// The hosts that have not checked every text.
    hosts: BTreeSet<String>,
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
        let answered = answers.iter().filter(|answer| answer.output["table"].is_string());
        let has_checked_nothing = |answer: &Answer| unfollowed_links(answer).is_none();
        let sent: Sought = serde_json::from_value(inputs[SOUGHT].clone()).unwrap_or_default();
        let is_all_sent = without(sought.clone(), &sent).is_empty();
        let hosts = answered
            .clone()
            .filter(|answer| !is_all_sent || has_checked_nothing(answer));
        let hosts = BTreeSet::from_iter(hosts.map(|answer| answer.agent_id.clone()));
        let checked = match answered.clone().any(has_checked_nothing) {
            true => Sought::default(),
            false => sent,
        };
        let unchecked = without(sought, &checked);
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
        (!hosts.is_empty()).then_some(UncheckedPlaces {
            search,
            unchecked,
            checked,
            hosts,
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

    /// It applies even if there are rows, because these may be from other hosts.
    pub(crate) fn warning(&self) -> String {
        format!(
            "files behind links may be missing on {}. Hosts check for links only if the query itself has the \
             condition, and both the agent and the cluster are newer than 0.3.0",
            named(&Vec::from_iter(self.hosts.iter().map(String::as_str)))
        )
    }

    /// The gaps that the parameters and the observed rows show.
    pub(crate) fn gaps(&self) -> Vec<String> {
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
        gaps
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

fn without(mut all: Sought, some: &Sought) -> Sought {
    all.paths.retain(|text| !some.paths.contains(text));
    all.prefixes.retain(|text| !some.prefixes.contains(text));
    all.substrings.retain(|text| !some.substrings.contains(text));
    all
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
            ("/", &["/bin"], "/bin", "symlink", "no gap"),
            ("/", &["/bin/"], "/bi", "symlink", "no gap"),
            ("/", &["/bin/", "/usr/bin/"], "/bin", "symlink", "no gap"),
            ("/bin", &["/bin/"], "/usr/bin/sh", "regular", "is behind a link"),
            ("/bin", &["/usr/bin/a"], "/usr/bin/sh", "regular", "no gap"),
            ("/srv/", &["/s", "/srv/b"], "/srv/a", "regular", "no gap"),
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
            assert!(places.warning().contains("missing on web-1."));
            let said = places.gaps().pop().unwrap_or("no gap".to_owned());
            assert!(said.contains(expected), "{prefixes:?} in {root}: {said}");
        }
    }
}

//! Judges the places in a condition on `files` that hosts have not checked: either the condition was added after the
//! run, or the agent or the cluster is too old. Only the query's parameters and its rows can then show a gap.

use std::path::Path;

use catalogue::sought::{LINKED_PATHS, Place, SOUGHT, Search, Sought};
use client::words::named;
use serde_json::Value;

use crate::{Row, results::Answer};

/// The columns that [`UncheckedPlaces`] reads.
pub(crate) const COLUMNS: [&str; 4] = ["path", LINKED_PATHS, "type", "target"];

#[derive(Debug)]
pub(crate) struct UncheckedPlaces {
    search: Search,
    sought: Sought,
}

impl UncheckedPlaces {
    /// `inputs` are those of the query's run. None: the hosts have checked all that is sought.
    pub(crate) fn new(mut sought: Sought, inputs: &Value, answers: &[Answer]) -> Option<Self> {
        let is_too_old =
            |answer: &Answer| answer.output["table"].is_string() && answer.output["sought_checked"] != true;
        if !answers.iter().any(is_too_old) {
            let sent: Sought = serde_json::from_value(inputs[SOUGHT].clone()).unwrap_or_default();
            sought.paths.retain(|text| !sent.paths.contains(text));
            sought.prefixes.retain(|text| !sent.prefixes.contains(text));
            sought.substrings.retain(|text| !sent.substrings.contains(text));
        }
        let paths = inputs["paths"].as_array().into_iter().flatten();
        let search = Search::new(
            paths.filter_map(Value::as_str).map(Into::into).collect(),
            inputs["depth"].as_u64().map(|depth| depth as usize),
            !inputs["changed_since"].is_null(),
        );
        (!sought.is_empty()).then_some(UncheckedPlaces { search, sought })
    }

    /// Fails if this row, which does not fit the conditions, shows that a place is behind a link.
    pub(crate) fn check(&self, row: &Row) -> Result<(), String> {
        let cell = |name| row.get(name).and_then(Value::as_str).unwrap_or_default();
        let path = Path::new(cell("path"));
        let is_behind = |place: Place<'_>| Path::new(place.folder()).starts_with(path);
        if cell("type") == "symlink" && self.sought.places().any(is_behind) {
            let target = path.with_file_name(cell("target"));
            if !self
                .sought
                .places()
                .any(|place| Path::new(place.text).starts_with(&target))
            {
                return Err(format!(
                    "{} is a link, which was not followed: name its target too",
                    path.display()
                ));
            }
        }
        let is_elsewhere = self.has_plain_roots()
            && path.has_root()
            && !self.search.roots.iter().any(|root| path.starts_with(root));
        let mut places = self.sought.places().peekable();
        if is_elsewhere
            && !row.contains_key(LINKED_PATHS)
            && places.peek().is_some()
            && places.all(|place| self.search.reaches(place))
        {
            return Err(format!(
                "a searched folder is behind a link, and its files have paths such as {}: name the link's target too",
                path.display()
            ));
        }
        Ok(())
    }

    /// Returns the gaps, and a warning about the places that may be gaps. `has_row_with` says whether a text is in the
    /// path of a row that fits the conditions.
    pub(crate) fn conclude(&self, has_row_with: impl Fn(&str) -> bool) -> (Vec<String>, Option<String>) {
        let is_outside = |place: &Place<'_>| {
            self.has_plain_roots()
                && place.text.starts_with('/')
                && !self.search.reaches(*place)
                && !self.search.is_part_of(*place)
        };
        let without_rows = self.sought.places().filter(|place| !has_row_with(place.text));
        let (outside, inside): (Vec<_>, Vec<_>) = without_rows.partition(is_outside);
        let gaps = outside.iter().map(|place| {
            format!(
                "{} is outside of the folders or the depth that the query searched",
                place.text
            )
        });
        let substrings = self.sought.substrings.iter().map(String::as_str);
        let in_doubt = Vec::from_iter(
            inside
                .iter()
                .map(|place| place.text)
                .chain(substrings.filter(|text| !has_row_with(text))),
        );
        let warning = (!in_doubt.is_empty()).then(|| {
            format!(
                "files behind a link may be missing for {}. Hosts check for links only if the query itself has the condition, \
                 and the agents and the cluster are newer than 0.3.0",
                named(&in_doubt)
            )
        });
        (gaps.collect(), warning)
    }

    /// Only a host can judge a root with a wildcard, a drive or `..`.
    fn has_plain_roots(&self) -> bool {
        let mut roots = self.search.roots.iter().map(|root| root.to_string_lossy());
        roots.all(|root| !root.contains(['*', ':']) && !root.contains("/.."))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::results::Outcome;

    /// An older agent has answered.
    fn unchecked(root: &str, prefixes: &[&str]) -> UncheckedPlaces {
        let inputs = json!({"paths": [root], "sought": {"prefixes": prefixes}});
        let answer = Answer {
            output: json!({"table": "files"}),
            ..Answer::without_task("ask", "web-1", Outcome::Done, "")
        };
        let sought = serde_json::from_value(inputs[SOUGHT].clone()).unwrap();
        UncheckedPlaces::new(sought, &inputs, &[answer]).unwrap()
    }

    #[test]
    fn row_shows_that_a_prefix_leads_through_a_link() {
        for (root, prefixes, path, kind, is_gap) in [
            ("/", &["/bin/"][..], "/bin", "symlink", true),
            ("/", &["/bin/"], "/bin", "directory", false),
            ("/", &["/bin/"], "/bi", "symlink", false),
            ("/", &["/bin/", "/usr/bin/"], "/bin", "symlink", false),
            ("/bin", &["/bin/"], "/usr/bin/sh", "regular", true),
            ("/bin", &["/usr/bin/a"], "/usr/bin/sh", "regular", false),
            ("/bin/", &["/bin/"], "/bin/sh", "regular", false),
        ] {
            let row = crate::output::row("web-1", json!({"path": path, "type": kind, "target": "usr/bin"}));
            assert_eq!(
                unchecked(root, prefixes).check(&row).is_err(),
                is_gap,
                "{path} for {prefixes:?}"
            );
        }
    }

    #[test]
    fn place_without_rows_is_a_gap_or_gets_a_warning() {
        for (prefix, is_gap) in [
            ("/s", false),
            ("/srv/a", false),
            ("/srv/a/", true),
            ("/opt/", true),
        ] {
            let unchecked = unchecked("/srv", &[prefix]);
            let (gaps, warning) = unchecked.conclude(|_| false);
            assert_eq!(
                (!gaps.is_empty(), warning.is_some()),
                (is_gap, !is_gap),
                "{prefix}"
            );
            assert_eq!(unchecked.conclude(|_| true), (vec![], None));
        }
    }
}

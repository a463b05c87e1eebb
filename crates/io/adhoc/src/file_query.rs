//! Keeps a query of the table `files` from answering about a place that it does not search.

use std::path::Path;

use client::Result;
use expr::eval::{SoughtText, TextTest};
use regex_syntax::hir::{Look, literal::Extractor};
use serde_json::{Map, Value, json};

use crate::{Row, view::Filter};

/// A path that a condition names, or the beginning of one.
struct Place {
    text: String,
    is_whole_path: bool,
    /// Every row that fits the conditions is there.
    is_required: bool,
}

impl Place {
    fn all_in(filter: &Filter) -> Vec<Place> {
        let of_test = |sought: &SoughtText| {
            let texts = match sought.test {
                TextTest::Matches => anchored_prefixes(&sought.text).unwrap_or_default(),
                _ => vec![sought.text.clone()],
            };
            let is_required = sought.test == TextTest::StartsWith && !sought.is_optional;
            let is_whole_path = sought.test == TextTest::Equals;
            texts.into_iter().map(move |text| Place {
                text,
                is_whole_path,
                is_required,
            })
        };
        let all = filter.sought_in("path").flat_map(of_test);
        // Paths of Windows have several spellings, and are not judged.
        all.filter(|place| place.text.starts_with('/')).collect()
    }

    /// The innermost folder that it names, with the final `/`.
    fn folder(&self) -> &str {
        self.text.trim_end_matches(|c| c != '/')
    }
}

/// The texts with which the matches of a regular expression begin. None: it is not anchored with `^`.
fn anchored_prefixes(pattern: &str) -> Option<Vec<String>> {
    // Otherwise each spelling, such as `/TMP`, would count as a place. An invalid pattern fails where it is evaluated.
    let parsed = regex_syntax::parse(&pattern.replace("(?i)", "").replace("(?i:", "(?:")).ok()?;
    if !parsed.properties().look_set_prefix().contains(Look::Start) {
        return None;
    }
    let prefixes = Extractor::new().extract(&parsed);
    let texts = prefixes.literals()?.iter();
    Some(
        texts
            .map(|text| String::from_utf8_lossy(text.as_bytes()).into_owned())
            .collect(),
    )
}

/// Notices that a condition such as `path.startsWith("/bin/")` leads through a link. Rows have real paths, so no row
/// would fit it.
#[derive(Debug)]
pub(crate) struct LinkCheck {
    folders: Vec<String>,
    prefixes: Vec<String>,
}

impl LinkCheck {
    /// None: the conditions name no place, or they require exact paths, for which hosts follow links themselves.
    pub(crate) fn new(folders: &Value, filter: &Filter) -> Option<LinkCheck> {
        let folders = folders.as_array().into_iter().flatten().filter_map(Value::as_str);
        let check = LinkCheck {
            folders: folders.map(str::to_owned).collect(),
            prefixes: Place::all_in(filter)
                .into_iter()
                .map(|place| place.text)
                .collect(),
        };
        (!check.prefixes.is_empty() && !filter.required_values().contains_key("path")).then_some(check)
    }

    /// Fails if this row, which does not fit the conditions, shows such a link.
    pub(crate) fn check(&self, row: &Row) -> std::result::Result<(), String> {
        let cell = |name| row.get(name).and_then(Value::as_str).unwrap_or_default();
        let path = cell("path");
        let leads_through = |prefix: &String| {
            prefix
                .strip_prefix(path)
                .is_some_and(|rest| rest.starts_with('/'))
        };
        if cell("type") == "symlink" && self.prefixes.iter().any(leads_through) {
            return Err(format!(
                "{path} is a link, which the search does not follow: name its target instead"
            ));
        }
        let may_hold = |folder: &String| folder.contains('*') || Path::new(path).starts_with(folder);
        let is_elsewhere =
            path.starts_with('/') && !self.folders.is_empty() && !self.folders.iter().any(may_hold);
        if is_elsewhere && !self.prefixes.iter().any(|prefix| path.starts_with(prefix)) {
            return Err(format!(
                "a searched folder is behind a link, and its files have paths such as {path}: name the link's target instead"
            ));
        }
        Ok(())
    }
}

/// The folders that a query searches, and how many levels of them.
struct Search {
    roots: Vec<String>,
    depth: Option<usize>,
}

impl Search {
    fn of(given: &Map<String, Value>) -> Search {
        let named = given.get("paths").and_then(Value::as_array).into_iter().flatten();
        let mut roots = Vec::from_iter(named.filter_map(Value::as_str).map(str::to_owned));
        roots.extend(roots.is_empty().then(|| "/".to_owned()));
        let depth = given
            .get("depth")
            .and_then(Value::as_u64)
            .map(|depth| depth as usize);
        Search {
            roots,
            depth: depth.or((!given.contains_key("changed_since")).then_some(1)),
        }
    }

    /// How many levels a path is beneath the nearest root. None: it is beneath no root.
    fn level_of(&self, path: &str) -> Option<usize> {
        let rests = self
            .roots
            .iter()
            .filter_map(|root| Path::new(path).strip_prefix(root).ok());
        rests.map(|rest| rest.iter().count()).min()
    }

    /// Whether it certainly leaves a place out. Roots with a wildcard, a drive or `..` are not judged.
    fn misses(&self, place: &Place) -> bool {
        let may_have_it = |root: &String| {
            root.contains(['*', ':'])
                || root.contains("/..")
                || (!place.is_whole_path && format!("{root}/").starts_with(&place.text))
        };
        let level = match place.is_whole_path {
            true => self.level_of(&place.text),
            false => self.level_of(place.folder()).map(|level| level + 1),
        };
        let is_reached = level.is_some_and(|level| self.depth.is_none_or(|depth| level <= depth));
        !is_reached && !self.roots.iter().any(may_have_it)
    }
}

/// Fits the parameters to the places that the conditions name. Returns a warning if the search has a limit that the
/// command does not show.
pub(crate) fn choose_paths(given: &mut Map<String, Value>, filter: &Filter) -> Result<Option<String>> {
    let required = filter.required_values();
    let tested = filter.tested_columns();
    let has_depth = given.contains_key("depth") || given.contains_key("changed_since");
    if !has_depth && !given.contains_key("paths") {
        if let Some(paths) = required.get("path") {
            search_only(given, json!(paths), Some(0));
            return Ok(None);
        }
        if tested.iter().any(|name| name == "path" || name == "filename") {
            return Err(crate::invalid(
                "this condition would be tested only on the entries of `/`",
                "say where to search, for example with `--path /tmp --depth 5`",
            ));
        }
    }
    let (search, places) = (Search::of(given), Place::all_in(filter));
    if let Some(place) = places.iter().find(|place| search.misses(place)) {
        return Err(crate::invalid(
            format!(
                "`{}` is outside of the folders or the depth that this query searches",
                place.text
            ),
            "name its folder with `--path`, or raise `--depth`",
        ));
    }
    if required.contains_key("path") {
        return Ok(None);
    }
    // Hosts then leave out rows, so `LinkCheck` may not see the row of a link on the way to a place.
    if !required.is_empty() || given.contains_key("changed_since") {
        let beneath_root = places
            .iter()
            .filter_map(|place| Some((place, search.level_of(place.folder()).filter(|level| *level > 0)?)));
        if let Some((place, level)) = beneath_root.max_by_key(|(place, _)| place.is_required) {
            let folder = place.folder();
            if !place.is_required || search.roots.len() > 1 {
                return Ok(Some(format!(
                    "on hosts where `{folder}` is behind a link, it is not searched: name it with `--path` to be sure"
                )));
            }
            search_only(
                given,
                json!([folder]),
                search.depth.map(|depth| depth.saturating_sub(level)),
            );
        }
    }
    let roots = search.roots.join(", ");
    Ok((!tested.is_empty() && !has_depth).then(|| {
        format!("the subfolders of {roots} are not searched: to include them, add for example `--depth 10`")
    }))
}

fn search_only(given: &mut Map<String, Value>, paths: Value, depth: Option<usize>) {
    given.insert("paths".to_owned(), paths);
    given.extend(depth.map(|depth| ("depth".to_owned(), json!(depth))));
    // A condition that no file meets fails no task.
    given.insert("missing".to_owned(), json!("allow"));
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{job::Job, view::View};

    fn query(given: Value, condition: &str) -> Result<Job> {
        let view = View {
            conditions: vec![condition.to_owned()],
            ..View::default()
        };
        Job::query("query", "files", serde_json::from_value(given).unwrap(), &view)
    }

    #[test]
    fn condition_on_a_path_is_searched_there_or_refused() {
        let anywhere = |condition| query(json!({}), condition);
        assert_eq!(
            anywhere("path == '/tmp/a'").unwrap().inputs["paths"],
            json!(["/tmp/a"])
        );
        assert!(anywhere("path.startsWith('/tmp/')").is_err() && anywhere("filename == 'a'").is_err());
        assert!(anywhere("size > 1").unwrap().warnings[0].contains("subfolders of / "));
        assert!(query(json!({"depth": 2}), "path == '/tmp/a/b'").is_err());
    }

    #[test]
    fn prefix_that_leads_through_a_link_is_a_gap() {
        for (folder, path, kind, is_gap) in [
            ("/www", "/www/current", "symlink", true),
            ("/www", "/www/current", "directory", false),
            ("/www", "/www/cur", "symlink", false),
            ("/www/current", "/releases/7/index.php", "regular", true),
            ("/www/current/", "/www/current/index.php", "regular", false),
        ] {
            let links = LinkCheck {
                folders: vec![folder.to_owned()],
                prefixes: vec!["/www/current/".to_owned()],
            };
            let row = crate::output::row("web-1", json!({"path": path, "type": kind}));
            assert_eq!(links.check(&row).is_err(), is_gap, "{path} in {folder}");
        }
    }

    #[test]
    fn link_whose_row_hosts_would_leave_out_is_not_passed_in_silence() {
        let within = |condition| query(json!({"paths": ["/www"], "depth": 5}), condition).unwrap();
        let job = within("path.startsWith('/www/current/a') && uid == 33");
        assert_eq!(
            Path::new(job.inputs["paths"][0].as_str().unwrap()),
            Path::new("/www/current")
        );
        assert_eq!(job.inputs["depth"], 4);
        let job = within("(path.startsWith('/www/current/') || size > 1) && uid == 33");
        assert_eq!(job.inputs["paths"], json!(["/www"]));
        assert!(job.warnings[0].contains("behind a link"));
    }

    #[test]
    fn search_for_a_name_says_that_it_leaves_out_subfolders() {
        let warnings = |given| query(given, "path.endsWith('/a')").unwrap().warnings;
        assert!(warnings(json!({"paths": ["/srv"]}))[0].contains("subfolders"));
        assert!(warnings(json!({"paths": ["/srv"], "depth": 1})).is_empty());
    }

    #[test]
    fn condition_on_a_place_that_is_not_searched_is_refused() {
        for (condition, is_searched) in [
            ("path == '/srv/a'", true),
            ("path == '/srv/a/b'", false),
            ("path == '/opt/a'", false),
            ("'/opt/a' == path || size > 1", false),
            ("path in ['/srv/a', '/opt/a'] || size > 1", false),
            ("path != '/opt/a'", true),
            ("path.startsWith('/s')", true),
            ("path.startsWith('/srv/a')", true),
            ("path.startsWith('/srv/a/')", false),
            ("path.startsWith('/srv/') || path.startsWith('/opt/')", false),
            ("!path.startsWith('/opt/')", true),
            ("path.matches('^/(srv|opt)/')", false),
            ("path.matches('^/srv/|^/opt/')", false),
            ("path.matches('(?i)^/srv/[ab].*')", true),
            ("path.matches('/opt')", true),
        ] {
            assert_eq!(
                query(json!({"paths": ["/srv"]}), condition).is_ok(),
                is_searched,
                "{condition}"
            );
        }
    }
}

//! Keeps a query of the table `files` from answering about a place that it does not search.

use std::path::Path;

use client::Result;
use serde_json::{Map, Value, json};

use crate::{Row, view::Filter};

/// Notices that a condition such as `path.startsWith("/bin/")` leads through a link. Rows have real paths, so no row
/// would fit it.
#[derive(Debug)]
pub(crate) struct LinkCheck {
    folders: Vec<String>,
    prefixes: Vec<String>,
}

impl LinkCheck {
    /// None: the conditions seek no beginning of a path.
    pub(crate) fn new<'a>(folders: &Value, prefixes: impl Iterator<Item = &'a str>) -> Option<LinkCheck> {
        let folders = folders.as_array().into_iter().flatten().filter_map(Value::as_str);
        let check = LinkCheck {
            folders: folders.map(str::to_owned).collect(),
            prefixes: prefixes.map(str::to_owned).collect(),
        };
        (!check.prefixes.is_empty()).then_some(check)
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

/// Without `paths`, the table `files` lists only the entries of `/`. A condition on the path must not be answered from those.
pub(crate) fn choose_paths(given: &mut Map<String, Value>, filter: &Filter) -> Result<()> {
    let wanted = filter.required_values().remove("path").unwrap_or_default();
    if let Some(path) = wanted
        .iter()
        .filter_map(Value::as_str)
        .find(|path| is_out_of_reach(path, given))
    {
        return Err(crate::invalid(
            format!("`{path}` is outside of the folders or the depth that this query searches"),
            "leave out `--path` and `--depth`, and Cordon looks at that path itself",
        ));
    }
    if let Some(prefix) = filter
        .prefixes_of("path")
        .find(|prefix| is_prefix_out_of_reach(prefix, given))
    {
        return Err(crate::invalid(
            format!(
                "paths that begin with `{prefix}` are outside of the folders or the depth that this query searches"
            ),
            "name their folder with `--path`, or raise `--depth`",
        ));
    }
    if ["paths", "depth", "changed_since"]
        .iter()
        .any(|name| given.contains_key(*name))
    {
        return Ok(());
    }
    if let Some(paths) = filter.required_values().remove("path") {
        let exactly = [
            ("paths", json!(paths)),
            ("depth", json!(0)),
            ("missing", json!("allow")),
        ];
        given.extend(exactly.map(|(name, value)| (name.to_owned(), value)));
    } else if filter
        .tested_columns()
        .iter()
        .any(|name| ["path", "filename"].contains(&name.as_str()))
    {
        return Err(crate::invalid(
            "this condition would be tested only on the entries of `/`",
            "say where to search, for example with `--path /tmp --depth 5`",
        ));
    }
    Ok(())
}

/// Whether the named folders and the depth certainly leave a path out. Paths with a glob, a drive or `..` are not judged.
fn is_out_of_reach(path: &str, given: &Map<String, Value>) -> bool {
    let usual = if given.contains_key("changed_since") {
        u64::MAX
    } else {
        1
    };
    let depth = given.get("depth").and_then(Value::as_u64).unwrap_or(usual);
    let misses = |root: &str| {
        let below = Path::new(path)
            .strip_prefix(root)
            .map(|rest| rest.iter().count() as u64);
        !root.contains(['*', ':']) && !root.contains("/..") && !below.is_ok_and(|below| below <= depth)
    };
    let roots = given.get("paths").and_then(Value::as_array);
    !path.contains(':') && roots.is_some_and(|roots| roots.iter().filter_map(Value::as_str).all(misses))
}

/// Whether no path with this beginning is searched: no named folder has it, and even the shortest such path is left out.
fn is_prefix_out_of_reach(prefix: &str, given: &Map<String, Value>) -> bool {
    let roots = given.get("paths").and_then(Value::as_array).into_iter().flatten();
    let has_root = roots
        .filter_map(Value::as_str)
        .any(|root| format!("{root}/").starts_with(prefix));
    !has_root && is_out_of_reach(&format!("{prefix}x"), given)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{job::Job, view::View};

    #[test]
    fn condition_on_a_path_is_searched_there_or_refused() {
        let query = |condition: &str| {
            let view = View {
                conditions: vec![condition.to_owned()],
                ..View::default()
            };
            Job::query("test", "files", Map::new(), &view)
        };
        assert_eq!(
            query("path == '/tmp/a'").unwrap().inputs["paths"],
            json!(["/tmp/a"])
        );
        assert!(query("path.startsWith('/tmp/')").is_err() && query("filename == 'a'").is_err());
        assert!(query("size > 1").is_ok());
        let given = Map::from_iter([("paths".to_owned(), json!(["/srv"]))]);
        assert_eq!(
            ["/srv/a", "/srv/a/b", "/tmp/a"].map(|path| is_out_of_reach(path, &given)),
            [false, true, true]
        );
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
            let links = LinkCheck::new(&json!([folder]), ["/www/current/"].into_iter()).unwrap();
            let row = crate::output::row("web-1", json!({"path": path, "type": kind}));
            assert_eq!(links.check(&row).is_err(), is_gap, "{path} in {folder}");
        }
    }

    #[test]
    fn condition_on_a_place_that_is_not_searched_is_refused() {
        for (condition, is_searched) in [
            ("path == '/srv/a'", true),
            ("path == '/opt/a'", false),
            ("path.startsWith('/s')", true),
            ("path.startsWith('/srv/a')", true),
            ("path.startsWith('/srv/a/')", false),
            ("path.startsWith('/srv/') || path.startsWith('/opt/')", false),
            ("!path.startsWith('/opt/')", true),
        ] {
            let view = View {
                conditions: vec![condition.to_owned()],
                ..View::default()
            };
            let given = Map::from_iter([("paths".to_owned(), json!(["/srv"]))]);
            assert_eq!(
                Job::query("query", "files", given, &view).is_ok(),
                is_searched,
                "{condition}"
            );
        }
    }
}

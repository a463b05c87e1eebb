//! Tells hosts which places the conditions on the table `files` name, so that none is left out in silence.

use std::collections::BTreeSet;

use catalogue::sought::{SOUGHT, Sought};
use client::{Result, words::named};
use expr::eval::TextTest;
use regex_syntax::hir::{Hir, HirKind, Look, literal::Extractor};
use serde_json::{Map, Value, json};

use crate::{results::Answer, view::Filter};

/// The hosts may have any operating system.
const SEPARATORS: [char; 2] = ['/', '\\'];

/// What the conditions look for in the column `path`. None: they test neither that nor `filename`.
pub(crate) fn sought_by(filter: &Filter) -> Option<Sought> {
    if !filter
        .tested_columns()
        .iter()
        .any(|name| name == "path" || name == "filename")
    {
        return None;
    }
    let mut sought = Sought::default();
    for one in filter.sought_in("path") {
        match one.test {
            TextTest::Equals => sought.paths.push(one.text.clone()),
            TextTest::StartsWith => sought.prefixes.push(one.text.clone()),
            TextTest::Contains => sought.substrings.push(one.text.clone()),
            TextTest::EndsWith => sought.substrings.push(without_filename(&one.text)),
            TextTest::Matches => add_pattern(&one.text, &mut sought),
        }
    }
    sought
        .substrings
        .retain(|text| !text.trim_matches(SEPARATORS).is_empty());
    for texts in [&mut sought.paths, &mut sought.prefixes, &mut sought.substrings] {
        texts.sort();
        texts.dedup();
    }
    Some(sought)
}

fn without_filename(text: &str) -> String {
    text.trim_end_matches(|c| !SEPARATORS.contains(&c)).to_owned()
}

/// Adds the texts that the matches of a regular expression have.
fn add_pattern(pattern: &str, sought: &mut Sought) {
    // Otherwise each spelling, such as `/TMP`, would count as a place.
    let Ok(parsed) = regex_syntax::parse(&pattern.replace("(?i)", "").replace("(?i:", "(?:")) else {
        // The condition's parser reports an invalid pattern.
        return;
    };
    let branches = match parsed.kind() {
        HirKind::Alternation(branches) => branches.as_slice(),
        _ => std::slice::from_ref(&parsed),
    };
    for branch in branches {
        let is_at_start = branch.properties().look_set_prefix().contains(Look::Start);
        let is_at_end = branch.properties().look_set_suffix().contains(Look::End);
        let mut further = literals_in(branch);
        for first in Extractor::new().extract(branch).literals().unwrap_or_default() {
            let text = String::from_utf8_lossy(first.as_bytes()).into_owned();
            further.retain(|literal| !text.contains(literal));
            match (is_at_start, is_at_end && first.is_exact()) {
                (true, true) => sought.paths.push(text),
                (true, false) => sought.prefixes.push(text),
                (false, true) => sought.substrings.push(without_filename(&text)),
                (false, false) => sought.substrings.push(text),
            }
        }
        sought.substrings.extend(further);
    }
}

fn literals_in(pattern: &Hir) -> Vec<String> {
    match pattern.kind() {
        HirKind::Literal(literal) => vec![String::from_utf8_lossy(&literal.0).into_owned()],
        other => other.subs().iter().flat_map(literals_in).collect(),
    }
}

/// Fits the parameters to the places that the conditions name. Returns a warning if the search has a limit that the
/// command does not show.
pub(crate) fn choose_paths(given: &mut Map<String, Value>, filter: &Filter) -> Result<Option<String>> {
    let sought = sought_by(filter);
    given.extend(sought.as_ref().map(|sought| (SOUGHT.to_owned(), json!(sought))));
    if filter.tested_columns().is_empty()
        || given.contains_key("depth")
        || given.contains_key("changed_since")
    {
        return Ok(None);
    }
    let roots = match (
        given.get("paths").and_then(Value::as_array),
        filter.required_values().get("path"),
    ) {
        (Some(_), Some(_)) => return Ok(None),
        (None, Some(exact)) => {
            given.insert("paths".to_owned(), json!(exact));
            given.insert("depth".to_owned(), json!(0));
            // A condition that no file meets fails no task.
            given.insert("missing".to_owned(), json!("allow"));
            return Ok(None);
        }
        (None, None) if sought.is_some() => {
            return Err(crate::invalid(
                "this condition would be tested only on the entries of `/`",
                "say where to search, for example with `--path /tmp --depth 5`",
            ));
        }
        (None, None) => "/".to_owned(),
        (Some(roots), None) => Vec::from_iter(roots.iter().filter_map(Value::as_str)).join(", "),
    };
    Ok(Some(format!(
        "the subfolders of {roots} are not searched: to include them, add for example `--depth 10`"
    )))
}

/// The links that a host did not follow. None: it has not checked what the conditions seek.
pub(crate) fn unfollowed_links(answer: &Answer) -> Option<&Vec<Value>> {
    answer.output["unfollowed_links"].as_array()
}

/// The conditions hide the rows of these links, so people would not learn of them otherwise.
pub(crate) fn warn_of_links(answers: &[Answer]) -> Option<String> {
    let links = BTreeSet::from_iter(
        answers
            .iter()
            .filter_map(unfollowed_links)
            .flatten()
            .filter_map(Value::as_str),
    );
    (!links.is_empty()).then(|| {
        format!(
            "links to other folders were not followed, such as {}: to include one, add it with `--path`",
            named(&Vec::from_iter(links))
        )
    })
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
    }

    #[test]
    fn search_for_a_name_says_that_it_leaves_out_subfolders() {
        let warnings = |given| query(given, "path.endsWith('/a')").unwrap().warnings;
        assert!(warnings(json!({"paths": ["/srv"]}))[0].contains("subfolders"));
        assert!(warnings(json!({"paths": ["/srv"], "depth": 1})).is_empty());
    }

    #[test]
    fn hosts_are_told_what_the_condition_seeks() {
        for (condition, expected) in [
            ("'/a' == path || path in ['/b']", json!({"paths": ["/a", "/b"]})),
            ("path != '/a' && !path.startsWith('/b/')", json!({})),
            ("!(path != '/a' || size > 1)", json!({"paths": ["/a"]})),
            ("path.endsWith('/a.php')", json!({})),
            (
                "['/a/', '/b/'].exists(p, path.lowerAscii().startsWith(p))",
                json!({"prefixes": ["/a/", "/b/"]}),
            ),
            ("['/a/'].all(p, !path.startsWith(p))", json!({})),
            ("path.endsWith('/a/b')", json!({"substrings": ["/a/"]})),
            (
                "path.matches('^/s?bin/')",
                json!({"prefixes": ["/bin/", "/sbin/"]}),
            ),
            ("path.matches('(?i)^/a/b$')", json!({"paths": ["/a/b"]})),
            (
                "path.matches('^/a/|/b/')",
                json!({"prefixes": ["/a/"], "substrings": ["/b/"]}),
            ),
            (
                "path.matches('^/a/[^/]+/b/')",
                json!({"prefixes": ["/a/"], "substrings": ["/b/"]}),
            ),
        ] {
            let inputs = query(json!({"paths": ["/srv"]}), condition).unwrap().inputs;
            let read = |sought: &Value| serde_json::from_value::<Sought>(sought.clone()).unwrap();
            assert_eq!(read(&inputs[SOUGHT]), read(&expected), "{condition}");
        }
    }
}

//! Follows the lines with which a file of one of the places names further files.

use std::collections::BTreeSet;

use super::Found;
use crate::formats::lines;
use crate::formats::startup::Format;
use crate::table::system::disk::{self, Node, TEXT_BYTES_MAX};
use crate::table::{Gaps, Query, text};

/// The most files that are added for the system, and for each account.
const INCLUDED_MAX: usize = 1_000;

/// For each kind: the words before the name of a file or a folder.
const KEYWORDS: [(&str, &[&str]); 11] = [
    ("container", &["staticPodPath:"]),
    ("git", &["path"]),
    ("inetd", &["include", "includedir"]),
    ("init", &["files"]),
    ("library_path", &["include"]),
    ("log_hook", &["include", "$IncludeConfig"]),
    ("network_hook", &["source", "source-directory"]),
    ("package_hook", &["#include"]),
    ("pam", &["@include", "include", "substack"]),
    ("ssh_client", &["Include"]),
    ("sudo", &["@include", "#include", "@includedir", "#includedir"]),
];

/// Adds the files that these include. Each is read like the file that names it.
pub(super) fn add(query: &Query<'_>, all: &mut Vec<Found<'_>>, gaps: &mut Gaps) {
    let mut seen: BTreeSet<_> = all.iter().map(|found| found.node.path.clone()).collect();
    let (mut next, length_max) = (0, all.len() + INCLUDED_MAX);
    let mut asked = BTreeSet::new();
    while let Some(found) = all.get(next) {
        let (place, home, path) = ((found.kind, found.format), found.home, found.node.path.clone());
        for name in names(query, found) {
            let (base, pattern) = match name.strip_prefix("~/") {
                Some(rest) => (home.and_then(|home| home.folder.as_deref()), rest),
                None => (path.parent(), &*name),
            };
            let Some(base) = base.filter(|base| asked.insert(base.join(pattern))) else {
                continue;
            };
            if pattern.contains(['?', '[']) {
                gaps.add(&path, "unsupported");
            }
            let mut nodes = disk::find(query, base, pattern, gaps);
            if nodes.is_empty() && !pattern.contains('*') {
                nodes = disk::find(query, base, &format!("{pattern}/*"), gaps);
            }
            nodes.retain(|node| seen.insert(node.path.clone()));
            if all.len() + nodes.len() > length_max || asked.len() > INCLUDED_MAX {
                return gaps.add(&path, "too_many");
            }
            // Like a link, an include can name a file that its account may not read.
            let nodes = nodes.into_iter().map(|node| Node {
                is_behind_link: true,
                ..node
            });
            all.extend(nodes.map(|node| Found::new(query, place, node, home)));
        }
        next += 1;
    }
}

fn names(query: &Query<'_>, found: &Found<'_>) -> Vec<String> {
    // In a shell's files these words mean something else. Those of `init` that are only listed are its variables.
    let is_shell = matches!(
        (found.kind, found.format),
        (_, Format::Program | Format::Script) | ("init", Format::Listed)
    );
    let Some((_, keywords)) = KEYWORDS.iter().find(|(kind, _)| *kind == found.kind && !is_shell) else {
        return Vec::new();
    };
    // The file has rows of its own, which also name its gaps.
    let opened = found.node.open(query, found.home.map(|home| home.uid));
    let content = opened.and_then(|(_, opened)| disk::content(&opened, TEXT_BYTES_MAX));
    let mut names = Vec::new();
    for mut line in text(&content.unwrap_or_default()).lines().map(str::trim_ascii) {
        if found.format == Format::Pam && !line.starts_with(['@', '#']) {
            line = lines::first_word(line).1;
        }
        let (key, value) = lines::setting(line);
        if keywords.iter().any(|keyword| keyword.eq_ignore_ascii_case(key)) {
            names.extend(lines::words(value.split([';', '#']).next().unwrap_or_default()));
        }
    }
    names
}

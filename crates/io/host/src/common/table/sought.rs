//! Finds where the places that a query of `files` looks for really are, and whether the query searches them.
//!
//! Rows have real paths. Without this, a condition on `/bin/` would find nothing where `/bin` is a link.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{MAIN_SEPARATOR, Path, is_separator};

use catalogue::sought::{Place, Search};
use catalogue::table::files::File;

use super::{Gaps, Query, Reader, each};
use crate::confined::Fence;
use crate::path::bytes_of;
use crate::{ActionError, ExactPath};

/// For each real folder, the other paths by which the query names it. All end with a separator.
#[derive(Default)]
pub(crate) struct LinkedFolders(BTreeMap<String, BTreeSet<String>>);

impl LinkedFolders {
    /// Resolves the query's `sought`, and adds a gap for each place that is not searched. `files` reads that table.
    pub(crate) fn find(query: &Query<'_>, files: Reader<File>, gaps: &mut Gaps) -> Result<Self, ActionError> {
        let (sought, fence) = (&query.sought, &query.fence);
        if sought.is_empty() {
            return Ok(Self::default());
        }
        let mut search = query.search();
        let starts = Vec::from_iter(search.roots.iter().flat_map(|root| fence.narrow(root).0));
        search.roots.extend(starts);
        let roots = BTreeSet::from_iter(search.roots.iter().map(|root| folder_text(root)));
        search
            .roots
            .extend(roots.iter().map(|root| real_folder(fence, root).into()));
        let mut checker = Checker {
            fence,
            search,
            gaps,
            linked: Self::default(),
        };

        for place in sought.places() {
            checker.check(place, Named::Certainly);
        }
        // `/var/www/current` is also the beginning of `/var/www/current/index.php`.
        for prefix in sought
            .prefixes
            .iter()
            .filter(|prefix| !prefix.ends_with(is_separator))
        {
            checker.check(
                Place::prefix(&format!("{prefix}{MAIN_SEPARATOR}")),
                Named::Possibly,
            );
        }
        for root in &roots {
            if sought.prefixes.iter().any(|prefix| root.starts_with(prefix))
                || sought.substrings.iter().any(|substring| root.contains(substring))
            {
                checker.resolve(root);
            }
            checker.check_substrings(root, &sought.substrings);
        }
        if !sought.substrings.is_empty() {
            let links = Query {
                paths: query.paths.clone(),
                depth: checker.search.depth.or(Some(usize::MAX)),
                equals: [("type".to_owned(), vec!["symlink".into()])].into(),
                secrets: query.secrets,
                cancel: query.cancel.clone(),
                ..Query::new(fence.clone())
            };
            // The query itself reads the same folders afterwards, and reports their gaps.
            each(files, &links, |link: File| {
                checker.check_substrings(&folder_text(Path::new(&link.path)), &sought.substrings);
                true
            })?;
        }
        Ok(checker.linked)
    }

    /// The column `linked_paths` of the row with this path.
    pub(crate) fn paths_of(&self, path: &str) -> Option<Vec<String>> {
        if self.0.is_empty() {
            return None;
        }
        let mut paths = BTreeSet::new();
        for (at, _) in path.match_indices(is_separator) {
            let (folder, rest) = path.split_at(at + 1);
            paths.extend(
                self.0
                    .get(folder)
                    .into_iter()
                    .flatten()
                    .map(|linked| format!("{linked}{rest}")),
            );
        }
        (!paths.is_empty()).then(|| Vec::from_iter(paths))
    }
}

/// How a sought text names a place.
#[derive(Clone, Copy)]
enum Named {
    Certainly,
    /// The place is one of many that fit the text. It is no gap if the query's `paths` or `depth` exclude it.
    Possibly,
}

struct Checker<'a> {
    fence: &'a Fence,
    /// Has each root as it was written, and by its real path.
    search: Search,
    gaps: &'a mut Gaps,
    linked: LinkedFolders,
}

impl Checker<'_> {
    /// Returns the real path of a folder, and remembers it if it differs.
    fn resolve(&mut self, folder: &str) -> String {
        let real = real_folder(self.fence, folder);
        if real != folder {
            self.linked
                .0
                .entry(real.clone())
                .or_default()
                .insert(folder.to_owned());
        }
        real
    }

    fn check(&mut self, place: Place<'_>, named: Named) {
        let folder = place.folder();
        // A condition for a mixed fleet also has the paths of other operating systems.
        if !Path::new(folder).is_absolute() {
            return;
        }
        let real_folder = self.resolve(folder);
        let real_text = place.text.replacen(folder, &real_folder, 1);
        let real = Place {
            text: &real_text,
            ..place
        };
        let code = match named {
            _ if self.search.reaches(place) => "link_outside",
            Named::Certainly if !self.search.is_part_of(place) && !self.search.is_part_of(real) => {
                "outside_roots"
            }
            _ => return,
        };
        match self.fence.open_folder(Path::new(&real_folder)) {
            Err("not_found" | "not_a_folder") => {}
            Err(refusal @ "pseudo_filesystem") => self.gaps.add(place.text, refusal),
            _ if self.search.reaches(real) => {}
            _ => self.gaps.add(place.text, code),
        }
    }

    /// Checks the substrings that lead through this folder, as `/current/img/` leads through `/var/www/current/`.
    fn check_substrings(&mut self, folder: &str, substrings: &[String]) {
        for substring in substrings {
            let ends = substring.match_indices(is_separator).map(|(at, _)| at);
            for end in ends.chain([substring.len()]).filter(|end| *end > 0) {
                if folder.trim_end_matches(is_separator).ends_with(&substring[..end]) {
                    let rest = substring[end..].trim_start_matches(is_separator);
                    self.check(Place::prefix(&format!("{folder}{rest}")), Named::Possibly);
                }
            }
        }
    }
}

/// Resolves as much of a folder's path as exists.
fn real_folder(fence: &Fence, folder: &str) -> String {
    let folder = Path::new(folder);
    let resolve = |ancestor: &Path| {
        Some(
            fence
                .resolve(ancestor)
                .ok()?
                .join(folder.strip_prefix(ancestor).ok()?),
        )
    };
    folder_text(folder.ancestors().find_map(resolve).as_deref().unwrap_or(folder))
}

/// The text with which the paths of a folder's entries begin.
fn folder_text(folder: &Path) -> String {
    ExactPath::new(&bytes_of(&folder.join(""))).path
}

//! Finds where the places that a query of `files` looks for really are, and whether the query searches them.
//!
//! Rows have real paths. Without this, a condition on `/bin/` would find nothing where `/bin` is a link.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{MAIN_SEPARATOR, Path, is_separator};

use catalogue::sought::{LINK_BYTES_MAX, Place, Search, UNFOLLOWED_LINKS_MAX};
use catalogue::table::LIST_LENGTH_MAX;
use catalogue::table::files::File;

use super::folder_texts::FolderTexts;
use super::{Gaps, Query, Reader, each, exact_path};
use crate::ActionError;

/// How many separately named links one path can lead through. Without a limit, a link to an ancestor gives endless paths.
const COMBINED_LINKS_MAX: usize = 3;

/// For each real folder, the other paths by which the query names it. All end with a separator.
#[derive(Default)]
pub(crate) struct LinkedFolders(BTreeMap<String, BTreeSet<String>>);

impl LinkedFolders {
    /// Resolves the query's `sought`, and adds a gap for each place that is not searched. `files` reads that table.
    pub(crate) fn find(query: &Query<'_>, files: Reader<File>, gaps: &mut Gaps) -> Result<Self, ActionError> {
        let (Some(sought), fence) = (&query.sought, &query.fence) else {
            return Ok(Self::default());
        };
        let (mut search, texts) = (query.search(), FolderTexts::new(fence));
        let starts = Vec::from_iter(search.roots.iter().flat_map(|root| fence.narrow(root).0));
        search.roots.extend(starts);
        let roots = BTreeSet::from_iter(search.roots.iter().map(|root| texts.text_of(root)));
        search
            .roots
            .extend(roots.iter().map(|root| texts.real(root).into()));
        let mut checker = Checker {
            real_prefixes: sought.prefixes.iter().map(|prefix| texts.real(prefix)).collect(),
            has_substrings: !sought.substrings.is_empty(),
            texts,
            search,
            gaps,
            linked: Self::default(),
        };

        for place in sought.places() {
            checker.check(place, Named::Certainly);
        }
        // `/var/www/current` is also the beginning of `/var/www/current/index.php`.
        let open_ended = sought
            .prefixes
            .iter()
            .filter(|prefix| !prefix.ends_with(is_separator));
        checker.check_possible(open_ended.map(|prefix| format!("{prefix}{MAIN_SEPARATOR}")));
        for root in &roots {
            // Beneath a root of the policy that is a link, rows have the link's path instead of the real one.
            let real = checker.resolve(root);
            checker.linked.add(root, &real);
            // The root may be a file.
            let root = root.trim_end_matches(is_separator);
            checker.resolve(Place::prefix(root).folder());
            checker.check_possible(sought.prefixes_behind(root));
        }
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
            let folder = checker
                .texts
                .text_of(&exact_path(&link.path, link.path_base64.as_deref()));
            checker.check_possible(sought.prefixes_behind(&link.path));
            checker.note_if_unfollowed(&link.path, &folder);
            true
        })?;
        Ok(checker.linked)
    }

    /// The column `linked_paths` of the row with this path. A list that is too long becomes a gap when the row is added.
    pub(crate) fn paths_of(&self, path: &str) -> Option<Vec<String>> {
        if self.0.is_empty() {
            return None;
        }
        let (mut paths, mut newest) = (BTreeSet::new(), vec![path.to_owned()]);
        for _ in 0..COMBINED_LINKS_MAX {
            let room = LIST_LENGTH_MAX + 1 - paths.len();
            let further = newest.iter().flat_map(|known| self.through_one_link(known));
            newest = Vec::from_iter(
                further
                    .filter(|other| other != path && paths.insert(other.clone()))
                    .take(room),
            );
        }
        (!paths.is_empty()).then(|| Vec::from_iter(paths))
    }

    fn through_one_link(&self, path: &str) -> impl Iterator<Item = String> {
        path.match_indices(is_separator).flat_map(move |(at, _)| {
            let (folder, rest) = path.split_at(at + 1);
            let others = self.0.get(folder).into_iter().flatten();
            others.map(move |other| format!("{other}{rest}"))
        })
    }

    fn add(&mut self, folder: &str, other: &str) {
        if folder != other {
            self.0
                .entry(folder.to_owned())
                .or_default()
                .insert(other.to_owned());
        }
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
    texts: FolderTexts<'a>,
    real_prefixes: Vec<String>,
    has_substrings: bool,
    /// Has each root as it was written, and by its real path.
    search: Search,
    gaps: &'a mut Gaps,
    linked: LinkedFolders,
}

impl Checker<'_> {
    /// Returns the real path of a folder, and remembers it if it differs.
    fn resolve(&mut self, folder: &str) -> String {
        let real = self.texts.real(folder);
        self.linked.add(&real, folder);
        real
    }

    fn check_possible(&mut self, prefixes: impl IntoIterator<Item = String>) {
        for prefix in prefixes {
            self.check(Place::prefix(&prefix), Named::Possibly);
        }
    }

    fn check(&mut self, place: Place<'_>, named: Named) {
        // A condition for a mixed fleet also has the paths of other operating systems.
        if !Path::new(place.folder()).is_absolute() {
            return;
        }
        let real_text = self.resolve(place.folder()) + &place.text[place.folder().len()..];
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
        match self.texts.refusal(real.folder()) {
            Some("not_found" | "not_a_folder") => {}
            Some(refusal @ "pseudo_filesystem") => self.gaps.add(place.text, refusal),
            _ if self.search.reaches(real) => {}
            _ => self.gaps.add(place.text, code),
        }
    }

    /// Notes a link that no text names, if files might fit the condition by their paths through it.
    fn note_if_unfollowed(&mut self, link: &str, folder: &str) {
        let has_prefix = |folder: &str| {
            self.real_prefixes.is_empty()
                || self.real_prefixes.iter().any(|prefix| folder.starts_with(prefix))
        };
        let is_searched = |folder: &str| self.search.reaches(Place::prefix(folder));
        let mut other_paths = self.linked.through_one_link(folder);
        if self.gaps.unfollowed_links.len() == UNFOLLOWED_LINKS_MAX
            || !has_prefix(folder)
            || !(is_searched(folder) || other_paths.any(|other| is_searched(&other)))
        {
            return;
        }
        let target = self.texts.real(folder);
        let mut others = self.linked.0.get(&target).into_iter().flatten();
        let is_named = others.any(|other| self.texts.real(other.trim_end_matches(is_separator)) == link);
        // A substring can be in the path through the link, and not in the real one.
        let is_found_by_real_path = is_searched(&target) && has_prefix(&target) && !self.has_substrings;
        if !is_named
            && !is_found_by_real_path
            && !matches!(
                self.texts.refusal(&target),
                Some("not_found" | "not_a_folder" | "pseudo_filesystem")
            )
        {
            let shown = &link[..link.floor_char_boundary(LINK_BYTES_MAX)];
            self.gaps.unfollowed_links.push(shown.to_owned());
        }
    }
}

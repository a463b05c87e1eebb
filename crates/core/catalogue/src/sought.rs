//! The places that a condition on the table `files` names, and whether a search reaches them.
//!
//! Paths are compared as they are written. Only a host can resolve their links.

use std::path::{Path, PathBuf, is_separator};

use crate::container;
use crate::parameters::parameters;
use crate::schema::{listing, text};
use crate::table::TEXT_BYTES_MAX;

/// The parameter of `host.query` that takes a [`Sought`].
pub const SOUGHT: &str = "sought";
/// The feature level from which a cluster knows [`SOUGHT`].
pub const SOUGHT_LEVEL: u32 = 4;
/// The column with the other paths of a file.
pub const LINKED_PATHS: &str = "linked_paths";
/// The most entries of the output `unfollowed_links`.
pub const UNFOLLOWED_LINKS_MAX: usize = 5;
/// A longer entry of `unfollowed_links` is cut, so that the output stays within its size.
pub const LINK_BYTES_MAX: usize = 256;

parameters! {
    /// The texts that a caller will look for in the column `path`.
    #[derive(Default, PartialEq, Eq, serde::Serialize)]
    pub struct Sought {
        /// Whole paths.
        paths: Vec<String> = Vec::new() => listing(text(TEXT_BYTES_MAX as u64)),
        /// Texts with which a path begins.
        prefixes: Vec<String> = Vec::new() => listing(text(TEXT_BYTES_MAX as u64)),
        /// Texts anywhere in a path.
        substrings: Vec<String> = Vec::new() => listing(text(TEXT_BYTES_MAX as u64)),
    }
}

impl Sought {
    /// Whether it has no text at all.
    pub fn is_empty(&self) -> bool {
        *self == Sought::default()
    }

    /// The whole paths and the prefixes.
    pub fn places(&self) -> impl Iterator<Item = Place<'_>> {
        let paths = self.paths.iter().map(|text| Place {
            text,
            is_whole_path: true,
        });
        paths.chain(self.prefixes.iter().map(|text| Place::prefix(text)))
    }

    /// The prefixes that the texts name behind a link. For `/srv/current`, the text `/current/img/` gives
    /// `/srv/current/img/`. The case of the link's path is ignored, because conditions can ignore it.
    pub fn prefixes_behind(&self, link: &str) -> Vec<String> {
        let lower_link = link.to_lowercase();
        let name = lower_link.rsplit(is_separator).next().unwrap_or_default();
        let anchored = self.places().map(|place| (place, true));
        let unanchored = self.substrings.iter().map(|text| (Place::prefix(text), false));
        let mut prefixes = Vec::new();
        for (Place { text, is_whole_path }, is_anchored) in anchored.chain(unanchored) {
            let ends = text.match_indices(is_separator).map(|(at, _)| at);
            for end in ends.chain((!is_whole_path).then_some(text.len())) {
                let (head, rest) = (
                    text[..end].to_lowercase(),
                    text[end..].trim_start_matches(is_separator),
                );
                if lower_link == head || (!is_anchored && lower_link.ends_with(&head) && head.ends_with(name))
                {
                    prefixes.push(Path::new(link).join(rest).to_string_lossy().into_owned());
                }
            }
        }
        prefixes
    }
}

/// A path, or the beginning of one.
#[derive(Clone, Copy, Debug)]
pub struct Place<'a> {
    /// As it was written.
    pub text: &'a str,
    /// False: it is a prefix, and may end within a name.
    pub is_whole_path: bool,
}

impl<'a> Place<'a> {
    /// All paths that begin with this text.
    pub fn prefix(text: &'a str) -> Self {
        Place {
            text,
            is_whole_path: false,
        }
    }

    /// The innermost folder that it names, with the final separator.
    pub fn folder(self) -> &'a str {
        self.text.trim_end_matches(|c| !is_separator(c))
    }
}

/// The folders that a query of `files` searches, and how many levels of them.
#[derive(Clone, Debug)]
pub struct Search {
    /// Where it starts.
    pub roots: Vec<PathBuf>,
    /// None: all levels.
    pub depth: Option<usize>,
}

impl Search {
    /// Applies the table's defaults to the parameters of a query.
    pub fn new(mut paths: Vec<PathBuf>, depth: Option<usize>, has_changed_since: bool) -> Search {
        paths.extend(paths.is_empty().then(|| "/".into()));
        Search {
            roots: paths,
            depth: depth.or((!has_changed_since).then_some(1)),
        }
    }

    /// Whether it lists this path, or the entries of this prefix's folder.
    pub fn reaches(&self, place: Place<'_>) -> bool {
        let (path, more_levels) = match place.is_whole_path {
            true => (Path::new(place.text), 0),
            false => (Path::new(place.folder()), 1),
        };
        // A search of the host does not enter its containers.
        let is_in_container = path.starts_with(container::FOLDER);
        self.roots
            .iter()
            .filter(|root| root.starts_with(container::FOLDER) == is_in_container)
            .filter_map(|root| path.strip_prefix(root).ok())
            .any(|below| {
                self.depth
                    .is_none_or(|depth| below.iter().count() + more_levels <= depth)
            })
    }

    /// Whether the place is a prefix that a root lies within. The caller has then chosen a part of the place.
    pub fn is_part_of(&self, place: Place<'_>) -> bool {
        let lies_within = |root: &PathBuf| root.join("").to_string_lossy().starts_with(place.text);
        !place.is_whole_path && !self.reaches(place) && self.roots.iter().any(lies_within)
    }
}

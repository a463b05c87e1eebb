//! Finds the folders of its image that a container has copied. WordPress, Nextcloud and others do that when they start.
//!
//! Names and sizes only say where to look. A file counts as a copy once its content has been compared.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use rustix::fs::{FileType, Stat};

/// Fewer files are no application. Intruders copy single files of an image, such as a shell.
const FILES_MIN: usize = 50;
/// A name and a size that more files share, as empty `__init__.py` do, point to no folder.
const NAMESAKES_MAX: usize = 8;

/// How a file in a copied folder compares with its original in the image.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Likeness {
    /// It has the same content, and no new privileges.
    Same,
    /// It has changed since it was copied.
    Changed,
}

/// Each copied folder, with its original.
#[derive(Debug, Default)]
pub(super) struct Copies(Vec<(PathBuf, PathBuf)>);

impl Copies {
    /// `written` has the entries that the container's start has left. `image` is only listed if they are many.
    pub fn find(mut written: Vec<(PathBuf, Stat)>, image: impl FnOnce() -> Vec<(PathBuf, Stat)>) -> Copies {
        written.retain(|(path, stat)| {
            FileType::from_raw_mode(stat.st_mode).is_file()
                && !values::path::is_temporary(&path.to_string_lossy())
        });
        if written.len() < FILES_MIN {
            return Copies::default();
        }
        let mut namesakes = BTreeMap::<_, Vec<_>>::new();
        for (path, stat) in &written {
            namesakes
                .entry((path.file_name(), stat.st_size))
                .or_default()
                .push(path);
        }
        namesakes.retain(|_, paths| paths.len() <= NAMESAKES_MAX);
        let (image, mut counts) = (image(), BTreeMap::<_, usize>::new());
        for (original, stat) in &image {
            for copy in namesakes
                .get(&(original.file_name(), stat.st_size))
                .into_iter()
                .flatten()
            {
                let mut folders = copy.ancestors().zip(original.ancestors());
                if let Some(tops) = folders.find(|(copy, original)| copy.file_name() != original.file_name())
                {
                    *counts.entry(tops).or_default() += 1;
                }
            }
        }
        counts.retain(|_, count| *count >= FILES_MIN);
        Copies(
            counts
                .into_keys()
                .map(|(copy, original)| (copy.to_owned(), original.to_owned()))
                .collect(),
        )
    }

    /// The paths at which the image may have the original of a file.
    pub fn originals(&self, path: &Path) -> impl Iterator<Item = PathBuf> {
        self.0
            .iter()
            .filter_map(move |(copy, original)| Some(original.join(path.strip_prefix(copy).ok()?)))
    }
}

//! Resolves folders that are named as conditions name them: by the text with which the paths of their rows begin.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::path::{MAIN_SEPARATOR, Path, PathBuf, is_separator};

use catalogue::sought::Place;

use crate::confined::Fence;
use crate::path::bytes_of;
use crate::{ExactPath, Refusal};

pub(super) struct FolderTexts<'a> {
    fence: &'a Fence,
    /// The folders whose paths are not UTF-8, by their texts, in which those bytes are escaped.
    escaped: RefCell<BTreeMap<PathBuf, PathBuf>>,
}

impl<'a> FolderTexts<'a> {
    pub(super) fn new(fence: &'a Fence) -> Self {
        FolderTexts {
            fence,
            escaped: RefCell::default(),
        }
    }

    /// The text ends with a separator.
    pub(super) fn text_of(&self, folder: &Path) -> String {
        let ExactPath { path, path_base64 } = ExactPath::new(&bytes_of(folder));
        if path_base64.is_some() {
            self.escaped
                .borrow_mut()
                .insert(PathBuf::from(&path), folder.to_owned());
        }
        format!("{}{MAIN_SEPARATOR}", path.trim_end_matches(is_separator))
    }

    /// Resolves the links among the folders of a text, as far as these exist. What follows the last separator stays.
    pub(super) fn real(&self, text: &str) -> String {
        let (folder, rest) = text.split_at(Place::prefix(text).folder().len());
        if !Path::new(folder).is_absolute() {
            return text.to_owned();
        }
        let real = replace_ancestor(&self.path_of(folder), |ancestor| {
            self.fence.resolve(ancestor).ok()
        });
        self.text_of(&real) + rest
    }

    /// Why a real folder cannot be opened. None: it can.
    pub(super) fn refusal(&self, folder: &str) -> Option<Refusal> {
        self.fence.open_folder(&self.path_of(folder)).err()
    }

    fn path_of(&self, text: &str) -> PathBuf {
        replace_ancestor(Path::new(text), |ancestor| {
            self.escaped.borrow().get(ancestor).cloned()
        })
    }
}

/// Replaces the longest beginning of a path that has a replacement.
fn replace_ancestor(path: &Path, replacement: impl Fn(&Path) -> Option<PathBuf>) -> PathBuf {
    let replace = |ancestor| Some(replacement(ancestor)?.join(path.strip_prefix(ancestor).ok()?));
    path.ancestors()
        .find_map(replace)
        .unwrap_or_else(|| path.to_owned())
}

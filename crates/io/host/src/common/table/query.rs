//! What a table is asked, and its way to the files.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use catalogue::sought::{Search, Sought};
use serde_json::Value;
use tokio_util::sync::CancellationToken;

use crate::Refusal;
use crate::confined::{Fence, RegularFile};
use crate::path::bytes_of;
use crate::process::FileId;

/// Passes on a file that was opened by this path, or refuses it as `secret`.
pub type SecretCheck<'a> = &'a dyn Fn(&[u8], RegularFile) -> Result<RegularFile, Refusal>;

/// Takes a folder and the number of entries that were read since the last call. Returns whether to read the folder.
pub type FolderCheck<'a> = &'a dyn Fn(&Path, u64) -> bool;

/// A question to a table.
#[derive(Clone)]
pub struct Query<'a> {
    /// The files of the host or of a container. All paths are as seen from its root.
    pub fence: Fence,
    /// The costly or private columns that are wanted.
    pub include: Vec<String>,
    /// Where to look. Empty: in the table's usual places.
    pub paths: Vec<PathBuf>,
    /// How many levels of folders are read beneath `paths`.
    pub depth: Option<usize>,
    /// None: all folders within `depth` are read.
    pub enters: Option<FolderCheck<'a>>,
    /// Only files whose mtime or ctime is this or later, in milliseconds since 1970.
    pub changed_since_ms: Option<i64>,
    /// For `timeline`: only what happened before this time.
    pub changed_before_ms: Option<i64>,
    /// For `timeline`: how many are kept of rows that differ only in their time.
    pub repeats_max: Option<usize>,
    /// For `timeline`: the files and folders that it leaves out, because they are Cordon's own.
    pub is_own: Option<OwnCheck<'a>>,
    /// The folder of the host's record. None: it is not read.
    pub record: Option<PathBuf>,
    /// The values that a row must have. [`super::Rows`] applies it.
    pub equals: BTreeMap<String, Vec<Value>>,
    /// For `files`: what the caller will look for in the paths.
    pub sought: Option<Sought>,
    /// None: the task may read secrets.
    pub secrets: Option<SecretCheck<'a>>,
    /// Fires when the task ends.
    pub cancel: CancellationToken,
}

/// Whether the entry with this path and this identity belongs to Cordon.
type OwnCheck<'a> = &'a dyn Fn(&Fence, &Path, FileId) -> bool;

impl Query<'_> {
    /// Asks for all rows, with the usual columns.
    pub fn new(fence: Fence) -> Self {
        Query {
            fence,
            include: Vec::new(),
            paths: Vec::new(),
            depth: None,
            enters: None,
            changed_since_ms: None,
            changed_before_ms: None,
            repeats_max: None,
            is_own: None,
            record: Some(catalogue::recorder::USUAL_FOLDER.into()),
            equals: BTreeMap::new(),
            sought: None,
            secrets: None,
            cancel: CancellationToken::new(),
        }
    }

    /// Where the table `files` searches.
    pub(crate) fn search(&self) -> Search {
        Search::new(self.paths.clone(), self.depth, self.changed_since_ms.is_some())
    }

    /// Whether `include` has this value.
    pub fn includes(&self, extra: &str) -> bool {
        self.include.iter().any(|included| included == extra)
    }

    /// Whether a row with this cell can be wanted. A table asks it to save work.
    pub fn wants<T>(&self, column: &str, cell: T) -> bool
    where
        Value: PartialEq<T>,
    {
        self.equals
            .get(column)
            .is_none_or(|values| values.iter().any(|value| *value == cell))
    }

    /// Opens a file whose content a row may show. Links are followed within the root. The policy applies to their
    /// target, so a link in place of `~/.profile` reveals no secret.
    ///
    /// # Errors
    /// `secret`, or as [`Fence::open_file`].
    pub fn open(&self, path: &Path) -> Result<RegularFile, Refusal> {
        let opened = self.open_unshown(path)?;
        match self.secrets {
            Some(check) => check(&bytes_of(path), opened),
            None => Ok(opened),
        }
    }

    /// As [`Query::open`], also for a secret file. No row may show its content, only facts such as its hash.
    ///
    /// # Errors
    /// As [`Fence::open_file`].
    pub fn open_unshown(&self, path: &Path) -> Result<RegularFile, Refusal> {
        self.fence.open_through_links(path)
    }
}

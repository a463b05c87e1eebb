//! Finds files that were given the date of an older neighbour, as `touch -r` does.

use std::collections::HashMap;
use std::path::{Path, PathBuf};

use catalogue::table::files::File;

use crate::table::system::disk::Folder;
use crate::table::{Gaps, Query};

/// How long unpacking an archive may take for one folder, in seconds.
const UNPACKING_SECONDS: i64 = 60;

/// The times of the files in each folder above the last file. A search comes back to these after their subfolders.
#[derive(Default)]
pub struct Times {
    /// For each mtime, the earliest ctime of a file that has it.
    folders: Vec<(PathBuf, HashMap<i64, i64>)>,
}

impl Times {
    /// Whether a file was created long after a neighbour whose mtime it has. No program can set the time of birth.
    pub fn is_backdated(&mut self, query: &Query<'_>, row: &File, path: &Path) -> bool {
        let born = row.btime.map(|born| born.saturating_sub(UNPACKING_SECONDS));
        let Some((born, folder)) = born.filter(|born| *born > row.mtime).zip(path.parent()) else {
            return false;
        };
        self.folders.retain(|(known, _)| folder.starts_with(known));
        if self.folders.last().is_none_or(|(known, _)| known != folder) {
            self.folders.push((folder.to_owned(), read(query, folder)));
        }
        let earliest = self.folders.last().and_then(|(_, times)| times.get(&row.mtime));
        earliest.is_some_and(|earliest| *earliest < born)
    }
}

/// The search names a folder that cannot be read.
fn read(query: &Query<'_>, path: &Path) -> HashMap<i64, i64> {
    let mut times = HashMap::new();
    let Ok(folder) = Folder::open(query, path) else {
        return times;
    };
    for (name, _) in folder.entries(&mut Gaps::default()) {
        if let Ok(stat) = folder.stat(query, &name) {
            let earliest = times.entry(stat.st_mtime).or_insert(stat.st_ctime);
            *earliest = stat.st_ctime.min(*earliest);
        }
    }
    times
}

//! The variables of ForensicArtifacts on Linux.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use host::Refusal;
use host::confined::Fence;
use host::owners::Owners;
use host::table::{Gaps, Query, other_homes};

pub(super) struct Homes {
    folders: BTreeSet<PathBuf>,
    /// Why there may be more.
    gaps: Gaps,
}

impl Homes {
    pub fn find(fence: &Fence) -> Homes {
        let mut folders = Owners::read().homes;
        let mut gaps = Gaps::default();
        let others = other_homes(&Query::new(fence.clone()), folders.clone(), &mut gaps);
        folders.extend(others.into_iter().filter_map(|home| home.folder));
        Homes { folders, gaps }
    }

    /// The folders in which a pattern begins, each with the rest of the pattern.
    pub fn resolve(&self, pattern: &str, problems: &mut BTreeSet<Refusal>) -> Vec<(PathBuf, String)> {
        let Some(rest) = pattern
            .strip_prefix("%%users.homedir%%")
            .filter(|rest| rest.is_empty() || rest.starts_with('/'))
        else {
            return vec![("/".into(), pattern.to_owned())];
        };
        problems.extend(self.gaps.all.iter().map(|gap| gap.code));
        // `/home/*` also finds a home if the policy allows only that one.
        let elsewhere = self
            .folders
            .iter()
            .filter(|home| home.parent() != Some(Path::new("/home")));
        elsewhere
            .map(|home| (home.clone(), rest.to_owned()))
            .chain([("/home".into(), format!("/*{rest}"))])
            .collect()
    }
}

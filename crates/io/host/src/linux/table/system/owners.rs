//! Which package installed a file that starts programs.

use std::collections::{BTreeMap, BTreeSet};
use std::os::unix::ffi::OsStrExt;
use std::path::Path;

use catalogue::table::startup::Startup;

use crate::table::system::installed::{self, Algorithm, Files};
use crate::table::{Query, Rows, Stop};

/// The packages of some paths.
pub struct Owners(BTreeMap<Vec<u8>, Owner>);

struct Owner {
    package: String,
    digest: Option<(Algorithm, Vec<u8>)>,
}

impl Owners {
    /// Reads the package databases once, for these paths.
    pub fn find<'a>(
        query: &Query<'_>,
        rows: &mut Rows<'_, Startup>,
        paths: impl Iterator<Item = &'a Path>,
    ) -> Result<Owners, Stop> {
        let wanted: BTreeSet<&[u8]> = paths.map(|path| key(path.as_os_str().as_bytes())).collect();
        let mut owners = BTreeMap::new();
        if !wanted.is_empty() {
            installed::each(query, rows, Files::With, &mut |_, package, files| {
                for file in files.iter().filter(|file| wanted.contains(key(&file.path))) {
                    let digest = file
                        .digest
                        .map(|(algorithm, digest)| (algorithm, digest.to_vec()));
                    owners.insert(
                        key(&file.path).to_vec(),
                        Owner {
                            package: package.name.clone(),
                            digest,
                        },
                    );
                }
                Ok(())
            })?;
        }
        Ok(Owners(owners))
    }

    /// The package that installed a file with this content at this path.
    pub fn of_file(&self, path: &Path, content: &[u8]) -> Option<&str> {
        let owner = self.0.get(key(path.as_os_str().as_bytes()))?;
        let (algorithm, digest) = owner.digest.as_ref()?;
        let mut hasher = algorithm.hasher();
        hasher.update(content);
        hasher.matches(digest).then_some(&owner.package)
    }

    /// The package that installed a link at this path.
    pub fn of_link(&self, path: &Path) -> Option<&str> {
        let owner = self.0.get(key(path.as_os_str().as_bytes()))?;
        owner.digest.is_none().then_some(&owner.package)
    }
}

/// A package may say `/lib` for what is in `/usr/lib`, or the reverse.
fn key(path: &[u8]) -> &[u8] {
    let is_merged = |rest: &&[u8]| {
        [&b"/lib"[..], b"/bin", b"/sbin"]
            .iter()
            .any(|top| rest.starts_with(top))
    };
    path.strip_prefix(b"/usr").filter(is_merged).unwrap_or(path)
}

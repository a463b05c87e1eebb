//! Finds the names of packaged programs that now lead to a file from no package. dpkg records no targets of links.

use std::path::{Path, PathBuf};

use crate::table::Query;
use crate::table::system::disk::{self, TEXT_BYTES_MAX, shown};
use crate::table::system::owners::Owners;

const ALTERNATIVES: &str = "/etc/alternatives";
/// Where deb and rpm systems register the choices of each alternative.
const REGISTERS: [&str; 2] = ["/var/lib/dpkg/alternatives", "/var/lib/alternatives"];

/// Whether a package's link to a program or a library now leads to a file from no package.
pub fn is_repointed(query: &Query<'_>, owners: &Owners, path: &Path, target: &str) -> bool {
    let name = shown(path.file_name().unwrap_or_default());
    let is_code = path
        .parent()
        .is_some_and(|folder| folder.ends_with("bin") || folder.ends_with("sbin"))
        || name.ends_with(".so")
        || name.contains(".so.");
    // An alternative and a diverted program are judged at their own names.
    is_code
        && !target.starts_with(ALTERNATIVES)
        && foreign_target(query, owners, path).is_some_and(|real| owners.diverted_from(&real).is_none())
}

/// The packaged program in whose place an entry from no package stands.
pub fn replaced_by(query: &Query<'_>, owners: &Owners, path: &Path) -> Option<String> {
    if let Some(moved) = owners.diverted_from(path) {
        return foreign_target(query, owners, path).map(|_| shown(moved));
    }
    let name = path.strip_prefix(ALTERNATIVES).ok()?;
    let real = foreign_target(query, owners, path)?;
    if query.fence.open_file(&real).ok()?.stat.st_mode & 0o111 == 0 && !shown(&real).contains(".so") {
        return None;
    }
    let read = |folder: &&str| disk::read_text(query, &Path::new(folder).join(name), TEXT_BYTES_MAX).ok();
    // Tools register their choices, so an unregistered link was made by hand.
    let Some(register) = REGISTERS.iter().find_map(read) else {
        return Some(shown(name));
    };
    // After the first empty line, each choice is followed by its priority.
    let lines = Vec::from_iter(register.split_once("\n\n")?.1.lines());
    let mut choices = lines
        .windows(2)
        .filter(|pair| pair[1].parse::<i64>().is_ok())
        .map(|pair| pair[0]);
    choices
        .find(|choice| owners.get(choice.as_ref()).is_some())
        .map(str::to_owned)
}

/// The regular file that a path leads to, unless a package owns it.
fn foreign_target(query: &Query<'_>, owners: &Owners, path: &Path) -> Option<PathBuf> {
    let real = query.fence.resolve(path).ok()?;
    (owners.get(&real).is_none() && query.fence.open_file(&real).is_ok()).then_some(real)
}

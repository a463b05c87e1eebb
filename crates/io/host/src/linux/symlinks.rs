//! Resolves symbolic links without touching remote mounts.

use std::collections::VecDeque;
use std::ffi::OsString;
use std::path::{Component, Path, PathBuf};

/// The kernel's limit on symlinks followed in one path.
const FOLLOWED_MAX: usize = 40;

/// Returns the resolved target of `link` and whether it is under one of the `remote` mounts, where links are not
/// followed. Returns `None` if the link cannot be resolved.
pub fn target_of(link: &Path, remote: &[PathBuf]) -> Option<(PathBuf, bool)> {
    target_beneath(Path::new("/"), link, remote)
}

/// The links that [`target_of`] follows for this path.
pub fn links_on_way(path: &Path, remote: &[PathBuf]) -> Vec<PathBuf> {
    let mut links = Vec::new();
    resolve(Path::new("/"), path, remote, |link| links.push(link.to_owned()));
    links
}

/// As [`target_of`], for a system whose root is the folder `top`. All other paths are as seen from there.
pub(crate) fn target_beneath(top: &Path, link: &Path, remote: &[PathBuf]) -> Option<(PathBuf, bool)> {
    resolve(top, link, remote, |_| {})
}

fn resolve(
    top: &Path,
    link: &Path,
    remote: &[PathBuf],
    mut on_link: impl FnMut(&Path),
) -> Option<(PathBuf, bool)> {
    let outside = |path: &Path| top.join(path.strip_prefix("/").unwrap_or(path));
    let mut real = PathBuf::from("/");
    let mut left: VecDeque<OsString> = names(link).collect();
    let mut followed = 0;
    while let Some(name) = left.pop_front() {
        if name == ".." {
            real.pop();
            continue;
        }
        real.push(name);
        if remote.iter().any(|mount| real.starts_with(mount)) {
            continue;
        }
        let Ok(target) = std::fs::read_link(outside(&real)) else {
            continue;
        };
        on_link(&real);
        followed += 1;
        if followed > FOLLOWED_MAX {
            return None;
        }
        if target.is_absolute() {
            real = PathBuf::from("/");
        } else {
            real.pop();
        }
        for name in names(&target).collect::<Vec<_>>().into_iter().rev() {
            left.push_front(name);
        }
    }
    let is_remote = remote.iter().any(|mount| real.starts_with(mount));
    // What may not be looked at may be there.
    let is_there = || match std::fs::metadata(outside(&real)) {
        Ok(_) => true,
        Err(error) => error.kind() == std::io::ErrorKind::PermissionDenied,
    };
    (is_remote || is_there()).then_some((real, is_remote))
}

fn names(path: &Path) -> impl Iterator<Item = OsString> {
    path.components().filter_map(|part| match part {
        Component::Normal(name) => Some(name.to_owned()),
        Component::ParentDir => Some("..".into()),
        Component::RootDir | Component::CurDir | Component::Prefix(_) => None,
    })
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::symlink;

    use super::*;

    #[test]
    fn links_are_followed_as_the_kernel_does_and_not_into_what_is_remote() {
        let folder = tempfile::tempdir().expect("a folder");
        let root = folder.path().canonicalize().expect("there");
        std::fs::create_dir_all(root.join("a/b")).expect("made");
        for (target, name) in [
            ("a/b", "plain"),
            ("plain/..", "up"),
            ("up/b/../b", "mixed"),
            ("nowhere", "broken"),
            ("round", "round"),
            ("share/x/../y", "far"),
        ] {
            symlink(target, root.join(name)).expect("linked");
        }
        symlink(root.join("mixed"), root.join("absolute")).expect("linked");
        let remote = [root.join("share")];
        for name in ["plain", "up", "mixed", "absolute", "broken", "round"] {
            let link = root.join(name);
            let expected = link.canonicalize().ok().map(|path| (path, false));
            assert_eq!(target_of(&link, &remote), expected, "{name}");
        }
        assert_eq!(
            target_of(&root.join("far"), &remote),
            Some((root.join("share/y"), true))
        );
    }
}

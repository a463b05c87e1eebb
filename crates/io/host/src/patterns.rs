//! Globs that match a file's name, its path relative to the root, or its absolute path.

use std::collections::BTreeSet;
use std::ffi::OsStr;
use std::path::{Path, PathBuf};

use globset::{Candidate, GlobSet, GlobSetBuilder};
use values::glob::{self, GLOBS_MAX};

use crate::error::{ActionError, Refusal};

/// The braces of a glob are written out until it has this many alternatives.
const ALTERNATIVES_MAX: usize = 64;

/// A set of globs. A glob without `/` matches the file name at any depth (`*.locked`). A glob with `/` matches the path
/// relative to the root (`home/*/notes.txt`) or the absolute path (`/srv/**/README*`). `*` does not cross a `/`; `**`
/// does. A trailing `/` matches everything in such folders (`logs/`).
#[derive(Clone, Debug)]
pub struct Patterns {
    names: GlobSet,
    paths: GlobSet,
    /// The globs of `paths`, one for each alternative in braces.
    path_globs: Vec<String>,
}

impl Patterns {
    /// Compiles the globs of the parameter called `field`.
    ///
    /// # Errors
    /// `invalid_parameters`, naming the field and the glob.
    pub fn new(field: &str, globs: &[String]) -> Result<Self, ActionError> {
        let wrong = |why: String| ActionError::new("invalid_parameters", format!("`{field}`: {why}"));
        if globs.len() > GLOBS_MAX {
            return Err(wrong(format!(
                "the list has {} globs; the limit is {GLOBS_MAX}",
                globs.len()
            )));
        }
        let (mut names, mut paths) = (GlobSetBuilder::new(), GlobSetBuilder::new());
        let mut path_globs = Vec::new();
        for text in globs {
            let text = &if cfg!(windows) {
                for_windows(text).map_err(wrong)?
            } else {
                text.clone()
            };
            let glob = glob::parse(text).map_err(wrong)?;
            if values::path::canonical(text.trim()).contains('/') {
                path_globs.extend(alternatives(glob.glob(), ALTERNATIVES_MAX));
                paths.add(glob)
            } else {
                names.add(glob)
            };
        }
        let built = |builder: GlobSetBuilder| builder.build().map_err(|error| wrong(error.to_string()));
        Ok(Patterns {
            names: built(names)?,
            paths: built(paths)?,
            path_globs,
        })
    }

    /// Whether the set has no globs.
    pub fn is_empty(&self) -> bool {
        self.names.is_empty() && self.paths.is_empty()
    }

    /// The globs that are absolute paths.
    pub fn absolute(&self) -> impl Iterator<Item = &str> {
        let all = self.path_globs.iter().map(String::as_str);
        all.filter(|glob| Path::new(glob).has_root())
    }

    /// What the globs seek inside a folder, as globs that begin there. `paths` are its absolute path and those relative
    /// to roots. A glob without `/` seeks the same in every folder, and is left out.
    pub fn sought_in(&self, paths: &[&Path]) -> BTreeSet<&Path> {
        let mut sought = BTreeSet::new();
        for glob in self.path_globs.iter().map(Path::new) {
            for folder in paths.iter().filter(|path| path.has_root() == glob.has_root()) {
                sought.extend(rests_in(glob, folder));
            }
        }
        sought.remove(Path::new(""));
        sought
    }

    /// Whether any of them matches the file.
    pub fn matches(&self, relative: &[u8], absolute: &[u8]) -> bool {
        #[cfg(windows)]
        let folded = [relative, absolute].map(|path| fold(&String::from_utf8_lossy(path)));
        #[cfg(windows)]
        let [relative, absolute] = folded.each_ref().map(String::as_bytes);
        let name = relative.rsplit(|byte| *byte == b'/').next().unwrap_or(relative);
        let fits =
            |set: &GlobSet, path| !set.is_empty() && set.is_match_candidate(&Candidate::from_bytes(path));
        fits(&self.names, name) || fits(&self.paths, relative) || fits(&self.paths, absolute)
    }
}

/// The code of a gap, if an absolute glob can match files that are beneath none of these roots.
pub fn beyond_roots(glob: &str, roots: &[impl AsRef<Path>]) -> Option<Refusal> {
    let unescaped = |path: &str| PathBuf::from(path.replace(['[', ']', '\\'], ""));
    let mut code = "outside_roots";
    for root in roots {
        let mut root = root.as_ref().to_string_lossy().into_owned();
        if cfg!(windows) {
            root = fold(&root).replace('\\', "/");
        }
        let can_match = !rests_in(Path::new(glob), Path::new(&root)).is_empty();
        // On Windows, `/` stands for all drives.
        if root == "/" || (can_match && unescaped(glob).starts_with(unescaped(&root))) {
            return None;
        }
        if can_match {
            code = "partly_outside_roots";
        }
    }
    Some(code)
}

/// Writes the braces of a valid glob out, from the left: `/{run,tmp}/x` gives `/run/x` and `/tmp/x`.
/// Once there are `enough` results, the remaining braces are left as they are.
pub(crate) fn alternatives(glob: &str, enough: usize) -> Vec<String> {
    let (mut done, mut open) = (Vec::new(), vec![glob.to_owned()]);
    while let Some(glob) = open.pop() {
        match &first_braces(&glob)[..] {
            marks @ [first, .., last] if done.len() + open.len() < enough => {
                let each = marks.windows(2).rev().map(|pair| &glob[pair[0] + 1..pair[1]]);
                open.extend(each.map(|one| [&glob[..*first], one, &glob[last + 1..]].concat()));
            }
            _ => done.push(glob),
        }
    }
    done
}

/// The positions of the first `{`, of its commas, and of its `}`. Empty if the glob has no braces.
fn first_braces(glob: &str) -> Vec<usize> {
    let (mut marks, mut depth, mut chars) = (Vec::new(), 0, glob.char_indices());
    while let Some((at, char)) = chars.next() {
        depth += i32::from(char == '{');
        match char {
            '\\' => _ = chars.next(),
            // The first character of a class may be a `]`.
            '[' => _ = chars.by_ref().skip(1).find(|(_, char)| *char == ']'),
            '{' | ',' if depth == 1 => marks.push(at),
            '}' if depth == 1 => return [marks, vec![at]].concat(),
            '}' => depth -= 1,
            _ => {}
        }
    }
    Vec::new()
}

/// What is left of a glob after it has matched the path of a folder. With `**`, there can be several ways to match.
fn rests_in<'a>(glob: &'a Path, folder: &Path) -> BTreeSet<&'a Path> {
    folder.iter().fold(BTreeSet::from([glob]), |rests, name| {
        rests
            .into_iter()
            .flat_map(|rest| rests_after(rest, name))
            .collect()
    })
}

fn rests_after<'a>(glob: &'a Path, name: &OsStr) -> Vec<&'a Path> {
    let mut parts = glob.iter();
    let Some(part) = parts.next() else {
        return Vec::new();
    };
    let text = part.to_string_lossy();
    // These can stand for any number of folders.
    if text.contains("**") || text.matches('{').count() != text.matches('}').count() {
        return [vec![glob], rests_after(parts.as_path(), name)].concat();
    }
    let is_match = part == name
        || (text.contains(['*', '?', '[', '{', '\\'])
            && glob::parse(&text).is_ok_and(|part| part.compile_matcher().is_match(name)));
    Vec::from_iter(is_match.then_some(parts.as_path()))
}

/// On Windows, a backslash separates folders. Walks see only long names, so a short one or a variable
/// would match nothing.
fn for_windows(text: &str) -> Result<String, String> {
    let text = values::path::canonical(text.trim()).replace('\\', "/");
    let is_variable = |name: &&str| {
        (name.len() > 2 && name.starts_with('%') && name.ends_with('%')) || fold(name).starts_with("$env:")
    };
    if let Some(name) = text.split('/').find(is_variable) {
        return Err(format!(
            r"{name} is a variable, which a glob cannot have: write its folder, such as `C:\Users\*\AppData\Roaming`"
        ));
    }
    let is_short = |name: &&str| {
        let stem = name.split('.').next().filter(|stem| stem.len() <= 8);
        stem.and_then(|stem| stem.split_once('~'))
            .is_some_and(|(start, number)| !start.is_empty() && number.starts_with(char::is_alphanumeric))
    };
    match text.split('/').find(is_short) {
        Some(name) => Err(format!(
            "{name} is a short name: write the long one, or `[~]` if that has a `~`"
        )),
        None => Ok(fold(&text)),
    }
}

/// A glob by itself ignores only the case of ASCII.
fn fold(text: &str) -> String {
    text.chars().flat_map(char::to_lowercase).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn matches(glob: &str, relative: &[u8]) -> bool {
        let absolute = [b"/srv/".as_slice(), relative].concat();
        Patterns::new("globs", &[glob.to_owned()])
            .expect("a glob")
            .matches(relative, &absolute)
    }

    #[test]
    fn names_relative_and_absolute_paths() {
        assert!(matches("*.locked", b"a/b/c.locked"));
        assert!(!matches("*.locked", b"a.locked/b"));
        assert!(matches("a/*", b"a/b") && !matches("a/*", b"a/b/c"));
        assert!(matches("a/**", b"a/b/c"));
        assert!(matches("/srv/**/c", b"a/b/c") && !matches("/opt/**", b"a/b/c"));
        assert!(matches("n?te*", b"x/note\xff.txt"));
    }

    #[test]
    fn globs_that_reach_beyond_the_roots_are_named() {
        for (glob, expected) in [
            ("*.php", ""),
            ("a/b", ""),
            ("/srv/www/a*", ""),
            ("/{srv/www,a[[]1]}/*.{php,js}", ""),
            ("/*/www/x", "/*/www/x partly_outside_roots"),
            ("/**/x", "/**/x partly_outside_roots"),
            ("/srv/", "/srv/** partly_outside_roots"),
            ("/{srv/www,opt}/x", "/opt/x outside_roots"),
            ("{/srv/{www,ftp},a}/x", "/srv/ftp/x outside_roots"),
            ("/\\{a,b[}]", "/\\{a,b[}] outside_roots"),
            ("/srv/www2/x", "/srv/www2/x outside_roots"),
            ("/srv/*.txt", "/srv/*.txt outside_roots"),
            ("/srv", "/srv outside_roots"),
        ] {
            let patterns = Patterns::new("globs", &[glob.to_owned()]).expect("a glob");
            let gap = |one| Some(format!("{one} {}", beyond_roots(one, &["/a[1]", "/srv/www/"])?));
            assert_eq!(String::from_iter(patterns.absolute().filter_map(gap)), expected);
            assert!(patterns.absolute().all(|one| beyond_roots(one, &["/"]).is_none()));
        }
        assert!(alternatives(&"/{a,b}".repeat(100), ALTERNATIVES_MAX).len() < 2 * ALTERNATIVES_MAX);
    }

    #[test]
    fn alternatives_nest_and_keep_their_order() {
        assert_eq!(
            alternatives("a{,/{b,c}}.{d,e}", ALTERNATIVES_MAX),
            ["a.d", "a.e", "a/b.d", "a/b.e", "a/c.d", "a/c.e"]
        );
    }

    #[test]
    fn a_glob_may_be_written_as_people_write_paths() {
        assert!(matches("./a/*.txt", b"a/b.txt") && matches("a//*.txt", b"a/b.txt"));
        assert!(matches("/srv/./a/*", b"a/b") && matches("./*.txt", b"b.txt"));
        assert!(matches("a/", b"a/b/c") && matches("b/", b"a/b/c") && matches("/srv/a/", b"a/b"));
        assert!(!matches("./*.txt", b"a/b.txt") && !matches("a/", b"a") && !matches("c/", b"a/b/c"));
        assert!(matches(" *.txt\r", b"a.txt") && matches("\\*.txt", b"*.txt"));
        for (glob, why) in [
            ("../a", "`..`"),
            ("\"*.txt\"", "quotes"),
            ("sub\\dir", "write `/`"),
        ] {
            let error = Patterns::new("globs", &[glob.to_owned()]).expect_err("fits nothing");
            assert!(error.message.contains(why), "{error}");
        }
    }

    #[test]
    fn a_variable_of_windows_is_refused() {
        for glob in ["%AppData%/**", "C:/Users/%USERNAME%/*", "$Env:TEMP/a.exe"] {
            assert!(
                for_windows(glob).is_err_and(|why| why.contains("is a variable")),
                "{glob}"
            );
        }
        assert!(for_windows("Microsoft-Windows-Sysmon%4Operational.evtx").is_ok());
    }

    #[test]
    fn a_broken_glob_is_named() {
        let error = Patterns::new("exclude", &["[a".to_owned()]).expect_err("no glob");
        assert_eq!(error.code, "invalid_parameters");
        assert!(
            error.message.contains("`exclude`") && error.message.contains("[a"),
            "{error}"
        );
    }
}

//! Reads `HOST:PATH`, as `scp` writes it. A host and a path may also be words of their own.

use std::collections::BTreeSet;

use values::path::canonical;

use crate::{commands::hosts::usage, error::Result};

/// Every path is meant on every host.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Places {
    pub(super) hosts: Vec<String>,
    pub(super) paths: Vec<String>,
}

impl Places {
    pub(super) fn parse(words: &[String]) -> Result<Places> {
        let (mut hosts, mut paths, mut pairs) = (Vec::new(), Vec::new(), BTreeSet::new());
        let respelled = Vec::from_iter(words.iter().map(|word| respell_drive(word)));
        for word in &respelled {
            let (host, path) = match word.find(":/") {
                _ if word.starts_with('/') => (None, Some(word.as_str())),
                Some(at) => (Some(&word[..at]), Some(&word[at + 1..])),
                None if word.matches(':').count() == 1 => return Err(relative(word)),
                None => (Some(word.as_str()), None),
            };
            pairs.extend(host.zip(path));
            for (all, one) in [(&mut hosts, host), (&mut paths, path)] {
                let new = one.map(str::to_owned).filter(|one| !all.contains(one));
                all.extend(new);
            }
        }
        let (paired_hosts, paired_paths): (BTreeSet<_>, BTreeSet<_>) = pairs.iter().copied().unzip();
        if pairs.len() != paired_hosts.len() * paired_paths.len() {
            return Err(usage("the hosts have different paths").with_hint(
                "one command reads the same paths on all its hosts; give one command for each host",
            ));
        }
        match words.last() {
            Some(word) if paths.is_empty() => Err(relative(word)),
            _ => Ok(Places { hosts, paths }),
        }
    }
}

/// Writes `pc:C:\x` as `pc:/C:/x`. Without a backslash, `c:/x` is on the host `c`, and `fd00::c:/x` on that address.
fn respell_drive(word: &str) -> String {
    let before_drive = word
        .find(":\\")
        .map_or(word.find(':'), |colon| colon.checked_sub(2));
    match before_drive.and_then(|at| word.split_at_checked(at + 1)) {
        _ if word.get(1..3) == Some(":\\") => canonical(word).into_owned(),
        Some((host, path)) if host.ends_with(':') && !host.contains('/') => {
            format!("{host}{}", canonical(path))
        }
        _ => word.to_owned(),
    }
}

fn relative(word: &str) -> crate::error::CliError {
    usage(format!("`{word}` has no absolute path"))
        .with_hint(r"write HOST:/PATH, such as web-2:/tmp, or in quotes 'pc-7:C:\Temp'")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(line: &str) -> Result<Places> {
        Places::parse(&Vec::from_iter(line.split(' ').map(str::to_owned)))
    }

    #[test]
    fn places_split_at_the_first_path() {
        for (line, hosts, paths) in [
            ("a:/x:/y a:/z", &["a"][..], &["/x:/y", "/z"][..]),
            ("a:/x b:/x", &["a", "b"], &["/x"]),
            (r"pc:C:\Users\ pc:d:/x", &["pc"], &["/C:/Users/", "/D:/x"]),
            (r"pc C:\x", &["pc"], &["/C:/x"]),
            (r"fd00::c:C:\x", &["fd00::c"], &["/C:/x"]),
            (r"fd00::c:/x:C:\y", &["fd00::c"], &[r"/x:C:\y"]),
            ("fd00::1:/x", &["fd00::1"], &["/x"]),
            ("a,b @/tmp/hosts /x:/y", &["a,b", "@/tmp/hosts"], &["/x:/y"]),
        ] {
            let places = parse(line).unwrap();
            assert!(places.hosts == hosts && places.paths == paths, "{places:?}");
        }
    }

    #[test]
    fn places_never_read_more_than_was_named() {
        for line in ["a:/x b:/y", "a:tmp", "a", "a: /x"] {
            parse(line).expect_err(line);
        }
    }
}

//! Compares files by hash, name and path.

use std::collections::BTreeSet;
use std::io::{BufRead, BufReader, Read};
use std::ops::ControlFlow;
use std::path::Path;

use catalogue::indicators::FoundIn;
use host::confined::{RegularFile, code_of_io};
use host::path::{bytes_of, path_of};
use host::patterns::Patterns;
use host::walk::{Selection, Step, walk};
use host::{ActionError, ExactPath, Refusal};
use indicators::{Indicator, Kind};
use sha2::digest::DynDigest;

use super::results::{Results, new_match};
use super::{Roots, Search};

const CHUNK_BYTES: u64 = 256 << 10;

/// Opens the file that is being visited.
type Open<'a> = &'a dyn Fn() -> Result<RegularFile, Refusal>;

/// Returns whether anything was compared.
pub(super) fn search(search: &Search, roots: &Roots, results: &mut Results) -> Result<bool, ActionError> {
    look_up_paths(search, roots, results)?;
    let has_hashes = search.set.kinds().any(Kind::is_hash);
    if !has_hashes && !search.set.has(Kind::Filename) {
        return Ok(true);
    }
    results.searched.files = visit_files(search, roots, Files::Any, results, |path, open, results| {
        if let Some(indicator) = search.find_filename(path) {
            results.add(new_match(indicator, FoundIn::File, path, None));
        }
        if has_hashes {
            for indicator in find_hashes(search, &open()?)? {
                results.add(new_match(indicator, FoundIn::File, path, None));
            }
        }
        Ok(())
    })?;
    Ok(results.searched.files > 0)
}

/// What a walk is for.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Files {
    Any,
    Logs,
}

/// Visits the files beneath the roots and records the gaps. Returns the number of successful visits.
pub(super) fn visit_files(
    search: &Search,
    roots: &Roots,
    files: Files,
    results: &mut Results,
    mut visit: impl FnMut(&[u8], Open<'_>, &mut Results) -> Result<(), Refusal>,
) -> Result<u64, ActionError> {
    let (mut visited, mut failed_roots) = (0, Vec::new());
    let mut linked = BTreeSet::new();
    let starts = roots.everywhere(&roots.paths);
    let walked = walk(
        &search.fence,
        &starts,
        Selection {
            globs: None,
            exclude: &Patterns::new("exclude", &[])?,
            wants_linked: &|entry| files == Files::Any || crate::actions::logs::may_be_log(entry),
            // Every host has many links from `/usr/bin` to programs elsewhere.
            opens_linked: files == Files::Any,
        },
        &search.cancel,
        |step| {
            let (path, outcome) = match &step {
                Step::File(entry) => (entry.absolute, visit(entry.absolute, &|| entry.open(), results)),
                // A root may be a single file.
                Step::Problem(path, "not_a_folder") => match search.fence.open_file(&path_of(path)) {
                    Ok(_) => (
                        *path,
                        visit(path, &|| search.fence.open_file(&path_of(path)), results),
                    ),
                    Err(code) => (*path, Err(code)),
                },
                Step::Problem(link, code @ "link_outside") if files == Files::Any => {
                    match search.fence.resolve(&path_of(link)) {
                        Ok(target) if linked.contains(&target) => return ControlFlow::Continue(()),
                        Ok(target) if search.fence.open_file(&target).is_ok() => {
                            let outcome =
                                visit(&bytes_of(&target), &|| search.fence.open_file(&target), results);
                            linked.insert(target);
                            (*link, outcome)
                        }
                        _ => (*link, Err(*code)),
                    }
                }
                Step::Problem(path, code) => (*path, Err(*code)),
            };
            let is_root = || starts.iter().any(|root| *root == path_of(path));
            match outcome {
                Ok(()) => visited += 1,
                // This mount has a walk of its own.
                Err("other_mount") if is_root() => {}
                Err(code) if is_root() && code != "partly_outside_policy" => {
                    failed_roots.push(path_of(path).into_owned());
                    let leads_to_root = || {
                        search
                            .fence
                            .resolve(&path_of(path))
                            .is_ok_and(|real| real != path_of(path) && starts.contains(&real))
                    };
                    // Every host with Windows has event logs, so they are in another place, or were deleted.
                    let may_lack = roots.is_default && !(cfg!(windows) && files == Files::Logs);
                    if !(may_lack && (code == "not_found" || leads_to_root())) {
                        results.skip(path, code);
                    }
                }
                // The file was deleted during the search.
                Err("not_found") => {}
                Err(code) => results.skip(path, code),
            }
            if results.is_stopped {
                ControlFlow::Break(())
            } else {
                ControlFlow::Continue(())
            }
        },
    )?;
    results.is_stopped |= walked.stopped;
    for root in roots.paths.iter().filter(|root| !failed_roots.contains(root)) {
        for start in search.fence.narrow(root).0 {
            results.roots.push(ExactPath::new(&bytes_of(&start)).path);
        }
        if visited == 0 && !walked.stopped {
            results.skip(&bytes_of(root), "no_files");
        }
    }
    Ok(visited)
}

/// Reads a file once, and computes only the kinds of hash that the set has.
pub(super) fn find_hashes(search: &Search, opened: &RegularFile) -> Result<Vec<Indicator>, Refusal> {
    let size_bytes = u64::try_from(opened.stat.st_size).unwrap_or(0);
    if size_bytes > search.file_bytes_max {
        return Err("too_large");
    }
    let mut digests: Vec<(Kind, Box<dyn DynDigest>)> = vec![
        (Kind::Sha256, Box::new(sha2::Sha256::default())),
        (Kind::Sha1, Box::new(sha1::Sha1::default())),
        (Kind::Md5, Box::new(md5::Md5::default())),
    ];
    digests.retain(|(kind, _)| search.set.has(*kind));
    let mut reader = BufReader::with_capacity(
        size_bytes.min(CHUNK_BYTES) as usize,
        (&opened.file).take(size_bytes),
    );
    while !search.cancel.is_cancelled() {
        let chunk = reader.fill_buf().map_err(|error| code_of_io(&error))?;
        let length = chunk.len();
        if length == 0 {
            return Ok(digests
                .into_iter()
                .filter_map(|(kind, digest)| search.set.find(kind, &digest.finalize()))
                .collect());
        }
        digests.iter_mut().for_each(|(_, digest)| digest.update(chunk));
        reader.consume(length);
    }
    Err("cancelled")
}

/// Paths need no walk, so they are found outside the roots too, as far as the host's policy allows.
fn look_up_paths(search: &Search, roots: &Roots, results: &mut Results) -> Result<(), ActionError> {
    let host = Path::new("/");
    for root in std::iter::once(host).chain(roots.containers.iter().map(AsRef::as_ref)) {
        // A path of another system cannot exist here, so it leaves nothing unknown.
        for (wanted, exact) in search
            .set
            .paths()
            .filter(|path| values::path::is_on_drive(path) == cfg!(windows))
            .flat_map(|wanted| std::iter::repeat(wanted).zip(search.profiles.paths_of(wanted)))
        {
            search.check_cancelled()?;
            let mut path = bytes_of(root).into_owned();
            path.truncate(if root == host { 0 } else { path.len() });
            path.extend(exact);
            let opened = match search.fence.open_file(&path_of(&path)) {
                // `/bin` and `/lib` are links on most hosts.
                Err("symlink") => search.fence.open_through_links(&path_of(&path)),
                opened => opened,
            };
            // On Windows, malware often locks its own file.
            let opened = opened.map(drop).or_else(|code| {
                if cfg!(windows) && code == "busy" {
                    Ok(())
                } else {
                    Err(code)
                }
            });
            match opened {
                Ok(()) | Err("not_regular") => {
                    let indicator = Indicator {
                        kind: Kind::Path,
                        value: ExactPath::new(wanted).path,
                    };
                    results.add(new_match(indicator, FoundIn::File, &path, None));
                }
                Err("not_found" | "not_a_folder") => {}
                Err(code) => results.skip(&path, code),
            }
        }
    }
    Ok(())
}

//! Makes one entry of all that is only new or rare on a host.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use catalogue::findings::{Finding, Match, PARTS_MAX, Signal};

use super::groups;
use crate::applications::name_of;
use crate::{digest, short};

/// The name in place of a check's, for a finding that stands for many files.
pub(crate) const TREE_CHECK: &str = "changed-tree";
/// So many files of one application are listed one by one.
pub(super) const FILES_LISTED_MAX: usize = 5;

/// One group without remedies, or none if nothing has changed.
pub fn group(changes: Vec<Finding>, applications: &BTreeSet<String>) -> Option<Vec<Finding>> {
    let (mut group, mut trees) = (Vec::new(), BTreeMap::<_, Vec<_>>::new());
    for mut change in changes {
        groups::withhold_remedies(&mut change);
        if change.r#match.table == "files" {
            // What few other hosts have must not disappear among the files of a release.
            let key = (
                name_of(applications, &change.r#match),
                change.signals.contains(&Signal::Rare),
            );
            trees.entry(key).or_default().push(change);
        } else {
            group.push(change);
        }
    }
    for files in trees.into_values() {
        match files.len() > FILES_LISTED_MAX {
            true => group.push(tree(&files)),
            false => group.extend(files),
        }
    }
    group.sort_by_key(groups::rank);
    group.first()?;
    groups::name(&mut group);
    Some(group)
}

/// Whether a finding stands for many files.
pub fn is_tree(finding: &Finding) -> bool {
    finding.r#match.check == TREE_CHECK
}

fn tree(files: &[Finding]) -> Finding {
    let (first, paths) = (
        &files[0],
        Vec::from_iter(files.iter().map(|file| file.r#match.place.as_str())),
    );
    let has_all = |folder: &&Path| paths.iter().all(|path| Path::new(path).starts_with(folder));
    let folder = Path::new(paths[0])
        .ancestors()
        .find(has_all)
        .unwrap_or(Path::new("/"));
    let names = paths
        .iter()
        .filter_map(|path| Path::new(path).strip_prefix(folder).ok()?.to_str());
    let names = Vec::from_iter(names.take(PARTS_MAX)).join(", ");
    let id = digest(&String::from_iter(files.iter().map(|file| file.id.as_str())));
    Finding {
        r#match: Match {
            check: TREE_CHECK.to_owned(),
            title: "Many files of one tree are new or have changed".to_owned(),
            place: folder.display().to_string(),
            detail: short(&format!("{} files: {names}", files.len())),
            digest: digest(&String::from_iter(
                files.iter().map(|file| file.r#match.digest.as_str()),
            )),
            links: (paths.iter().take(PARTS_MAX))
                .map(|path| short(&format!("file:{path}")))
                .collect(),
            ..first.r#match.clone()
        },
        id,
        if_hostile: None,
        ..first.clone()
    }
}

//! Gives a sign in an application the commands that return its file to what the baseline proves it was.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use catalogue::findings::{Finding, Match, PARTS_MAX, Removal, Severity, Signal};
use catalogue::table::TEXT_BYTES_MAX;

use super::changes::FILES_LISTED_MAX;
use super::doubts::{is_compromised, is_new_sign};
use super::groups::is_sign;
use crate::applications::file_of;
use crate::inventory::unite;
use crate::originals::{Cut, Name, SUSPECTS_MAX, Suspect, is_entry_point};
use crate::{Inventory, on_host, short};

const CUT: &str = "Without the inserted part, the file is exactly as in the baseline. If your team made this change, skip the command. Otherwise restart the application afterwards.";
const ABSENT: &str = "The baseline lacks this file, and no other change of its application needs it by name. If your team added it, skip the command. Otherwise restart the application and its process manager afterwards.";

/// What the baseline proves about the files of one host.
#[derive(Default)]
pub struct Proven<'a> {
    /// By path.
    files: BTreeMap<&'a str, (&'a Suspect, Original<'a>)>,
    /// The digests of the signs which say that a file was rewritten, although its library has the accepted content.
    pub refuted: BTreeSet<&'a String>,
}

enum Original<'a> {
    Cut(&'a Cut),
    /// It did not exist. These files have its name in them, and may have changed.
    Absent(Vec<&'a str>),
}

impl<'a> Proven<'a> {
    pub fn new(
        inventory: &'a Inventory,
        matches: &[Match],
        is_accepted: impl Fn(&str) -> bool,
    ) -> Proven<'a> {
        let mut proven = Proven::default();
        if inventory.originals.suspects.is_empty() {
            return proven;
        }
        // The digest of a sign may leave out the content of its file.
        let files = matches
            .iter()
            .filter(|one| one.table == "files" && one.only_if.is_some() && is_accepted(&one.digest));
        let unchanged = BTreeSet::from_iter(files.map(|one| one.place.as_str()));
        let suspects = inventory.originals.suspects.iter().take(SUSPECTS_MAX);
        for (path, suspect) in suspects {
            let is_proven = |cut: &&Cut| cut.proofs.iter().any(|proof| is_accepted(proof));
            if is_accepted(&suspect.folder_digest) {
                proven
                    .refuted
                    .extend(suspect.signs.iter().filter(|_| suspect.is_only_rewritten));
            } else if let Some(cut) = suspect.cuts.iter().find(is_proven) {
                proven.files.insert(path, (suspect, Original::Cut(cut)));
            } else if let Some(mentions) = &suspect.mentions
                && !suspect.quarantine.is_empty()
                && was_absent(path, suspect, matches, &is_accepted)
            {
                let changed = mentions.iter().filter(|(_, folder)| !is_accepted(folder));
                let changed = changed.map(|(path, _)| path.as_str());
                let changed = changed.filter(|path| !unchanged.contains(path)).collect();
                proven.files.insert(path, (suspect, Original::Absent(changed)));
            }
        }
        proven
    }

    /// Replaces the removals of the signs in these files.
    pub fn advise(mut self, findings: &mut [Finding]) {
        self.files
            .retain(|path, (suspect, original)| may_restore(path, suspect, original, findings));
        // A file stays if one that stays may load it.
        while let Some(path) = self
            .files
            .iter()
            .find_map(|(path, (_, original))| match original {
                Original::Absent(users) if users.iter().any(|user| !self.files.contains_key(user)) => {
                    Some(*path)
                }
                _ => None,
            })
        {
            self.files.remove(path);
        }
        for sign in findings.iter_mut().filter(|one| is_sign(one)) {
            let mut found = sign.r#match.clone();
            (found.remedies, found.on_host) = (Vec::new(), None);
            let files = self
                .files
                .iter()
                .filter(|(_, (one, _))| one.signs.contains(&sign.r#match.digest));
            let mut count = 0;
            for (path, (suspect, original)) in files {
                self.add_removal(&mut found, path, suspect, original);
                count += 1;
            }
            let fits = found
                .on_host
                .iter()
                .flatten()
                .all(|command| command.len() <= TEXT_BYTES_MAX);
            if fits && (1..=PARTS_MAX).contains(&count) {
                (sign.r#match, sign.if_hostile) = (found, None);
            }
        }
    }

    fn add_removal(&self, found: &mut Match, path: &str, suspect: &Suspect, original: &Original<'_>) {
        let link = |path: &str| short(&format!("file:{path}"));
        let (mut commands, mut links) = (Vec::new(), vec![link(path)]);
        let (remedies, advice) = match original {
            Original::Cut(cut) => {
                commands.extend(cut.remedy.is_none().then(|| on_host::cut(path, cut)));
                (Vec::from_iter(cut.remedy.clone()), CUT)
            }
            Original::Absent(users) => {
                // Commands for the host follow all actions. So if one removes a reference, another must remove the file.
                let mut expected = Vec::new();
                for user in users {
                    links.push(link(user));
                    if let (_, Original::Cut(cut)) = &self.files[user]
                        && cut.remedy.is_none()
                    {
                        commands.push(on_host::cut(user, cut));
                        expected.push((*user, cut.sha256.as_str()));
                    }
                }
                if commands.is_empty() {
                    (suspect.quarantine.clone(), ABSENT)
                } else {
                    expected.extend(
                        suspect
                            .quarantine
                            .iter()
                            .filter_map(|one| Some((path, one.sha256.as_deref()?))),
                    );
                    commands.push(on_host::delete_if(path, &expected));
                    (Vec::new(), ABSENT)
                }
            }
        };
        unite(&mut found.links, links);
        unite(&mut found.remedies, remedies);
        if !commands.is_empty() {
            unite(found.on_host.get_or_insert_default(), commands);
        }
        found.advice = Some(advice.to_owned());
    }
}

/// Whether the application ran without this file when the baseline was accepted.
fn was_absent(path: &str, suspect: &Suspect, matches: &[Match], is_accepted: impl Fn(&str) -> bool) -> bool {
    // An editor may have replaced a link by a copy of its target.
    let mut parents = Path::new(path).ancestors().filter_map(Path::to_str);
    if !is_accepted(&Name::Application.digest(&suspect.application))
        || parents.any(|one| is_accepted(&Name::Link.digest(one)))
    {
        return false;
    }
    if is_accepted(&Name::Folder.digest(&suspect.folder)) {
        return suspect.proofs_of_absence.iter().any(|proof| is_accepted(proof));
    }
    // A new folder may be a small release, to which a link now leads a unit or a web server.
    let name = path.rsplit('/').next().unwrap_or(path);
    let is_library = values::roles::is_dependency(path);
    // The detail of a process also names its shared objects, which its digest does not cover.
    let is_command =
        |one: &Match| one.table == "startup" || (one.table == "processes" && !name.contains(".so"));
    let starts_it = |one: &Match| is_command(one) && one.detail.contains(name) && is_accepted(&one.digest);
    suspect.fills_folder && (is_library || !(is_entry_point(path) || matches.iter().any(starts_it)))
}

fn may_restore(path: &str, suspect: &Suspect, original: &Original<'_>, findings: &[Finding]) -> bool {
    let (own, others): (Vec<_>, Vec<_>) = (findings.iter().filter(|one| is_sign(one)))
        .partition(|one| suspect.signs.contains(&one.r#match.digest));
    let is_high = own.iter().any(|one| one.severity == Severity::High);
    let is_likely = is_high || (own.iter().any(|one| is_new_sign(one)) && is_compromised(findings));
    // The offsets of a cut no longer fit once another sign has taken a line out.
    let is_edited = others.iter().flat_map(|one| &one.r#match.remedies).any(|one| {
        one.action == Removal::DisableService
            && one.path.as_deref() == Some(path)
            && matches!(original, Original::Cut(cut) if cut.remedy.as_ref() != Some(one))
    });
    is_likely && !is_edited && !has_release(&suspect.application, findings)
}

/// Whether many files without a sign have changed too. They may need the code that came with them.
fn has_release(application: &str, findings: &[Finding]) -> bool {
    let files = |of_signs: bool| {
        let new = findings
            .iter()
            .filter(|one| is_sign(one) == of_signs && one.signals.contains(&Signal::New));
        let paths = new.filter_map(|one| file_of(&one.r#match));
        BTreeSet::from_iter(paths.filter(|path| Path::new(path).starts_with(application)))
    };
    files(false).difference(&files(true)).count() > FILES_LISTED_MAX
}

//! Collects the files of a host's applications, and works out its [`Originals`].

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use catalogue::findings::{Match, Remedy};
use regex::bytes::RegexSet;
use serde_json::Value;
use sha2::{Digest as _, Sha256};

use super::{CUTS_MAX, Cut, Name, Originals, SUSPECTS_MAX, Suspect, cuts, is_entry_point, stem};
use crate::{Check, digest, remedy, subject};

/// A host with more files and links proves nothing. It limits the memory.
const FILES_MAX: usize = 200_000;
/// The bytes that are hashed for the versions of one file, or of one folder.
const HASHED_BYTES_MAX: usize = 32 << 20;
/// The most versions of one folder.
const VERSIONS_MAX: usize = 1_024;
/// A name that more files have says nothing about who loads it.
const MENTIONS_MAX: usize = 200;

/// The hash of each file, by its path.
type Folder = BTreeMap<String, String>;

/// The rows of the table `files` that a check has seen.
#[derive(Default)]
pub struct Survey {
    /// By application and path.
    folders: BTreeMap<(String, String), Folder>,
    links: BTreeSet<String>,
    count: usize,
    /// By ctime and path. The newest are kept.
    signed: BTreeMap<(i64, String), Signed>,
}

/// A file with its signs.
#[derive(Default)]
struct Signed {
    row: Value,
    signs: BTreeSet<String>,
    remedies: Vec<Remedy>,
    has_other_sign_than_integrity: bool,
}

impl Survey {
    /// Adds a row after the checks have seen it, because they add the hashes of programs.
    pub fn add(&mut self, row: &Value) {
        if self.count > FILES_MAX {
            return;
        }
        if row["type"] == "symlink" && row["provenance"] != "packaged" {
            self.count += usize::from(self.links.insert(text(row, "path").to_owned()));
        } else if let Some(key) = folder_of(row) {
            let folder = self.folders.entry(key).or_default();
            let sha256 = folder.entry(text(row, "path").to_owned()).or_default();
            if sha256.is_empty() {
                sha256.push_str(text(row, "sha256"));
                self.count += 1;
            }
        }
    }

    /// Adds a sign, as [`Check::describe_if_hostile`] gives it.
    pub fn add_sign(&mut self, check: &Check, row: &Value, sign: &Match) {
        if folder_of(row).is_none() || row["path_base64"].is_string() {
            return;
        }
        let key = (
            row["ctime"].as_i64().unwrap_or_default(),
            text(row, "path").to_owned(),
        );
        let signed = self.signed.entry(key).or_default();
        signed.row.clone_from(row);
        signed.signs.insert(sign.digest.clone());
        signed.remedies.extend_from_slice(&sign.remedies);
        signed.has_other_sign_than_integrity |= check.reads_behaviour() || !check.judges_code();
        if self.signed.len() > SUSPECTS_MAX {
            self.signed.pop_first();
        }
    }

    /// `unread` are the places that the check has left out. `read` gives a file's content, and `locate` the offset of
    /// what is hostile in the content of a row.
    pub fn finish(
        self,
        unread: &[&Path],
        read: impl Fn(&str) -> Option<Vec<u8>>,
        locate: impl Fn(&Value, &[u8]) -> Option<usize>,
    ) -> Originals {
        let mut all = Originals::default();
        if self.count > FILES_MAX {
            return all;
        }
        for ((_, path), signed) in &self.signed {
            let cuts = read(path).map(|content| signed.cuts(&content, locate(&signed.row, &content)));
            all.suspects
                .insert(path.clone(), signed.suspect(cuts.unwrap_or_default()));
        }
        for ((_, path), folder) in &self.folders {
            all.digests.extend([Name::Folder.digest(path), digest_of(folder)]);
            let suspects = all
                .suspects
                .iter_mut()
                .filter(|(path, _)| folder.contains_key(*path));
            add_proofs(folder, suspects.collect());
        }
        for application in BTreeSet::from_iter(self.folders.keys().map(|(application, _)| application)) {
            if unread.iter().all(|place| !place.starts_with(application)) {
                let links = (self.links.range(application.clone()..))
                    .take_while(|link| link.starts_with(application));
                all.digests.extend(links.map(|link| Name::Link.digest(link)));
                all.digests.insert(Name::Application.digest(application));
                self.add_mentions(application, &mut all.suspects, &read);
            }
        }
        all
    }

    /// Reads an application again if it has suspects, to find the files that may load them.
    fn add_mentions(
        &self,
        application: &str,
        suspects: &mut BTreeMap<String, Suspect>,
        read: impl Fn(&str) -> Option<Vec<u8>>,
    ) {
        let mut suspects = Vec::from_iter(
            suspects
                .iter_mut()
                .filter(|(_, one)| one.application == application),
        );
        let names = suspects.iter().map(|(path, _)| match path.rsplit('/').nth(1) {
            Some(folder) if is_entry_point(path) => folder,
            _ => stem(path),
        });
        let names = names.map(|name| format!(r"(?-u:^|\W){}(?-u:\W|$)", regex::escape(name)));
        let Some(names) = RegexSet::new(names).ok().filter(|names| !names.is_empty()) else {
            return;
        };
        let mut mentions = vec![BTreeMap::new(); names.len()];
        for (_, folder) in self.folders.iter().filter(|((one, _), _)| one == application) {
            let folder_digest = digest_of(folder);
            for path in folder.keys() {
                // A file that cannot be read may have any name in it.
                let found = read(path).map(|content| names.matches(&content));
                for (at, files) in mentions.iter_mut().enumerate() {
                    if files.len() <= MENTIONS_MAX && found.as_ref().is_none_or(|found| found.matched(at)) {
                        files.insert(path.clone(), folder_digest.clone());
                    }
                }
            }
        }
        for ((_, suspect), files) in suspects.iter_mut().zip(mentions) {
            suspect.mentions = (files.len() <= MENTIONS_MAX).then_some(files);
        }
    }
}

impl Signed {
    fn suspect(&self, cuts: Vec<Cut>) -> Suspect {
        let (application, folder) = folder_of(&self.row).unwrap_or_default();
        Suspect {
            signs: self.signs.clone(),
            application,
            folder,
            is_only_rewritten: self.row["integrity"] == "changed" && !self.has_other_sign_than_integrity,
            quarantine: remedy::Row::read("files", &self.row).remedies(),
            cuts,
            ..Suspect::default()
        }
    }

    fn cuts(&self, content: &[u8], offset: Option<usize>) -> Vec<Cut> {
        let offsets = offset.map_or_else(|| vec![0, content.len().saturating_sub(1)], |at| vec![at]);
        let (mut row, mut known) = (self.row.clone(), BTreeSet::new());
        let mut all = Vec::new();
        let count = CUTS_MAX.min(HASHED_BYTES_MAX / content.len().max(1));
        for bytes in cuts::guess(content, &offsets).into_iter().take(count) {
            let rest = Sha256::new()
                .chain_update(&content[..bytes.start])
                .chain_update(&content[bytes.end..]);
            let sha256 = hex::encode(rest.finalize());
            if known.insert(sha256.clone()) {
                row["sha256"] = sha256.clone().into();
                let proofs = vec![subject::file_digest(&row)];
                all.push(Cut {
                    bytes,
                    sha256,
                    proofs,
                    remedy: None,
                });
            }
        }
        for remedy in &self.remedies {
            let sha256 = remedy.text.as_deref().map(|lines| hash_without(content, lines));
            if let Some(cut) = all.iter_mut().find(|cut| Some(&cut.sha256) == sha256.as_ref()) {
                cut.remedy = Some(remedy.clone());
            }
        }
        all
    }
}

/// The hash of a file after `service.disable` has taken these lines out, wherever they stand.
fn hash_without(content: &[u8], block: &str) -> String {
    let lines = Vec::from_iter(content.split_inclusive(|byte| *byte == b'\n'));
    let block = Vec::from_iter(block.split('\n').map(|line| line.trim().as_bytes()));
    let (mut rest, mut hasher) = (&lines[..], Sha256::new());
    while let Some(first) = rest.first() {
        if (rest.iter().take(block.len()).map(|line| line.trim_ascii())).eq(block.iter().copied()) {
            rest = &rest[block.len()..];
        } else {
            hasher.update(first);
            rest = &rest[1..];
        }
    }
    hex::encode(hasher.finalize())
}

/// Tries the combinations of versions of a folder's suspects. Each is absent, as it is, or has one of its first cuts.
fn add_proofs(folder: &Folder, mut suspects: Vec<(&String, &mut Suspect)>) {
    if suspects.is_empty() {
        return;
    }
    let (count, folder_digest) = (suspects.len(), digest_of(folder));
    for (_, suspect) in &mut suspects {
        suspect.folder_digest.clone_from(&folder_digest);
        suspect.fills_folder = count == folder.len();
    }
    let bytes: usize = folder
        .iter()
        .map(|(path, sha256)| path.len() + sha256.len())
        .sum();
    let versions_max = VERSIONS_MAX.min(HASHED_BYTES_MAX / bytes.max(1));
    let fits = |each: &usize| each.saturating_pow(count as u32) <= versions_max;
    let each = (1..=CUTS_MAX + 2).rfind(fits).unwrap_or(1);
    let radixes = Vec::from_iter(suspects.iter().map(|(_, one)| each.min(one.cuts.len() + 2)));
    let mut version = folder.clone();
    for mut number in 0..radixes.iter().product::<usize>() {
        let mut proven = Vec::new();
        for ((path, suspect), radix) in suspects.iter_mut().zip(&radixes) {
            match number % radix {
                0 => {
                    version.remove(*path);
                    proven.push(&mut suspect.proofs_of_absence);
                }
                1 => drop(version.insert((*path).clone(), folder[*path].clone())),
                choice => {
                    let cut = &mut suspect.cuts[choice - 2];
                    version.insert((*path).clone(), cut.sha256.clone());
                    proven.push(&mut cut.proofs);
                }
            }
            number /= radix;
        }
        let digest = digest_of(&version);
        for proofs in proven {
            proofs.push(digest.clone());
        }
    }
}

fn digest_of(folder: &Folder) -> String {
    let mut listing = String::new();
    for (path, sha256) in folder {
        listing.extend([path.as_str(), "\0", sha256.as_str(), "\0"]);
    }
    digest(&listing)
}

/// The application and the folder of a file with code or settings.
fn folder_of(row: &Value) -> Option<(String, String)> {
    let application = row["application"].as_str().filter(|_| row["role"].is_string())?;
    let (parent, _) = row["path"].as_str()?.rsplit_once('/')?;
    let folder = row["dependency"].as_str().unwrap_or(parent);
    Some((application.to_owned(), folder.to_owned()))
}

fn text<'a>(row: &'a Value, column: &str) -> &'a str {
    row[column].as_str().unwrap_or_default()
}

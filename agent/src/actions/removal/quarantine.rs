//! `file.quarantine` and `file.restore`.
//!
//! The file is copied first, and the hash is taken from the bytes that were copied. No call unlinks a name only if it
//! still means a given file. So the file is renamed, recognised under its new name, and only then deleted.

use std::collections::BTreeSet;
use std::fs::File;
use std::path::Path;
use std::time::{Duration, Instant};

use approval::system::is_system_file;
use catalogue::measure::Kind;
use catalogue::removal::{self, Restored, Trait};
use host::attributes::Attributes;
use host::confined::Fence;
use host::hashing::hash;
use host::path::{bytes_of, path_of};
use host::place::{Found, Place, refusal_at};
use host::threads::{URGENT, blocking};
use host::{ActionError, ExactPath, containers, writers};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use sha2::{Digest, Sha256};

use super::moves::Moved;
use super::traits::Taken;
use super::vault::{FILE_BYTES_MAX, Slot};
use super::{Records, Removed, keys, path_parameter, restored, subject};
use crate::actions::parameters::{self, FilePath};
use crate::actions::users;
use crate::context::Context;
use crate::guard::Secrets;

/// How long a program that writes to the file may take to close it.
const CLOSED_WITHIN: Duration = Duration::from_secs(1);
const LOOK_EVERY: Duration = Duration::from_millis(100);

/// A file or a link in quarantine.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Quarantined {
    /// See [`Place::full_path`]. Older agents left the container out.
    pub path: Vec<u8>,
    pub sha256: String,
    pub size_bytes: u64,
    other_links: u64,
    pub attributes: Attributes,
}

/// # Errors
/// `not_found`, `changed`, `in_use`, `protected`, `secret`, `unsigned`, and those of the path. After an uncertain one,
/// the file may be in quarantine.
pub(in crate::actions) async fn quarantine(context: Context) -> Result<removal::Quarantined, ActionError> {
    let removal::Quarantine::<FilePath> {
        path,
        sha256,
        target,
        only,
        to,
        ..
    } = parameters::parse(context.parameters.clone())?;
    let sha256 = wanted_hash(sha256, target)?;
    let protected = users::protected(&context).await?;
    let mut records = Records::open(&context).await?;
    let part = Part::open(&context, only, to).await?;
    let (file, copy, was_quarantined) = blocking({
        let context = context.clone();
        move || {
            let fence = Fence::new(&context.environment.roots);
            let place = Place::open(&fence, &path.0)?;
            keys::refuse_files_of(&protected, &place.path, &fence)?;
            match part {
                Part::Whole => take(&context, &mut records, &fence, &place, &sha256),
                Part::Trait(mut traits, which) => traits.take(&context, &fence, &place, &sha256, which),
                Part::Name(mut moves, to) => {
                    let to = Place::open(&fence, &to.0)?;
                    keys::refuse_files_of(&protected, &to.path, &fence)?;
                    moves.move_back(&context, &fence, [&place, &to], &sha256)
                }
            }
        }
    })
    .await?;
    let (key, cancel) = (context.key.clone(), context.cancel.clone());
    let upload = context
        .environment
        .evidence
        .put(key, copy, file.path.clone(), FILE_BYTES_MAX, cancel);
    let receipt = upload.await.map_err(|error| {
        let message = format!(
            "the file is in quarantine on the host, but it is not evidence yet: repeat the task. {}",
            error.message
        );
        ActionError::new(error.code, message).uncertain()
    })?;
    Ok(removal::Quarantined {
        path: ExactPath::new(&file.path),
        sha256: file.sha256,
        evidence: receipt.sha256,
        size_bytes: file.size_bytes,
        mode: Some(file.attributes.mode.into()),
        uid: Some(file.attributes.uid.into()),
        gid: Some(file.attributes.gid.into()),
        modified_at_ms: Some(file.attributes.modified_at_ms()),
        other_links: file.other_links,
        was_quarantined,
    })
}

/// # Errors
/// `occupied`, `not_found`, `damaged`, and those of the path. The file then stays in quarantine.
pub(in crate::actions) async fn restore(context: Context) -> Result<Restored, ActionError> {
    let removal::Restore::<FilePath> {
        path,
        sha256,
        target,
        only,
        to,
    } = parameters::parse(context.parameters.clone())?;
    let sha256 = wanted_hash(sha256, target)?;
    let mut records = Records::<Quarantined>::open(&context).await?;
    let part = Part::open(&context, only, to).await?;
    let work = move || {
        let fence = Fence::new(&context.environment.roots);
        let place = match Place::open(&fence, &path.0) {
            Err(error) if error.code == "not_found" => {
                let message = format!("the folder of {} is gone: create it, and retry", path.0.display());
                return Err(ActionError::new("not_found", message));
            }
            place => place?,
        };
        match part {
            Part::Whole => {}
            Part::Trait(mut traits, which) => return traits.give_back(&context, &place, &sha256, which),
            Part::Name(mut moves, to) => {
                return moves.undo(&context, [&place, &Place::open(&fence, &to.0)?], &sha256);
            }
        }
        // A container that was made anew has another id, and an older agent recorded none.
        let by_name = || {
            let named =
                Some(subject(Kind::File, &context)).filter(|_| path.0.starts_with(containers::FOLDER))?;
            records
                .all
                .iter()
                .position(|record| record.subject == named && record.thing.sha256 == sha256)
        };
        let Some(at) = records.position(|file| file.is(&place, &sha256)).or_else(by_name) else {
            return match place.find()? {
                Some(found) if has_hash(&found, &sha256, &context)? => Ok(restored(&BTreeSet::new())),
                _ => {
                    records.ledger.check_nothing_lost()?;
                    let message = format!("{} is not in quarantine with this content", place.path.display());
                    Err(ActionError::new("not_found", message))
                }
            };
        };
        let held_by = records.release(at, &context);
        if !held_by.is_empty() {
            return records.save().map(|()| restored(&held_by));
        }
        let file = records.all.remove(at).thing;
        let slot = file.slot(&context.environment.state_dir);
        put_back(&context, &place, &file, &slot)?;
        records
            .save()
            .and_then(|()| slot.clear())
            .map_err(ActionError::uncertain)?;
        Ok(restored(&held_by))
    };
    URGENT.run(work).await?
}

/// What a task takes from a file, with the records of that kind.
enum Part {
    Whole,
    Trait(Records<Taken>, Trait),
    Name(Records<Moved>, FilePath),
}

impl Part {
    async fn open(context: &Context, only: Option<Trait>, to: Option<FilePath>) -> Result<Part, ActionError> {
        match (only, to) {
            (None, None) => Ok(Part::Whole),
            (Some(which), None) => Ok(Part::Trait(Records::open(context).await?, which)),
            (None, Some(to)) => Ok(Part::Name(Records::open(context).await?, to)),
            (Some(_), Some(_)) => Err(ActionError::new(
                "invalid_parameters",
                "give either `only` or `to`",
            )),
        }
    }
}

/// Returns the record, the copy, and whether the file was out of reach before.
fn take(
    context: &Context,
    records: &mut Records<Quarantined>,
    fence: &Fence,
    place: &Place,
    sha256: &str,
) -> Result<(Quarantined, File, bool), ActionError> {
    let state_dir = &context.environment.state_dir;
    let slot = Slot::of(state_dir, &bytes_of(&place.full_path()), sha256);
    records
        .all
        .retain(|record| record.thing.slot(state_dir).file().exists());
    let known = records.position(|file| file.is(place, sha256));
    if known.is_some() {
        finish_removal(context, place, sha256, &slot)?;
    }
    let found = place.find()?;
    check_policy(context, fence, place, found.as_ref())?;
    if let Some(found) = &found {
        refuse_writers(place, found)?;
    }
    let before = records.all.clone();
    let at = match (known, &found) {
        (None, None) => return Err(refusal_at(&place.path, "not_found")),
        (Some(at), None) => at,
        // The first record stays: a crash may have left the file without its immutable flag.
        (Some(at), Some(found)) => slot.fill(found, &place.path, &context.cancel).map(|()| at)?,
        (None, Some(found)) => {
            let file = Quarantined::of(place, found, sha256)?;
            let at = records.add(Kind::File, subject(Kind::File, context), file)?;
            slot.fill(found, &place.path, &context.cancel)?;
            at
        }
    };
    records.hold(at, context);
    let file = records.all[at].thing.clone();
    let taken = records.save_then(before, || match &found {
        Some(found) => remove(place, found, &slot),
        None => Ok(()),
    });
    if known.is_none() && taken.as_ref().is_err_and(|error| !error.uncertain) {
        slot.clear()?;
    }
    taken?;
    Ok((
        file,
        slot.open().map_err(ActionError::uncertain)?,
        found.is_none(),
    ))
}

pub(super) fn check_policy(
    context: &Context,
    fence: &Fence,
    place: &Place,
    found: Option<&Found>,
) -> Result<(), ActionError> {
    let environment = &context.environment;
    environment.protected.check_path(&place.path, fence.mounts())?;
    // Only a task without signatures, on a host that demands them, has such patterns.
    let Some(own) = &environment.secret_paths else {
        return Ok(());
    };
    let path = &bytes_of(&place.path);
    let is_secret = Secrets::find(Some(own), fence).guard(&place.path, found, fence);
    let (code, what) = match (is_secret, is_system_file(path)) {
        (true, _) => ("secret", "secret, or leads to a secret file"),
        (false, true) => ("unsigned", "a file of the system"),
        (false, false) => return Ok(()),
    };
    let message = format!(
        "{} is {what}, so this host demands signatures: repeat the task with `secrets: true`",
        place.path.display()
    );
    Err(ActionError::new(code, message))
}

fn remove(place: &Place, found: &Found, slot: &Slot) -> Result<(), ActionError> {
    let (aside, link) = (place.temporary("old")?, slot.link()?);
    // Whoever owns the folder could have taken the name. It is no part of the system, and must not stop the removal.
    let aside = match aside.find() {
        Ok(None) => aside,
        _ => place.temporary(&format!("{:016x}", rand::random::<u64>()))?,
    };
    if let Err(error) = place.move_to(found, &aside) {
        return Err(if aside.still_has(found) {
            error.uncertain()
        } else {
            error
        });
    }
    // A program may have opened the file during the copy.
    let unused = refuse_writers(place, found);
    if unused.is_err() || !aside.still_has(found) {
        aside.move_to(found, place).map_err(ActionError::uncertain)?;
        return unused.and(Err(refusal_at(&place.path, "changed")));
    }
    dispose(&aside, found, &link).map_err(ActionError::uncertain)
}

/// Deletes the file, or moves it to `link` if it has other names.
fn dispose(aside: &Place, found: &Found, link: &Place) -> Result<(), ActionError> {
    // On another file system the move fails, and the copy is enough.
    if found.stat.st_nlink > 1 && aside.move_to(found, link).is_ok() {
        return Ok(());
    }
    aside.delete(found)
}

pub(super) fn refuse_writers(place: &Place, found: &Found) -> Result<(), ActionError> {
    let deadline = Instant::now() + CLOSED_WITHIN;
    while let Some(writers) = writers::of(found)? {
        if Instant::now() >= deadline {
            let writer = writers
                .first()
                .map(|one| format!("{} (pid {})", one.name, one.pid));
            let message = format!(
                "{} has {} open for writing, and what it writes would be lost: disable its service or end it first",
                writer.as_deref().unwrap_or("a program"),
                place.path.display()
            );
            return Err(ActionError::new("in_use", message));
        }
        std::thread::sleep(LOOK_EVERY);
    }
    Ok(())
}

/// Deletes the file if a crash left it under a temporary name. Anything else there is not the agent's to delete.
fn finish_removal(context: &Context, place: &Place, sha256: &str, slot: &Slot) -> Result<(), ActionError> {
    for aside in [place.temporary("old")?, place.temporary("new")?] {
        if let Ok(Some(found)) = aside.find()
            && has_hash(&found, sha256, context)?
        {
            dispose(&aside, &found, &slot.link()?)?;
        }
    }
    Ok(())
}

fn put_back(context: &Context, place: &Place, file: &Quarantined, slot: &Slot) -> Result<(), ActionError> {
    finish_removal(context, place, &file.sha256, slot)?;
    // A look-alike of another owner never gets the file's attributes.
    let is_it = |found: &Found| -> Result<bool, ActionError> {
        let access = |of: &Attributes| (of.uid, of.gid, of.mode);
        Ok(access(&found.attributes) == access(&file.attributes) && has_hash(found, &file.sha256, context)?)
    };
    let link = slot.link()?;
    match (place.find()?, link.find()?) {
        (Some(found), _) if is_it(&found)? => place.set_flags(&found, &file.attributes),
        (Some(_), _) => Err(refusal_at(&place.path, "occupied")),
        (None, Some(kept)) if is_it(&kept)? && link.move_to(&kept, place).is_ok() => place
            .set_flags(&kept, &file.attributes)
            .map_err(ActionError::uncertain),
        (None, _) if file.attributes.is_link() => place.create_link(&file.attributes, &slot.target()?),
        (None, _) => place.create(&file.attributes, |to| slot.copy_to(to, &context.cancel)),
    }
}

pub(super) fn has_hash(found: &Found, sha256: &str, context: &Context) -> Result<bool, ActionError> {
    if let Some(target) = &found.target {
        return Ok(hex::encode(Sha256::digest(target)) == sha256);
    }
    match hash(&found.file, &found.stat, FILE_BYTES_MAX, &context.cancel) {
        Ok(hashed) => Ok(hashed.sha256 == sha256),
        Err("too_large") => Ok(false),
        Err(code) => Err(ActionError::new(
            code,
            format!("the file could not be hashed ({code})"),
        )),
    }
}

/// A link's content is the text of its target.
fn wanted_hash(sha256: Option<String>, target: Option<String>) -> Result<String, ActionError> {
    match (sha256, target) {
        (Some(sha256), None) => Ok(sha256),
        (None, Some(target)) => Ok(hex::encode(Sha256::digest(target))),
        _ => Err(ActionError::new(
            "invalid_parameters",
            "give either `sha256` for a file, or `target` for a link",
        )),
    }
}

impl Quarantined {
    pub fn of(place: &Place, found: &Found, sha256: &str) -> Result<Quarantined, ActionError> {
        let stat = found
            .file
            .metadata()
            .map_err(|error| ActionError::io("reading the file", &error))?;
        Ok(Quarantined {
            path: bytes_of(&place.full_path()).to_vec(),
            sha256: sha256.to_owned(),
            size_bytes: stat.len(),
            other_links: host::metadata::links(&stat).saturating_sub(1),
            attributes: found.attributes.clone(),
        })
    }

    pub fn is(&self, place: &Place, sha256: &str) -> bool {
        self.path == *bytes_of(&place.full_path()) && self.sha256 == sha256
    }

    fn slot(&self, state_dir: &Path) -> Slot {
        Slot::of(state_dir, &self.path, &self.sha256)
    }
}

impl Removed for Quarantined {
    const LEDGER: &'static str = super::QUARANTINE_FOLDER;

    fn inverse(&self, subject: &str) -> Value {
        json!({"path": path_parameter(Some(subject), &self.path), "sha256": self.sha256})
    }

    fn observe(&self, state_dir: &Path, fence: &Fence) -> Option<bool> {
        // A clean file may have taken its place. Only one of the same size is hashed.
        let is_back = || {
            let found = Place::open(fence, &path_of(&self.path)).ok()?.find().ok()??;
            let sha256 = match &found.target {
                Some(target) => hex::encode(Sha256::digest(target)),
                None if u64::try_from(found.stat.st_size) != Ok(self.size_bytes) => return None,
                None => {
                    hash(&found.file, &found.stat, self.size_bytes, &Default::default())
                        .ok()?
                        .sha256
                }
            };
            Some(sha256 == self.sha256)
        };
        self.slot(state_dir)
            .file()
            .exists()
            .then(|| is_back() != Some(true))
    }
}

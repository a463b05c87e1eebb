//! `file.quarantine` and `file.restore` with `only`: a file that must stay loses one trait, such as its setuid bit.

use std::collections::BTreeSet;
use std::fs::File;
use std::io::Seek;
use std::path::Path;

use catalogue::measure::Kind;
use catalogue::removal::{Restored, Trait};
use host::ActionError;
use host::attributes::Attributes;
use host::confined::Fence;
use host::hashing::hash;
use host::path::path_of;
use host::place::{Found, Place, refusal_at};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::quarantine::{Quarantined, check_policy, has_hash, refuse_writers};
use super::{Records, Removed, restored, subject};
use crate::context::Context;

/// A trait that was taken, and its file as it was before.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Taken {
    file: Quarantined,
    which: Trait,
}

impl Records<Taken> {
    /// Returns the file as it was, its content, and whether it lacked the trait already.
    pub(super) fn take(
        &mut self,
        context: &Context,
        fence: &Fence,
        place: &Place,
        sha256: &str,
        which: Trait,
    ) -> Result<(Quarantined, File, bool), ActionError> {
        check_policy(context, fence, place, place.find()?.as_ref())?;
        let found = find(context, place, sha256, which)?;
        (&found.file)
            .rewind()
            .map_err(|error| ActionError::io("reading the file", &error))?;
        let (before, has_it) = (self.all.clone(), found.attributes.has(which));
        let at = match self.position(|taken| taken.file.is(place, sha256) && taken.which == which) {
            Some(at) => at,
            None if has_it => {
                let file = Quarantined::of(place, &found, sha256)?;
                self.add(Kind::File, subject(Kind::File, context), Taken { file, which })?
            }
            None => return Err(refusal_at(&place.path, "changed")),
        };
        self.hold(at, context);
        self.save_then(before, || match has_it {
            true => place.set_trait(&found, which, None),
            false => Ok(()),
        })?;
        Ok((self.all[at].thing.file.clone(), found.file, !has_it))
    }

    /// Gives the trait back, but only to the same content of the same owner.
    pub(super) fn give_back(
        &mut self,
        context: &Context,
        place: &Place,
        sha256: &str,
        which: Trait,
    ) -> Result<Restored, ActionError> {
        let found = find(context, place, sha256, which)?;
        let Some(at) = self.position(|taken| taken.file.is(place, sha256) && taken.which == which) else {
            if found.attributes.has(which) {
                return Ok(restored(&BTreeSet::new()));
            }
            self.ledger.check_nothing_lost()?;
            let message = format!(
                "Cordon has not taken `{}` from {}, and gives back only what it has taken",
                which.as_str(),
                place.path.display()
            );
            return Err(ActionError::new("not_found", message));
        };
        let held_by = self.release(at, context);
        if held_by.is_empty() {
            let model = self.all.remove(at).thing.file.attributes;
            if owner(&model) != owner(&found.attributes) {
                return Err(refusal_at(&place.path, "changed"));
            }
            place.set_trait(&found, which, Some(&model))?;
        }
        self.save().map_err(ActionError::uncertain)?;
        Ok(restored(&held_by))
    }
}

/// The regular file with this content.
fn find(context: &Context, place: &Place, sha256: &str, which: Trait) -> Result<Found, ActionError> {
    let found = place
        .find()?
        .ok_or_else(|| refusal_at(&place.path, "not_found"))?;
    let refuse = |code, why: &str| {
        let message = format!("{} {why}: quarantine it without `only`", place.path.display());
        Err(ActionError::new(code, message))
    };
    if found.target.is_some() {
        return refuse("symlink", "is a link");
    }
    // Whoever can write between the hash and the return of a privilege would get it for a program of their own.
    if matches!(which, Trait::Setuid | Trait::Setgid | Trait::Capabilities) {
        if found.attributes.uid != 0 || found.attributes.mode & 0o022 != 0 {
            return refuse("denied", "can be changed by others than root");
        }
        refuse_writers(place, &found)?;
    }
    match has_hash(&found, sha256, context)? {
        true => Ok(found),
        false => Err(refusal_at(&place.path, "changed")),
    }
}

fn owner(attributes: &Attributes) -> (u32, u32) {
    (attributes.uid, attributes.gid)
}

impl Removed for Taken {
    const LEDGER: &'static str = "traits";

    fn inverse(&self, subject: &str) -> Value {
        let path = subject.strip_suffix(&format!(": {}", self.which.as_str()));
        let mut with = self.file.inverse(path.unwrap_or(subject));
        with["only"] = json!(self.which);
        with
    }

    /// The measure ends with its file, as after an upgrade of the package.
    fn observe(&self, _: &Path, fence: &Fence) -> Option<bool> {
        let found = Place::open(fence, &path_of(&self.file.path))
            .ok()?
            .find()
            .ok()??;
        let hashed = hash(
            &found.file,
            &found.stat,
            self.file.size_bytes,
            &Default::default(),
        )
        .ok()?;
        (hashed.sha256 == self.file.sha256).then(|| !found.attributes.has(self.which))
    }
}

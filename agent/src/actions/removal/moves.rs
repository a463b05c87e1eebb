//! `file.quarantine` and `file.restore` with `to`: a file that an intruder has renamed gets its name back.
//!
//! Whoever could move any file as root could also make any content run. So the agent only reverses a rename that its own
//! record shows, for a file that root or the owner of the folder controls, and under the same signatures as a secret file.

use std::collections::BTreeSet;
use std::fs::File;
use std::io::Seek as _;
use std::ops::ControlFlow;
use std::path::Path;

use catalogue::measure::Kind;
use catalogue::removal::Restored;
use host::confined::Fence;
use host::path::{bytes_of, path_of};
use host::place::{Found, Place, refusal_at};
use host::table::Query;
use host::{ActionError, ExactPath};
use recording::{Action, ActionKind, Filter};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::quarantine::{Quarantined, check_policy, has_hash};
use super::{Records, Removed, restored, subject};
use crate::context::Context;

/// A file that was moved back, as it was under the intruder's name for it.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Moved {
    file: Quarantined,
    to: Vec<u8>,
}

impl Records<Moved> {
    /// Returns the file as it was, its content, and whether it had been moved already.
    pub(super) fn move_back(
        &mut self,
        context: &Context,
        fence: &Fence,
        [place, to]: [&Place; 2],
        sha256: &str,
    ) -> Result<(Quarantined, File, bool), ActionError> {
        // The parameter alone proves no signature: JSON can spell its key so that the guard does not see it.
        let is_signed = context.parameters["secrets"] == true && context.environment.secret_paths.is_none();
        if !is_signed {
            let message =
                "a file that is moved may run in its new place: repeat the task with `secrets: true`";
            return Err(ActionError::new("unsigned", message));
        }
        check_policy(context, fence, place, None)?;
        check_policy(context, fence, to, None)?;
        let (before, known) = (
            self.all.clone(),
            self.position(|moved| moved.is(place, to, sha256)),
        );
        let is_done = known.is_some() && place.find()?.is_none();
        let found = find(context, if is_done { to } else { place }, sha256)?;
        let at = match known {
            Some(at) => at,
            None => {
                refuse_foreign_move(context, fence, [place, to], &found)?;
                let moved = Moved {
                    file: Quarantined::of(place, &found, sha256)?,
                    to: bytes_of(&to.full_path()).to_vec(),
                };
                self.add(Kind::File, subject(Kind::File, context), moved)?
            }
        };
        self.hold(at, context);
        self.save_then(before, || {
            if is_done {
                Ok(())
            } else {
                place.move_to(&found, to)
            }
        })?;
        (&found.file)
            .rewind()
            .map_err(|error| ActionError::io("reading the file", &error).uncertain())?;
        Ok((self.all[at].thing.file.clone(), found.file, is_done))
    }

    /// Moves the file to where Cordon found it.
    pub(super) fn undo(
        &mut self,
        context: &Context,
        [place, to]: [&Place; 2],
        sha256: &str,
    ) -> Result<Restored, ActionError> {
        let is_done = find(context, place, sha256).is_ok();
        let Some(at) = self.position(|moved| moved.is(place, to, sha256)) else {
            if is_done {
                return Ok(restored(&BTreeSet::new()));
            }
            self.ledger.check_nothing_lost()?;
            let message = format!("Cordon has not moved a file from {}", place.path.display());
            return Err(ActionError::new("not_found", message));
        };
        let held_by = self.release(at, context);
        if held_by.is_empty() {
            self.all.remove(at);
            if !is_done {
                to.move_to(&find(context, to, sha256)?, place)?;
            }
        }
        self.save().map_err(ActionError::uncertain)?;
        Ok(restored(&held_by))
    }
}

/// The regular file with this content.
fn find(context: &Context, place: &Place, sha256: &str) -> Result<Found, ActionError> {
    let found = place.find()?;
    let found = found.ok_or_else(|| refusal_at(&place.path, "not_found"))?;
    if found.target.is_some() || !has_hash(&found, sha256, context)? {
        return Err(refusal_at(&place.path, "changed"));
    }
    Ok(found)
}

fn refuse_foreign_move(
    context: &Context,
    fence: &Fence,
    [place, to]: [&Place; 2],
    found: &Found,
) -> Result<(), ActionError> {
    let why = if ![0, to.folder_owner()?].contains(&found.attributes.uid) {
        "it belongs neither to root nor to the owner of that folder"
    } else if !was_renamed(context, fence, &to.path, &place.path)? {
        "the host's record does not show that it came from there"
    } else {
        return Ok(());
    };
    let (path, to) = (place.path.display(), to.path.display());
    let message = format!("{path} is not moved to {to}, because {why}: move it by hand");
    Err(ActionError::new("denied", message))
}

/// Whether the record has a rename away from `origin`, and one to `present`. The file may have had other names between.
fn was_renamed(context: &Context, fence: &Fence, origin: &Path, present: &Path) -> Result<bool, ActionError> {
    let query = Query {
        record: context.environment.record_folder(),
        ..Query::new(fence.clone())
    };
    let opened = query.open_record();
    let Some(reader) = opened.map_err(|code| ActionError::new(code, "the host's record cannot be read"))?
    else {
        return Ok(false);
    };
    let filter = Filter {
        kinds: [ActionKind::Rename].into_iter().collect(),
        ..Filter::default()
    };
    let mut renames = Vec::new();
    // A gap can only hide a rename, and the move is then refused.
    reader.read(&filter, program::now_ms().cast_signed(), &mut |event| {
        if let Action::Rename { from, to } = &event.action {
            renames.push((event.time_ms, from.clone(), to.clone()));
        }
        ControlFlow::Continue(())
    });
    renames.sort();
    // The record may spell a path through a link, such as `/bin/ps` for `/usr/bin/ps`.
    let is_same = |recorded: &str, real: &Path| {
        Path::new(recorded).file_name() == real.file_name()
            && Place::open(fence, recorded.as_ref()).is_ok_and(|place| place.path == real)
    };
    let mut names = BTreeSet::new();
    for (_, from, to) in renames {
        if names.contains(&from) || is_same(&from, origin) {
            names.insert(to);
        }
    }
    Ok(names.iter().any(|name| is_same(name, present)))
}

impl Moved {
    fn is(&self, place: &Place, to: &Place, sha256: &str) -> bool {
        self.file.is(place, sha256) && self.to == *bytes_of(&to.full_path())
    }
}

impl Removed for Moved {
    const LEDGER: &'static str = "moves";

    fn inverse(&self, _: &str) -> Value {
        json!({"path": ExactPath::new(&self.file.path), "sha256": self.file.sha256, "to": ExactPath::new(&self.to)})
    }

    /// An upgrade may replace the file later, so only its return to the intruder's name undoes the measure.
    fn observe(&self, _: &Path, fence: &Fence) -> Option<bool> {
        let place = Place::open(fence, &path_of(&self.file.path));
        Some(!place.is_ok_and(|place| matches!(place.find(), Ok(Some(_)))))
    }
}

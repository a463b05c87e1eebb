//! `ssh_key.remove` and `ssh_key.restore`.

use std::collections::BTreeSet;
use std::path::Path;

use catalogue::Json;
use catalogue::removal::{KeyRemoved, Restored};
use host::ActionError;
use host::confined::Fence;
use host::place::refusal_at;
use host::symlinks::target_of;
use host::table::ssh_keys::paths_of;
use host::threads::URGENT;

use super::lines::{LINES_SHOWN_MAX, Lines, Text, Wanted};
use super::{Records, restored};
use crate::actions::users::{self, Entry};
use crate::actions::{account, parameters};
use crate::context::Context;

type Parameters = catalogue::removal::Key;

/// # Errors
/// `not_found`, `protected`, or that of a file which may have the key. The other files are edited all the same, so that
/// an intruder cannot keep a key by spoiling another file.
pub(in crate::actions) async fn remove(context: Context) -> Result<KeyRemoved, ActionError> {
    let Parameters { user, fingerprint } = parameters::parse(context.parameters.clone())?;
    let entry = users::look_up(&user, &context.cancel).await?;
    account::refuse_protected(&context, &entry.name)?;
    let protected = users::protected(&context).await?;
    let mut records = Records::<Lines>::open(&context).await?;
    let work = move || {
        let fence = Fence::new(&context.environment.roots);
        let wanted = Wanted::Key { user, fingerprint };
        let (paths, gaps) = paths_of(&entry.name, entry.uid, &entry.home);
        let mut problem = gaps.all.first().map(|gap| refusal_at(&gap.path, gap.code));
        let (mut lines, mut is_known) = (Vec::new(), false);
        for path in paths {
            let taken = Text::open(&fence, &path).and_then(|text| {
                let Some(text) = text else { return Ok(None) };
                if text.has(&wanted) {
                    refuse_files_of(&protected, &text.place.path, &fence)?;
                    context
                        .environment
                        .protected
                        .check_path(&text.place.path, fence.mounts())?;
                }
                records.take_out(&context, &text, &wanted, Some(&entry))
            });
            match taken {
                Ok(taken) => {
                    is_known |= taken.is_some();
                    lines.extend(taken.into_iter().flatten());
                }
                Err(error) => {
                    problem = problem
                        .filter(|first: &ActionError| first.uncertain)
                        .or(Some(error));
                }
            }
        }
        lines.truncate(LINES_SHOWN_MAX);
        let output = KeyRemoved {
            was_removed: lines.is_empty(),
            lines,
        };
        match problem {
            Some(error) if is_known => Err(error.with_output(output.to_json()).uncertain()),
            Some(error) => Err(error),
            None if is_known => Ok(output),
            None => Err(no_key(&entry, "look at the table `ssh_keys` again")),
        }
    };
    URGENT.run(work).await?
}

/// # Errors
/// `not_found` if Cordon has not removed the key, or its file is gone.
pub(in crate::actions) async fn restore(context: Context) -> Result<Restored, ActionError> {
    let Parameters { user, fingerprint } = parameters::parse(context.parameters.clone())?;
    // The record is enough, also if the account is deleted or its directory does not answer.
    let entry = users::look_up(&user, &context.cancel).await;
    let mut records = Records::<Lines>::open(&context).await?;
    let work = move || {
        let wanted = Wanted::Key { user, fingerprint };
        if let Some(held_by) = records.put_back(&context, None, &wanted)? {
            return Ok(restored(&held_by));
        }
        let (entry, fence) = (entry?, Fence::new(&context.environment.roots));
        for path in paths_of(&entry.name, entry.uid, &entry.home).0 {
            if Text::open(&fence, &path)?.is_some_and(|text| text.has(&wanted)) {
                return Ok(restored(&BTreeSet::new()));
            }
        }
        Err(no_key(&entry, "Cordon puts back only what it has removed"))
    };
    URGENT.run(work).await?
}

/// Refuses a file from which one of these users gets keys. Accounts can share such a file.
pub(super) fn refuse_files_of(protected: &[Entry], path: &Path, fence: &Fence) -> Result<(), ActionError> {
    let real = |path: &Path| target_of(path, fence.mounts().remote()).map(|(real, _)| real);
    // A link on the way, such as `~/.ssh`, is needed as much as the file.
    let is_needed = |way: &Path| {
        let entry = way.parent().and_then(real).zip(way.file_name());
        entry.is_some_and(|(folder, name)| folder.join(name) == path) || real(way).as_deref() == Some(path)
    };
    for user in protected {
        let (files, _) = paths_of(&user.name, user.uid, &user.home);
        if files.iter().flat_map(|file| file.ancestors()).any(is_needed) {
            let message = format!(
                "{} holds the keys of {}, who is in this host's `protected_users`",
                path.display(),
                user.name
            );
            return Err(ActionError::new("protected", message));
        }
    }
    Ok(())
}

fn no_key(user: &Entry, advice: &str) -> ActionError {
    ActionError::new(
        "not_found",
        format!("{} has no such authorised key: {advice}", user.name),
    )
}

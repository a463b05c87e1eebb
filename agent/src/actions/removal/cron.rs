//! `service.disable` and `service.enable` for a line of a file, such as a crontab.

use std::collections::BTreeSet;
use std::path::Path;

use approval::secrets::covers;
use catalogue::removal::{COMMAND_FILES, Restored, ServiceDisabled};
use host::ActionError;
use host::confined::Fence;
use host::path::bytes_of;
use host::place::refusal_at;
use host::threads::URGENT;

use super::lines::{Lines, Text, Wanted};
use super::{Records, keys, restored};
use crate::actions::parameters::FilePath;
use crate::actions::users;
use crate::context::Context;
use crate::guard::Secrets;

pub(super) async fn disable(
    context: Context,
    path: FilePath,
    line: String,
) -> Result<ServiceDisabled, ActionError> {
    // No account gets its keys from a crontab or a profile, and looking accounts up can take long.
    let protected = match is_command_file(&path.0) {
        true => Vec::new(),
        false => users::protected(&context).await?,
    };
    let mut records = Records::<Lines>::open(&context).await?;
    let work = move || {
        let text = open(&context, &path.0)?;
        keys::refuse_files_of(
            &protected,
            &text.place.path,
            &Fence::new(&context.environment.roots),
        )?;
        let taken = records.take_out(&context, &text, &wanted(&line)?, None)?;
        let taken = taken.ok_or_else(|| no_line(&path.0, "look at it again"))?;
        Ok(ServiceDisabled {
            was_disabled: taken.is_empty(),
            lines: Some(taken),
            ..ServiceDisabled::default()
        })
    };
    URGENT.run(work).await?
}

pub(super) async fn enable(context: Context, path: FilePath, line: String) -> Result<Restored, ActionError> {
    let mut records = Records::<Lines>::open(&context).await?;
    let work = move || {
        let (text, wanted) = (open(&context, &path.0)?, wanted(&line)?);
        match records.put_back(&context, Some(&text.place.path), &wanted)? {
            Some(held_by) => Ok(restored(&held_by)),
            None if text.has(&wanted) => Ok(restored(&BTreeSet::new())),
            None => Err(no_line(&path.0, "Cordon puts back only what it has removed")),
        }
    };
    URGENT.run(work).await?
}

fn open(context: &Context, path: &Path) -> Result<Text, ActionError> {
    // The parameter alone proves no signature: JSON can spell its key so that the guard does not see it.
    let is_signed = context.parameters["secrets"] == true && context.environment.secret_paths.is_none();
    if !is_signed && !is_command_file(path) {
        let message = format!(
            "{} is not a crontab or a shell's profile, and a line less in it may let somebody in: repeat the task with `secrets: true`",
            path.display(),
        );
        return Err(ActionError::new("not_a_crontab", message));
    }
    let environment = &context.environment;
    let fence = Fence::new(&environment.roots);
    let text = Text::open(&fence, path)?.ok_or_else(|| refusal_at(path, "not_found"))?;
    environment
        .protected
        .check_path(&text.place.path, fence.mounts())?;
    // The answer would confirm a guess at one of its lines.
    let secrets = Secrets::find(environment.secret_paths.as_deref(), &fence);
    if secrets.guard(&text.place.path, Some(&text.found), &fence) {
        let message = format!("{} is secret: quarantine it with `secrets: true`", path.display());
        return Err(ActionError::new("secret", message));
    }
    Ok(text)
}

pub(super) fn is_command_file(path: &Path) -> bool {
    COMMAND_FILES
        .iter()
        .any(|pattern| covers(pattern, &bytes_of(path)))
}

fn wanted(line: &str) -> Result<Wanted, ActionError> {
    match line.trim() {
        "" => Err(ActionError::new("invalid_parameters", "`text` must not be blank")),
        line => Ok(Wanted::Text(line.to_owned())),
    }
}

fn no_line(path: &Path, advice: &str) -> ActionError {
    ActionError::new(
        "not_found",
        format!("{} has no such line: {advice}", path.display()),
    )
}

//! `host.drill`: runs a harmless implant as `nobody`, and removes it when the task is cancelled or its time is up.
//!
//! The implant ends by itself if the agent dies, because its standard input closes. Its folder then stays.

use std::io::Write as _;
use std::path::Path;
use std::process::Stdio;

use catalogue::drill::{ARGUMENTS, Drilled, Implant, SCRIPT, SHELL};
use host::files::open_to_all;
use host::threads::blocking;
use host::{ActionError, tool};

use crate::context::Context;

/// The id of the account and the group without rights, on all common distributions.
const NOBODY: u32 = 65_534;

/// Runs the action.
///
/// # Errors
/// `io` if the implant cannot be written, started or removed; `exit_code` if something else has ended it.
pub async fn run(context: Context) -> Result<Drilled, ActionError> {
    let run = &context.key.run_id;
    // The id comes from a coordinator, and becomes a part of a path.
    if !run
        .bytes()
        .all(|byte| byte.is_ascii_alphanumeric() || byte == b'-')
    {
        return Err(ActionError::new(
            "invalid_parameters",
            format!("{run:?} is not a valid id of a run"),
        ));
    }
    if context.cancel.is_cancelled() {
        return Err(ActionError::cancelled());
    }
    let implant = Implant { run };
    let (folder, path) = (implant.folder(), implant.path());
    // This fails if the name is taken, so no other account can have prepared the folder.
    on_disk("creating", &folder, |folder| std::fs::create_dir(folder)).await?;
    let played = play(&context, &folder, &path).await;
    let removed = on_disk("removing", &folder, |folder| std::fs::remove_dir_all(folder)).await;
    removed.map_err(ActionError::uncertain)?;
    Ok(Drilled { path, pid: played? })
}

/// Returns the id that the process had.
async fn play(context: &Context, folder: &str, path: &str) -> Result<i32, ActionError> {
    on_disk("opening", folder, open_to_all).await?;
    let write = |path: &Path| os::create_new(path, 0o600)?.write_all(SCRIPT.as_bytes());
    on_disk("writing", path, move |path| {
        write(path).and_then(|()| open_to_all(path))
    })
    .await?;
    // A shell reads the script, so it also runs where /tmp is mounted with `noexec`.
    let mut command = tool::command(SHELL);
    command.arg(path).args(ARGUMENTS).stdin(Stdio::piped());
    if host::privileges::is_administrator() {
        command.uid(NOBODY).gid(NOBODY);
    }
    let mut child = tool::spawn(&mut command)?;
    let pid = child.id().unwrap_or_default().cast_signed();
    // Waiting for the child would close this.
    let _input = child.stdin.take();
    match context.cancel.run_until_cancelled(child.wait()).await {
        None => {
            let killed = child.kill().await;
            killed.map_err(|error| ActionError::io("ending the implant", &error).uncertain())?;
            Ok(pid)
        }
        Some(Ok(status)) => Err(ActionError::new(
            "exit_code",
            format!(
                "the implant has ended early ({status}), perhaps through a plan or another security product"
            ),
        )),
        Some(Err(error)) => Err(ActionError::io("waiting for the implant", &error).uncertain()),
    }
}

async fn on_disk(
    verb: &str,
    path: &str,
    change: impl FnOnce(&Path) -> std::io::Result<()> + Send + 'static,
) -> Result<(), ActionError> {
    let (what, path) = (format!("{verb} {path}"), path.to_owned());
    blocking(move || change(path.as_ref()).map_err(|error| ActionError::io(&what, &error))).await
}

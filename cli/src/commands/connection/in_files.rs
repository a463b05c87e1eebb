//! A connection as a folder in a coordinator's home, with its keys and its secrets.

use std::{
    fs,
    path::{Path, PathBuf},
    sync::Arc,
};

use adhoc::connections::Draft;
use certs::files::{self, SECRET_MODE};
use connect::{ADDED_FILE, ADDED_FOLDER, Connection, Connections};
use integration::Integration;
use tempfile::TempDir;

use crate::{
    commands::local::Local,
    error::{CliError, Result},
    exit_codes,
};

/// The folder of a connection of this computer's coordinator, if there is one.
pub fn find(local: &Local, name: &str) -> Option<PathBuf> {
    let folder = local.home.join(ADDED_FOLDER).join(name);
    folder.join(ADDED_FILE).exists().then_some(folder)
}

/// Removes the folder that [`find`] has returned, and the announcements over its connection.
pub fn remove(local: &Local, name: &str, folder: &Path) -> Result<()> {
    local.stop_announcing(&format!("webhook:{name}"))?;
    local.as_owner(|| fs::remove_dir_all(folder).map_err(|error| CliError::file("remove", folder, &error)))
}

/// Opens the connection as a coordinator does. It works while the returned folder with its secrets exists.
/// `failure` begins the error about wrong keys.
pub fn open(
    draft: &Draft,
    name: &str,
    integration: Option<Arc<Integration>>,
    failure: &str,
) -> Result<(Connections, TempDir)> {
    let scratch =
        tempfile::tempdir().map_err(|error| CliError::file("write in", &std::env::temp_dir(), &error))?;
    let folder = scratch.path().join(name);
    write(draft, &folder)?;
    let opened = Connection::open(name, &folder, draft.table()?).map_err(|problems| {
        let lines = problems
            .iter()
            .map(|problem| format!("\n  {}: {problem}", problem.key));
        CliError::invalid(format!("{failure}:{}", String::from_iter(lines)))
            .with_hint("`--set KEY=VALUE` gives any key; see docs/guides/connections.md")
    })?;
    let published = integration.map(|integration| (integration.name.clone(), Ok(integration)));
    let connections = Connections::from_iter([(name.to_owned(), opened)]);
    Ok((
        connections.with_published(published.into_iter().collect()),
        scratch,
    ))
}

/// Writes beside the folder first, so that a coordinator never reads half of a connection. Somebody else may have
/// taken the name during the questions and the test.
pub fn place(draft: &Draft, folder: &Path, may_replace: bool) -> Result<()> {
    let parent = folder.with_file_name("");
    let failed = |error| CliError::file("write", folder, &error);
    fs::create_dir_all(&parent).map_err(failed)?;
    let hidden = tempfile::Builder::new()
        .prefix(".")
        .tempdir_in(&parent)
        .map_err(failed)?;
    let (new, old) = (hidden.path().join("new"), hidden.path().join("old"));
    write(draft, &new)?;
    if may_replace && folder.exists() {
        fs::rename(folder, &old).map_err(failed)?;
    }
    if let Err(error) = fs::rename(&new, folder) {
        if old.exists() {
            fs::rename(&old, folder).map_err(failed)?;
        } else if folder.exists() {
            return Err(name_is_taken(folder));
        }
        return Err(failed(error));
    }
    os::sync_folder(&parent).map_err(failed)
}

pub fn name_is_taken(folder: &Path) -> CliError {
    CliError::new(
        exit_codes::REFUSED,
        format!("{} exists already", folder.display()),
    )
    .with_hint("choose another name with `--name`; `--replace` replaces a connection")
}

fn write(draft: &Draft, folder: &Path) -> Result<()> {
    let text = draft.table()?.to_string().into_bytes();
    let contents = draft.files().iter().map(|(name, bytes)| (name.as_str(), bytes));
    files::make_private_folder(folder)
        .and_then(|()| {
            let mut all = contents.chain([(ADDED_FILE, &text)]);
            all.try_for_each(|(name, bytes)| files::create_new(&folder.join(name), bytes, SECRET_MODE))
        })
        .map_err(|error| CliError::invalid(error.to_string()))
}

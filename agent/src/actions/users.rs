//! Looks up the host's users, also those of a directory.

use std::path::PathBuf;

use host::{ActionError, tool};
use serde::{Deserialize, Serialize};
use tokio_util::sync::CancellationToken;

use crate::context::Context;

/// The exit code of `getent` for an unknown name.
const NO_SUCH_USER: i32 = 2;

/// An entry of the password database.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Entry {
    pub name: String,
    pub uid: u32,
    /// Its primary group. A ledger does not keep it.
    #[serde(skip)]
    pub gid: Option<u32>,
    pub home: PathBuf,
}

/// Asks the name service.
pub(super) async fn look_up(name: &str, cancel: &CancellationToken) -> Result<Entry, ActionError> {
    let unknown = || ActionError::new("not_found", format!("this host has no user {name:?}"));
    // `getent` takes a number for a uid, and the name may come from an attacker's login attempt.
    if name
        .trim()
        .trim_start_matches(['+', '-'])
        .bytes()
        .all(|byte| byte.is_ascii_digit())
    {
        return Err(unknown());
    }
    let getent = tool::spawn(tool::command("getent").args(["--", "passwd", name]))?;
    let exited = tool::wait(getent, cancel).await?;
    if exited.status.code() == Some(NO_SUCH_USER) {
        return Err(unknown());
    }
    let line = exited.success("getent")?;
    let line = String::from_utf8_lossy(&line);
    let [name, _, uid, gid, _, home, ..] = line.split(':').collect::<Vec<_>>()[..] else {
        return Err(unknown());
    };
    Ok(Entry {
        name: name.to_owned(),
        uid: uid.parse().map_err(|_| unknown())?,
        gid: gid.parse().ok(),
        home: home.into(),
    })
}

/// Those of the policy's `protected_users` that exist.
pub(super) async fn protected(context: &Context) -> Result<Vec<Entry>, ActionError> {
    let mut entries = Vec::new();
    for name in &context.environment.protected_users {
        match look_up(name, &context.cancel).await {
            Ok(entry) => entries.push(entry),
            Err(error) if error.code == "not_found" => {}
            Err(error) => return Err(error),
        }
    }
    Ok(entries)
}

/// Refuses the units in which systemd runs the logins of a protected user.
pub(super) async fn refuse_unit_of_protected(context: &Context, unit: &str) -> Result<(), ActionError> {
    let Some(("user" | "user-runtime-dir", instance)) = unit.split_once('@') else {
        return Ok(());
    };
    let users = protected(context).await?;
    match users
        .iter()
        .find(|user| instance == format!("{}.service", user.uid))
    {
        Some(user) => {
            let message = format!(
                "{unit} serves the logins of {}, who is in this host's `protected_users`",
                user.name
            );
            Err(ActionError::new("protected", message))
        }
        None => Ok(()),
    }
}

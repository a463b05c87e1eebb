//! `identity.revoke_sessions`: ends a user's logins on this host.
//!
//! The processes are killed directly, because not every login registers with logind, and logind waits for processes
//! that ignore SIGTERM. Where logind knows the user, it is then told to close its sessions too.

mod members;

use std::collections::BTreeSet;
use std::io;
use std::path::PathBuf;
use std::time::Duration;

use catalogue::identity::Revoked;
use host::privileges::can_kill;
use host::process::{self, Process};
use host::signal::{Handle, Signal};
use host::threads::URGENT;
use host::{ActionError, tool};
use tokio_util::sync::CancellationToken;

pub(super) use self::members::login_uid;
use self::members::{Candidate, User};
use super::{account, parameters, users};
use crate::context::Context;

/// The pause before the next search for processes that forked or have not died yet.
const ROUND_PAUSE: Duration = Duration::from_millis(10);

type Parameters = catalogue::identity::RevokeSessions;

pub(super) async fn revoke(mut context: Context) -> Result<Revoked, ActionError> {
    let Parameters { user, .. } = parameters::parse(context.parameters.take())?;
    can_kill().map_err(|why| ActionError::new("unsupported", why))?;
    let users::Entry { name, uid, .. } = users::look_up(&user, &context.cancel).await?;
    let user = User { name, uid };
    account::refuse_protected(&context, &user.name)?;
    let (protected, protected_users) = (
        context.environment.protected.clone(),
        users::protected(&context).await?,
    );
    refuse_protected_uid(&protected_users, &user)?;
    let read = move |pid| Candidate::read(pid, &protected, &protected_users);
    let (uid, cancel) = (user.uid, context.cancel.clone());
    let ended = URGENT.run(move || end_processes(user, read, &cancel)).await??;
    close_in_logind(uid, &context.cancel)
        .await
        .map_err(ActionError::uncertain)?;
    Ok(ended)
}

/// Processes belong to a uid, and several names can share one.
fn refuse_protected_uid(protected: &[users::Entry], user: &User) -> Result<(), ActionError> {
    match protected.iter().find(|protected| protected.uid == user.uid) {
        Some(protected) => {
            let message = format!(
                "{} has the uid of {}, who is in this host's `protected_users`: use `process.kill`",
                user.name, protected.name
            );
            Err(ActionError::new("protected", message))
        }
        None => Ok(()),
    }
}

fn end_processes(
    user: User,
    read: impl Fn(i32) -> Option<Candidate>,
    cancel: &CancellationToken,
) -> Result<Revoked, ActionError> {
    let (mut killed, mut revoked) = (BTreeSet::new(), 0);
    loop {
        let uncertain = !killed.is_empty();
        let failed = |code, message| ActionError {
            uncertain,
            ..ActionError::new(code, message)
        };
        let pids = process::pids().map_err(|error| failed("io", format!("listing processes: {error}")))?;
        let all: Vec<_> = pids.into_iter().filter_map(&read).collect();
        let members = members::of(&user, &all);
        if members
            .iter()
            .any(|one| one.process.pid.unsigned_abs() == std::process::id())
        {
            return Err(failed(
                "protected",
                format!(
                    "the agent runs in a session of {}: start it as a service",
                    user.name
                ),
            ));
        }
        // A killed process may lose its tie to the user with its parent.
        let is_dying = |one: &Candidate| killed.contains(&(one.process.pid, one.process.start_ticks));
        if members.is_empty() && !all.iter().any(is_dying) {
            return Ok(Revoked {
                user: user.name,
                user_id: Some(user.uid.to_string()),
                revoked: Some(revoked as u64),
                processes: Some(killed.len() as u64),
            });
        }
        if cancel.is_cancelled() {
            return Err(failed(
                "cancelled",
                format!(
                    "processes of {} are left: they hang, or are started again",
                    user.name
                ),
            ));
        }
        revoked = revoked.max(members::count_sessions(&members));
        for Candidate { process, .. } in members {
            match kill(process) {
                Ok(()) => killed.insert((process.pid, process.start_ticks)),
                Err(error) => {
                    return Err(failed("io", format!("ending process {}: {error}", process.pid)).uncertain());
                }
            };
        }
        std::thread::sleep(ROUND_PAUSE);
    }
}

/// Kills a process, unless it has ended.
fn kill(seen: &Process) -> io::Result<()> {
    let handle = Handle::open(seen.pid).map_err(|error| io::Error::other(error.message));
    // The process may have ended, and its pid may have been reused, before the handle was opened.
    if process::read(seen.pid).is_some_and(|now| now.start_ticks == seen.start_ticks)
        && let Some(handle) = handle?
    {
        handle.send(Signal::Kill)?;
    }
    Ok(())
}

async fn close_in_logind(uid: u32, cancel: &CancellationToken) -> Result<(), ActionError> {
    let record = PathBuf::from(format!("/run/systemd/users/{uid}"));
    if record.exists() {
        let loginctl = tool::spawn(tool::command("loginctl").args([
            "--no-ask-password",
            "terminate-user",
            &uid.to_string(),
        ]))?;
        let exited = tool::wait(loginctl, cancel).await?;
        // The call fails if logind has closed the sessions by itself meanwhile.
        if record.exists() {
            exited.success("the processes have ended, but loginctl")?;
        }
    }
    Ok(())
}

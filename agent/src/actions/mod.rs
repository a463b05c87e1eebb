//! The agent's actions, one per file.
//!
//! An action takes a [`Context`] and returns the catalogue's type of its output, or an [`ActionError`].
//! It first parses its parameters into a typed struct ([`parameters`]). It opens files only through [`host::confined`] and
//! walks trees only through [`host::walk`], so it cannot leave the local policy's roots or follow a symlink. It fails if a
//! requested target could not be examined ([`missing`]): success means that the work the catalogue describes was done.
//! Lists are bounded ([`output`]) and report truncation.
//!
//! Deliberately absent: a shell. A playbook chooses a program only where the host's own policy names `host.run`, or
//! lists that very command as a diagnostic.

#[cfg(target_os = "linux")]
pub(crate) mod account;
#[cfg(target_os = "linux")]
mod backup_restore;
mod file_collect;
mod file_find;
mod file_hash;
mod filter;
pub(crate) mod host_check;
mod host_collect;
mod host_info;
#[cfg(target_os = "linux")]
mod host_isolate;
mod host_query;
#[cfg(target_os = "linux")]
mod host_release;
#[cfg(target_os = "linux")]
mod host_run;
mod logs;
mod missing;
mod mount_roots;
#[cfg(target_os = "linux")]
mod net;
mod output;
#[cfg(feature = "yara")]
mod pace;
mod parameters;
#[cfg(target_os = "linux")]
mod process_dump;
mod process_kill;
mod process_list;
pub(crate) mod removal;
mod rules;
pub(crate) mod scan_indicators;
#[cfg(feature = "yara")]
mod scan_sigma;
#[cfg(feature = "yara")]
mod scan_yara;
#[cfg(target_os = "linux")]
mod sessions;
#[cfg(target_os = "linux")]
mod users;
mod whole_list;

use catalogue::{Json, NOT_IMPLEMENTED, RunsOn};
use host::ActionError;

use crate::context::Context;

/// The actions of this build, sorted.
pub fn supported() -> Vec<&'static str> {
    let is_here =
        |name: &&str| catalogue::find(name).is_some_and(|known| known.runs_on_platform(std::env::consts::OS));
    SUPPORTED.iter().copied().filter(is_here).collect()
}

const SUPPORTED: &[&str] = &[
    "account.disable",
    "account.enable",
    "backup.plan",
    "backup.restore",
    "file.collect",
    "file.find",
    "file.hash",
    "file.quarantine",
    "file.restore",
    "host.check",
    "host.collect",
    "host.diagnose",
    "host.info",
    "host.isolate",
    "host.query",
    "host.release",
    "host.run",
    #[cfg(feature = "yara")]
    "host.scan",
    "identity.revoke_sessions",
    "net.block",
    "net.unblock",
    "process.dump",
    "process.kill",
    "process.list",
    "process.pause",
    "process.resume",
    "scan.indicators",
    #[cfg(feature = "yara")]
    "scan.yara",
    "service.disable",
    "service.enable",
    "ssh_key.remove",
    "ssh_key.restore",
];

/// Runs an action of the catalogue. The output is a JSON object of at most 64 KiB.
///
/// # Errors
/// `not_implemented` for an action that no agent of this version has, `unsupported` for one that this build
/// lacks; else the action's own.
pub async fn run(action: &str, context: Context) -> Result<serde_json::Value, ActionError> {
    Ok(match action {
        "file.collect" => file_collect::run(context).await?.to_json(),
        "file.find" => file_find::run(context).await?.to_json(),
        "file.hash" => file_hash::run(context).await?.to_json(),
        "host.check" => host_check::run(context).await?.to_json(),
        "host.collect" => host_collect::run(context).await?.to_json(),
        "host.info" => host_info::run()?.to_json(),
        "host.query" => host_query::run(context).await?.to_json(),
        #[cfg(feature = "yara")]
        "host.scan" => scan_yara::whole_host::run(context).await?.to_json(),
        "process.kill" => process_kill::run(context).await?.to_json(),
        "process.list" => process_list::run(context).await?.to_json(),
        "process.pause" => removal::pause::pause(context).await?.to_json(),
        "process.resume" => removal::pause::resume(context).await?.to_json(),
        "scan.indicators" => scan_indicators::run(context).await?.to_json(),
        #[cfg(feature = "yara")]
        "scan.yara" => scan_yara::run(context).await?.to_json(),
        "service.disable" => removal::disable_service(context).await?.to_json(),
        "service.enable" => removal::enable_service(context).await?.to_json(),
        #[cfg(target_os = "linux")]
        _ => run_on_linux(action, context).await?,
        #[cfg(windows)]
        _ => return Err(no_such_action(action)),
    })
}

#[cfg(target_os = "linux")]
async fn run_on_linux(action: &str, context: Context) -> Result<serde_json::Value, ActionError> {
    Ok(match action {
        "account.disable" => account::disable(context).await?.to_json(),
        "account.enable" => account::enable(context).await?.to_json(),
        "backup.plan" => backup_restore::plan(context).await?.to_json(),
        "backup.restore" => backup_restore::run(context).await?.to_json(),
        "file.quarantine" => removal::quarantine::quarantine(context).await?.to_json(),
        "file.restore" => removal::quarantine::restore(context).await?.to_json(),
        "host.isolate" => host_isolate::run(context).await?.to_json(),
        "host.release" => host_release::run(context).await?.to_json(),
        "host.diagnose" | "host.run" => host_run::run(context).await?.to_json(),
        "identity.revoke_sessions" => sessions::revoke(context).await?.to_json(),
        "net.block" => net::block(context).await?.to_json(),
        "net.unblock" => net::unblock(context).await?.to_json(),
        "process.dump" => process_dump::run(context).await?.to_json(),
        "ssh_key.remove" => removal::keys::remove(context).await?.to_json(),
        "ssh_key.restore" => removal::keys::restore(context).await?.to_json(),
        _ => return Err(no_such_action(action)),
    })
}

fn no_such_action(action: &str) -> ActionError {
    let is_for_agents = catalogue::find(action).is_some_and(|known| known.runs_on != RunsOn::Coordinator);
    let message = format!(
        "this agent ({}, version {}) has no action {action:?}; it has: {}. Upgrade the agent, or leave this host out",
        std::env::consts::OS,
        program::version(),
        supported().join(", "),
    );
    ActionError::new(
        if is_for_agents {
            "unsupported"
        } else {
            NOT_IMPLEMENTED
        },
        message,
    )
}

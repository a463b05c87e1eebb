//! Notices that a container was started again, which undoes a kill, a pause or the removal of a file of its image.

use std::path::{Path, PathBuf};
use std::time::Duration;

use catalogue::container::Restart;
use catalogue::measure::{Kind, Subject};
use catalogue::process::Killed;
use host::confined::Fence;
use host::containers::{self, Known};
use host::running::Running;
use host::threads::URGENT;
use host::{ActionError, CONTAINERS, process};
use serde::{Deserialize, Serialize};
use tokio::time::Instant;

use crate::actions::process_kill;
use crate::context::Context;

/// How long a kill watches a container that runs on, and one that may restart. The kubelet's second restart takes ten seconds.
const WATCH_RUNNING: Duration = Duration::from_secs(3);
const WATCH_ENDED: Duration = Duration::from_secs(15);
/// A process that began this soon after its container is one that a restart brings back.
const STARTUP_MS: u64 = 10_000;
const LOOK_EVERY: Duration = Duration::from_millis(500);
/// The most processes that are watched, so that the answer stays within its limit.
const WATCHED_MAX: usize = 5;

/// One run of the container in which a measure was taken.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(in crate::actions) struct Instance {
    name: String,
    instance: String,
    /// The file of the measure, as the container sees it.
    path: Option<PathBuf>,
}

impl Instance {
    /// None: the measure is on the host itself.
    pub fn of(kind: Kind, subject: &str) -> Option<Instance> {
        let pid = subject
            .parse()
            .ok()
            .filter(|pid| kind == Kind::Process && is_in_container(*pid));
        let path = match kind.parse_subject(subject) {
            Subject::Whole(path)
            | Subject::Line { path, .. }
            | Subject::Trait { path }
            | Subject::Move { path, .. } => path,
            Subject::Key { .. } | Subject::Password { .. } => return None,
        };
        let file = Path::new(path).strip_prefix(CONTAINERS).ok();
        let fence = (pid.is_some() || file.is_some()).then(|| Fence::new(&[]))?;
        let known = match pid {
            Some(pid) => fence
                .containers()
                .ok()?
                .iter()
                .find(|known| known.container.pids.contains(&pid))?,
            None => fence.container(file?.iter().next()?.to_str()?).ok()?,
        };
        let path = file.map(|file| Path::new("/").iter().chain(file.iter().skip(1)).collect());
        Some(Instance {
            name: known.name(),
            instance: known.instance(),
            path,
        })
    }

    /// Whether the container has started again, with its process, or with the file of its image.
    pub fn was_undone(&self, fence: &Fence) -> bool {
        let successor = fence
            .container(&self.name)
            .ok()
            .filter(|known| known.instance() != self.instance);
        successor.is_some_and(|known| {
            self.path.as_ref().is_none_or(|path| {
                let is_back = |fence: Fence| {
                    fence.stat(path).is_ok()
                        && fence
                            .layers()
                            .is_some_and(|layers| layers.provenance(path) == "packaged")
                };
                fence.examine(known).is_ok_and(is_back)
            })
        })
    }
}

pub(super) fn is_in_container(pid: i32) -> bool {
    Running::open(pid)
        .and_then(|process| process.cgroups())
        .is_ok_and(|groups| !containers::short_id(&groups).is_empty())
}

/// A process in a container that is about to be ended.
#[derive(Clone)]
struct Watched {
    pid: i32,
    arguments: Vec<String>,
    began_with_container: bool,
    container: Known,
}

/// `process.kill`, which then watches whether the same commands are started again in their containers.
pub(in crate::actions) async fn kill(context: Context) -> Result<Killed, ActionError> {
    let containers = super::of_processes(&context).await?;
    if containers.is_empty() {
        return process_kill::run(context).await;
    }
    let named = context.parameters["processes"]
        .as_array()
        .cloned()
        .unwrap_or_default();
    let look = move || {
        let all = containers
            .iter()
            .flat_map(|known| known.container.pids.iter().map(move |pid| (*pid, known)));
        let chosen = all
            .filter(|(pid, _)| named.iter().any(|process| process["pid"] == *pid))
            .take(WATCHED_MAX);
        Vec::from_iter(chosen.map(|(pid, known)| Watched {
            pid,
            arguments: process::arguments(pid),
            began_with_container: process::read(pid).is_some_and(|own| {
                process::ticks_to_ms(own.start_ticks.saturating_sub(known.container.first.start_ticks))
                    < STARTUP_MS
            }),
            container: known.clone(),
        }))
    };
    let (mut watched, deadline) = (URGENT.run(look).await?, Instant::now() + context.timeout / 2);
    let mut killed = process_kill::run(context.clone()).await?;
    watched.retain(|one| killed.killed.iter().any(|ended| ended.pid == one.pid));
    let (began, mut restarts) = (Instant::now(), Vec::<Restart>::new());
    loop {
        let is_waiting = restarts.iter().any(|restart| restart.pid.is_none());
        let until = deadline.min(began + if is_waiting { WATCH_ENDED } else { WATCH_RUNNING });
        if (restarts.len() == watched.len() && !is_waiting)
            || Instant::now() >= until
            || context.cancel.is_cancelled()
        {
            killed.restarts = Some(restarts).filter(|all| !all.is_empty());
            return Ok(killed);
        }
        tokio::time::sleep(LOOK_EVERY).await;
        let watched = watched.clone();
        let look = move || {
            containers::survey(&[])
                .map(|all| Vec::from_iter(watched.iter().filter_map(|one| one.restart(&all))))
        };
        // The processes have ended, so a look that fails must not fail the task.
        match URGENT.run(look).await {
            Ok(Ok(found)) => restarts = found,
            _ => tracing::warn!("cannot look whether a container has started a process again"),
        }
    }
}

impl Watched {
    /// None: the container runs on without the command, and a restart would not bring it back.
    fn restart(&self, all: &[Known]) -> Option<Restart> {
        let before = &self.container;
        let restart = |pid, text: &str| {
            Some(Restart {
                container: before.described().name,
                pid,
                text: text.to_owned(),
            })
        };
        let Some(now) = all.iter().find(|known| known.name() == before.name()) else {
            return restart(
                None,
                "The container has ended too. Its controller may start it again, also under another name or on another host",
            );
        };
        let mut new = now
            .container
            .pids
            .iter()
            .filter(|pid| !before.container.pids.contains(pid));
        let Some(same) = new.find(|pid| process::arguments(**pid) == self.arguments) else {
            let text = "It has not returned yet. It began with its container, so a restart, as after a failed probe, starts it again";
            return restart(None, text).filter(|_| self.began_with_container);
        };
        match now.instance() == before.instance() {
            true => restart(
                Some(*same),
                "A process in the container started the same command again",
            ),
            false => restart(
                Some(*same),
                "The controller restarted the container, which runs the same command again",
            ),
        }
    }
}

//! Keeps a child for a moment after its task, because starting one costs more than a small task does.

use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use catalogue::{Impact, Reuse};
use serde_json::Value;
use tokio::time::Instant;
use tokio_util::task::AbortOnDropHandle;

use super::process::Process;
use crate::context::Context;

/// How long a child waits for another task.
const IDLE_MAX: Duration = Duration::from_secs(1);

/// The children that wait for a task. There are at most as many as tasks ran at once.
#[derive(Clone, Default)]
pub(crate) struct Pool(Arc<Mutex<Vec<Idle>>>);

struct Idle {
    process: Process,
    rights: Rights,
    until: Instant,
    _timer: AbortOnDropHandle<()>,
}

/// Hostile input may have taken a child over, so all tasks of one child are equal in these.
#[derive(PartialEq, Eq)]
pub(super) struct Rights {
    /// Stands for the people who chose the task and read its answer. None for [`Reuse::AcrossRuns`].
    run_id: Option<String>,
    impact: Option<Impact>,
    roots: Vec<PathBuf>,
    secret_paths: Option<Vec<String>>,
}

impl Rights {
    pub(super) fn of(action: &str, reuse: Reuse, context: &Context) -> Rights {
        let parameter = |name: &str| context.parameters.get(name).cloned();
        Rights {
            run_id: (reuse != Reuse::AcrossRuns).then(|| context.key.run_id.clone()),
            impact: catalogue::find(action).map(|action| action.impact_with(parameter)),
            roots: context.environment.roots.clone(),
            secret_paths: context.environment.secret_paths.clone(),
        }
    }
}

/// Whether the parameters lead to a container's files. Their owner has fewer rights than the host, so the child must not go on.
pub(super) fn enters_containers(parameters: &Value) -> bool {
    !parameters["container"].is_null() || parameters.to_string().contains(host::CONTAINERS)
}

impl Pool {
    /// Takes a child that can serve this task, and ends those that cannot.
    pub(super) fn take(&self, rights: &Rights, timeout: Duration) -> Option<Process> {
        let mut all = self.lock();
        all.retain(|idle| idle.rights == *rights && idle.process.can_serve(timeout));
        all.pop().map(|idle| idle.process)
    }

    pub(super) fn keep(&self, process: Process, rights: Rights) {
        let (pool, until) = (Arc::downgrade(&self.0), Instant::now() + IDLE_MAX);
        let expire = async move {
            tokio::time::sleep_until(until).await;
            if let Some(pool) = pool.upgrade() {
                Pool(pool).lock().retain(|idle| idle.until > until);
            }
        };
        self.lock().push(Idle {
            process,
            rights,
            until,
            _timer: AbortOnDropHandle::new(tokio::spawn(expire)),
        });
    }

    fn lock(&self) -> MutexGuard<'_, Vec<Idle>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

//! Streams a run's current state and then its changes until it ends. Every node applies every entry, so a watcher whose
//! node fails can resume on another from its last revision.

use std::time::Duration;

use engine::id::RunId;
use futures::StreamExt;
use futures::stream::BoxStream;
use proto::v1;
use tokio::time::Instant;
use tonic::Status;

use super::live::until_disk_hangs;
use super::watchers::Watcher;
use super::{Operators, not_found, parse};
use crate::api::convert::{self, Detail};
use crate::control::Control;
use crate::error::ApiError;
use crate::history::History;

/// Changes within this interval are sent as one. The end of a run is sent immediately.
const COALESCE: Duration = Duration::from_millis(50);

struct Watch {
    control: Control,
    history: History,
    watcher: Watcher,
    operator: String,
    run: RunId,
    after_revision: u64,
    next_at: Instant,
    is_over: bool,
}

impl Operators {
    pub(super) async fn watch_run(
        &self,
        operator: String,
        asked: v1::WatchRunRequest,
    ) -> Result<BoxStream<'static, Result<v1::RunEvent, Status>>, ApiError> {
        let run: RunId = parse("run_id", &asked.run_id)?;
        // Subscribe before the first read, so that no change is missed.
        let watcher = self.watchers.watch(run);
        // The choke point has brought this node's state up to date for this call.
        let has_run = |state: &engine::State| state.run(&run).is_some();
        if !self.control.local(has_run) && !self.history().query_run(run, has_run).await? {
            return Err(not_found("run", run));
        }
        let watch = Watch {
            control: self.control.clone(),
            history: self.history().clone(),
            watcher,
            operator,
            run,
            after_revision: asked.after_revision,
            next_at: Instant::now(),
            is_over: false,
        };
        let events = futures::stream::unfold(watch, |mut watch| async move {
            watch.next().await.map(|event| (Ok(event), watch))
        });
        Ok(until_disk_hangs(self.control.clone(), events.boxed()))
    }
}

impl Watch {
    async fn next(&mut self) -> Option<v1::RunEvent> {
        while !self.is_over {
            let seen = self.after_revision;
            let now = self.control.raft().now();
            let look = |state: &engine::State| {
                let run = state.run(&self.run)?;
                let is_over = run.status.is_end();
                // A watcher that resumes after a run's last change still gets the final state.
                let is_news = run.revision > seen || is_over;
                Some((
                    is_over,
                    is_news.then(|| convert::run(state, run, &self.operator, Detail::Full, now)),
                ))
            };
            let (is_over, news) = match self.control.local(look) {
                Some(found) => found,
                None => self.history.query_run(self.run, look).await.ok()??,
            };
            self.is_over = is_over;
            if let Some(run) = news {
                self.after_revision = run.revision;
                self.next_at = Instant::now() + COALESCE;
                return Some(v1::RunEvent { run: Some(run) });
            }
            self.changed().await?;
        }
        None
    }

    /// Waits until the run may have changed, then briefly coalesces further changes unless it has ended.
    async fn changed(&mut self) -> Option<()> {
        let mut is_news = false;
        loop {
            tokio::select! {
                changed = self.watcher.changed() => changed?,
                () = tokio::time::sleep_until(self.next_at), if is_news => return Some(()),
            }
            is_news = true;
            let has_ended =
                |state: &engine::State| state.run(&self.run).is_none_or(|run| run.status.is_end());
            if self.control.local(has_ended) {
                return Some(());
            }
        }
    }
}

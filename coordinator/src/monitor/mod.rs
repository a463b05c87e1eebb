//! Shows how a node and its cluster are doing: metrics, probes and traces.
//!
//! | file | job |
//! |---|---|
//! | `listener` | serves `/metrics`, `/livez` and `/readyz` |
//! | `gauges` | what a scrape reads from the parts of the node |
//! | `census` | counts hosts, runs, waits and measures in the background, a page at a time |
//! | `endings` | finds the runs, steps and requests that ended, each once |
//! | `counting` | counts those, and hands ended runs to `traces` |
//! | `traces`, `otlp` | a run as spans, and their way to a collector |
//!
//! Only the leader speaks of the replicated state, and only once it has applied all earlier terms. So neither a replay
//! of the log nor a sum over the members counts anything twice.

mod census;
mod counting;
mod endings;
mod gauges;
pub(crate) mod listener;
mod otlp;
mod traces;

use std::sync::Arc;

use parking_lot::Mutex;

use self::census::Census;
use self::traces::Traces;
use crate::actions;
use crate::hub::Hub;
use crate::identity::Credentials;

/// The parts of a node that are watched.
pub(crate) struct Monitor {
    actions: actions::Context,
    hub: Hub,
    credentials: Arc<Mutex<Credentials>>,
    /// The latest census of this node's term as leader.
    census: Mutex<Option<Arc<Census>>>,
}

impl Monitor {
    pub fn new(actions: actions::Context, hub: Hub, credentials: Arc<Mutex<Credentials>>) -> Arc<Monitor> {
        Arc::new(Monitor {
            actions,
            hub,
            credentials,
            census: Mutex::default(),
        })
    }

    /// Does the background work, from the moment that metrics or traces are configured. Never returns.
    pub async fn run(self: Arc<Self>) {
        let mut config = self.actions.config.clone();
        let wanted = config.wait_for(|config| config.metrics.is_some() || config.traces.is_some());
        if wanted.await.is_err() {
            return std::future::pending().await;
        }
        let (traces, exporting) = Traces::start(config);
        tokio::select! {
            () = exporting => {}
            () = self.watch_terms(&traces) => {}
        }
    }

    async fn watch_terms(&self, traces: &Traces) {
        let control = &self.actions.control;
        let mut role = control.raft().role();
        loop {
            let led = role.wait_for(|role| role.is_leader && role.ready);
            let Ok(term) = led.await.map(|role| role.term) else {
                return;
            };
            tokio::select! {
                () = counting::count_term(control, term, traces) => return,
                () = self.take_censuses() => return,
                _over = role.wait_for(|role| !role.is_leader || role.term != term) => {}
            }
            *self.census.lock() = None;
        }
    }

    async fn take_censuses(&self) {
        if self.actions.config.borrow().metrics.is_none() {
            return std::future::pending().await;
        }
        let publish = |census| *self.census.lock() = Some(Arc::new(census));
        census::take_regularly(&self.actions.control, publish).await;
    }
}

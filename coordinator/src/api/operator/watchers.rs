//! Wakes the watchers of the runs that an entry has changed, and no others.

use std::collections::HashMap;
use std::sync::Arc;

use engine::effect::Effect;
use engine::id::RunId;
use parking_lot::Mutex;
use tokio::sync::broadcast::Receiver;
use tokio::sync::broadcast::error::RecvError;
use tokio::sync::watch;

/// The runs that are watched on this node. Cheap to clone.
#[derive(Clone, Default)]
pub(crate) struct Watchers(Arc<Mutex<HashMap<RunId, watch::Sender<()>>>>);

/// One watcher. Dropping the last one of a run forgets the run.
pub(super) struct Watcher {
    watchers: Watchers,
    run: RunId,
    /// None only while it is dropped.
    changes: Option<watch::Receiver<()>>,
}

impl Watchers {
    /// Passes effects on until the node stops.
    pub async fn dispatch(self, mut effects: Receiver<Arc<Vec<Effect>>>) {
        loop {
            let received = effects.recv().await;
            let mut watched = self.0.lock();
            match received {
                Ok(effects) if !effects.contains(&Effect::Replaced) => {
                    for effect in effects.iter() {
                        if let Effect::Run(run) = effect
                            && let Some(watchers) = watched.get(run)
                        {
                            watchers.send_replace(());
                        }
                    }
                }
                Ok(_) | Err(RecvError::Lagged(_)) => {
                    watched.values().for_each(|watchers| watchers.send_replace(()));
                }
                Err(RecvError::Closed) => return watched.clear(),
            }
        }
    }

    /// Notices every change from now on.
    pub(super) fn watch(&self, run: RunId) -> Watcher {
        Watcher {
            watchers: self.clone(),
            run,
            changes: Some(self.0.lock().entry(run).or_default().subscribe()),
        }
    }
}

impl Watcher {
    /// Waits until the run may have changed since the last call. None: the node has stopped.
    pub async fn changed(&mut self) -> Option<()> {
        self.changes.as_mut()?.changed().await.ok()
    }
}

impl Drop for Watcher {
    fn drop(&mut self) {
        self.changes = None;
        let mut watched = self.watchers.0.lock();
        if watched.get(&self.run).is_some_and(watch::Sender::is_closed) {
            watched.remove(&self.run);
        }
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt as _;
    use tokio::sync::broadcast;

    use super::*;

    fn run(number: u128) -> RunId {
        RunId(uuid::Uuid::from_u128(number))
    }

    #[tokio::test]
    async fn dispatch_wakes_others_only_after_lost_effects() {
        let (watchers, (effects, received)) = (Watchers::default(), broadcast::channel(1));
        tokio::spawn(watchers.clone().dispatch(received));
        let (mut first, mut second) = (watchers.watch(run(1)), watchers.watch(run(2)));
        let change_first = || effects.send(Arc::new(vec![Effect::Run(run(1))])).unwrap();
        change_first();
        assert_eq!(first.changed().await, Some(()));
        assert_eq!(second.changed().now_or_never(), None);
        change_first();
        change_first();
        assert_eq!(second.changed().await, Some(()));
    }

    #[test]
    fn watchers_forget_a_run_with_its_last_watcher() {
        let watchers = Watchers::default();
        let (first, second) = (watchers.watch(run(1)), watchers.watch(run(1)));
        drop(first);
        assert_eq!(watchers.0.lock().len(), 1);
        drop(second);
        assert!(watchers.0.lock().is_empty());
    }
}

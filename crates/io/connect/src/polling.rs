//! Tells the caller when a call has made its change, and only waits for it to take effect.

use std::cell::Cell;

use tokio::sync::oneshot;

tokio::task_local! {
    static WATCHER: Cell<Option<oneshot::Sender<()>>>;
}

/// Wraps a call. The receiver gets a message when the call begins to poll, and an error if it ends before that.
pub fn watch_polling<F: Future>(call: F) -> (impl Future<Output = F::Output>, oneshot::Receiver<()>) {
    let (sender, receiver) = oneshot::channel();
    (WATCHER.scope(Cell::new(Some(sender)), call), receiver)
}

/// Informs the watcher of the current call, if it has one.
pub fn report_polling() {
    if let Ok(Some(watcher)) = WATCHER.try_with(Cell::take) {
        // A watcher that has left needs no message.
        watcher.send(()).ok();
    }
}

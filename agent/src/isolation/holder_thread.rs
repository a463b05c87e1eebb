//! Holds the isolations and the blocks on their own thread, so that a hang elsewhere in the agent cannot stop that.

use std::path::Path;
use std::sync::mpsc::channel;
use std::time::Duration;

use tokio_util::sync::CancellationToken;

use super::hold::hold;
use crate::status::HostStatus;

/// The longest that startup waits for the first pass.
const FIRST_PASS_TIMEOUT: Duration = Duration::from_secs(30);

/// An isolation is held as long as this lives.
pub struct IsolationGuard {
    stop: CancellationToken,
}

impl IsolationGuard {
    /// Starts the thread and waits for its first pass, which restores any saved isolation.
    pub fn start(state_dir: &Path, status: HostStatus) -> IsolationGuard {
        let stop = CancellationToken::new();
        let (looked, first_look) = channel();
        let (state_dir, stop_thread) = (state_dir.to_owned(), stop.clone());
        let work = move || -> std::io::Result<()> {
            let runtime = tokio::runtime::Builder::new_current_thread()
                .enable_all()
                .build()?;
            runtime.spawn({
                let (state_dir, status) = (state_dir.clone(), status.clone());
                async move {
                    tokio::join!(
                        super::blocks::hold(&state_dir, &status),
                        super::containers::hold(&state_dir, &status)
                    )
                }
            });
            runtime.block_on(hold(&state_dir, status, stop_thread, false, move || {
                // The agent may have stopped waiting.
                let _ = looked.send(());
            }));
            Ok(())
        };
        let started = std::thread::Builder::new()
            .name("isolation".to_owned())
            .spawn(move || {
                if let Err(error) = work() {
                    tracing::error!(%error, "an isolation of this host cannot be held");
                }
            });
        match started {
            // If the thread fails, it logs the error and drops the sender.
            Ok(_) => drop(first_look.recv_timeout(FIRST_PASS_TIMEOUT)),
            Err(error) => tracing::error!(%error, "an isolation of this host cannot be held"),
        }
        IsolationGuard { stop }
    }
}

impl Drop for IsolationGuard {
    fn drop(&mut self) {
        self.stop.cancel();
    }
}

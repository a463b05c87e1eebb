//! Reads the configuration again while the node runs.
//!
//! A reload takes effect whole or not at all. Work in flight keeps the connections that it began with.

use std::path::Path;
use std::sync::Arc;

use program::daemon::notify_status;

use super::listeners;
use super::node::Node;
use crate::config::Config;

impl Node {
    /// Reloads `file`, and reports the outcome in the log and to systemd.
    pub(super) async fn reload(&self, file: &Path) {
        let status = match self.try_reload(file).await {
            Ok(waiting) if waiting.is_empty() => {
                tracing::info!("configuration reloaded");
                "configuration reloaded".to_owned()
            }
            Ok(waiting) => {
                let status = format!("configuration reloaded; restart to apply {}", waiting.join(", "));
                tracing::warn!("{status}");
                status
            }
            Err(problems) => {
                // Nothing else has changed, so nobody is woken.
                self.config.send_if_modified(|config| {
                    Arc::make_mut(config).has_failed_reload = true;
                    false
                });
                let status = format!("reload failed, the previous configuration stays in force:\n{problems}");
                tracing::error!("{status}");
                status
            }
        };
        notify_status(&status);
    }

    /// Returns the changed keys that need a restart.
    async fn try_reload(&self, file: &Path) -> Result<Vec<&'static str>, Box<dyn std::error::Error>> {
        let file = file.to_owned();
        let read = tokio::task::spawn_blocking(move || Config::load(&file)).await??;
        let running = self.config.borrow().clone();
        let (config, waiting) = running.reloaded(read);
        let has_moved = config.hook_address() != running.hook_address();
        let listener = has_moved.then(|| listeners::bind_hooks(&config)).transpose()?;
        // This is the last step that can fail, and it changes nothing if it does.
        self.credentials.lock().configure_hooks(&config)?;
        self.config.send_replace(Arc::new(config));
        if let Some(listener) = listener {
            self.hooks.listen_on(listener);
        }
        Ok(waiting)
    }
}

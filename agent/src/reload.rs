//! Reads `agent.toml` again on SIGHUP.

use std::path::PathBuf;
use std::sync::Arc;

use host::threads::FILES;
use program::daemon::{Requests, notify_status};
use tokio::sync::mpsc;

use crate::abilities::Abilities;
use crate::config::{Config, copy};
use crate::facts::Facts;
use crate::record::Record;
use crate::self_test::{self, Results};
use crate::session::driver::Reloaded;
use crate::status::HostStatus;

/// The problem in the host's status while the file is not the one in force.
const NOT_RELOADED: &str = "config_not_reloaded";
/// The problem in the host's status while a changed key waits for a restart.
const RESTART_NEEDED: &str = "restart_needed";

/// Sends each valid configuration to the driver. `started` is the configuration with which the agent started.
pub(crate) async fn serve(
    mut requests: Requests,
    file: PathBuf,
    started: Config,
    status: HostStatus,
    record: Record,
    driver: mpsc::Sender<Reloaded>,
) {
    while requests.recv().await.is_some() {
        let (config, tested) = match load(file.clone(), status.clone()).await {
            Ok(loaded) => loaded,
            Err(problems) => {
                let message = "cannot reload agent.toml; the old configuration stays in force";
                tracing::error!(%problems, "{message}");
                notify_status(&format!("{message}: {problems}"));
                // The problems quote values of the file, so they stay on the host.
                status.raise(
                    NOT_RELOADED,
                    format!("{message}: run `cordon-agent check-config` on the host"),
                );
                continue;
            }
        };
        status.clear(NOT_RELOADED);
        record.configure(config.record_bytes_max);
        let keys = started.needs_restart(&config).join(", ");
        if keys.is_empty() {
            status.clear(RESTART_NEEDED);
            notify_status("configuration reloaded");
        } else {
            let message = format!("restart the agent to apply these keys of agent.toml: {keys}");
            tracing::warn!("{message}");
            notify_status(&message);
            status.raise(RESTART_NEEDED, message);
        }
        let reloaded = Reloaded {
            policy: config.policy,
            // A tool such as nft may have been installed since the start.
            facts: Facts::Host(Arc::new(Abilities::probe(started.isolation).await.with(&tested))),
        };
        if driver.send(reloaded).await.is_err() {
            return;
        }
    }
}

/// Reads on another thread, so that a disk that hangs does not stop the agent.
async fn load(file: PathBuf, status: HostStatus) -> Result<(Config, Results), String> {
    let loaded = FILES
        .run(move || {
            Config::load(&file).map(|mut config| {
                copy::update(&file, &config);
                let tested = self_test::enforce(&mut config, &status);
                (config, tested)
            })
        })
        .await;
    loaded
        .map_err(|error| error.to_string())?
        .map_err(|error| error.to_string())
}

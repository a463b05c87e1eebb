//! Lists and lifts this host's measures for its root. It needs no cluster, and is safe beside a running agent.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures::future::BoxFuture;
use host::ActionError;
use serde_json::{Value, json};
use tokio_util::sync::CancellationToken;

use crate::attempt::AttemptKey;
use crate::context::{CoordinatorProbe, Environment, EvidenceSink, IsolationMode, Receipt};
use crate::status::{HostStatus, Measure};
use crate::stored::scrub;
use crate::{isolation, measures};

const NO_CLUSTER: &str = "this command has no connection to the cluster";

/// All measures, in an order in which they can be lifted: a line or a unit may need a quarantined file.
pub(crate) async fn list(state_dir: &Path) -> measures::Observed {
    let mut all = measures::observe(state_dir, &HostStatus::default());
    all.add(isolation::measure(state_dir).await);
    let losses = scrub::noticed(state_dir)
        .into_iter()
        .filter(|damage| damage.is_loss);
    all.unread
        .extend(losses.map(|loss| ActionError::new("damaged", loss.text)));
    // A block cannot end within a wider one.
    let prefix = |measure: &Measure| {
        measure
            .subject
            .parse()
            .map_or(u8::MAX, |net: ipnet::IpNet| net.prefix_len())
    };
    all.measures
        .sort_by_key(|measure| (std::cmp::Reverse(measure.kind), prefix(measure)));
    all
}

/// A measure as the commands print it.
pub(crate) fn row(measure: &Measure) -> Value {
    json!({
        "kind": measure.kind,
        "subject": measure.subject,
        "in_force": measure.is_in_force,
        "left_s": measure.until.map(|until| until.saturating_duration_since(Instant::now()).as_secs()),
        "runs": measure.runs,
    })
}

/// Ends the orders of all runs for a measure. The host's policy binds the cluster, and does not apply here.
pub(crate) async fn lift(state_dir: PathBuf, measure: &Measure) -> Result<(), ActionError> {
    let environment = Environment {
        isolation: IsolationMode::Enforce,
        ..Environment::without_policy(state_dir, Arc::new(NoCluster), Arc::new(NoCluster))
    };
    measures::lift(
        &Arc::new(environment),
        measure.kind,
        measure.inverse.clone(),
        None,
    )
    .await
}

struct NoCluster;

impl EvidenceSink for NoCluster {
    fn put(
        &self,
        _: AttemptKey,
        _: std::fs::File,
        _: Vec<u8>,
        _: u64,
        _: CancellationToken,
    ) -> BoxFuture<'_, Result<Receipt, ActionError>> {
        Box::pin(async { Err(ActionError::new("unsupported", NO_CLUSTER)) })
    }
}

impl CoordinatorProbe for NoCluster {
    fn probe(&self, _: Duration) -> BoxFuture<'_, Result<(), String>> {
        Box::pin(async { Err(NO_CLUSTER.to_owned()) })
    }
}

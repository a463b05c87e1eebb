//! Makes this node follow the replicated stage of a rotation of CAs.

use std::sync::Arc;
use std::time::Duration;

use engine::command::RotationStage;
use parking_lot::Mutex;

use crate::control::Control;
use crate::identity::Credentials;
use crate::raft::PeerDirectory;

/// How often the stage is compared with this node's.
const POLL: Duration = Duration::from_millis(100);
/// The pause after a step that failed.
const PAUSE: Duration = Duration::from_secs(2);

/// Never returns.
pub(super) async fn follow(credentials: Arc<Mutex<Credentials>>, control: Control, directory: PeerDirectory) {
    let authorities = credentials.lock().authorities.clone();
    let mut logged = String::new();
    loop {
        tokio::time::sleep(POLL).await;
        let wanted = control.local(|state| state.rotation().map(|rotation| (rotation.ca, rotation.stage)));
        let Some((ca, stage)) = wanted.filter(|(ca, stage)| authorities.get().stage(*ca) < Some(*stage))
        else {
            continue;
        };
        let rotated = credentials.lock().rotate(ca, stage, control.raft().date());
        if let Err(problem) = rotated {
            if logged != problem {
                tracing::warn!(problem, "this node cannot follow the rotation of CAs");
                logged = problem;
            }
            tokio::time::sleep(PAUSE).await;
            continue;
        }
        tracing::info!(%ca, stage = stage.as_str(), "this node follows the rotation of CAs");
        if stage == RotationStage::Retired {
            // The old CA has vouched for the other ends of these connections.
            control.peers().reconnect();
            directory.reconnect();
        }
    }
}

//! Follows a rotation of the cluster's CAs: learns the coordinators' roots, and renews the certificate when told to.
//!
//! These roots only say who is a coordinator. The root for signed approvals comes from `agent.toml`, and no message
//! changes it.

use std::time::Duration;

use certs::Roots;
use proto::v1;
use proto::v1::agent_service_client::AgentServiceClient;
use tokio_util::task::AbortOnDropHandle;

use super::Driver;
use crate::disk_reserve::with_room;
use crate::session::connection::Event;

/// How long the coordinator may take to answer.
const ANSWER_WITHIN: Duration = Duration::from_secs(15);

impl Driver {
    /// Tells the coordinator which roots this host trusts. It asks with each heartbeat, so a failure needs no retry here.
    pub(super) fn sync_roots(&mut self) {
        let is_under_way = self
            .syncing_roots
            .as_ref()
            .is_some_and(|task| !task.is_finished());
        let (Some(channel), Some(connection), false) = (self.current.peek(), &self.connection, is_under_way)
        else {
            return;
        };
        let request = v1::SyncRootsRequest {
            trusted_sha256: self
                .tls
                .trusted_pins()
                .iter()
                .map(|pin| pin.to_vec().into())
                .collect(),
        };
        let (connection, events) = (connection.number, self.events_in.clone());
        self.syncing_roots = Some(AbortOnDropHandle::new(tokio::spawn(async move {
            let mut client = AgentServiceClient::new(channel);
            match tokio::time::timeout(ANSWER_WITHIN, client.sync_roots(request)).await {
                Ok(Ok(reply)) => {
                    let reply = reply.into_inner();
                    // The receiver is gone only when the agent has ended.
                    let _ = events.send(Event::Roots { connection, reply }).await;
                }
                Ok(Err(status)) => {
                    tracing::info!(problem = status.message(), "the coordinator sent no roots");
                }
                Err(_) => tracing::info!("the coordinator sent no roots in time"),
            }
        })));
    }

    pub(super) fn roots_received(&mut self, connection: u64, reply: &v1::SyncRootsReply) {
        // An earlier session's answer may name a CA that was retired since.
        if self
            .connection
            .as_ref()
            .is_none_or(|own| own.number != connection)
        {
            return;
        }
        self.syncing_roots = None;
        match self.trust(reply) {
            Ok(true) => {
                tracing::info!("the roots of the coordinators have changed");
                self.sync_roots();
            }
            Ok(false) => {
                if let Some(renewal) = self.renewal.as_mut().filter(|_| reply.renew) {
                    renewal.make_due(self.cluster.clock.now());
                    self.reconnects_when_renewed = true;
                }
            }
            Err(problem) => tracing::error!(problem, "cannot follow the rotation of the cluster's CAs"),
        }
    }

    /// Trusts exactly the roots of the reply. Returns whether that is a change.
    fn trust(&self, reply: &v1::SyncRootsReply) -> Result<bool, String> {
        let roots = Roots::from_der(reply.roots_der.iter().map(|der| der.to_vec()).collect());
        let roots = roots.map_err(|error| error.to_string())?;
        if roots.pins() == self.tls.trusted_pins() {
            return Ok(false);
        }
        // The disk comes first: the cluster must never count on roots that a restart would lose.
        if let Some(file) = &self.roots_file {
            with_room(&self.environment.state_dir, || {
                crate::stored::write(file, roots.to_pem().as_bytes())
            })
            .map_err(|error| error.to_string())?;
        }
        self.tls.trust(&roots);
        Ok(true)
    }

    /// A connection keeps the certificate with which it began, and the cluster must see the new one.
    pub(super) fn reconnect_after_renewal(&mut self) {
        if std::mem::take(&mut self.reconnects_when_renewed)
            && let Some(connection) = &self.connection
        {
            let reason = "it connects anew with the certificate of the new CA".to_owned();
            self.lost(connection.number, reason.into());
        }
    }
}

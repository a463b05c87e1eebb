//! Renews the agent's certificate, with or without a session.

use proto::v1;

use super::Driver;
use crate::session::expired_renewal::PendingRenewal;

impl Driver {
    pub(super) fn renewed(&mut self, reply: v1::RenewReply) {
        let Some(renewal) = &mut self.renewal else { return };
        match renewal.accept(reply, self.cluster.clock.now()) {
            Ok(identity) => {
                self.tls.replace(&identity);
                tracing::info!("the certificate is renewed");
                self.reconnect_after_renewal();
            }
            Err(error) => tracing::error!(%error, "cannot renew the certificate"),
        }
    }

    pub(super) fn renewed_without_session(&mut self, reply: v1::EnrollReply) -> Result<(), String> {
        let Some(renewal) = &mut self.renewal else {
            return Err("this agent's identity is renewed by others".to_owned());
        };
        let identity = renewal
            .accept_without_session(&reply)
            .map_err(|error| error.to_string())?;
        self.cluster.enrolment.store_endpoints(reply.enroll_endpoints);
        self.is_identity_refused = false;
        self.tls.replace(&identity);
        let id = identity.spiffe().id();
        if self.agent_id != id {
            tracing::warn!(
                before = self.agent_id,
                now = id,
                "the cluster has given this machine another id"
            );
            id.clone_into(&mut self.agent_id);
            if let Some(guard) = &self.signatures {
                guard.follow_rename(id);
            }
        }
        tracing::info!("the certificate is renewed, without a session");
        Ok(())
    }

    /// The renewal to make before connecting, if the certificate has expired or was refused.
    pub(super) fn lapsed(&mut self, connection: u64) -> Option<PendingRenewal> {
        let renewal = self.renewal.as_mut()?;
        let has_ended = renewal.identity().not_after() <= self.cluster.clock.now();
        if !has_ended && !self.is_identity_refused {
            return None;
        }
        let mut endpoints = self.cluster.enrolment.list();
        // Rotate the endpoints, so that a dead one delays only some tries.
        let first = connection as usize % endpoints.len().max(1);
        endpoints.rotate_left(first);
        match renewal.request_without_session(self.cluster.machine.to_wire()) {
            Ok(request) => Some(PendingRenewal { endpoints, request }),
            Err(error) => {
                tracing::error!(%error, "cannot renew the certificate");
                None
            }
        }
    }
}

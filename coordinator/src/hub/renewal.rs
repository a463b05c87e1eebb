//! New keys for agents that are attached.

use certs::issue::Validity;
use engine::id::{AgentId, Digest};
use engine::{Actor, Command, Envelope, Reply};

use super::Hub;
use super::core::updates::Answer;

impl Hub {
    /// Records an agent's next key and issues its certificate.
    pub(super) async fn renew(
        &self,
        agent: &AgentId,
        current: Digest,
        csr_der: &[u8],
    ) -> Result<Answer, String> {
        let next = Digest(certs::key_sha256_of_csr(csr_der).map_err(|error| error.to_string())?);
        let envelope = Envelope {
            request: None,
            actor: Actor::Node(self.inner.control.node()),
            command: Command::RenewKey {
                agent: agent.clone(),
                current,
                next,
            },
        };
        match self.inner.control.submit(envelope).await {
            Ok((_, Reply::Refused(refusal))) => return Err(refusal.to_string()),
            Ok(_) => {}
            Err(error) => return Err(error.to_string()),
        }
        let authorities = self.inner.authorities.get();
        let issuer = &authorities.issuers.agent;
        let name = certs::SpiffeId::new(issuer.trust_domain(), certs::Role::Agent, agent.as_str())
            .map_err(|error| error.to_string())?;
        let date = self.inner.control.raft().date();
        let issued = issuer.issue_from_csr(
            csr_der,
            &name,
            Validity::lasting_from(date, certs::AGENT_VALIDITY),
        );
        let chain_der = issued.map_err(|error| {
            tracing::error!(%agent, %error, "cannot issue a renewed certificate");
            error.to_string()
        })?;
        Ok(Answer::Renewed { chain_der, key: next })
    }
}

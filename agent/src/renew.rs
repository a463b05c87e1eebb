//! Renews the agent's certificate with a new key. This normally happens over the live session, at 50 to 66 % of the
//! validity period. If sessions reject the certificate, the agent instead proves possession of the old key.

use std::path::PathBuf;
use std::time::{Duration, SystemTime};

use bytes::Bytes;
use certs::{CsrError, Identity, IdentityError, PrivateKey, Role, SpiffeId};
use proto::v1;

use crate::disk_reserve::with_room;
use crate::session::jitter::Jitter;

/// The retry delay for an unanswered request. Up to a third is added as jitter.
const RETRY: Duration = Duration::from_secs(60);
/// A request that was refused is made again after this.
const RETRY_REFUSED: Duration = Duration::from_secs(600);

/// Why there is no new certificate.
#[derive(Debug, thiserror::Error)]
pub enum RenewError {
    /// The key could not be made.
    #[error("cannot make a new key: {0}")]
    Key(#[from] CsrError),
    /// The cluster refused the request.
    #[error("the cluster refuses to renew the certificate: {0}")]
    Refused(String),
    /// A reply arrived with no request pending.
    #[error("the coordinator sent a certificate that was not asked for")]
    Unasked,
    /// The chain is not for the key that was made.
    #[error("the coordinator sent a certificate that cannot be used: {0}")]
    Chain(#[from] IdentityError),
    /// The chain names someone else.
    #[error("the renewed certificate names {found}, expected {own}")]
    Name {
        /// The identity in the chain.
        found: String,
        /// This agent's identity.
        own: String,
    },
    /// The request could not be signed with the old key.
    #[error("cannot sign the request: {0}")]
    Sign(#[from] certs::expired_renewal::LapsedError),
    /// The new certificate could not be saved.
    #[error("cannot save the new certificate: {0}")]
    Save(#[from] certs::FileError),
}

/// The agent's identity and its renewal state.
pub struct Renewal {
    identity: Identity,
    /// None: kept in memory only (a swarm).
    folder: Option<PathBuf>,
    /// The new key and its CSR, kept until a reply arrives so that retries use the same key.
    pending: Option<(PrivateKey, Vec<u8>)>,
    due: SystemTime,
    jitter: Jitter,
}

impl Renewal {
    /// Schedules the renewal of `identity`. Renewed identities are saved in `folder`.
    pub fn new(identity: Identity, folder: Option<PathBuf>, seed: u64) -> Renewal {
        let mut jitter = Jitter::new(seed);
        let due = due(&identity, &mut jitter);
        Renewal {
            identity,
            folder,
            pending: None,
            due,
            jitter,
        }
    }

    /// The time of the next renewal request.
    pub fn due(&self) -> SystemTime {
        self.due
    }

    /// Brings the next renewal request forward to `now`.
    pub(crate) fn make_due(&mut self, now: SystemTime) {
        self.due = now;
    }

    /// The identity that new sessions show.
    pub fn identity(&self) -> &Identity {
        &self.identity
    }

    /// Builds a renewal request and schedules a retry in case no reply arrives.
    ///
    /// # Errors
    /// When no key can be made.
    pub fn request(&mut self, now: SystemTime) -> Result<v1::RenewRequest, RenewError> {
        self.due = now + RETRY + Duration::from_millis(self.jitter.between(0, RETRY.as_millis() as u64 / 3));
        let csr_der = self.next_request()?.into();
        Ok(v1::RenewRequest { csr_der })
    }

    /// Builds a renewal request for an enrolment listener.
    ///
    /// # Errors
    /// When no key can be made, or the old one does not sign.
    pub(crate) fn request_without_session(
        &mut self,
        machine: v1::Machine,
    ) -> Result<v1::RenewIdentityRequest, RenewError> {
        // Use a fresh key each time. After a lost reply, the previous new key may be recorded for an identity that this
        // machine is giving up. The current key stays valid until the cluster sees a new one in use.
        self.pending = None;
        let csr_der = self.next_request()?;
        Ok(v1::RenewIdentityRequest {
            chain_der: self.identity.chain_der().map(|der| der.to_vec().into()).collect(),
            signature: certs::expired_renewal::sign(&self.identity, &csr_der)?.into(),
            csr_der: csr_der.into(),
            machine: Some(machine),
        })
    }

    /// The request for the next key, the same until it is answered.
    fn next_request(&mut self) -> Result<Vec<u8>, RenewError> {
        if self.pending.is_none() {
            self.pending = Some(certs::new_key_and_csr()?);
        }
        Ok(self
            .pending
            .as_ref()
            .map(|(_, csr)| csr.clone())
            .unwrap_or_default())
    }

    /// Validates the reply, saves the new identity, and returns it for new sessions.
    ///
    /// # Errors
    /// When it is a refusal, or no certificate for the key that was sent. The old one stays.
    pub fn accept(&mut self, reply: v1::RenewReply, now: SystemTime) -> Result<Identity, RenewError> {
        if reply.chain_der.is_empty() {
            // The key stays: the cluster may have recorded it already, and would refuse another.
            self.due = now + RETRY_REFUSED;
            return Err(RenewError::Refused(reply.refused));
        }
        let own = self.identity.spiffe().clone();
        self.take(&reply.chain_der, |found| *found == own)
    }

    /// Accepts an enrolment listener's reply. It may assign a different agent id if an administrator has separated this
    /// machine from its clone.
    ///
    /// # Errors
    /// As for [`Renewal::accept`].
    pub(crate) fn accept_without_session(&mut self, reply: &v1::EnrollReply) -> Result<Identity, RenewError> {
        let domain = self.identity.spiffe().trust_domain().to_owned();
        self.take(&reply.chain_der, |found| {
            found.role() == Role::Agent && found.trust_domain() == domain && found.id() == reply.agent_id
        })
    }

    fn take(
        &mut self,
        chain_der: &[Bytes],
        is_ours: impl FnOnce(&SpiffeId) -> bool,
    ) -> Result<Identity, RenewError> {
        let (key, csr) = self.pending.take().ok_or(RenewError::Unasked)?;
        let chain = chain_der.iter().map(|der| der.to_vec()).collect();
        let identity = Identity::new(key.clone(), chain)?;
        if !is_ours(identity.spiffe()) {
            let (found, own) = (identity.spiffe().to_string(), self.identity.spiffe().to_string());
            return Err(RenewError::Name { found, own });
        }
        if let Some(folder) = &self.folder
            && let Err(error) = with_room(folder.parent().unwrap_or(folder), || identity.save(folder))
        {
            // The cluster has already recorded the new key, so retry with the same one.
            self.pending = Some((key, csr));
            return Err(error.into());
        }
        if let Some(state_dir) = self.folder.as_ref().and_then(|folder| folder.parent()) {
            crate::stored::scrub::protect(state_dir);
        }
        self.identity = identity.clone();
        self.due = due(&identity, &mut self.jitter);
        Ok(identity)
    }
}

fn due(identity: &Identity, jitter: &mut Jitter) -> SystemTime {
    let validity = identity
        .not_after()
        .duration_since(identity.not_before())
        .unwrap_or_default();
    let share = jitter.between(500, 660) as u32;
    identity.not_before() + validity * share / 1000
}

//! Verifies the signature of an approval, so that its signer learns at once if no host would accept it.

use approval::{Envelope, PAYLOAD_TYPE, VALIDITY_MS_MAX};
use certs::approver::Verifier;
use engine::id::{ApprovalId, Digest};
use engine::state::Signature;
use engine::state::people::access::SessionProof;
use engine::{State, Timestamp};
use proto::v1;

use super::Operators;
use crate::error::ApiError;

impl Operators {
    /// Accepts the operator's own signature of exactly the tasks of this request.
    pub(super) async fn verified_signature(
        &self,
        operator: &str,
        id: ApprovalId,
        signed: v1::SignedApproval,
    ) -> Result<Signature, ApiError> {
        let invalid = |problem: String| ApiError::Invalid {
            field: "signature",
            problem,
        };
        let envelope = Envelope {
            payload: signed.payload,
            signature: signed.signature.into(),
            certificate: signed.certificate_der.into(),
        };
        let statement = envelope
            .statement()
            .filter(|_| signed.payload_type == PAYLOAD_TYPE)
            .ok_or_else(|| invalid(format!("its payload is not a valid {PAYLOAD_TYPE}")))?;
        let (now, not_after) = (self.control.raft().now(), Timestamp(statement.not_after_ms));
        if not_after <= now || not_after > now.plus_ms(VALIDITY_MS_MAX) {
            return Err(invalid(format!(
                "it lasts until {not_after}, and must end within 24 hours of {now}: check your computer's clock"
            )));
        }
        let (domain, message) = (&self.about.trust_domain, envelope.signed_bytes());
        let signer = Verifier::new(&self.about.authorities.get().offline_roots, domain)
            .and_then(|verifier| {
                verifier.verify(&envelope.certificate, &message, &envelope.signature, not_after.0)
            })
            .map_err(|error| invalid(error.to_string()))?;
        if signer.spiffe.id() != operator {
            return Err(invalid(format!("{} made it, not {operator}", signer.spiffe.id())));
        }
        if signer.passkey_origin.is_some() {
            let refusal = |state: &State| refusal_of_passkey(state, id, Digest(signer.key_sha256), now);
            if let Some(why) = self.control.query(refusal).await? {
                return Err(invalid(why));
            }
        }
        // A request that is over is left to `apply`, which knows a repeated call from a late one.
        let fits = self.control.query(|state| {
            let open = state.approval(id).filter(|approval| !approval.status.is_end());
            open.is_none_or(|approval| state.is_statement_about(&statement, approval, domain))
        });
        match fits.await? {
            true => Ok(Signature { envelope, not_after }),
            false => Err(invalid(format!(
                "it is for other tasks than approval {id} has now: read the request again"
            ))),
        }
    }
}

/// An older agent takes a passkey's signature for a forged one, so no such signature may reach it.
fn refusal_of_passkey(state: &State, id: ApprovalId, key: Digest, now: Timestamp) -> Option<String> {
    if state.session_with(SessionProof::Passkey(key), now).is_none() {
        return Some("its passkey was revoked, or has expired".to_owned());
    }
    let open = state.approval(id).filter(|approval| !approval.status.is_end())?;
    let host = state.hosts_refusing_passkeys(open).into_iter().next()?;
    Some(format!(
        "{host} accepts no passkey: sign with `cordon approval approve {id}`"
    ))
}

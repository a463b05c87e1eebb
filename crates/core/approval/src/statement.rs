//! What a person signs, and its envelope (DSSE, version 1).

use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

use crate::tree::Hash;

/// The DSSE type of a [`Statement`]. It is signed too, so no signature for another purpose can pass for an approval.
pub const PAYLOAD_TYPE: &str = "application/vnd.cordon.approval.v1+json";

/// What the tasks of a request share.
#[derive(Clone, Copy, Debug)]
pub struct Work<'a> {
    /// The cluster's trust domain.
    pub cluster: &'a str,
    /// The run's id.
    pub run: &'a str,
    /// The step's name.
    pub step: &'a str,
    /// The action's name.
    pub action: &'a str,
}

/// "These tasks may run until this time."
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Statement {
    cluster: String,
    run: String,
    step: String,
    action: String,
    /// The root of the tasks' tree, in hex.
    root: String,
    /// Milliseconds since 1970.
    pub not_after_ms: u64,
}

/// A DSSE envelope of the type [`PAYLOAD_TYPE`] with one signature.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Envelope {
    /// A [`Statement`] as JSON.
    pub payload: String,
    /// ECDSA P-256 with SHA-256 over [`Envelope::signed_bytes`], in ASN.1. For the certificate of a passkey, it is that
    /// passkey's signature as `certs` writes it.
    pub signature: Vec<u8>,
    /// The signer's certificate, in DER.
    pub certificate: Vec<u8>,
}

impl Statement {
    /// The statement about the tasks below `root`.
    pub fn new(work: Work<'_>, root: &Hash, not_after_ms: u64) -> Statement {
        Statement {
            cluster: work.cluster.to_owned(),
            run: work.run.to_owned(),
            step: work.step.to_owned(),
            action: work.action.to_owned(),
            root: hex::encode(root),
            not_after_ms,
        }
    }

    /// Whether it is about this work and the tasks below this root.
    pub fn is_about(&self, work: Work<'_>, root: &Hash) -> bool {
        *self == Statement::new(work, root, self.not_after_ms)
    }

    /// A hash that names the work and the tasks below `root`, whoever signs them and whenever.
    pub fn digest(work: Work<'_>, root: &Hash) -> Hash {
        Sha256::digest(Statement::new(work, root, 0).to_json()).into()
    }

    /// Puts the statement into an envelope. `sign` gets the bytes to sign.
    ///
    /// # Errors
    /// The error of `sign`.
    pub fn seal<E>(
        &self,
        certificate: &[u8],
        sign: impl FnOnce(&[u8]) -> Result<Vec<u8>, E>,
    ) -> Result<Envelope, E> {
        let mut envelope = Envelope {
            payload: self.to_json(),
            signature: Vec::new(),
            certificate: certificate.to_vec(),
        };
        envelope.signature = sign(&envelope.signed_bytes())?;
        Ok(envelope)
    }

    fn to_json(&self) -> String {
        serde_json::to_string(self).expect("texts and a number can be encoded")
    }
}

impl Envelope {
    /// The statement that the envelope claims, not verified. None if the payload is not exactly as [`Statement::seal`]
    /// writes it.
    pub fn statement(&self) -> Option<Statement> {
        let statement: Statement = serde_json::from_str(&self.payload).ok()?;
        (statement.to_json() == self.payload).then_some(statement)
    }

    /// DSSE's pre-authentication encoding of the payload.
    pub fn signed_bytes(&self) -> Vec<u8> {
        let (kind, payload) = (PAYLOAD_TYPE, &self.payload);
        format!("DSSEv1 {} {kind} {} {payload}", kind.len(), payload.len()).into_bytes()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Agents of other versions verify the same bytes.
    #[test]
    fn envelope_has_a_fixed_format() {
        let work = Work {
            cluster: "c",
            run: "r",
            step: "s",
            action: "a.b",
        };
        let statement = Statement::new(work, &[0xab; 32], 7);
        let mut envelope = statement.seal(b"", |bytes| Ok::<_, ()>(bytes.to_vec())).unwrap();
        let root = "ab".repeat(32);
        assert_eq!(
            String::from_utf8_lossy(&envelope.signature),
            format!(
                "DSSEv1 39 application/vnd.cordon.approval.v1+json 142 \
                 {{\"cluster\":\"c\",\"run\":\"r\",\"step\":\"s\",\"action\":\"a.b\",\"root\":\"{root}\",\"not_after_ms\":7}}"
            )
        );
        assert_eq!(envelope.statement(), Some(statement));
        envelope.payload.push(' ');
        assert_eq!(envelope.statement(), None);
    }
}

//! Changes of a cluster's policy that the operators' offline CA signs. The statement is opaque bytes here.

use aws_lc_rs::signature::{ECDSA_P256_SHA256_ASN1, UnparsedPublicKey};
use rustls_pki_types::CertificateDer;

use crate::{
    issue::{IssueError, IssuingCa},
    leaf::parse_x509,
    roots::Roots,
};

/// A prefix of the signed bytes. No certificate begins like this, so neither signature can stand for the other.
const CONTEXT: &[u8] = b"cordon: change the policy\0";
const STATEMENT_TAG: &str = "CORDON POLICY CHANGE";
const SIGNATURE_TAG: &str = "CORDON SIGNATURE";

/// A statement with its signature, which may be false.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SignedChange {
    pub statement: Vec<u8>,
    pub signature: Vec<u8>,
}

impl SignedChange {
    /// Signs a statement.
    ///
    /// # Errors
    /// When the key cannot sign.
    pub fn sign(ca: &IssuingCa, statement: Vec<u8>) -> Result<SignedChange, IssueError> {
        let signature = ca.sign(&[CONTEXT, &statement].concat())?;
        Ok(SignedChange { statement, signature })
    }

    /// Whether one of these CAs signed it with its own key. The key of a certificate that it issued does not count.
    pub fn is_signed_by(&self, roots: &Roots) -> bool {
        let message = [CONTEXT, &self.statement].concat();
        roots.der().any(|der| {
            parse_x509(&CertificateDer::from(der)).is_ok_and(|root| {
                UnparsedPublicKey::new(
                    &ECDSA_P256_SHA256_ASN1,
                    &root.public_key().subject_public_key.data,
                )
                .verify(&message, &self.signature)
                .is_ok()
            })
        })
    }

    /// The file that travels. It holds no secret.
    pub fn to_pem(&self) -> String {
        pem::encode_many(&[
            pem::Pem::new(STATEMENT_TAG, self.statement.clone()),
            pem::Pem::new(SIGNATURE_TAG, self.signature.clone()),
        ])
    }

    /// Reads that file in any encoding, with any text around it. None: it does not hold exactly one change.
    pub fn parse(file: &[u8]) -> Option<SignedChange> {
        let blocks = pem::parse_many(crate::text::pem_text(file).as_bytes()).ok()?;
        let [statement, signature] = blocks.as_slice() else {
            return None;
        };
        ((statement.tag(), signature.tag()) == (STATEMENT_TAG, SIGNATURE_TAG)).then(|| SignedChange {
            statement: statement.contents().to_vec(),
            signature: signature.contents().to_vec(),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{CA_VALIDITY, Role};

    fn ca() -> IssuingCa {
        IssuingCa::create(Role::Operator, "cordon.test", CA_VALIDITY).unwrap()
    }

    #[test]
    fn signed_change_verifies_with_its_ca_and_statement_only() {
        let (ca, other) = (ca(), ca());
        let roots = ca.roots().unwrap();
        let signed = SignedChange::sign(&ca, b"one approver".to_vec()).unwrap();
        assert!(signed.is_signed_by(&roots));
        assert!(!signed.is_signed_by(&other.roots().unwrap()));
        let without_context = ca.sign(&signed.statement).unwrap();
        for (statement, signature) in [
            (b"no approver".to_vec(), signed.signature.clone()),
            (signed.statement.clone(), without_context),
            (signed.statement, Vec::new()),
        ] {
            assert!(!SignedChange { statement, signature }.is_signed_by(&roots));
        }
    }

    #[test]
    fn signed_change_is_read_as_people_save_it() {
        let signed = SignedChange::sign(&ca(), b"one approver".to_vec()).unwrap();
        let text = signed.to_pem();
        let utf16: Vec<u8> = format!("\u{feff}{text}")
            .encode_utf16()
            .flat_map(u16::to_le_bytes)
            .collect();
        for file in [format!("Here it is:\n{text}\nRegards").into_bytes(), utf16] {
            assert_eq!(SignedChange::parse(&file).as_ref(), Some(&signed));
        }
        for file in ["", &text[..text.len() / 2], &text.repeat(2)] {
            assert_eq!(SignedChange::parse(file.as_bytes()), None);
        }
    }
}

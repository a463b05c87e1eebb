//! Unambiguous hashing of a sequence of values. It binds approvals and runs to their content.

use sha2::Digest as _;

use crate::id::Digest;

/// SHA-256 over numbers and length-prefixed texts.
pub(crate) struct FieldHasher(sha2::Sha256);

impl FieldHasher {
    /// Starts a hash. `form` is a domain separator that names the content and its format.
    pub fn new(form: &str) -> FieldHasher {
        let mut bound = FieldHasher(sha2::Sha256::new());
        bound.text(form);
        bound
    }

    pub fn number(&mut self, number: u64) {
        self.0.update(number.to_be_bytes());
    }

    pub fn text(&mut self, text: &str) {
        self.number(text.len() as u64);
        self.0.update(text.as_bytes());
    }

    /// Adds numbers and texts that are encoded already.
    pub fn encoded(&mut self, fields: &[u8]) {
        self.0.update(fields);
    }

    pub fn finish(self) -> Digest {
        Digest(self.0.finalize().into())
    }
}

/// The hash of a text, such as a key by which events are told apart.
pub(crate) fn digest_of(text: &str) -> Digest {
    Digest(sha2::Sha256::digest(text).into())
}

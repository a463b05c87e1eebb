//! Encrypts the secrets that the state keeps for long, under a key that is in no log and no snapshot.
//!
//! The nonce is fixed, so that a repeated request gives the same command. GCM-SIV then reveals only whether one owner
//! got the same secret twice.

use aws_lc_rs::aead::{AES_256_GCM_SIV, Aad, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};

use crate::authorities::Authorities;

/// What a secret is for. Each purpose has a key of its own.
#[derive(Clone, Copy)]
pub(crate) enum Purpose {
    Hook,
    Connection,
}

/// A secret in the clear.
pub(crate) struct Opened {
    pub bytes: Vec<u8>,
    /// Whether it was sealed under the CA that issues, and so outlives a rotation.
    pub is_current: bool,
}

impl Purpose {
    /// `owner` is the name of the hook or the connection. The secret opens for no other name.
    pub fn seal(self, authorities: &Authorities, owner: &str, secret: &[u8]) -> Vec<u8> {
        let mut sealed = secret.to_vec();
        self.key_of(&authorities.issuers.coordinator)
            .seal_in_place_append_tag(nonce(), Aad::from(owner), &mut sealed)
            .expect("a secret is far shorter than the cipher's limit");
        sealed
    }

    /// None: it was changed, or its CA is retired.
    pub fn open(self, authorities: &Authorities, owner: &str, sealed: &[u8]) -> Option<Opened> {
        authorities
            .coordinator_cas()
            .enumerate()
            .find_map(|(position, ca)| {
                let mut bytes = sealed.to_vec();
                let opened = self
                    .key_of(ca)
                    .open_in_place(nonce(), Aad::from(owner), &mut bytes)
                    .ok()?;
                Some(Opened {
                    bytes: opened.to_vec(),
                    is_current: position == 0,
                })
            })
    }

    fn key_of(self, coordinator_ca: &certs::IssuingCa) -> LessSafeKey {
        let label = match self {
            Purpose::Hook => "cordon hook secrets",
            Purpose::Connection => "cordon connection secrets",
        };
        let key = UnboundKey::new(&AES_256_GCM_SIV, &coordinator_ca.derive_key(label));
        LessSafeKey::new(key.expect("a derived key has 256 bits"))
    }
}

fn nonce() -> Nonce {
    Nonce::assume_unique_for_key([0; NONCE_LEN])
}

//! Makes the credentials that the log stores, and checks requests against them.

use std::ops::RangeInclusive;
use std::time::Duration;

use base64::prelude::{BASE64_STANDARD, Engine as _};
use engine::command::HookCredential;
use engine::id::Digest;
use engine::time::Timestamp;
use http::{HeaderMap, HeaderValue};
use rustls::RootCertStore;
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::{ParsedCertificate, WebPkiClientVerifier};
use sha2::{Digest as _, Sha256};

use super::{Hook, signature, tls};
use crate::authorities::LiveAuthorities;
use crate::sealing::Purpose;

/// The length of a token or an HMAC key.
const HOOK_SECRET_BYTES: RangeInclusive<usize> = 16..=1_024;
/// The size of the certificates that identify a sender, as PEM.
const HOOK_PEM_BYTES_MAX: usize = 64 << 10;

/// Encrypts HMAC keys, which cannot be stored as hashes.
pub(crate) struct Sealer(pub LiveAuthorities);

impl Sealer {
    /// The stored form of a token or, for a hook with signatures, of a key.
    pub(crate) fn credential(
        &self,
        hook: &str,
        secret: &str,
        is_hmac_key: bool,
    ) -> Result<HookCredential, String> {
        // A header cannot carry spaces around a token. Those of a key are signed with it.
        let secret = if is_hmac_key {
            secret
        } else {
            secret.trim_matches(values::text::is_blank)
        };
        if !HOOK_SECRET_BYTES.contains(&secret.len()) {
            return Err(format!(
                "it must have {} to {} bytes",
                HOOK_SECRET_BYTES.start(),
                HOOK_SECRET_BYTES.end()
            ));
        }
        if is_hmac_key {
            let sealed = Purpose::Hook.seal(&self.0.get(), hook, secret.as_bytes());
            return Ok(HookCredential::SealedKey(sealed));
        }
        match secret.bytes().all(|byte| byte.is_ascii_graphic()) {
            true => Ok(HookCredential::Token(sha256(secret.as_bytes()))),
            false => Err("a token is ASCII without spaces, because it is sent in a header".to_owned()),
        }
    }

    /// Whether a key is sealed under the CA that issues, and so outlives a rotation.
    pub(crate) fn is_current(&self, hook: &str, sealed: &[u8]) -> bool {
        let opened = Purpose::Hook.open(&self.0.get(), hook, sealed);
        opened.is_some_and(|opened| opened.is_current)
    }

    fn open(&self, hook: &str, sealed: &[u8]) -> Option<Vec<u8>> {
        Some(Purpose::Hook.open(&self.0.get(), hook, sealed)?.bytes)
    }
}

/// Checks that a token can stand in a URL as it is. Senders differ in which other characters they encode.
pub(crate) fn check_fits_url(token: &str) -> Result<(), &'static str> {
    let token = token.trim_matches(values::text::is_blank);
    if token
        .chars()
        .all(|c| c.is_ascii_alphanumeric() || "-._~".contains(c))
    {
        Ok(())
    } else {
        Err("a secret in a URL may have only ASCII letters, digits and the characters - . _ ~")
    }
}

/// The stored form of a sender's certificate or, with a name, of the authorities that issue it.
pub(crate) fn of_certificate(pem: &str, name: &str) -> Result<HookCredential, String> {
    if pem.len() > HOOK_PEM_BYTES_MAX {
        return Err(format!(
            "it has more than {HOOK_PEM_BYTES_MAX} bytes: give only the sender's own authority"
        ));
    }
    let certificates = certs::tls::certificates(pem)?;
    let unusable = |error| format!("it is not a usable certificate of X.509 version 3: {error}");
    if name.is_empty() {
        return key_sha256(&certificates[0])
            .map(HookCredential::PublicKey)
            .map_err(unusable);
    }
    ServerName::try_from(name).map_err(|_| "the client's name is neither a DNS name nor an address")?;
    let authorities: Vec<_> = certificates.iter().map(|der| der.to_vec()).collect();
    roots(&authorities).map_err(unusable)?;
    Ok(HookCredential::IssuedTo {
        authorities,
        name: name.to_owned(),
    })
}

/// What a request shows to prove its sender.
pub(crate) struct Proof<'a> {
    pub(crate) headers: &'a HeaderMap,
    /// What follows the hook's name in the path. It must reach no log and no message.
    pub(crate) url_secret: Option<&'a str>,
    /// The client has proved that it holds the key of the first certificate.
    pub(crate) chain: &'a [CertificateDer<'static>],
    /// As it was sent. Only signatures need it.
    pub(crate) body: &'a [u8],
}

impl Hook {
    /// The error is for operators, not for the sender. It quotes no secret.
    pub(crate) fn authenticate(&self, sealer: &Sealer, proof: &Proof<'_>) -> Result<(), String> {
        let results = self
            .credentials
            .iter()
            .map(|credential| self.check(credential, sealer, proof));
        // The reason of the newest credential is the most useful one.
        results
            .reduce(|newer, older| older.or(newer))
            .expect("a hook has a credential")
    }

    fn check(&self, credential: &HookCredential, sealer: &Sealer, proof: &Proof<'_>) -> Result<(), String> {
        let leaf = || proof.chain.first().ok_or("the client showed no certificate");
        // The time that a comparison of hashes takes says nothing about the secret.
        let require = |holds: bool, problem: &str| if holds { Ok(()) } else { Err(problem.to_owned()) };
        if proof.url_secret.is_some() && !self.settings.secret_in_url {
            return Err(
                "the URL continues after the hook's name, but the hook was created without `--secret-in-url`"
                    .to_owned(),
            );
        }
        match credential {
            HookCredential::Token(hash) => {
                if let Some(token) = proof.url_secret {
                    return require(
                        sha256(token.as_bytes()) == *hash,
                        "the secret in the URL is wrong",
                    );
                }
                let mut tokens = proof.headers.values().flat_map(tokens);
                require(
                    tokens.any(|token| sha256(&token) == *hash),
                    "the token is wrong or missing: send `Authorization: Bearer TOKEN`, or the token in any header",
                )
            }
            HookCredential::SealedKey(sealed) => {
                let key = sealer
                    .open(&self.name, sealed)
                    .ok_or("the key was stored under another coordinator CA: rotate the hook")?;
                let scheme = self
                    .settings
                    .signature
                    .as_ref()
                    .ok_or("the hook has a key but no signature header")?;
                signature::verify(scheme, &key, proof.headers, proof.body, self.now.0)
            }
            HookCredential::PublicKey(hash) => require(
                key_sha256(leaf()?) == Ok(*hash),
                "the client's certificate has another key",
            ),
            HookCredential::IssuedTo { authorities, name } => {
                verify_chain(leaf()?, &proof.chain[1..], authorities, name, self.now)
                    .map_err(|error| format!("the client's certificate is refused: {error}"))
            }
        }
    }
}

/// What may be a token in a header: its last word, as in `Bearer TOKEN`, or the password of basic authentication.
///
/// Each product has its own header for a secret. Trying all of them helps no guesser: a token has at least 16 bytes.
fn tokens(header: &HeaderValue) -> Vec<Vec<u8>> {
    let value = header.to_str().unwrap_or_default().trim();
    let (scheme, word) = value.rsplit_once(' ').unwrap_or(("", value));
    let login = BASE64_STANDARD.decode(word).ok();
    let password = login
        .filter(|_| scheme.trim().eq_ignore_ascii_case("basic"))
        .and_then(|login| Some(login.splitn(2, |byte| *byte == b':').nth(1)?.to_vec()));
    password.into_iter().chain([word.into()]).collect()
}

fn verify_chain(
    leaf: &CertificateDer<'_>,
    intermediates: &[CertificateDer<'_>],
    authorities: &[Vec<u8>],
    name: &str,
    now: Timestamp,
) -> Result<(), Box<dyn std::error::Error>> {
    let verifier =
        WebPkiClientVerifier::builder_with_provider(roots(authorities)?.into(), tls::provider()).build()?;
    verifier.verify_client_cert(
        leaf,
        intermediates,
        UnixTime::since_unix_epoch(Duration::from_millis(now.0)),
    )?;
    Ok(rustls::client::verify_server_name(
        &ParsedCertificate::try_from(leaf)?,
        &ServerName::try_from(name)?,
    )?)
}

fn roots(authorities: &[Vec<u8>]) -> Result<RootCertStore, rustls::Error> {
    let mut roots = RootCertStore::empty();
    authorities
        .iter()
        .try_for_each(|der| roots.add(der.as_slice().into()))?;
    Ok(roots)
}

fn key_sha256(certificate: &CertificateDer<'_>) -> Result<Digest, rustls::Error> {
    Ok(sha256(
        &ParsedCertificate::try_from(certificate)?.subject_public_key_info(),
    ))
}

pub(super) fn sha256(bytes: &[u8]) -> Digest {
    Digest(Sha256::digest(bytes).into())
}

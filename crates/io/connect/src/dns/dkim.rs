//! DKIM, in a confined child. It has no network, so one child names the keys, and a second verifies with their records.

use std::borrow::Borrow;
use std::collections::HashMap;
use std::hash::Hash;
use std::time::Instant;

use catalogue::email::Dkim;
use futures::FutureExt as _;
use mail_auth::common::crypto::Algorithm;
use mail_auth::common::parse::TxtRecordParser as _;
use mail_auth::common::resolver::ToFqdn as _;
use mail_auth::common::verify::{DomainKey, VerifySignature as _};
use mail_auth::dkim::{DkimError, Signature};
use mail_auth::hickory_resolver::TokioResolver;
use mail_auth::hickory_resolver::config::{ResolveHosts, ResolverConfig, ResolverOpts};
use mail_auth::hickory_resolver::net::runtime::TokioRuntimeProvider;
use mail_auth::hickory_resolver::proto::op::ResponseCode;
use mail_auth::hickory_resolver::proto::rr::{Name, RData, RecordType};
use mail_auth::{
    AuthenticatedMessage, DkimOutput, DkimResult, DnsError, Error, MessageAuthenticator, Parameters,
    ResolverCache, Txt,
};
use serde::{Deserialize, Serialize};

use super::Dns;
use crate::parser::{self, Files, Job, only};
use crate::{CallError, codes};

/// Each signature costs a query and a pass over the body.
pub(super) const DKIM_SIGNATURES_MAX: usize = 10;

/// The result for one signature.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Checked {
    pub result: Dkim,
    pub domain: Option<String>,
    /// Why it did not pass.
    pub error: Option<String>,
}

impl Dns {
    /// Checks the signatures of a mail.
    pub(super) async fn check_dkim(&self, text: &[u8]) -> Result<Vec<Checked>, CallError> {
        let (names, _) = parser::run(&NameKeys, &[text]).await?;
        let mut keys = Vec::new();
        for name in names.into_iter().take(DKIM_SIGNATURES_MAX) {
            let records = self.key_records(name.trim_end_matches('.')).await;
            keys.push((name, records.map_err(|error| error.message)));
        }
        let (checked, _) = parser::run(&Verify { keys }, &[text]).await?;
        checked.map_err(|why| CallError::failed(codes::INTERNAL, why))
    }

    async fn key_records(&self, name: &str) -> Result<Vec<Vec<u8>>, CallError> {
        if Name::from_str_relaxed(name).is_err() {
            return Ok(Vec::new());
        }
        let records = self.records(name, RecordType::TXT).await?;
        let text = |record: RData| match record {
            RData::TXT(text) => Some(text.txt_data.concat()),
            _ => None,
        };
        Ok(records.into_iter().filter_map(text).collect())
    }
}

impl Checked {
    /// All that DMARC reads of a signature is its domain.
    pub(super) fn signature(&self) -> Signature {
        Signature {
            d: self.domain.clone().unwrap_or_default(),
            ..Signature::default()
        }
    }

    /// The result, as far as DMARC tells results apart.
    pub(super) fn output<'a>(&self, signature: &'a Signature) -> DkimOutput<'a> {
        let error = Error::Dns(DnsError::Resolver(self.error.clone().unwrap_or_default()));
        let output = match self.result {
            Dkim::Pass => DkimOutput::pass(),
            Dkim::TempError => DkimOutput::temp_err(error),
            _ => DkimOutput::fail(error),
        };
        output.with_signature(signature)
    }

    fn of(output: &DkimOutput<'_>) -> Option<Checked> {
        let (result, error) = match output.result() {
            DkimResult::Pass => (Dkim::Pass, None),
            // The library calls a changed body neutral. RFC 6376, 6.1.3 calls it a failure.
            DkimResult::Fail(error)
            | DkimResult::Neutral(error @ Error::Dkim(DkimError::FailedBodyHashMatch)) => {
                (Dkim::Fail, Some(error))
            }
            DkimResult::Neutral(error) => (Dkim::Neutral, Some(error)),
            DkimResult::PermError(error) => (Dkim::PermError, Some(error)),
            DkimResult::TempError(error) => (Dkim::TempError, Some(error)),
            DkimResult::None => return None,
        };
        Some(Checked {
            result,
            domain: output.signature().map(|signature| signature.d.clone()),
            error: error.map(Error::to_string),
        })
    }
}

/// Gives the names in DNS of the keys that a mail is signed with.
#[derive(Serialize, Deserialize)]
pub(crate) struct NameKeys;

impl Job for NameKeys {
    const NAME: &'static str = "signatures of the mail";
    type Output = Vec<String>;

    fn run(self, files: &[Vec<u8>], _: &mut Files) -> Vec<String> {
        let message = AuthenticatedMessage::parse(only(files)).unwrap_or_default();
        let signatures = message.dkim_headers.iter();
        signatures
            .map(|signature| signature.header.domain_key().to_fqdn().into_owned())
            .collect()
    }
}

type TxtRecords = Vec<Vec<u8>>;

#[derive(Serialize, Deserialize)]
pub(crate) struct Verify {
    /// Each name with its TXT records, or with the resolver's failure.
    keys: Vec<(String, Result<TxtRecords, String>)>,
}

impl Job for Verify {
    const NAME: &'static str = "signed mail";
    type Output = Result<Vec<Checked>, String>;

    fn run(self, files: &[Vec<u8>], _: &mut Files) -> Self::Output {
        let mut message = AuthenticatedMessage::parse(only(files)).unwrap_or_default();
        // Reports (RFC 6651) and third parties (RFC 6541) need further records, and do not change what DKIM proves.
        for signature in &mut message.dkim_headers {
            (signature.header.r, signature.header.atps) = (false, None);
        }
        let keys = self
            .keys
            .into_iter()
            .map(|(name, records)| (name.into(), key(records)));
        let keys = Keys(keys.collect());
        let verifier = offline_verifier().map_err(|error| error.to_string())?;
        let verifying = verifier.verify_dkim(Parameters::new(&message).with_txt_cache(&keys));
        let outputs = verifying
            .now_or_never()
            .ok_or("the check of DKIM waits for a record")?;
        let outputs = outputs.into_iter().map(without_weak_pass);
        Ok(outputs.filter_map(|output| Checked::of(&output)).collect())
    }
}

/// The library verifies only with a resolver. This one has no server, and opens no file for hosts or authorities.
fn offline_verifier() -> Result<MessageAuthenticator, Box<dyn std::error::Error>> {
    let mut options = ResolverOpts::default();
    options.use_hosts_file = ResolveHosts::Never;
    let tls =
        rustls::ClientConfig::builder_with_provider(rustls::crypto::aws_lc_rs::default_provider().into())
            .with_safe_default_protocol_versions()?
            .with_root_certificates(rustls::RootCertStore::empty())
            .with_no_client_auth();
    let config = ResolverConfig::from_name_servers(Vec::new());
    let resolver = TokioResolver::builder_with_config(config, TokioRuntimeProvider::default());
    Ok(MessageAuthenticator(
        resolver.with_options(options).with_tls_config(tls).build()?,
    ))
}

/// The first record that is a key, or why there is none.
fn key(records: Result<Vec<Vec<u8>>, String>) -> Txt {
    let records = match records {
        Ok(records) => records,
        Err(why) => return Txt::Error(Error::Dns(DnsError::Resolver(why))),
    };
    let keys = records.iter().map(|record| DomainKey::parse(record));
    match keys.reduce(Result::or) {
        Some(key) => key.map_or_else(Txt::Error, Txt::from),
        None => Txt::Error(Error::Dns(DnsError::RecordNotFound(ResponseCode::NXDomain))),
    }
}

/// The library passes signatures that use SHA-1 (RFC 8301) or leave out `From` (RFC 6376, 6.1.1).
fn without_weak_pass(output: DkimOutput<'_>) -> DkimOutput<'_> {
    let error = match output
        .signature()
        .filter(|_| *output.result() == DkimResult::Pass)
    {
        Some(signature) if signature.a == Algorithm::RsaSha1 => Error::Dkim(DkimError::UnsupportedAlgorithm),
        Some(signature) if !signature.h.iter().any(|name| name.eq_ignore_ascii_case("from")) => {
            Error::NoHeadersFound
        }
        _ => return output,
    };
    DkimOutput::perm_err(error)
}

/// Answers every question, so that the library never asks the network.
struct Keys(HashMap<Box<str>, Txt>);

impl ResolverCache<Box<str>, Txt> for Keys {
    fn get<Q: Hash + Eq + ?Sized>(&self, name: &Q) -> Option<Txt>
    where
        Box<str>: Borrow<Q>,
    {
        Some(self.0.get(name).cloned().unwrap_or_else(|| key(Ok(Vec::new()))))
    }

    fn remove<Q: Hash + Eq + ?Sized>(&self, _: &Q) -> Option<Txt>
    where
        Box<str>: Borrow<Q>,
    {
        None
    }

    fn insert(&self, _: Box<str>, _: Txt, _: Instant) {}
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_signature_must_be_strong_and_cover_the_sender() {
        for (a, header, passes) in [
            (Algorithm::RsaSha256, "From", true),
            (Algorithm::RsaSha256, "To", false),
            (Algorithm::RsaSha1, "From", false),
        ] {
            let h = vec![header.to_owned()];
            let signature = Signature {
                a,
                h,
                ..Signature::default()
            };
            let output = without_weak_pass(DkimOutput::pass().with_signature(&signature));
            assert_eq!(*output.result() == DkimResult::Pass, passes, "{signature:?}");
        }
    }
}

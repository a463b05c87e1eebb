//! SPF, DKIM and DMARC of a delivered mail. Headers that claim results are ignored, because senders can write them.

use std::borrow::Borrow;
use std::hash::Hash;
use std::time::Instant;

use catalogue::email::{Authenticated, Dkim, Dmarc, DmarcPolicy, Spf};
use mail::Delivery;
use mail_auth::dmarc::Policy;
use mail_auth::dmarc::verify::DmarcParameters;
use mail_auth::hickory_resolver::proto::rr::RecordType;
use mail_auth::{
    AuthenticatedMessage, DmarcResult, DnsError, Error, Parameters, ResolverCache, SpfOutput, SpfResult, Txt,
};

use super::dkim::{Checked, DKIM_SIGNATURES_MAX};
use super::{Dns, spf};
use crate::CallError;

impl Dns {
    /// Checks the sender against today's records. A resolver that fails gives `temperror`. The domain's age is not
    /// looked up.
    ///
    /// # Errors
    /// The child that checks the signatures did not finish.
    pub async fn authenticate(&self, delivery: &Delivery) -> Result<Authenticated, CallError> {
        let domain = delivery
            .from
            .first()
            .and_then(|from| domain_of(from))
            .unwrap_or_default();
        let mut result = Authenticated {
            spf: Spf::None,
            dkim: Dkim::None,
            dmarc: Dmarc::None,
            domain: Some(domain.clone()),
            domain_age_days: 0,
            domain_age_known: Some(false),
            client_ip: Some(String::new()),
            mail_from: Some(String::new()),
            dkim_domains: Some(Vec::new()),
            dmarc_policy: None,
            notes: Some(Vec::new()),
        };
        let spf = self.spf(delivery, &mut result).await;
        let text = delivery
            .signed_text
            .as_deref()
            .filter(|_| (1..=DKIM_SIGNATURES_MAX).contains(&delivery.signatures));
        let checked = match text {
            Some(text) => self.check_dkim(text).await?,
            None => Vec::new(),
        };
        add_dkim(&mut result, delivery, &checked);
        let signers: Vec<_> = checked.iter().map(Checked::signature).collect();
        let signatures: Vec<_> = checked
            .iter()
            .zip(&signers)
            .map(|(one, signer)| one.output(signer))
            .collect();
        // DMARC must judge the sender that `email.parse` reports.
        let message = AuthenticatedMessage {
            from: delivery.from.clone(),
            ..AuthenticatedMessage::default()
        };
        if delivery.from.len() != 1 || domain.is_empty() {
            result.dmarc = Dmarc::PermError;
            result.note("DMARC: the mail does not have exactly one valid sender");
            return Ok(result);
        }
        let is_complete = spf.is_some() && (delivery.signed_text.is_some() || delivery.signatures == 0);
        let (spf_domain, spf) = spf.unwrap_or_default();
        let top = format!("_dmarc.{}", domain.rsplit('.').next().unwrap_or_default());
        let skipped = SkippedName(
            self.records(&top, RecordType::TXT)
                .await
                .is_err()
                .then(|| format!("{top}.").into()),
        );
        let parameters = Parameters::new(DmarcParameters::new(&message, &signatures, &spf_domain, &spf));
        let dmarc = self
            .authenticator
            .verify_dmarc(parameters.with_txt_cache(&skipped))
            .await;
        result.dmarc = match dmarc.result() {
            DmarcResult::Pass => Dmarc::Pass,
            DmarcResult::Fail(_) if is_complete => Dmarc::Fail,
            DmarcResult::Fail(_) => {
                result.note("DMARC: a check that could not be made might have passed");
                Dmarc::None
            }
            DmarcResult::TempError(error) => {
                result.note(&format!("DMARC: {error}"));
                Dmarc::TempError
            }
            DmarcResult::PermError(_) => Dmarc::PermError,
            DmarcResult::None => Dmarc::None,
        };
        result.dmarc_policy = dmarc.dmarc_record().map(|_| match dmarc.policy() {
            Policy::Reject => DmarcPolicy::Reject,
            Policy::Quarantine => DmarcPolicy::Quarantine,
            Policy::None | Policy::Unspecified => DmarcPolicy::None,
        });
        Ok(result)
    }

    /// The checked domain and the outcome. None if the headers do not allow the check.
    async fn spf(&self, delivery: &Delivery, result: &mut Authenticated) -> Option<(String, SpfOutput)> {
        let hop = delivery
            .hops
            .iter()
            .find(|hop| !self.trusted_relays.iter().any(|relay| relay.contains(&hop.ip)));
        let Some(hop) = hop else {
            result.note("SPF: no Received header names a client outside the trusted relays");
            return None;
        };
        result.client_ip = Some(hop.ip.to_string());
        let sender = match delivery.mail_from.as_deref() {
            // RFC 7208, 2.4.
            Some("") => format!("postmaster@{}", hop.helo),
            Some(sender) => sender.to_owned(),
            None => {
                result.note("SPF: the mail has no Return-Path");
                return None;
            }
        };
        result.mail_from = Some(values::first_chars(&sender, 320).to_owned());
        let domain = domain_of(&sender).unwrap_or_default();
        let local_part = sender
            .rsplit_once('@')
            .map(|(local, _)| values::first_chars(local, 320));
        let client = spf::Client {
            ip: hop.ip,
            helo: values::first_chars(&hop.helo, 320),
            // RFC 7208, 4.3.
            local_part: local_part
                .filter(|local| !local.is_empty())
                .unwrap_or("postmaster"),
            domain: &domain,
        };
        let outcome = spf::check_host(self, &client).await.unwrap_or_else(|error| {
            let (outcome, why) = match error {
                spf::Error::Temporary(why) => (SpfResult::TempError, why),
                spf::Error::Permanent(why) => (SpfResult::PermError, why),
            };
            result.note(&format!("SPF: {why}"));
            outcome
        });
        let output = SpfOutput::new(domain.clone()).with_result(outcome);
        result.spf = match output.result() {
            SpfResult::Pass => Spf::Pass,
            SpfResult::Fail => Spf::Fail,
            SpfResult::SoftFail => Spf::SoftFail,
            SpfResult::Neutral => Spf::Neutral,
            SpfResult::TempError => Spf::TempError,
            SpfResult::PermError => Spf::PermError,
            SpfResult::None => Spf::None,
        };
        Some((domain, output))
    }
}

fn add_dkim(result: &mut Authenticated, delivery: &Delivery, signatures: &[Checked]) {
    let mut words = Vec::new();
    for checked in signatures {
        let domain = checked.domain.as_deref().unwrap_or("an unknown domain");
        words.push(checked.result);
        match &checked.error {
            Some(error) => result.note(&format!("DKIM of {domain}: {error}")),
            None => result
                .dkim_domains
                .get_or_insert_default()
                .push(domain.to_owned()),
        }
    }
    let best = [
        Dkim::Pass,
        Dkim::TempError,
        Dkim::Fail,
        Dkim::PermError,
        Dkim::Neutral,
    ]
    .into_iter()
    .find(|word| words.contains(word));
    result.dkim = best.unwrap_or_else(|| match delivery.signatures {
        0 => Dkim::None,
        1..=DKIM_SIGNATURES_MAX => {
            result.note("DKIM: the signature is malformed, or the file does not keep the signed text");
            Dkim::Neutral
        }
        _ => {
            result.note(&format!(
                "DKIM: more than {DKIM_SIGNATURES_MAX} signatures are not checked"
            ));
            Dkim::Policy
        }
    });
}

fn domain_of(address: &str) -> Option<String> {
    let domain = values::parse(values::Kind::Domain, address.rsplit_once('@')?.1).ok()?;
    (!domain.was_defanged).then_some(domain.text)
}

/// A name that counts as having no record. DMARC's tree walk ends at the top-level domain, and a failure there must not
/// discard the sender's own policy.
struct SkippedName(Option<Box<str>>);

impl ResolverCache<Box<str>, Txt> for SkippedName {
    fn get<Q: Hash + Eq + ?Sized>(&self, name: &Q) -> Option<Txt>
    where
        Box<str>: Borrow<Q>,
    {
        (self.0.as_ref()?.borrow() == name).then_some(Txt::Error(Error::Dns(DnsError::InvalidRecordType)))
    }

    fn remove<Q: Hash + Eq + ?Sized>(&self, _: &Q) -> Option<Txt>
    where
        Box<str>: Borrow<Q>,
    {
        None
    }

    fn insert(&self, _: Box<str>, _: Txt, _: Instant) {}
}

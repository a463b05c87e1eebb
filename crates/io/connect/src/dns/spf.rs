//! SPF's `check_host()` (RFC 7208, sections 4 to 6).
//!
//! That of `mail-auth` gives wrong results for `ptr`, `exists`, `ip6` and a nested `-include`, and passes broken records.

mod macros;
mod record;
#[cfg(test)]
mod tests;

use std::net::IpAddr;
use std::time::Duration;

use async_trait::async_trait;
use futures::future::BoxFuture;
use ipnet::IpNet;
use mail_auth::SpfResult;
use mail_auth::hickory_resolver::proto::rr::{Name, RData, RecordType};

use self::macros::Template;
use self::record::{Mechanism, Prefixes, Record};
use crate::CallError;

/// Terms that cause queries, and names in one answer that are followed (4.6.4).
const SPF_LOOKUPS_MAX: usize = 10;
/// Terms whose query finds nothing (4.6.4).
const SPF_VOID_LOOKUPS_MAX: usize = 2;
/// The time for the whole check (4.6.4).
const SPF_CHECK_MAX: Duration = Duration::from_secs(20);

#[async_trait]
pub(super) trait Resolver: Sync {
    /// Empty only if there is no such record.
    async fn resolve(&self, name: Name, kind: RecordType) -> Result<Vec<RData>, CallError>;
}

/// The SMTP session that is checked.
pub(super) struct Client<'a> {
    pub ip: IpAddr,
    pub helo: &'a str,
    pub local_part: &'a str,
    /// The domain of the envelope's sender.
    pub domain: &'a str,
}

/// Why a check has no result.
#[derive(Debug)]
pub(super) enum Error {
    Temporary(String),
    Permanent(String),
}

struct Check<'a> {
    resolver: &'a dyn Resolver,
    client: &'a Client<'a>,
    lookups: usize,
    void_lookups: usize,
    /// The client's names that lead back to its address, once they are needed.
    validated: Option<Vec<Name>>,
}

pub(super) async fn check_host(resolver: &dyn Resolver, client: &Client<'_>) -> Result<SpfResult, Error> {
    let mut check = Check {
        resolver,
        client,
        lookups: 0,
        void_lookups: 0,
        validated: None,
    };
    let result = tokio::time::timeout(SPF_CHECK_MAX, check.domain(client.domain)).await;
    result.map_err(|_| Error::Temporary(format!("no result within {SPF_CHECK_MAX:?}")))?
}

impl Check<'_> {
    fn domain<'a>(&'a mut self, domain: &'a str) -> BoxFuture<'a, Result<SpfResult, Error>> {
        Box::pin(async move {
            let Some(record) = self.record(domain).await? else {
                return Ok(SpfResult::None);
            };
            for (result, mechanism) in &record.directives {
                if self.matches(mechanism, domain).await? {
                    return Ok(*result);
                }
            }
            match &record.redirect {
                Some(target) => self.follow(target, domain).await,
                None => Ok(SpfResult::Neutral),
            }
        })
    }

    async fn record(&self, domain: &str) -> Result<Option<Record>, Error> {
        let answers = self.query(name_of(domain), RecordType::TXT).await?;
        let texts = answers.iter().filter_map(|answer| match answer {
            RData::TXT(text) => Some(String::from_utf8_lossy(&text.txt_data.concat()).into_owned()),
            _ => None,
        });
        let records: Vec<String> = texts.filter(|text| Record::is_spf(text)).collect();
        match records.as_slice() {
            [] => Ok(None),
            [text] => Record::parse(text).map(Some).map_err(|term| {
                Error::Permanent(format!("the record of {domain} has the invalid term {term:?}"))
            }),
            _ => Err(Error::Permanent(format!("{domain} has several records"))),
        }
    }

    /// The result of `include` or `redirect`, whose target must have a record.
    async fn follow(&mut self, target: &Template, domain: &str) -> Result<SpfResult, Error> {
        let target = self.target(Some(target), domain).await?;
        match self.domain(&target).await? {
            SpfResult::None => Err(Error::Permanent(format!(
                "{domain} refers to {target}, which has no record"
            ))),
            result => Ok(result),
        }
    }

    async fn matches(&mut self, mechanism: &Mechanism, domain: &str) -> Result<bool, Error> {
        Ok(match mechanism {
            Mechanism::All => true,
            Mechanism::Network(network) => network.contains(&self.client.ip),
            Mechanism::Include(target) => self.follow(target, domain).await? == SpfResult::Pass,
            Mechanism::A(target, prefixes) => {
                let addresses = self.look_up(target.as_ref(), domain, self.address_type()).await?;
                self.is_among(&addresses, *prefixes)
            }
            Mechanism::Mx(target, prefixes) => {
                let servers = self.look_up(target.as_ref(), domain, RecordType::MX).await?;
                self.is_mail_server(servers, *prefixes).await?
            }
            // The query is for IPv4, whatever the client uses (5.7).
            Mechanism::Exists(target) => !self
                .look_up(Some(target), domain, RecordType::A)
                .await?
                .is_empty(),
            Mechanism::Ptr(target) => {
                let target = name_of(&self.target(target.as_ref(), domain).await?);
                let names = self.validated_names().await;
                target.is_some_and(|target| names.iter().any(|name| target.zone_of(name)))
            }
        })
    }

    async fn is_mail_server(&self, servers: Vec<RData>, prefixes: Prefixes) -> Result<bool, Error> {
        if servers.len() > SPF_LOOKUPS_MAX {
            return Err(Error::Permanent(format!(
                "`mx` names more than {SPF_LOOKUPS_MAX} servers"
            )));
        }
        for server in servers {
            // The root stands for "no mail server" (RFC 7505).
            if let RData::MX(server) = server
                && !server.exchange.is_root()
                && self.is_among(
                    &self.query(Some(server.exchange), self.address_type()).await?,
                    prefixes,
                )
            {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// A name whose query fails is left out (5.5).
    async fn validated_names(&mut self) -> Vec<Name> {
        if self.validated.is_none() {
            let mut names = Vec::new();
            let pointers = self.query(Some(self.client.ip.into()), RecordType::PTR).await;
            for pointer in pointers.unwrap_or_default().into_iter().take(SPF_LOOKUPS_MAX) {
                if let RData::PTR(name) = pointer
                    && let Ok(addresses) = self.query(Some(name.0.clone()), self.address_type()).await
                    && self.is_among(&addresses, Prefixes::EXACT)
                {
                    names.push(name.0);
                }
            }
            self.validated = Some(names);
        }
        self.validated.clone().unwrap_or_default()
    }

    /// Counts a term that causes a query, and returns the name that it asks about.
    async fn target(&mut self, template: Option<&Template>, domain: &str) -> Result<String, Error> {
        self.lookups += 1;
        if self.lookups > SPF_LOOKUPS_MAX {
            return Err(Error::Permanent(format!(
                "the records need more than {SPF_LOOKUPS_MAX} lookups"
            )));
        }
        let Some(template) = template else {
            return Ok(domain.to_owned());
        };
        let mut client_name = "unknown".to_owned();
        if template.needs_client_name() {
            let (names, own) = (self.validated_names().await, name_of(domain));
            let is_foreign = |name: &&Name| !own.as_ref().is_some_and(|own| own.zone_of(name));
            if let Some(name) = names.iter().min_by_key(is_foreign) {
                client_name = name.to_ascii().trim_end_matches('.').to_owned();
            }
        }
        Ok(template.expand(self.client, domain, &client_name))
    }

    async fn look_up(
        &mut self,
        target: Option<&Template>,
        domain: &str,
        kind: RecordType,
    ) -> Result<Vec<RData>, Error> {
        let target = self.target(target, domain).await?;
        let answers = self.query(name_of(&target), kind).await?;
        self.void_lookups += usize::from(answers.is_empty());
        match self.void_lookups > SPF_VOID_LOOKUPS_MAX {
            true => Err(Error::Permanent(format!(
                "more than {SPF_VOID_LOOKUPS_MAX} lookups find nothing"
            ))),
            false => Ok(answers),
        }
    }

    /// The records without the aliases that led to them. A malformed name has none (4.3).
    async fn query(&self, name: Option<Name>, kind: RecordType) -> Result<Vec<RData>, Error> {
        let Some(name) = name else {
            return Ok(Vec::new());
        };
        let answers = self.resolver.resolve(name, kind).await;
        let mut answers = answers.map_err(|error| Error::Temporary(error.message))?;
        answers.retain(|answer| answer.record_type() == kind);
        Ok(answers)
    }

    fn address_type(&self) -> RecordType {
        match self.client.ip {
            IpAddr::V4(_) => RecordType::A,
            IpAddr::V6(_) => RecordType::AAAA,
        }
    }

    fn is_among(&self, addresses: &[RData], prefixes: Prefixes) -> bool {
        let prefix = if self.client.ip.is_ipv4() {
            prefixes.v4
        } else {
            prefixes.v6
        };
        let mut addresses = addresses.iter().filter_map(RData::ip_addr);
        addresses
            .any(|address| IpNet::new(address, prefix).is_ok_and(|network| network.contains(&self.client.ip)))
    }
}

/// Macros may put any character into a label, which the usual parser of names refuses.
fn name_of(domain: &str) -> Option<Name> {
    let labels = domain.split('.').map(str::as_bytes);
    Name::from_labels(labels).ok().filter(|_| domain.contains('.'))
}

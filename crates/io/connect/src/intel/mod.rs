//! Asks providers of threat intelligence, and sums up their answers.

mod cache;
mod finding;

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

pub use catalogue::intel::{Finding, Verdict};
use serde_json::json;
use sha2::{Digest, Sha256};
use values::Kind;

pub use self::finding::{Answer, allowed};
use crate::{Call, CallError, Connections, codes, list};

pub(crate) const ACTION: &str = "intel.lookup";
/// The error of a provider for which there is no connection.
const NOT_CONFIGURED: &str = "not_configured";
/// The error of a list that has no match, and values that were not read.
const INCOMPLETE: &str = "incomplete";

/// A question about one value.
#[derive(Clone, Debug)]
pub struct Question {
    pub kind: Kind,
    /// In its canonical spelling.
    pub value: String,
    /// As it was given.
    given: String,
    /// How old a stored answer may be.
    age_max: Duration,
    timeout: Duration,
}

impl Question {
    /// # Errors
    /// The value is not of this kind. No provider would know it, which must not pass for a good reputation.
    pub fn new(kind: &str, value: &str, age_max: Duration, timeout: Duration) -> Result<Question, CallError> {
        let invalid = |why: String| CallError::failed(codes::PARAMETERS, why);
        let kind =
            Kind::from_name(kind).ok_or_else(|| invalid(format!("{kind:?} is not a valid value type")))?;
        // Browsers follow a link with spaces, so a space must not hide a link from the providers.
        let spelled = if kind == Kind::Url {
            value.trim().replace(' ', "%20")
        } else {
            value.to_owned()
        };
        let parsed = values::parse(kind, &spelled).map_err(|error| invalid(error.to_string()))?;
        Ok(Question {
            kind,
            value: parsed.text,
            given: value.to_owned(),
            age_max,
            timeout,
        })
    }

    /// The address or name that the value leads to. That of a URL is the one that a browser would contact.
    pub fn host(&self) -> Option<String> {
        match self.kind {
            Kind::Ip | Kind::Domain => Some(self.value.clone()),
            Kind::Url => Some(
                url::Url::parse(&self.value)
                    .ok()?
                    .host_str()?
                    .trim_matches(['[', ']', '.'])
                    .to_owned(),
            ),
            _ => None,
        }
    }

    /// The host or the mail domain of the value, and for a name its parents. An entry with one of them covers the value.
    fn hosts(&self) -> Vec<String> {
        let host = match self.kind {
            Kind::Email => self.value.rsplit('@').next().map(str::to_owned),
            _ => self.host(),
        };
        let parent = |name: &String| {
            let (_, parent) = name.split_once('.').filter(|_| name.parse::<IpAddr>().is_err())?;
            parent.contains('.').then(|| parent.to_owned())
        };
        std::iter::successors(host, parent).collect()
    }

    fn sha256(&self) -> String {
        match self.kind {
            Kind::Sha256 => self.value.clone(),
            _ => hex::encode(Sha256::digest(&self.value)),
        }
    }
}

/// The warning for an entry that includes private addresses.
pub(crate) fn warn_of_private(entry: &str) -> Option<String> {
    indicators::is_private(entry).then(|| {
        format!("warning: the entry {entry} includes private addresses, which your own hosts may have")
    })
}

/// Makes look-ups. A clone shares the stored answers.
#[derive(Clone, Default)]
pub struct Intel(Arc<cache::Cache>);

impl Intel {
    /// Asks all providers at once.
    ///
    /// # Errors
    /// None of them answered.
    pub async fn lookup(
        &self,
        connections: &Connections,
        question: &Question,
        providers: &[String],
    ) -> Result<Finding, CallError> {
        let mut seen = BTreeSet::new();
        let asking = providers.iter().filter(|provider| seen.insert(*provider));
        let asking: Vec<_> = asking
            .map(|provider| self.ask_in_time(connections, question, provider))
            .collect();
        finding::sum_up(question, futures::future::join_all(asking).await)
    }

    async fn ask_in_time(&self, connections: &Connections, question: &Question, provider: &str) -> Answer {
        let answer = tokio::time::timeout(question.timeout, self.ask(connections, question, provider)).await;
        let silent = |_| {
            Err(CallError::failed(
                codes::TIMEOUT,
                format!("no answer within {:?}", question.timeout),
            ))
        };
        Answer {
            provider: provider.to_owned(),
            ..answer.unwrap_or_else(silent).unwrap_or_else(Answer::failure)
        }
    }

    async fn ask(
        &self,
        connections: &Connections,
        question: &Question,
        provider: &str,
    ) -> Result<Answer, CallError> {
        let key = format!("{provider}/{}/{}", question.kind.name(), question.sha256());
        let call = async {
            let parameters =
                json!({"type": question.kind.name(), "value": question.value, "hosts": question.hosts()});
            // A server that honours the key would give its old answer to the same key.
            let idempotency_key = &format!("{key}/{}", jiff::Timestamp::now().as_nanosecond());
            let call = Call {
                action: ACTION,
                parameters: &parameters,
                idempotency_key,
                read_deadline: crate::ReadDeadline::default(),
                evidence: None,
            };
            list::entries::judge(&connections.call(provider, &call).await?, question).await
        };
        // A stored answer is the provider's too.
        connections.check_allowed(provider)?;
        match connections.kind(provider) {
            None => Err(CallError::failed(
                NOT_CONFIGURED,
                format!("this coordinator has no connection {provider:?}"),
            )),
            // A list is in memory, and a stored answer would hide its refresh.
            Some(list::KIND) => call.await,
            Some(_) => {
                // A reload may have given the name to another provider.
                let stored = format!(
                    "{key}/{}",
                    hex::encode(connections.fingerprint(provider).unwrap_or_default())
                );
                self.0.get_or_ask(&stored, question.age_max, call).await
            }
        }
    }
}

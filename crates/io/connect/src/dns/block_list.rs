//! `intel.lookup` in block lists that are asked by DNS (RFC 5782).

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr};

use catalogue::intel::Verdict;
use futures::future::join_all;
use mail_auth::hickory_resolver::proto::rr::{RData, RecordType};
use serde::Deserialize;
use serde_json::{Value, json};
use url::Url;

use super::{Dns, list_codes};
use crate::{CallError, ConfigError, codes};

/// The lowest score that is `malicious`, as for other lists.
const MALICIOUS_FROM: u8 = 75;

/// One reason for which an entry is listed.
struct Listing {
    /// `LIST=CODE`.
    tag: String,
    score: u8,
}

#[derive(Deserialize)]
pub(super) struct Question {
    #[serde(rename = "type")]
    kind: String,
    value: String,
}

impl Dns {
    pub(super) async fn look_up(&self, question: Question) -> Result<Value, CallError> {
        let unsupported = || {
            CallError::failed(
                codes::UNSUPPORTED,
                format!("no block list of this connection supports this {}", question.kind),
            )
        };
        let host = match question.kind.as_str() {
            "ip" | "domain" => Some(question.value.clone()),
            "url" => Url::parse(&question.value)
                .ok()
                .and_then(|url| Some(url.host_str()?.trim_matches(['[', ']', '.']).to_owned())),
            _ => None,
        };
        let host = host.ok_or_else(unsupported)?;
        let (entry, zones) = match host.parse() {
            Ok(ip) => (reversed(ip), &self.block_lists),
            Err(_) => (host, &self.domain_block_lists),
        };
        if zones.is_empty() {
            return Err(unsupported());
        }
        let answers = join_all(zones.iter().map(|zone| self.listings(&entry, zone))).await;
        let mut listings: Vec<&Listing> = answers.iter().flatten().flatten().collect();
        listings.sort_by_key(|listing| Reverse(listing.score));
        let score = listings.first().map_or(0, |listing| listing.score);
        // The list that failed might have said worse.
        if let Some(error) = answers.iter().find_map(|answer| answer.as_ref().err())
            && score < MALICIOUS_FROM
        {
            return Err(error.clone());
        }
        let verdict = match score {
            0 => Verdict::Unknown,
            1..MALICIOUS_FROM => Verdict::Suspicious,
            _ => Verdict::Malicious,
        };
        let tags: Vec<&str> = listings
            .iter()
            .take(32)
            .map(|listing| listing.tag.as_str())
            .collect();
        Ok(json!({"verdict": verdict, "score": score, "tags": tags}))
    }

    /// A misspelled or closed list looks like an empty one, except that it lacks the standard's test entry.
    pub(super) async fn check_lists(&self) -> Result<usize, CallError> {
        for (entry, absent, zones) in [
            ("2.0.0.127", "1.0.0.127", &self.block_lists),
            ("test", "invalid", &self.domain_block_lists),
        ] {
            for zone in zones {
                if self.listings(entry, zone).await?.is_empty() {
                    let message = format!(
                        "the list {} lacks the test entry `{entry}`: check its name, and that it serves your resolver",
                        public_name(zone)
                    );
                    return Err(CallError::failed(codes::BAD_ANSWER, message));
                }
                // A list that has shut down may answer yes to everything, so that people stop asking it.
                if self
                    .listings(absent, zone)
                    .await
                    .is_ok_and(|listings| !listings.is_empty())
                {
                    let message = format!(
                        "the list {} has `{absent}`, which no list may have: it seems to list everything, so remove it",
                        public_name(zone)
                    );
                    return Err(CallError::failed(codes::BAD_ANSWER, message));
                }
            }
        }
        Ok(self.block_lists.len() + self.domain_block_lists.len())
    }

    async fn listings(&self, entry: &str, zone: &str) -> Result<Vec<Listing>, CallError> {
        let records = self.records(&format!("{entry}.{zone}"), RecordType::A).await?;
        let list = public_name(zone);
        let listing = |code| match code {
            IpAddr::V4(code) if is_listing(code) => {
                let tag = format!("{list}={code}");
                let configured = self.scores.get(&tag).or(self.scores.get(list)).copied();
                let score = configured.unwrap_or_else(|| list_codes::score(zone, code));
                Ok(Listing { tag, score })
            }
            _ => Err(CallError::failed(
                codes::REFUSED,
                format!(
                    "the list {list} answered {code}, which is an error code, not a listing: query it through your own resolver"
                ),
            )),
        };
        records.iter().filter_map(RData::ip_addr).map(listing).collect()
    }
}

/// A key that names no list would be ignored without a word.
pub(super) fn check_scores(scores: &BTreeMap<String, u8>, zones: &[String]) -> Result<(), ConfigError> {
    let lists: Vec<&str> = zones.iter().map(|zone| public_name(zone)).collect();
    for (key, score) in scores {
        let (list, code) = key.split_once('=').unwrap_or((key, "127.0.0.2"));
        if !lists.contains(&list) || !code.parse().is_ok_and(is_listing) || *score > list_codes::HARMFUL {
            let problem = format!(
                "expected \"LIST\" or \"LIST=127.0.0.2\" with a score from 0 to 100; the lists are: {}",
                lists.join(", ")
            );
            return Err(ConfigError::new("scores", problem));
        }
    }
    Ok(())
}

/// Lists refuse a resolver with 127.0.0.1 or 127.255.255.x. A parked domain answers with a real address.
fn is_listing(code: Ipv4Addr) -> bool {
    code.is_loopback() && !matches!(code.octets(), [_, 0, 0, 1] | [_, 255, 255, _] | [.., 255])
}

/// The last three labels, without a customer's key before them.
fn public_name(zone: &str) -> &str {
    zone.rmatch_indices('.')
        .nth(2)
        .map_or(zone, |(dot, _)| &zone[dot + 1..])
}

fn reversed(ip: IpAddr) -> String {
    let labels: Vec<String> = match ip.to_canonical() {
        IpAddr::V4(ip) => ip.octets().iter().rev().map(u8::to_string).collect(),
        IpAddr::V6(ip) => hex::encode(ip.octets()).chars().rev().map(String::from).collect(),
    };
    labels.join(".")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refusal_is_no_listing() {
        for (code, listed) in [
            ("127.0.0.2", true),
            ("127.0.1.4", true),
            ("127.0.0.1", false),
            ("127.255.255.254", false),
            ("192.0.2.1", false),
        ] {
            assert_eq!(is_listing(code.parse().unwrap()), listed, "{code}");
        }
    }

    #[test]
    fn scores_must_name_a_list() {
        for (key, score, is_valid) in [
            ("a.bl.example", 0, true),
            ("a.bl.example=127.0.0.3", 100, true),
            ("a.bl.example=3", 50, false),
            ("a.bl.example", 101, false),
            ("other.example", 50, false),
        ] {
            let checked = check_scores(
                &[(key.to_owned(), score)].into(),
                &["key.a.bl.example".to_owned()],
            );
            assert_eq!(checked.is_ok(), is_valid, "{key}");
        }
    }

    #[test]
    fn ipv6_is_reversed_by_digit() {
        assert_eq!(
            reversed("2001:db8::1f".parse().unwrap()),
            format!("f.1.{}8.b.d.0.1.0.0.2", "0.".repeat(22))
        );
    }
}

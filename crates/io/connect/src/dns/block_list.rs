//! `intel.lookup` in block lists that are asked by DNS (RFC 5782).

use std::net::{IpAddr, Ipv4Addr};

use futures::future::join_all;
use mail_auth::hickory_resolver::proto::rr::{RData, RecordType};
use serde::Deserialize;
use serde_json::{Value, json};
use url::Url;

use super::Dns;
use crate::{CallError, codes};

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
        let tags: Vec<&String> = answers.iter().flatten().flatten().take(32).collect();
        if !tags.is_empty() {
            return Ok(json!({"verdict": "malicious", "score": 100, "tags": tags}));
        }
        // "Not listed" needs the answer of every list.
        answers.into_iter().try_for_each(|answer| answer.map(drop))?;
        Ok(json!({"verdict": "unknown", "score": 0}))
    }

    /// A misspelled or closed list looks like an empty one, except that it lacks the standard's test entry.
    pub(super) async fn check_lists(&self) -> Result<usize, CallError> {
        for (entry, zones) in [
            ("2.0.0.127", &self.block_lists),
            ("test", &self.domain_block_lists),
        ] {
            for zone in zones {
                if self.listings(entry, zone).await?.is_empty() {
                    let message = format!(
                        "the list {} lacks the test entry `{entry}`: check its name, and that it serves your resolver",
                        public_name(zone)
                    );
                    return Err(CallError::failed(codes::BAD_ANSWER, message));
                }
            }
        }
        Ok(self.block_lists.len() + self.domain_block_lists.len())
    }

    /// `LIST=CODE` for each reason for which the entry is listed.
    async fn listings(&self, entry: &str, zone: &str) -> Result<Vec<String>, CallError> {
        let records = self.records(&format!("{entry}.{zone}"), RecordType::A).await?;
        let list = public_name(zone);
        let listing = |code| match code {
            IpAddr::V4(code) if is_listing(code) => Ok(format!("{list}={code}")),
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
    fn ipv6_is_reversed_by_digit() {
        assert_eq!(
            reversed("2001:db8::1f".parse().unwrap()),
            format!("f.1.{}8.b.d.0.1.0.0.2", "0.".repeat(22))
        );
    }
}

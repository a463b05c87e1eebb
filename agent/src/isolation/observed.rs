//! Reads our tables from the firewall and compares them with the rules that were applied.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use host::firewall::document::{INET, NETDEV};
use host::firewall::links::Link;
use host::firewall::nft::{Nft, NftError};
use serde_json::Value;

/// The maximum number of edits reported.
const EDITS_MAX: usize = 100;

/// The maximum length of one reported edit, in characters.
const EDIT_LENGTH_MAX: usize = 400;

/// Our tables as they are.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Observed {
    /// Our table is there.
    pub present: bool,
    /// Whether the lease is active, so that packets are filtered.
    pub leased: bool,
    /// The remaining lease time in seconds, according to the kernel.
    pub lease_left_s: u64,
    /// How far nft's slowness can put the kernel's lease from the agent's: the time of a load and of a listing.
    pub lag: Duration,
    /// Every object but the lease's elements, one a line, without the kernel's handles.
    pub lines: Vec<String>,
}

/// Looks at both tables.
pub async fn observe(nft: &Nft) -> Result<Observed, NftError> {
    let mut observed = Observed::default();
    let began = Instant::now();
    let (inet, netdev) = tokio::join!(nft.list(INET), nft.list(NETDEV));
    observed.lag = 2 * began.elapsed();
    if let Some(objects) = inet? {
        observed.present = true;
        observed.take(objects);
    }
    // A kernel without this family has no such table either.
    match netdev {
        Ok(Some(objects)) => observed.take(objects),
        Ok(None) | Err(NftError::Refused(_)) => {}
        Err(error) => return Err(error),
    }
    Ok(observed)
}

/// Lists outside changes since `baseline`. `links` are the current links; the kernel itself removes the rules of a
/// deleted link.
pub fn foreign_edits(baseline: &[String], now: &Observed, links: &BTreeSet<Link>) -> Vec<String> {
    if !now.present {
        return vec!["the isolation's table was deleted by somebody else".to_owned()];
    }
    let mut edits = Vec::new();
    let baseline: Vec<&String> = baseline
        .iter()
        .filter(|line| now.lines.contains(line) || !is_of_lost_link(line, links))
        .collect();
    let mut left = baseline.clone();
    for line in &now.lines {
        match left.iter().position(|known| *known == line) {
            Some(index) => {
                left.remove(index);
            }
            None => edits.push(format!("added: {line}")),
        }
    }
    edits.extend(left.into_iter().map(|line| format!("missing: {line}")));
    if edits.is_empty() && !baseline.iter().copied().eq(&now.lines) {
        edits.push("the rules are in another order".to_owned());
    }
    edits.truncate(EDITS_MAX);
    edits
        .iter()
        .map(|edit| values::first_chars(edit, EDIT_LENGTH_MAX).to_owned())
        .collect()
}

/// Whether the line is a chain or rule of a link that no longer exists.
fn is_of_lost_link(line: &str, links: &BTreeSet<Link>) -> bool {
    let object: Value = serde_json::from_str(line).unwrap_or_default();
    let name = object["chain"]["name"]
        .as_str()
        .or(object["rule"]["chain"].as_str());
    let number = name.and_then(|name| name.strip_prefix("in").or(name.strip_prefix("out")));
    number
        .and_then(|number| number.parse::<u32>().ok())
        .is_some_and(|number| links.iter().all(|link| link.index != number))
}

impl Observed {
    fn take(&mut self, objects: Vec<Value>) {
        for mut object in objects {
            let Some((kind, body)) = object.as_object_mut().and_then(|object| object.iter_mut().next())
            else {
                continue;
            };
            if kind == "metainfo" {
                continue;
            }
            let is_lease = kind == "set" && body["name"] == "lease";
            if let Some(body) = body.as_object_mut() {
                body.remove("handle");
                if body
                    .get("name")
                    .and_then(Value::as_str)
                    .is_some_and(|name| name.starts_with(super::pod_rules::SEEN))
                {
                    body.retain(|key, _| key != "elem" && key != "count");
                }
                if is_lease && let Some(Value::Array(elements)) = body.remove("elem") {
                    self.leased |= !elements.is_empty();
                    let left = elements
                        .iter()
                        .filter_map(|element| element["elem"]["expires"].as_u64());
                    self.lease_left_s = self.lease_left_s.max(left.max().unwrap_or(0));
                }
            }
            self.lines.push(sorted(&object).to_string());
        }
    }
}

/// Sorts object keys recursively. serde_json's own key order depends on the features that other crates enable.
fn sorted(value: &Value) -> Value {
    let mut value = value.clone();
    value.sort_all_objects();
    value
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn rule(chain: &str, handle: u32) -> Value {
        json!({"rule": {"chain": chain, "handle": handle}})
    }

    fn listed(objects: Vec<Value>) -> Observed {
        let mut observed = Observed {
            present: true,
            ..Observed::default()
        };
        observed.take(objects);
        observed
    }

    #[test]
    fn edits_are_reported_and_handles_and_the_lease_are_none() {
        let lease = |left: u32| json!({"set": {"name": "lease", "elem": [{"elem": {"val": "ipv4", "expires": left}}]}});
        let before = listed(vec![lease(9), rule("a", 1), rule("b", 2)]);
        assert_eq!((before.leased, before.lease_left_s), (true, 9));
        let no_links = BTreeSet::new();
        let edits = |now: &Observed| foreign_edits(&before.lines, now, &no_links);
        assert_eq!(
            edits(&listed(vec![lease(3), rule("a", 7), rule("b", 8)])),
            Vec::<String>::new()
        );
        assert_eq!(
            edits(&listed(vec![lease(3), rule("a", 1), rule("c", 2)])),
            [
                "added: {\"rule\":{\"chain\":\"c\"}}",
                "missing: {\"rule\":{\"chain\":\"b\"}}"
            ]
        );
        assert_eq!(
            edits(&listed(vec![lease(3), rule("b", 1), rule("a", 2)])),
            ["the rules are in another order"]
        );
        assert_eq!(edits(&Observed::default()).len(), 1);
    }

    #[test]
    fn rules_that_went_with_their_link_are_no_edit() {
        let link = |index| Link {
            index,
            name: "eth0".to_owned(),
            wireless: false,
        };
        let before = listed(vec![rule("out2", 1), rule("out3", 2)]);
        let now = listed(vec![rule("out2", 1)]);
        let edits = |links| foreign_edits(&before.lines, &now, &BTreeSet::from(links));
        assert_eq!(edits([link(2), link(4)]), Vec::<String>::new());
        assert_eq!(edits([link(2), link(3)]).len(), 1);
    }
}

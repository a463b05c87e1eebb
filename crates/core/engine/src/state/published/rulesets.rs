//! Published rule sets. Their texts are evidence. The document of a rule set lists the hashes of its versions, one a
//! line, the newest last.

use serde_json::Value;

use crate::command::DocumentKind;
use crate::id::Digest;
use crate::state::State;

/// The parameters of actions that may name a rule set.
const PARAMETERS: [&str; 5] = ["checks", "definitions", "rules", "sigma", "yara"];

impl State {
    /// The evidence that `ruleset://NAME` or `ruleset://NAME@sha256:PREFIX` names. None if it is not published.
    pub fn ruleset(&self, reference: &str) -> Option<Digest> {
        let (name, prefix) = split(reference)?;
        let mut versions = self.document(DocumentKind::Ruleset, name)?.text.lines();
        let version = match prefix {
            None => versions.next_back(),
            // The oldest match wins, so that no later version can take over a short prefix.
            Some(prefix) => versions.find(|hash| hash.starts_with(prefix)),
        };
        version?.parse().ok()
    }

    /// The rule sets that these parameters name and that are not published.
    pub fn missing_rulesets<'a>(&self, parameters: &'a Value) -> Vec<&'a str> {
        let references = PARAMETERS.iter().filter_map(|name| parameters[name].as_str());
        references
            .filter(|reference| split(reference).is_some() && self.ruleset(reference).is_none())
            .collect()
    }

    /// Pins each published rule set in a task's parameters by its whole hash, so that the log says which rules ran.
    pub(crate) fn pin_rulesets(&self, parameters: &mut Value) {
        for parameter in PARAMETERS {
            if let Some(Value::String(reference)) = parameters.get_mut(parameter)
                && let (Some((name, _)), Some(sha256)) = (split(reference), self.ruleset(reference))
            {
                *reference = format!("ruleset://{name}@sha256:{sha256}");
            }
        }
    }
}

/// The name, and the prefix of the hash.
fn split(reference: &str) -> Option<(&str, Option<&str>)> {
    let rest = reference.strip_prefix("ruleset://")?;
    Some(
        rest.split_once("@sha256:")
            .map_or((rest, None), |(name, prefix)| (name, Some(prefix))),
    )
}

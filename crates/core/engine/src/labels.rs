//! Detects mistyped labels. Playbooks compare labels exactly, so a host with `Critical` escapes a rule for `critical`.

use std::collections::{BTreeMap, BTreeSet};

use expr::nearest::nearest;

use crate::State;
use crate::id::AgentId;
use crate::limits::CRITICAL_LABEL;

/// Whether a host has a label, ignoring case and blanks around it.
pub(crate) fn has(labels: &BTreeMap<String, String>, name: &str, value: &str) -> bool {
    fn lower(text: &str) -> impl Iterator<Item = char> {
        text.chars().flat_map(char::to_lowercase)
    }
    let same = |text: &str, wanted: &str| lower(text.trim()).eq(lower(wanted));
    labels
        .iter()
        .any(|(key, label)| same(key, name) && same(label, value))
}

/// Returns warnings about likely typos in a host's new labels. Labels that `agent` already has are skipped.
pub fn typo_warnings(
    state: &State,
    agent: Option<&AgentId>,
    labels: &BTreeMap<String, String>,
) -> Vec<String> {
    let own = agent.and_then(|id| state.agent(id)).map(|agent| &agent.labels);
    let is_new = |(key, value): &(&String, &String)| own.and_then(|own| own.get(*key)) != Some(*value);
    let new: Vec<_> = labels.iter().filter(is_new).collect();
    if new.is_empty() {
        return Vec::new();
    }
    let (critical, value) = CRITICAL_LABEL;
    let mut known: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::from([(critical, BTreeSet::from([value]))]);
    for other in state.agents().filter(|other| Some(&other.id) != agent) {
        for (key, value) in &other.labels {
            known.entry(key).or_default().insert(value);
        }
    }
    let doubt = |(key, value): (&String, &String)| {
        match known.get(key.as_str()) {
        Some(values) => near(value, values.iter().copied()).map(|near| {
            format!("{key}={value} is a new value of {key}, and others have {key}={near}: playbooks that ask for that do not mean this host")
        }),
        None => near(key, known.keys().copied()).map(|near| {
            format!("{key} is a new label, and there is {near}: playbooks that ask for that do not mean this host")
        }),
    }
    };
    let joined = new.iter().filter_map(|(key, value)| joined(key, value));
    joined.chain(new.iter().copied().filter_map(doubt)).collect()
}

/// Warns about several labels written as one, as in `criticality=critical,env=prod`.
fn joined(key: &str, value: &str) -> Option<String> {
    let (first, others) = value.split_once(',')?;
    let is_label = |part: &str| {
        part.split_once('=')
            .is_some_and(|(key, _)| !key.trim().is_empty())
    };
    // `owner=cn=ann,ou=web` is one name.
    let are_several = !first.contains('=') && others.split(',').all(is_label);
    are_several.then(|| {
        let apart = value.split(',').map(str::trim).collect::<Vec<_>>().join(" ");
        format!("{key} has the one value {value:?}; several labels are given apart: {key}={apart}")
    })
}

/// The known word of which this one may be a typo. None: the word is known, or resembles none.
fn near<'a>(word: &str, known: impl Iterator<Item = &'a str> + Clone) -> Option<&'a str> {
    if known.clone().any(|known| known == word) {
        return None;
    }
    let wanted = word.to_lowercase();
    let is_same = |known: &&str| known.to_lowercase() == wanted;
    if let Some(same) = known.clone().find(is_same) {
        return Some(same);
    }
    // `rack-11` is not a typo of `rack-12`.
    let letters = |text: &str| text.chars().filter(|c| !c.is_numeric()).collect::<String>();
    let others = known.filter(|known| letters(&known.to_lowercase()) != letters(&wanted));
    nearest(&wanted, others)
}

#[cfg(test)]
mod tests {
    use super::{joined, near};

    #[test]
    fn labels_that_were_written_as_one_are_told_from_a_value_with_a_comma() {
        assert_eq!(
            joined("criticality", "critical,env=prod").as_deref(),
            Some(
                "criticality has the one value \"critical,env=prod\"; several labels are given apart: \
                 criticality=critical env=prod"
            )
        );
        for value in ["critical", "Hamburg, harbour", "cn=ann,ou=web"] {
            assert_eq!(joined("note", value), None);
        }
    }

    #[test]
    fn slips_are_told_from_other_values() {
        let known = ["critical", "rack-11", "production"];
        let found = |word| near(word, known.into_iter());
        assert_eq!(found("critical"), None);
        assert_eq!(found("Critical"), Some("critical"));
        assert_eq!(found("critcal"), Some("critical"));
        assert_eq!(found("Prodution"), Some("production"));
        assert_eq!(found("rack-12"), None);
        assert_eq!(found("test"), None);
    }
}

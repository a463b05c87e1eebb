//! Compares the coordinators' settings, and names those that differ.

use std::collections::{BTreeMap, BTreeSet};

use aws_lc_rs::hmac;
use proto::v1;

use super::{Answers, listed};
use crate::config::Settings;

/// The tags of one member's section, by key.
type Section<'a> = BTreeMap<&'a str, &'a [u8]>;

/// The settings as they leave this node. The key keeps everybody but coordinators from trying values against a tag.
pub(super) fn tags(key: &hmac::Key, settings: Settings) -> Vec<v1::SettingTag> {
    let tagged = settings.into_iter().map(|((section, name), value)| {
        let message = [section.as_bytes(), name.as_bytes(), &value[..]].join(&0);
        v1::SettingTag {
            section,
            key: name,
            tag: hmac::sign(key, &message).as_ref().to_vec().into(),
        }
    });
    tagged.collect()
}

/// One or two sentences for each section that is not the same on all members.
pub(super) fn describe(answers: &Answers<'_>) -> Vec<String> {
    let mut sections: BTreeMap<&str, BTreeMap<&str, Section<'_>>> = BTreeMap::new();
    // An older member sends no settings, and is left out.
    let mut members = BTreeSet::new();
    for (member, answer) in answers {
        for setting in &answer.settings {
            members.insert(member.as_str());
            let section = sections.entry(&setting.section).or_default();
            section
                .entry(member)
                .or_default()
                .insert(&setting.key, &setting.tag);
        }
    }
    let mut sentences = Vec::new();
    for (name, by_member) in &sections {
        let (having, lacking): (Vec<&str>, Vec<&str>) =
            members.iter().partition(|member| by_member.contains_key(*member));
        if !lacking.is_empty() {
            let fix = match name.strip_prefix("connections.") {
                Some(connection) => {
                    format!(
                        "`cordon connection move {connection}` gives it to all coordinators, unless it reads a local file; then add it on each"
                    )
                }
                None => format!("make coordinator.toml the same as on {}", listed(&having)),
            };
            sentences.push(format!("[{name}] is missing on {}: {fix}", listed(&lacking)));
        }
        sentences.extend(describe_values(name, by_member));
    }
    sentences
}

fn describe_values(name: &str, by_member: &BTreeMap<&str, Section<'_>>) -> Option<String> {
    let mut variants: BTreeMap<&Section<'_>, Vec<&str>> = BTreeMap::new();
    for (member, section) in by_member {
        variants.entry(section).or_default().push(member);
    }
    let mut variants = Vec::from_iter(variants);
    variants.sort_by_key(|(_, members)| std::cmp::Reverse(members.len()));
    let [(usual, most), (_, next), ..] = variants.as_slice() else {
        return None;
    };
    let keys: BTreeSet<&str> = by_member.values().flat_map(BTreeMap::keys).copied().collect();
    let differs = |key: &&str| {
        by_member
            .values()
            .any(|section| section.get(key) != usual.get(key))
    };
    let keys = listed(&Vec::from_iter(keys.into_iter().filter(differs)));
    let all = Vec::from_iter(by_member.keys().copied());
    if most.len() == next.len() {
        return Some(format!(
            "[{name}] differs between {} in {keys}: make coordinator.toml the same on all",
            listed(&all)
        ));
    }
    let odd = Vec::from_iter(all.into_iter().filter(|member| !most.contains(member)));
    Some(format!(
        "[{name}] differs on {} in {keys}: make coordinator.toml the same as on {}",
        listed(&odd),
        listed(most)
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each member has settings like `raft/tick_ms=5`.
    fn check(members: &[&[&str]]) -> Vec<String> {
        let key = hmac::Key::new(hmac::HMAC_SHA256, b"key");
        let setting = |text: &&str| {
            let (name, value) = text.split_once('=').unwrap();
            let (section, key) = name.split_once('/').unwrap();
            ((section.to_owned(), key.to_owned()), [value.parse().unwrap(); 32])
        };
        let reply = |settings: &&[&str]| v1::HealthReply {
            settings: tags(&key, settings.iter().map(setting).collect()),
            ..Default::default()
        };
        let replies = Vec::from_iter(members.iter().map(reply));
        describe(&Vec::from_iter(
            (1..).map(|number| format!("c{number}")).zip(&replies),
        ))
    }

    #[test]
    fn differences_name_the_minority_or_else_all() {
        let usual: &[&str] = &["raft/tick_ms=5", "raft/election_ticks=9", "hooks/=0"];
        let odd: &[&str] = &["raft/tick_ms=6", "raft/election_ticks=9"];
        assert_eq!(check(&[usual, usual, usual]), [""; 0]);
        assert_eq!(
            check(&[usual, odd, usual]),
            [
                "[hooks] is missing on c2: make coordinator.toml the same as on c1 and c3",
                "[raft] differs on c2 in tick_ms: make coordinator.toml the same as on c1 and c3"
            ]
        );
        assert_eq!(
            check(&[usual, odd])[1],
            "[raft] differs between c1 and c2 in tick_ms: make coordinator.toml the same on all"
        );
    }

    #[test]
    fn differences_leave_out_an_older_member() {
        assert_eq!(check(&[&["hooks/=0"], &[]]), [""; 0]);
    }
}

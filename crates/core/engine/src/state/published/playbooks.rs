//! Published playbooks: immutable texts, by name and version.

use std::collections::BTreeMap;
use std::sync::Arc;

use imbl::OrdMap;
use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::command::{Actor, Publish};
use crate::effect::Reply;
use crate::error::Refusal;
use crate::id::Digest;
use crate::limits::{MESSAGE_BYTES_MAX, PLAYBOOK_BYTES_MAX, PUBLISHED_BYTES_MAX, PUBLISHED_MAX};
use crate::state::fleet::enrolment::within;
use crate::state::history::archive::ARCHIVE_LEVEL;
use crate::state::{ApplyContext, State};
use crate::time::Timestamp;

/// One version of a playbook.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Published {
    /// The playbook's name.
    pub name: String,
    /// The version, chosen by the author. Each is greater than the previous one.
    pub version: u32,
    /// The source text, as submitted.
    pub text: Arc<str>,
    /// SHA-256 of the manifest that it compiled to.
    pub manifest_hash: Digest,
    /// The author's note on the change; may be empty.
    pub note: String,
    /// The operator who published it.
    pub published_by: String,
    /// When it was published.
    pub published_at: Timestamp,
}

/// All published playbooks.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Playbooks {
    by_name: OrdMap<String, BTreeMap<u32, Published>>,
    /// Derived: how many there are, and the bytes of their texts.
    count: usize,
    bytes: usize,
}

impl Playbooks {
    /// One version; None: the newest.
    pub fn get(&self, name: &str, version: Option<u32>) -> Option<&Published> {
        let versions = self.by_name.get(name)?;
        match version {
            Some(version) => versions.get(&version),
            None => versions.last_key_value().map(|(_, published)| published),
        }
    }

    /// The versions of a playbook, the oldest first.
    pub fn versions(&self, name: &str) -> impl DoubleEndedIterator<Item = &Published> {
        self.by_name.get(name).into_iter().flat_map(BTreeMap::values)
    }

    /// The newest version of each, by name.
    pub fn newest(&self) -> impl Iterator<Item = &Published> {
        self.by_name
            .values()
            .filter_map(|versions| versions.last_key_value().map(|(_, published)| published))
    }

    /// All, by name and version.
    pub fn iter(&self) -> impl Iterator<Item = &Published> {
        self.by_name.values().flat_map(BTreeMap::values)
    }

    pub(crate) fn insert(&mut self, published: Published) {
        self.count += 1;
        self.bytes += published.text.len();
        self.by_name
            .entry(published.name.clone())
            .or_default()
            .insert(published.version, published);
    }

    fn remove(&mut self, name: &str, version: u32) {
        if let Some(removed) = self
            .by_name
            .get_mut(name)
            .and_then(|versions| versions.remove(&version))
        {
            self.count -= 1;
            self.bytes -= removed.text.len();
        }
    }
}

impl State {
    pub(in crate::state) fn publish(
        &mut self,
        publish: &Publish,
        ctx: &mut ApplyContext<'_>,
    ) -> Result<Reply, Refusal> {
        within("bytes of the playbook", publish.text.len(), PLAYBOOK_BYTES_MAX)?;
        within("bytes of the note", publish.note.len(), MESSAGE_BYTES_MAX)?;
        let (name, version) = (publish.name.as_str(), publish.version);
        if let Some(there) = self.playbooks.get(name, Some(version)) {
            if there.text != publish.text {
                return Err(Refusal::State(format!(
                    "{name} version {version} is published already, with another text: give the new one a greater number"
                )));
            }
            // Either a retry after a lost reply, or a playbook published before triggers existed, which is armed now.
            let is_newest = self
                .playbooks
                .get(name, None)
                .is_some_and(|newest| newest.version == version);
            let is_armed = self.triggers.iter().any(|trigger| trigger.id.playbook == name);
            if is_newest && !is_armed {
                self.arm(publish, ctx)?;
            }
            return Ok(Reply::Done);
        }
        if let Some(newest) = self.playbooks.get(name, None)
            && newest.version > version
        {
            return Err(Refusal::State(format!(
                "{name} is at version {} already: a new one has a greater number",
                newest.version
            )));
        }
        let outdated = self.versions_that_make_room(publish)?;
        self.arm(publish, ctx)?;
        for (name, version) in outdated {
            self.playbooks.remove(&name, version);
            self.record(ctx, "playbook.drop", name, &json!({"version": version}));
        }
        let published_by = match ctx.actor {
            Actor::Operator(id) => id.clone(),
            other => other.to_string(),
        };
        self.playbooks.insert(Published {
            name: name.to_owned(),
            version,
            text: publish.text.clone(),
            manifest_hash: publish.manifest_hash,
            note: publish.note.clone(),
            published_by,
            published_at: self.now,
        });
        let detail = json!({"version": version, "manifest": publish.manifest_hash, "note": publish.note});
        self.record(ctx, "playbook.publish", name.to_owned(), &detail);
        Ok(Reply::Done)
    }

    /// The oldest outdated versions that must go for this one to fit. Archived runs have their own manifests.
    fn versions_that_make_room(&self, publish: &Publish) -> Result<Vec<(String, u32)>, Refusal> {
        let (mut count, mut bytes) = (
            self.playbooks.count + 1,
            self.playbooks.bytes + publish.text.len(),
        );
        let is_full = |count, bytes| count > PUBLISHED_MAX || bytes > PUBLISHED_BYTES_MAX;
        let mut leaving = Vec::new();
        if is_full(count, bytes) && self.feature_level() >= ARCHIVE_LEVEL {
            let unused = self
                .playbooks
                .newest()
                .filter(|one| !self.may_be_started(&one.name, publish));
            let mut outdated =
                Vec::from_iter(unused.flat_map(|one| self.playbooks.versions(&one.name).rev().skip(1)));
            outdated.sort_by_key(|one| (one.published_at, one.version));
            for one in outdated {
                if !is_full(count, bytes) {
                    break;
                }
                (count, bytes) = (count - 1, bytes - one.text.len());
                leaving.push((one.name.clone(), one.version));
            }
        }
        within("published playbooks", count, PUBLISHED_MAX)?;
        within("bytes of all published playbooks", bytes, PUBLISHED_BYTES_MAX)?;
        Ok(leaving)
    }

    /// Whether another playbook or an active run may start an older version of this playbook.
    fn may_be_started(&self, name: &str, publish: &Publish) -> bool {
        let texts = self.playbooks.newest().map(|one| (&one.name, &one.text));
        let mut others = texts
            .chain([(&publish.name, &publish.text)])
            .filter(|(other, _)| *other != name);
        let mut active = self.runs.active().iter().filter_map(|id| self.run(id));
        others.any(|(_, text)| text.contains(name))
            || active.any(|run| run.begins.keys().any(|step| run.kind(*step).1 == Some(name)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_oldest_versions_that_nothing_starts_make_room() {
        let mut state = State::default();
        let mut add = |name: &str, version, text: &str| {
            state.playbooks.insert(Published {
                name: name.to_owned(),
                version,
                text: text.into(),
                manifest_hash: Digest::default(),
                note: String::new(),
                published_by: String::new(),
                published_at: Timestamp(version.into()),
            });
        };
        add("parent", 1, "starts kid");
        (1..3).for_each(|version| add("kid", version, ""));
        (4..=PUBLISHED_MAX as u32).for_each(|version| add("busy", version, ""));
        let publish = Publish {
            name: "new".to_owned(),
            version: 1,
            text: "".into(),
            manifest_hash: Digest::default(),
            note: String::new(),
            reads_coverage: false,
            needs_level_4: false,
            needs_level_5: false,
            needs_level_6: false,
            triggers: Vec::new(),
        };
        assert!(state.versions_that_make_room(&publish).is_err());
        state.raised_level = Some(ARCHIVE_LEVEL);
        assert_eq!(
            state.versions_that_make_room(&publish),
            Ok(vec![("busy".to_owned(), 4)])
        );
    }
}

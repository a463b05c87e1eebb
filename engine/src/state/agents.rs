//! The agents: who they are, what they said of themselves, where they are attached, what they owe.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::command::{HostStatus, Problem};
use crate::id::{AgentId, Digest, NodeId, TaskKey};
use crate::limits::{ALLOWED_MAX, KEYS_MAX, MESSAGE_BYTES_MAX, PROBLEMS_MAX};
use crate::state::former_keys::FormerKey;
use crate::state::machines::Machines;
use crate::state::sessions::continuity::Continuity;
use crate::time::Timestamp;

/// Of a machine that took the place of an isolated one.
pub(super) const LOST_ISOLATION: &str =
    "its host was isolated, and the machine that took its place is not: isolate it again";

/// An enrolled agent. Never removed: its id is never given to another.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Agent {
    /// Its name for good.
    pub id: AgentId,
    /// SHA-256 of its key.
    pub key: Digest,
    /// Its key before the last renewal; good until the new one was seen in a session.
    pub previous_key: Option<Digest>,
    /// Set by admins.
    pub labels: BTreeMap<String, String>,
    /// What it says of its host, a JSON object. Never used to authorise.
    pub facts: Arc<str>,
    /// Its version, as it says.
    pub version: String,
    /// The join token that it came with.
    pub token: String,
    /// When.
    pub enrolled_at: Timestamp,
    /// When its last session began.
    pub last_attached_at: Option<Timestamp>,
    /// When its last session ended, while it has none.
    pub detached_at: Option<Timestamp>,
    /// Where it is attached.
    pub session: Option<Session>,
    /// Something about it that a person should look at.
    pub alarm: Option<String>,
    /// Why it is denied for good.
    pub revoked: Option<String>,
    /// Sessions that replaced a live one, and since when they are counted.
    pub superseded: (u32, Timestamp),
    /// It chose its id itself when it enrolled, and no admin has confirmed it. (False of those that were recorded before this
    /// was asked.) Nothing above `collect` may rest on such an id.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub unconfirmed: bool,
    /// The host name with which it enrolled; empty: not recorded.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub enrolled_as: String,
    /// What it last reported of its host.
    #[serde(default, skip_serializing_if = "Observed::is_empty")]
    pub observed: Observed,
    /// The machines that show its identity.
    #[serde(default, skip_serializing_if = "Machines::is_empty")]
    pub machines: Machines,
    /// Where keys were shown that it no longer uses.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) former_keys: Vec<FormerKey>,
    /// Further keys that are good, while several machines show its identity and each renews its own.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) other_keys: Vec<Digest>,
    /// Keys of machines whose place another one has taken.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) denied_keys: Vec<Digest>,
    /// The machine that this one replaced was isolated, and would be until then. This one has not been isolated since.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) lost_isolation_until: Option<Timestamp>,
    /// The newest sessions that used one journal. None: the agent keeps no marks.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) continuity: Option<Continuity>,
    /// Derived: its tasks that have not ended.
    #[serde(skip)]
    pub(crate) open: BTreeSet<TaskKey>,
}

/// What an agent last reported of its host. Shown to people; never used to authorise.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Observed {
    /// None: the host is not isolated.
    pub isolation: Option<Isolation>,
    /// What is wrong on the host.
    pub problems: Vec<Problem>,
}

/// An isolation in force.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Isolation {
    /// When its lease ends.
    pub until: Timestamp,
    /// What stays reachable, in words.
    pub allowed: Vec<String>,
    /// The runs that want it, as the agent says.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub runs: Vec<String>,
}

impl Observed {
    /// Takes a report, within the limits.
    pub(crate) fn new(status: &HostStatus, now: Timestamp) -> Observed {
        let cut = |text: &str| text.chars().take(MESSAGE_BYTES_MAX / 4).collect::<String>();
        Observed {
            isolation: status.isolation.as_ref().map(|isolation| Isolation {
                until: Timestamp(now.0.saturating_add(isolation.left_ms)),
                allowed: isolation
                    .allowed
                    .iter()
                    .take(ALLOWED_MAX)
                    .map(|text| cut(text))
                    .collect(),
                runs: isolation
                    .runs
                    .iter()
                    .take(ALLOWED_MAX)
                    .map(|run| cut(run))
                    .collect(),
            }),
            problems: status
                .problems
                .iter()
                .take(PROBLEMS_MAX)
                .map(|problem| Problem {
                    code: cut(&problem.code),
                    message: cut(&problem.message),
                })
                .collect(),
        }
    }

    /// Nothing was reported, or nothing that differs from a healthy host.
    pub fn is_empty(&self) -> bool {
        self.isolation.is_none() && self.problems.is_empty()
    }
}

/// An agent's live stream.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Session {
    /// The node that holds it.
    pub node: NodeId,
    /// Drawn by the node.
    pub session: u64,
    /// Since when.
    pub since: Timestamp,
    /// The kernel's boot id, as the agent says.
    pub boot_id: String,
    /// SHA-256 of the key that it showed.
    pub key: Digest,
}

impl Agent {
    /// A new one.
    pub(crate) fn enrolled(
        id: AgentId,
        key: Digest,
        labels: BTreeMap<String, String>,
        token: &str,
        now: Timestamp,
    ) -> Agent {
        Agent {
            id,
            key,
            previous_key: None,
            labels,
            facts: "{}".into(),
            version: String::new(),
            token: token.to_owned(),
            enrolled_at: now,
            last_attached_at: None,
            detached_at: None,
            session: None,
            alarm: None,
            revoked: None,
            superseded: (0, Timestamp(0)),
            unconfirmed: false,
            enrolled_as: String::new(),
            observed: Observed::default(),
            machines: Machines::default(),
            former_keys: Vec::new(),
            other_keys: Vec::new(),
            denied_keys: Vec::new(),
            lost_isolation_until: None,
            continuity: None,
            open: BTreeSet::new(),
        }
    }

    /// What people should look at now, beside what the agent reports of its host.
    pub fn alarms(&self, now: Timestamp) -> Vec<String> {
        let lost = self.lost_isolation_until.filter(|until| *until > now);
        let former = self.former_keys.iter().map(|former| former.in_words(&self.id));
        let all = self
            .alarm
            .iter()
            .cloned()
            .chain(lost.map(|_| LOST_ISOLATION.to_owned()));
        all.chain(former).collect()
    }

    /// It has a session.
    pub fn is_online(&self) -> bool {
        self.session.is_some()
    }

    /// Tasks that it has been given, or will be, and has not ended.
    pub fn tasks_open(&self) -> u32 {
        self.open.len() as u32
    }

    /// A certificate with this key is good for a session.
    pub fn accepts_key(&self, key: &Digest) -> bool {
        self.revoked.is_none() && self.good_keys().any(|good| good == *key)
    }

    pub(crate) fn good_keys(&self) -> impl Iterator<Item = Digest> {
        let newest = [Some(self.key), self.previous_key].into_iter().flatten();
        newest.chain(self.other_keys.iter().copied())
    }
}

/// All agents.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Agents {
    by_id: BTreeMap<AgentId, Agent>,
    /// Derived: whose key a digest is, previous keys included.
    by_key: BTreeMap<Digest, AgentId>,
    /// Derived.
    online: usize,
    /// Derived.
    revoked: usize,
}

impl Agents {
    /// By id.
    pub fn get(&self, id: &AgentId) -> Option<&Agent> {
        self.by_id.get(id)
    }

    /// For changes that touch neither its keys nor its session: those have their own methods.
    pub(crate) fn get_mut(&mut self, id: &AgentId) -> Option<&mut Agent> {
        self.by_id.get_mut(id)
    }

    /// In the order of their ids.
    pub fn iter(&self) -> impl DoubleEndedIterator<Item = &Agent> {
        self.by_id.values()
    }

    /// Behind this id.
    pub fn after(&self, id: &AgentId) -> impl Iterator<Item = &Agent> {
        use std::ops::Bound::{Excluded, Unbounded};
        self.by_id
            .range::<AgentId, _>((Excluded(id), Unbounded))
            .map(|(_, agent)| agent)
    }

    /// Whose key this is.
    pub fn by_key(&self, key: &Digest) -> Option<&Agent> {
        self.by_key.get(key).and_then(|id| self.by_id.get(id))
    }

    /// How many.
    pub fn len(&self) -> usize {
        self.by_id.len()
    }

    /// None enrolled.
    pub fn is_empty(&self) -> bool {
        self.by_id.is_empty()
    }

    /// How many have a session.
    pub fn online(&self) -> usize {
        self.online
    }

    /// How many are not revoked.
    pub(crate) fn fleet(&self) -> usize {
        self.by_id.len() - self.revoked
    }

    /// Revokes an agent that is not revoked yet.
    pub(crate) fn revoke(&mut self, id: &AgentId, reason: &str) {
        if let Some(agent) = self.by_id.get_mut(id) {
            agent.revoked = Some(reason.to_owned());
            self.revoked += 1;
        }
    }

    /// Adds an agent, its key unused.
    pub(crate) fn insert(&mut self, agent: Agent) {
        for key in agent.good_keys().chain(agent.denied_keys.iter().copied()) {
            self.by_key.insert(key, agent.id.clone());
        }
        self.online += usize::from(agent.session.is_some());
        self.revoked += usize::from(agent.revoked.is_some());
        self.by_id.insert(agent.id.clone(), agent);
    }

    /// Gives an agent a session or takes it away; returns the one before.
    pub(crate) fn set_session(
        &mut self,
        id: &AgentId,
        session: Option<Session>,
        now: Timestamp,
    ) -> Option<Session> {
        let agent = self.by_id.get_mut(id)?;
        match &session {
            Some(_) => {
                agent.last_attached_at = Some(now);
                agent.detached_at = None;
            }
            None if agent.session.is_some() => agent.detached_at = Some(now),
            None => {}
        }
        self.online += usize::from(session.is_some());
        let before = std::mem::replace(&mut agent.session, session);
        self.online -= usize::from(before.is_some());
        before
    }

    /// The agent's next key. The key that its session shows stays good until `confirm_key`.
    pub(crate) fn renew_key(&mut self, id: &AgentId, current: Digest, next: Digest) {
        self.change_keys(id, |agent| {
            agent.machines.note_next_key(&current, next);
            // The other machine of a copied one renews its own.
            let kept = match agent.machines.is_copied() {
                true => agent
                    .good_keys()
                    .filter(|key| *key != current && agent.machines.hold(key))
                    .take(KEYS_MAX)
                    .collect(),
                false => Vec::new(),
            };
            agent.other_keys = kept;
            agent.previous_key = Some(current);
            agent.key = next;
        });
    }

    /// The new key was seen: the one before is no longer good.
    pub(crate) fn confirm_key(&mut self, id: &AgentId) {
        let is_settled = |agent: &Agent| agent.previous_key.is_none() && agent.other_keys.is_empty();
        if self
            .by_id
            .get(id)
            .is_none_or(|agent| is_settled(agent) || agent.machines.is_copied())
        {
            return;
        }
        self.change_keys(id, |agent| {
            agent.previous_key = None;
            agent.other_keys.clear();
        });
    }

    /// Another machine takes the agent's place, with this key: those before are denied. Returns them.
    pub(crate) fn replace_key(&mut self, id: &AgentId, key: Digest) -> Vec<Digest> {
        let mut denied = Vec::new();
        self.change_keys(id, |agent| {
            denied = agent.good_keys().collect();
            agent.denied_keys.splice(0..0, denied.iter().copied());
            agent.denied_keys.truncate(KEYS_MAX);
            agent.previous_key = None;
            agent.other_keys.clear();
            agent.key = key;
        });
        denied
    }

    /// One of the agent's machines gets an identity of its own. The others keep their keys.
    pub(crate) fn split(&mut self, id: &AgentId, number: u32, becomes: &AgentId) {
        if let Some(agent) = self.by_id.get_mut(id) {
            agent.machines.split(number, becomes.clone());
        }
        self.drop_former_keys(id);
    }

    /// Of an agent with several machines: a key that none of them has any more is no longer good.
    pub(crate) fn drop_former_keys(&mut self, id: &AgentId) {
        self.change_keys(id, |agent| {
            let held: Vec<_> = agent.good_keys().filter(|key| agent.machines.hold(key)).collect();
            // The newest stays the first.
            if let [key, others @ ..] = held.as_slice() {
                agent.key = *key;
                agent.previous_key = others.first().copied();
                agent.other_keys = others.iter().skip(1).copied().collect();
            }
        });
    }

    /// A machine was given this identity, and may not have taken it yet.
    pub(crate) fn is_promised(&self, id: &AgentId) -> bool {
        let mut promised = self.by_id.values().flat_map(|agent| agent.machines.promised());
        promised.any(|promised| promised == id)
    }

    /// Keeps `by_key` true while an agent's keys change.
    fn change_keys(&mut self, id: &AgentId, change: impl FnOnce(&mut Agent)) {
        let Some(agent) = self.by_id.get_mut(id) else {
            return;
        };
        let known = |agent: &Agent| -> Vec<Digest> {
            agent
                .good_keys()
                .chain(agent.denied_keys.iter().copied())
                .collect()
        };
        for key in known(agent) {
            self.by_key.remove(&key);
        }
        change(agent);
        for key in known(agent) {
            self.by_key.insert(key, id.clone());
        }
    }
}

//! Agents: their identities, reported facts, sessions and open tasks.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use catalogue::container::{self, Summary};
use catalogue::measure::{INVERSE_BYTES_MAX, Kind, REPORTED_MAX, RUNS_MAX, SUBJECT_CHARS_MAX};
use imbl::{OrdMap, OrdSet};
use serde::{Deserialize, Serialize};
use values::first_chars;

use super::absences::Absences;
use super::containment::Containment;
use super::former_keys::FormerKey;
use super::lowered_demand::LoweredDemand;
use super::machines::Machines;
use super::retirement::Retirement;
use super::roster::{LazyRoster, Roster};
use super::sessions::continuity::Continuity;
use super::succession::Succession;
use crate::command::{HostStatus, Measure, Measures, Problem};
use crate::id::{AgentId, Digest, NodeId, TaskKey};
use crate::level::{CONTAINERS_LEVEL, MEASURES_LEVEL, ROUTES_LEVEL};
use crate::limits::{ALLOWED_MAX, KEYS_MAX, MESSAGE_BYTES_MAX, PROBLEMS_MAX};
use crate::names::{Directory, HostNames};
use crate::state::cluster::restore::Rejoin;
use crate::time::Timestamp;

/// The alarm for a machine that replaced an isolated one.
pub(super) const LOST_ISOLATION: &str =
    "its host was isolated, and the machine that took its place is not: isolate it again";

/// An enrolled agent. It is never removed, and its id passes only to a machine that replaces its own.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Agent {
    /// Its permanent id.
    pub id: AgentId,
    /// SHA-256 of its key.
    pub key: Digest,
    /// Its key before the last renewal. Valid until a session presents the new key.
    pub previous_key: Option<Digest>,
    /// Set by admins.
    pub labels: BTreeMap<String, String>,
    /// The host facts that it reported, as a JSON object. Never used to authorise.
    pub facts: Arc<str>,
    /// The version that it reported.
    pub version: String,
    /// The id of the join token that it enrolled with.
    pub token: String,
    /// When it enrolled.
    pub enrolled_at: Timestamp,
    /// When its last session began.
    pub last_attached_at: Option<Timestamp>,
    /// When its last session ended, while it has none.
    pub detached_at: Option<Timestamp>,
    /// Its current session, if any.
    pub session: Option<Session>,
    /// A problem that needs a person's attention.
    pub alarm: Option<String>,
    /// Why it is no longer in the fleet. That is for good, unless it [is retired](Agent::is_retired).
    pub revoked: Option<String>,
    /// Sessions that replaced a live one, and since when they are counted.
    pub superseded: (u32, Timestamp),
    /// The agent chose its own id at enrolment, and no admin has confirmed it. No action above `collect` may rely on
    /// such an id. False for agents enrolled before this field existed.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub unconfirmed: bool,
    /// The host name with which it enrolled; empty: not recorded.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub enrolled_as: String,
    /// The first operating system that its machine reported, so that an intruder cannot change the host's route later.
    /// Empty: none was reported yet, or the cluster's feature level is below 4.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub platform: String,
    /// The last host status that it reported.
    #[serde(default, skip_serializing_if = "Observed::is_empty")]
    pub observed: Observed,
    /// Set while its host demands fewer signatures than before.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) lowered_demand: Option<LoweredDemand>,
    /// The state of the alarms about its measures.
    #[serde(default, skip_serializing_if = "Containment::is_empty")]
    pub(in crate::state) containment: Containment,
    /// The machines that present its identity.
    #[serde(default, skip_serializing_if = "Machines::is_empty")]
    pub machines: Machines,
    /// Sightings of keys that it no longer uses.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) former_keys: Vec<FormerKey>,
    /// Additional valid keys, while several machines share its identity and each renews its own key.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) other_keys: Vec<Digest>,
    /// Keys of machines that were replaced.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) denied_keys: Vec<Digest>,
    /// When the isolation of the replaced machine would have ended. Cleared once the new machine is isolated.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) lost_isolation_until: Option<Timestamp>,
    /// The newest sessions that used one journal. None: the agent keeps no marks.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(in crate::state) continuity: Option<Continuity>,
    /// Set from a restore of the cluster until the agent is back.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(in crate::state) rejoin: Option<Rejoin>,
    /// Set if its join token lets it retire.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) retirement: Option<Retirement>,
    /// Its goodbye, and how long it is usually away.
    #[serde(default, skip_serializing_if = "Absences::is_empty")]
    pub(super) absences: Absences,
    /// The agent from whose disk its machine was copied.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub copy_of: Option<AgentId>,
    /// Its part in the replacement of a rebuilt host.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) succession: Option<Succession>,
    /// Derived: its tasks that have not ended.
    #[serde(skip)]
    pub(crate) open: BTreeSet<TaskKey>,
}

/// The last host status that an agent reported. It can make the host's own tasks wait, and never authorises.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Observed {
    /// None: the host is not isolated.
    pub isolation: Option<Isolation>,
    /// What is wrong on the host.
    pub problems: Vec<Problem>,
    /// How many signatures the host demands for what destroys or asks for secrets.
    #[serde(default, skip_serializing_if = "crate::codec::is_zero")]
    pub signatures: u32,
    /// Whether the signature of a passkey counts there.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub accepts_passkeys: bool,
    /// None: the agent does not report them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub measures: Option<Measures<Timestamp>>,
    /// The containers that run on the host.
    #[serde(default, skip_serializing_if = "<[_]>::is_empty")]
    pub containers: Arc<[Summary]>,
}

/// An isolation in force.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Isolation {
    /// When its lease ends.
    pub until: Timestamp,
    /// Descriptions of the destinations that stay reachable.
    pub allowed: Vec<String>,
    /// The runs that requested the isolation, as reported by the agent.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub runs: Vec<String>,
}

/// One measure in an agent's status.
pub(crate) struct Reported<'a> {
    pub kind: Kind,
    pub subject: &'a str,
    pub runs: &'a [String],
    pub until: Option<Timestamp>,
    pub is_in_force: bool,
    pub inverse: &'a str,
}

impl Observed {
    /// Converts a status report, truncating it to the limits.
    pub(crate) fn new(status: &HostStatus, now: Timestamp, level: u32) -> Observed {
        let cut = |text: &str| first_chars(text, MESSAGE_BYTES_MAX / 4).to_owned();
        let name = |text: &str| first_chars(text, container::NAME_CHARS_MAX).to_owned();
        let containers = status.containers.iter().filter(|_| level >= CONTAINERS_LEVEL);
        let containers = containers.take(container::REPORTED_MAX).map(|one| Summary {
            id: name(&one.id),
            name: name(&one.name),
            pod: name(&one.pod),
            owner: name(&one.owner),
            ..*one
        });
        Observed {
            containers: containers.collect(),
            signatures: status.signatures.min(approval::SIGNATURES_MAX),
            accepts_passkeys: status.accepts_passkeys && level >= crate::level::PASSKEYS_LEVEL,
            measures: status.measures.as_ref().map(|reported| {
                let keep = |one: &Measure| Measure {
                    kind: first_chars(&one.kind, 64).to_owned(),
                    subject: first_chars(&one.subject, SUBJECT_CHARS_MAX).to_owned(),
                    runs: one
                        .runs
                        .iter()
                        .take(RUNS_MAX)
                        .map(|run| first_chars(run, 64).to_owned())
                        .collect(),
                    until: one.until.map(|left_ms| Timestamp(now.0.saturating_add(left_ms))),
                    is_in_force: one.is_in_force,
                    inverse: match level >= MEASURES_LEVEL && one.inverse.len() <= INVERSE_BYTES_MAX {
                        true => one.inverse.clone(),
                        false => String::new(),
                    },
                };
                let cut_off = reported.measures.len().saturating_sub(REPORTED_MAX);
                Measures {
                    measures: reported.measures.iter().take(REPORTED_MAX).map(keep).collect(),
                    left_out: reported.left_out.saturating_add(cut_off as u32),
                }
            }),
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

    /// The isolation, and the other measures of known kinds.
    pub(crate) fn reported(&self) -> impl Iterator<Item = Reported<'_>> {
        let isolation = self.isolation.iter().map(|one| Reported {
            kind: Kind::Isolation,
            subject: "",
            runs: &one.runs,
            until: Some(one.until),
            is_in_force: true,
            inverse: "",
        });
        let others = self.measures.iter().flat_map(|listed| &listed.measures);
        isolation.chain(others.filter_map(|one| {
            Some(Reported {
                kind: Kind::named(&one.kind)?,
                subject: &one.subject,
                runs: &one.runs,
                until: one.until,
                is_in_force: one.is_in_force,
                inverse: &one.inverse,
            })
        }))
    }

    /// Whether a measure isolated a container that no longer runs. If one of that name starts again, the measure is lost.
    pub(crate) fn is_container_gone(&self, measure: &Reported<'_>) -> bool {
        // A problem may be that the containers cannot be listed.
        let lists_all = self.containers.len() < container::REPORTED_MAX && self.problems.is_empty();
        measure.kind == Kind::Container
            && !measure.is_in_force
            && lists_all
            && !self.containers.iter().any(|one| one.is_called(measure.subject))
    }

    /// Nothing was reported, or nothing that differs from a healthy host.
    pub fn is_empty(&self) -> bool {
        self.isolation.is_none()
            && self.problems.is_empty()
            && self.signatures == 0
            && self.measures.is_none()
            && self.containers.is_empty()
    }
}

/// An agent's live stream.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Session {
    /// The node that holds it.
    pub node: NodeId,
    /// The session id, chosen by the node.
    pub session: u64,
    /// When the session began.
    pub since: Timestamp,
    /// The kernel's boot id, as reported by the agent.
    pub boot_id: String,
    /// SHA-256 of the key that the agent presented.
    pub key: Digest,
}

impl Agent {
    /// Creates a newly enrolled agent.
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
            platform: String::new(),
            observed: Observed::default(),
            lowered_demand: None,
            containment: Containment::default(),
            machines: Machines::default(),
            former_keys: Vec::new(),
            other_keys: Vec::new(),
            denied_keys: Vec::new(),
            lost_isolation_until: None,
            continuity: None,
            rejoin: None,
            retirement: None,
            absences: Absences::default(),
            copy_of: None,
            succession: None,
            open: BTreeSet::new(),
        }
    }

    /// The current alarms, excluding the problems that the agent itself reports.
    pub fn alarms(&self, now: Timestamp) -> Vec<String> {
        let lost = self.lost_isolation_until.filter(|until| *until > now);
        let former = self.former_keys.iter().map(|former| former.in_words(&self.id));
        let all = self
            .alarm
            .iter()
            .cloned()
            .chain(lost.map(|_| LOST_ISOLATION.to_owned()));
        let lowered = self.lowered_demand.filter(|lowered| lowered.until > now);
        let lowered = lowered.map(|lowered| lowered.in_words(self.observed.signatures));
        all.chain(former)
            .chain(lowered)
            .chain(self.containment_alarms(now))
            .collect()
    }

    /// The key of the machine that this one has replaced. It tells the installations of one host apart.
    pub fn replaced_key(&self) -> Option<Digest> {
        self.denied_keys.first().copied()
    }

    /// Whether the agent has a session.
    pub fn is_online(&self) -> bool {
        self.session.is_some()
    }

    /// The number of its unfinished tasks, assigned or not.
    pub fn tasks_open(&self) -> u32 {
        self.open.len() as u32
    }

    /// Whether a certificate with this key may open a session.
    pub fn accepts_key(&self, key: &Digest) -> bool {
        let needs_new_key = self.rejoin.is_some_and(|rejoin| rejoin.needs_new_key);
        !self.is_denied() && !needs_new_key && self.good_keys().any(|good| good == *key)
    }

    pub(crate) fn good_keys(&self) -> impl Iterator<Item = Digest> {
        let newest = [Some(self.key), self.previous_key].into_iter().flatten();
        newest.chain(self.other_keys.iter().copied())
    }
}

/// The operating system in a host's facts.
pub(crate) fn reported_os(facts: &str) -> Option<&str> {
    #[derive(Deserialize)]
    struct Facts<'a> {
        os: &'a str,
    }
    serde_json::from_str(facts).ok().map(|Facts { os }| os)
}

/// All agents.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Agents {
    by_id: OrdMap<AgentId, Arc<Agent>>,
    /// Derived: the owner of each key digest, previous keys included.
    by_key: OrdMap<Digest, AgentId>,
    /// Derived.
    directory: Directory,
    /// Derived: the agents whose last status has an isolation.
    isolated: OrdSet<AgentId>,
    /// Derived.
    online: usize,
    /// Derived.
    revoked: usize,
    /// Derived. Each change of the ids, labels or revocations resets it.
    roster: LazyRoster,
}

impl Agents {
    /// Looks up an agent by id.
    pub fn get(&self, id: &AgentId) -> Option<&Agent> {
        self.by_id.get(id).map(Arc::as_ref)
    }

    /// For changes that leave its keys, session, labels, facts and status alone: those have their own methods.
    pub(crate) fn get_mut(&mut self, id: &AgentId) -> Option<&mut Agent> {
        self.by_id.get_mut(id).map(Arc::make_mut)
    }

    /// All agents, ordered by id.
    pub fn iter(&self) -> impl DoubleEndedIterator<Item = &Agent> {
        self.by_id.values().map(Arc::as_ref)
    }

    /// The agents whose ids sort after this one.
    pub fn after(&self, id: &AgentId) -> impl Iterator<Item = &Agent> {
        use std::ops::Bound::{Excluded, Unbounded};
        self.by_id
            .range::<_, AgentId>((Excluded(id), Unbounded))
            .map(|(_, agent)| &**agent)
    }

    /// The agent that owns this key.
    pub fn by_key(&self, key: &Digest) -> Option<&Agent> {
        self.by_key.get(key).and_then(|id| self.get(id))
    }

    /// The number of agents, including revoked ones.
    pub fn len(&self) -> usize {
        self.by_id.len()
    }

    /// Whether no agent is enrolled.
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

    /// Revokes an agent, or with None takes it back.
    pub(crate) fn set_revoked(&mut self, id: &AgentId, reason: Option<&str>) {
        if let Some(agent) = self.by_id.get_mut(id).map(Arc::make_mut) {
            self.revoked += usize::from(reason.is_some());
            self.revoked -= usize::from(agent.revoked.is_some());
            agent.revoked = reason.map(str::to_owned);
            self.roster = LazyRoster::default();
        }
    }

    /// Adds an agent. Its key must not be in use.
    pub(crate) fn insert(&mut self, agent: Agent) {
        self.roster = LazyRoster::default();
        for key in agent.good_keys().chain(agent.denied_keys.iter().copied()) {
            self.by_key.insert(key, agent.id.clone());
        }
        self.online += usize::from(agent.session.is_some());
        self.revoked += usize::from(agent.revoked.is_some());
        let names = Directory::keys_of(HostNames::of(&agent));
        self.directory.update(&agent.id, &BTreeSet::new(), &names);
        if agent.observed.isolation.is_some() {
            self.isolated.insert(agent.id.clone());
        }
        self.by_id.insert(agent.id.clone(), Arc::new(agent));
    }

    /// The agents that can be targets.
    pub(crate) fn roster(&self) -> &Roster {
        self.roster.0.get_or_init(|| Arc::new(Roster::of(self)))
    }

    /// The index of the agents' names.
    pub(crate) fn directory(&self) -> &Directory {
        &self.directory
    }

    /// The agents whose last status has an isolation, even one that has run out.
    pub(crate) fn isolated(&self) -> &OrdSet<AgentId> {
        &self.isolated
    }

    pub(crate) fn set_labels(&mut self, id: &AgentId, labels: &BTreeMap<String, String>) {
        self.change_names(id, |agent| agent.labels.clone_from(labels));
        self.roster = LazyRoster::default();
    }

    pub(crate) fn set_facts(&mut self, id: &AgentId, facts: &str, level: u32) {
        if self.get(id).is_some_and(|agent| *agent.facts != *facts) {
            self.change_names(id, |agent| agent.facts = facts.into());
        }
        self.fix_platform(id, level);
    }

    /// Takes an agent's [`Agent::platform`] from its facts, unless it has one.
    pub(crate) fn fix_platform(&mut self, id: &AgentId, level: u32) {
        if level >= ROUTES_LEVEL
            && let Some(agent) = self.get(id).filter(|agent| agent.platform.is_empty())
            && let Some(os) = reported_os(&agent.facts).map(|os| first_chars(os, 64).to_owned())
            && let Some(agent) = self.get_mut(id)
        {
            agent.platform = os;
        }
    }

    /// Stores an agent's status. Returns the previous one.
    pub(crate) fn set_observed(&mut self, id: &AgentId, observed: Observed) -> Option<Observed> {
        let agent = self.by_id.get_mut(id).map(Arc::make_mut)?;
        match observed.isolation {
            Some(_) => self.isolated.insert(id.clone()),
            None => self.isolated.remove(id),
        };
        Some(std::mem::replace(&mut agent.observed, observed))
    }

    /// Sets or clears an agent's session. Returns the previous one.
    pub(crate) fn set_session(
        &mut self,
        id: &AgentId,
        session: Option<Session>,
        now: Timestamp,
    ) -> Option<Session> {
        let agent = self.by_id.get_mut(id).map(Arc::make_mut)?;
        match &session {
            Some(_) => {
                agent.last_attached_at = Some(now);
                agent.detached_at = None;
                agent.rejoin = None;
            }
            None if agent.session.is_some() => agent.detached_at = Some(now),
            None => {}
        }
        self.online += usize::from(session.is_some());
        let before = std::mem::replace(&mut agent.session, session);
        self.online -= usize::from(before.is_some());
        before
    }

    /// Sets the agent's next key. The key of its current session stays valid until `confirm_key`.
    pub(crate) fn renew_key(&mut self, id: &AgentId, current: Digest, next: Digest) {
        self.change_keys(id, |agent| {
            agent.machines.note_next_key(&current, next);
            // Each copy of a machine renews its own key, so keep the keys of the other copies.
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

    /// Accepts the key with which an agent comes back after a restore.
    pub(crate) fn rejoin(&mut self, id: &AgentId, key: Digest) {
        self.change_keys(id, |agent| {
            agent.rejoin = None;
            if agent.good_keys().all(|good| good != key) {
                agent.other_keys.push(key);
            }
        });
    }

    /// Invalidates the older keys, once a session has presented the new one.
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

    /// Installs the key of a replacement machine. Denies the previous keys and returns them.
    pub(crate) fn replace_key(&mut self, id: &AgentId, key: Digest) -> Vec<Digest> {
        let mut denied = Vec::new();
        self.change_keys(id, |agent| {
            denied = agent.good_keys().collect();
            agent.denied_keys.splice(0..0, denied.iter().copied());
            agent.denied_keys.truncate(KEYS_MAX);
            agent.rejoin = None;
            agent.previous_key = None;
            agent.other_keys.clear();
            agent.key = key;
        });
        denied
    }

    /// One of the agent's machines gets an identity of its own. The others keep their keys.
    pub(crate) fn split(&mut self, id: &AgentId, number: u32, becomes: &AgentId) {
        if let Some(agent) = self.by_id.get_mut(id).map(Arc::make_mut) {
            agent.machines.split(number, becomes.clone());
        }
        self.drop_former_keys(id);
    }

    /// For an agent with several machines, invalidates the keys that none of them still holds.
    pub(crate) fn drop_former_keys(&mut self, id: &AgentId) {
        self.change_keys(id, |agent| {
            let held: Vec<_> = agent.good_keys().filter(|key| agent.machines.hold(key)).collect();
            // The newest key stays the primary one.
            if let [key, others @ ..] = held.as_slice() {
                agent.key = *key;
                agent.previous_key = others.first().copied();
                agent.other_keys = others.iter().skip(1).copied().collect();
            }
        });
    }

    /// Whether this id is reserved for a machine, which may not have adopted it yet.
    pub(crate) fn is_promised(&self, id: &AgentId) -> bool {
        let mut promised = self.by_id.values().flat_map(|agent| agent.machines.promised());
        promised.any(|promised| promised == id)
    }

    /// Changes an agent's labels or facts, and keeps `directory` consistent.
    fn change_names(&mut self, id: &AgentId, change: impl FnOnce(&mut Agent)) {
        if let Some(agent) = self.by_id.get_mut(id).map(Arc::make_mut) {
            let old = Directory::keys_of(HostNames::of(agent));
            change(agent);
            self.directory
                .update(id, &old, &Directory::keys_of(HostNames::of(agent)));
        }
    }

    /// Changes an agent's keys and keeps `by_key` consistent.
    fn change_keys(&mut self, id: &AgentId, change: impl FnOnce(&mut Agent)) {
        let Some(agent) = self.by_id.get_mut(id).map(Arc::make_mut) else {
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

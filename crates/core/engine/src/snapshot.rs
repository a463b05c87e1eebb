//! The snapshot: the whole state as bytes, and its hash.
//!
//! ```text
//! "CORDONST" | format version, u32 big-endian | SHA-256 of the body, 32 bytes | body: MessagePack
//! ```
//! A reader takes its own format and older ones, and refuses newer ones: a node is upgraded before it
//! reads what an upgraded one wrote. The body has field names; a field that is added gets `#[serde(default)]`. The version follows
//! the state's feature level, so that no older reader drops what a level adds. What is derived is not written: it is built again here.

use std::sync::Arc;

use playbook::manifest::{FanOut, Manifest};
use serde::{Deserialize, Serialize};
use sha2::Digest as _;

use crate::command::{Custody, SubmittedEvidence};
use crate::host_set::SharedSets;
use crate::id::{ApprovalId, Digest, RunId};
use crate::level::FEATURE_LEVEL;
use crate::state::cluster::nodes::{Cluster, Nodes};
use crate::state::cluster::rotation::Rotation;
use crate::state::dedup::Dedup;
use crate::state::events::event_log::EventLog;
use crate::state::events::hooks::Hooks;
use crate::state::events::triggers::{Triggers, TriggersSnapshot, TriggersSnapshotRef};
use crate::state::evidence::holds::Holds;
use crate::state::evidence::quarantine::Quarantine;
use crate::state::evidence::{Archived, Packs, Removals, RetentionPause};
use crate::state::failures::Failures;
use crate::state::fleet::absences::AbsenceClock;
use crate::state::fleet::agents::Agent;
use crate::state::fleet::tokens::Token;
use crate::state::history::archive::ArchiveHead;
use crate::state::history::audit::Audit;
use crate::state::incidents::Incidents;
use crate::state::measures::Measures;
use crate::state::people::access::Access;
use crate::state::people::approvals::Approval;
use crate::state::people::roles::Roles;
use crate::state::published::allowlist::Allowlist;
use crate::state::published::connections::StoredConnections;
use crate::state::published::constants::Constants;
use crate::state::published::documents::Documents;
use crate::state::published::playbooks::Published;
use crate::state::quotas::Quotas;
use crate::state::runs::Run;
use crate::state::runs::tasks::TaskStatus;
use crate::state::runs::verdicts::RunVerdicts;
use crate::state::stores::Stores;
use crate::state::timers::Timer;
use crate::state::{State, TaskCounts};
use crate::time::{SetBack, Timestamp};

const MAGIC: &[u8; 8] = b"CORDONST";
/// Release 0.1.0 wrote versions 1 to 12, depending on the state's content. All are read the same way.
const VERSION: u32 = version_at(FEATURE_LEVEL);
const HEADER_BYTES: usize = 8 + 4 + 32;

/// The version that a state of this feature level is written in: 16 at level 1, 17 at level 2, and so on.
const fn version_at(level: u32) -> u32 {
    level.saturating_add(15)
}

/// A snapshot that cannot be read.
#[derive(Debug, thiserror::Error)]
pub enum SnapshotError {
    /// Written by a newer version.
    #[error("the snapshot has version {found}, this build reads up to {supported}: upgrade this node")]
    Version {
        /// The snapshot's version.
        found: u32,
        /// The newest version that this build reads.
        supported: u32,
    },
    /// Not a snapshot, or damaged.
    #[error("the snapshot is damaged: {0}")]
    Damaged(String),
}

/// The snapshot's body, borrowed for writing.
#[derive(Serialize)]
struct BodyRef<'a> {
    applied_index: u64,
    now: Timestamp,
    cluster: &'a Option<Cluster>,
    #[serde(skip_serializing_if = "Option::is_none")]
    feature_level: Option<u32>,
    nodes: &'a Nodes,
    agents: Vec<&'a Agent>,
    tokens: Vec<&'a Token>,
    /// None where the body is only hashed: the hash stands for the manifest. (Maps of JSON within it keep the
    /// order of their keys in some builds and not in others.)
    manifests: Vec<(&'a Digest, Option<&'a Manifest>)>,
    runs: Vec<&'a Run>,
    #[serde(skip_serializing_if = "SharedSets::is_empty")]
    shared_sets: SharedSets,
    finished: Vec<&'a RunId>,
    #[serde(skip_serializing_if = "Measures::is_unused")]
    measures: &'a Measures,
    #[serde(skip_serializing_if = "Quotas::is_unused")]
    quotas: &'a Quotas,
    #[serde(skip_serializing_if = "Failures::is_unused")]
    failures: &'a Failures,
    #[serde(skip_serializing_if = "RunVerdicts::is_empty")]
    run_verdicts: &'a RunVerdicts,
    #[serde(skip_serializing_if = "AbsenceClock::is_unused")]
    absence_clock: AbsenceClock,
    roles: &'a Roles,
    #[serde(skip_serializing_if = "Access::is_unused")]
    access: &'a Access,
    #[serde(skip_serializing_if = "Option::is_none")]
    rotation: Option<&'a Rotation>,
    #[serde(skip_serializing_if = "Constants::is_empty")]
    constants: &'a Constants,
    #[serde(skip_serializing_if = "Documents::is_unused")]
    documents: &'a Documents,
    #[serde(skip_serializing_if = "StoredConnections::is_unused")]
    connections: &'a StoredConnections,
    #[serde(skip_serializing_if = "Incidents::is_unused")]
    incidents: &'a Incidents,
    #[serde(skip_serializing_if = "Allowlist::is_empty")]
    allowlist: &'a Allowlist,
    #[serde(skip_serializing_if = "Stores::is_unused")]
    stores: &'a Stores,
    approvals: Vec<&'a Approval>,
    approvals_last: ApprovalId,
    evidence: Vec<&'a Custody>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    handed_in: Vec<&'a SubmittedEvidence>,
    #[serde(skip_serializing_if = "Quarantine::is_empty")]
    quarantine: &'a Quarantine,
    #[serde(skip_serializing_if = "Holds::is_empty")]
    holds: &'a Holds,
    #[serde(skip_serializing_if = "Option::is_none")]
    retention_pause: Option<&'a RetentionPause>,
    #[serde(skip_serializing_if = "Removals::is_unused")]
    removals: &'a Removals,
    #[serde(skip_serializing_if = "Archived::is_unused")]
    archived_custody: &'a Archived,
    #[serde(skip_serializing_if = "Packs::is_empty")]
    packs: &'a Packs,
    playbooks: Vec<&'a Published>,
    #[serde(skip_serializing_if = "Option::is_none")]
    triggers: Option<TriggersSnapshotRef<'a>>,
    #[serde(skip_serializing_if = "EventLog::is_unused")]
    event_log: &'a EventLog,
    #[serde(skip_serializing_if = "Hooks::is_empty")]
    hooks: &'a Hooks,
    /// None where the body is only hashed: the chain's head stands for its records.
    audit: Option<&'a Audit>,
    audit_head: (u64, Digest),
    #[serde(skip_serializing_if = "ArchiveHead::is_empty")]
    archive: ArchiveHead,
    dedup: &'a Dedup,
}

/// The snapshot's body, owned for reading.
#[derive(Deserialize)]
struct Body {
    applied_index: u64,
    now: Timestamp,
    cluster: Option<Cluster>,
    #[serde(default)]
    feature_level: Option<u32>,
    nodes: Nodes,
    agents: Vec<Agent>,
    tokens: Vec<Token>,
    manifests: Vec<(Digest, Manifest)>,
    runs: Vec<Run>,
    #[serde(default)]
    shared_sets: SharedSets,
    finished: Vec<RunId>,
    #[serde(default)]
    measures: Measures,
    #[serde(default)]
    quotas: Quotas,
    #[serde(default)]
    failures: Failures,
    #[serde(default)]
    run_verdicts: RunVerdicts,
    #[serde(default)]
    absence_clock: AbsenceClock,
    #[serde(default)]
    roles: Roles,
    #[serde(default)]
    access: Access,
    #[serde(default)]
    rotation: Option<Rotation>,
    #[serde(default)]
    constants: Constants,
    #[serde(default)]
    incidents: Incidents,
    #[serde(default)]
    allowlist: Allowlist,
    #[serde(default)]
    stores: Stores,
    #[serde(default)]
    documents: Documents,
    #[serde(default)]
    connections: StoredConnections,
    #[serde(default)]
    approvals: Vec<Approval>,
    #[serde(default)]
    approvals_last: ApprovalId,
    evidence: Vec<Custody>,
    #[serde(default)]
    handed_in: Vec<SubmittedEvidence>,
    #[serde(default)]
    quarantine: Quarantine,
    #[serde(default)]
    holds: Holds,
    #[serde(default)]
    retention_pause: Option<RetentionPause>,
    #[serde(default)]
    removals: Removals,
    #[serde(default)]
    archived_custody: Archived,
    #[serde(default)]
    packs: Packs,
    #[serde(default)]
    playbooks: Vec<Published>,
    #[serde(default)]
    triggers: TriggersSnapshot,
    #[serde(default)]
    event_log: EventLog,
    #[serde(default)]
    hooks: Hooks,
    audit: Audit,
    #[serde(default)]
    archive: ArchiveHead,
    dedup: Dedup,
}

impl State {
    /// The versioned snapshot.
    pub fn encode(&self) -> Vec<u8> {
        // The body can have hundreds of megabytes, so it is encoded in place, and the header is filled in afterwards.
        let mut bytes = vec![0; HEADER_BYTES];
        crate::codec::append(&mut bytes, &self.body(Some(&self.audit)));
        let (header, body) = bytes.split_at_mut(HEADER_BYTES);
        let version = version_at(self.feature_level()).to_be_bytes();
        header.copy_from_slice(&[&MAGIC[..], &version, &sha2::Sha256::digest(body)].concat());
        bytes
    }

    /// Reads a snapshot of this version or an older one.
    pub fn decode(bytes: &[u8]) -> Result<State, SnapshotError> {
        let damaged = |why: &str| SnapshotError::Damaged(why.to_owned());
        let (header, body) = bytes
            .split_at_checked(HEADER_BYTES)
            .ok_or_else(|| damaged("it is shorter than its header"))?;
        if &header[..8] != MAGIC {
            return Err(damaged("it does not begin like a snapshot"));
        }
        let found = u32::from_be_bytes([header[8], header[9], header[10], header[11]]);
        if found > VERSION {
            return Err(SnapshotError::Version {
                found,
                supported: VERSION,
            });
        }
        if sha2::Sha256::digest(body)[..] != header[12..] {
            return Err(damaged("its hash is not the one in its header"));
        }
        let body: Body = crate::codec::read(body).map_err(|e| SnapshotError::Damaged(e.to_string()))?;
        State::from_body(body)
    }

    /// A hash over the whole state: equal on every node at an equal index. Costs one encoding of everything
    /// but the audit's records and the manifests, which their hashes stand for: some ten milliseconds with 10,000 agents.
    pub fn hash(&self) -> Digest {
        // Writing straight into the hash would compile the encoder of every type a second time.
        Digest(sha2::Sha256::digest(crate::codec::to_bytes(&self.body(None))).into())
    }

    /// Roughly what [`State::hash`] costs, as a number of agents.
    pub fn hash_cost(&self) -> usize {
        let evidence = self.evidence.len() + self.evidence.archived.file_count() / 2;
        let rows = self.stores.size_bytes() / 1_024;
        self.agents.len() + 4 * self.runs.len() + evidence + rows + self.dedup.len() / 8
    }

    /// This state with all its times corrected. It is encoded and decoded, which also rebuilds the derived data.
    pub(crate) fn corrected(&self, correction: SetBack) -> State {
        let body = crate::codec::to_bytes(&self.body(Some(&self.audit)));
        let read = || {
            let body: Body = crate::codec::read(&body).map_err(|e| SnapshotError::Damaged(e.to_string()))?;
            State::from_body(body)
        };
        let corrected = correction.while_reading(read);
        corrected.expect("a state that was just written can be read")
    }

    fn body<'a>(&'a self, audit: Option<&'a Audit>) -> BodyRef<'a> {
        BodyRef {
            applied_index: self.applied_index,
            now: self.now,
            cluster: &self.cluster,
            feature_level: self.raised_level,
            nodes: &self.nodes,
            agents: self.agents.iter().collect(),
            tokens: self.tokens.iter().collect(),
            manifests: self
                .runs
                .manifests()
                .iter()
                .map(|(hash, manifest)| (hash, audit.map(|_| &**manifest)))
                .collect(),
            runs: self.runs.iter().collect(),
            shared_sets: SharedSets::of(self.runs.iter().map(|run| (run.id, &run.targets))),
            finished: self.runs.finished.iter().collect(),
            measures: &self.measures,
            quotas: &self.quotas,
            failures: &self.failures,
            run_verdicts: &self.run_verdicts,
            absence_clock: self.absence_clock,
            roles: &self.roles,
            access: &self.access,
            rotation: self.rotation.as_ref(),
            constants: &self.constants,
            incidents: &self.incidents,
            allowlist: &self.allowlist,
            stores: &self.stores,
            documents: &self.documents,
            connections: &self.connections,
            approvals: self.approvals.iter().collect(),
            approvals_last: self.approvals.last(),
            evidence: self.evidence.iter().collect(),
            handed_in: self.evidence.handed_in().collect(),
            quarantine: &self.evidence.quarantine,
            holds: &self.holds,
            retention_pause: self.retention_pause.as_ref(),
            removals: &self.evidence.removals,
            archived_custody: &self.evidence.archived,
            packs: &self.evidence.packs,
            playbooks: self.playbooks.iter().collect(),
            triggers: (!self.triggers.is_nothing()).then(|| self.triggers.writing()),
            event_log: &self.event_log,
            audit,
            audit_head: (self.audit.sequence(), self.audit.head()),
            archive: self.archive,
            dedup: &self.dedup,
            hooks: &self.hooks,
        }
    }

    fn from_body(body: Body) -> Result<State, SnapshotError> {
        let mut state = State {
            applied_index: body.applied_index,
            now: body.now,
            cluster: body.cluster,
            raised_level: body.feature_level,
            nodes: body.nodes,
            audit: body.audit,
            roles: body.roles,
            access: body.access,
            rotation: body.rotation,
            constants: body.constants,
            incidents: body.incidents.indexed(),
            allowlist: body.allowlist.indexed(),
            stores: body.stores.indexed(),
            documents: body.documents,
            connections: body.connections,
            holds: body.holds,
            retention_pause: body.retention_pause,
            triggers: Triggers::read(body.triggers),
            event_log: body.event_log,
            archive: body.archive,
            dedup: body.dedup,
            hooks: body.hooks,
            quotas: body.quotas,
            failures: body.failures,
            run_verdicts: body.run_verdicts,
            absence_clock: body.absence_clock,
            ..State::default()
        };
        for agent in body.agents {
            state.agents.insert(agent);
        }
        for token in body.tokens {
            state.tokens.insert(token);
        }
        for approval in body.approvals {
            state.approvals.insert(approval);
        }
        state.approvals.set_last(body.approvals_last);
        for custody in body.evidence {
            state.evidence.push(custody);
        }
        state.evidence.quarantine = body.quarantine;
        state.evidence.removals = body.removals;
        state.evidence.read_archived(body.archived_custody);
        state.evidence.read_packs(body.packs);
        for handed_in in body.handed_in {
            state.evidence.push_submitted(handed_in);
        }
        for published in body.playbooks {
            state.playbooks.insert(published);
        }
        for (hash, manifest) in body.manifests {
            state.runs.store_manifest(hash, &manifest);
        }
        for mut run in body.runs {
            let damaged = || SnapshotError::Damaged(format!("the targets of run {} are missing", run.id));
            run.targets
                .extend(body.shared_sets.of_run(run.id).ok_or_else(damaged)?);
            state.read_run(run)?;
        }
        state.runs.finished = body.finished.into_iter().collect();
        state.runs.recount();
        state.index_access();
        state.index_absences();
        (state.timers).change(Timer::Minute, None, state.absence_clock.next_at);
        state.timers.change(Timer::Waits, None, state.failures.check_at);
        state.timers.change(Timer::Quota, None, state.quotas.next_due());
        state
            .timers
            .change(Timer::Stores, None, state.stores.next_sweep());
        state.read_measures(body.measures);
        Ok(state)
    }

    /// Adds a run that was decoded. Its manifest must be stored already.
    pub(crate) fn read_run(&mut self, mut run: Run) -> Result<(), SnapshotError> {
        let manifest = self.runs.manifests().get(&run.manifest_hash);
        run.manifest =
            Arc::clone(manifest.ok_or_else(|| {
                SnapshotError::Damaged(format!("the manifest of run {} is missing", run.id))
            })?);
        if run.steps.len() != usize::from(run.manifest.step_count()) + run.undo.steps.len() {
            return Err(SnapshotError::Damaged(format!(
                "run {} has other steps than its manifest and what undoes them",
                run.id
            )));
        }
        if !run.undo_is_consistent() {
            return Err(SnapshotError::Damaged(format!(
                "run {} undoes what it has not done",
                run.id
            )));
        }
        self.index_run(&mut run)?;
        self.runs.insert(run);
        Ok(())
    }

    /// Rebuilds a run's timers and indexes.
    fn index_run(&mut self, run: &mut Run) -> Result<(), SnapshotError> {
        let ticks = run.paused_at.is_none();
        for approval in self.approvals.waiting_of(run.id).filter(|_| ticks) {
            let at = Some(approval.expires_at);
            self.timers.change(Timer::Approval(approval.id), None, at);
        }
        self.timers
            .change(Timer::Run(run.id), None, run.deadline.filter(|_| ticks));
        for number in 0..run.steps.len() {
            let step = number as u16;
            let state = &run.steps[number];
            if ticks && state.is_timed() {
                self.timers.change(Timer::Step(run.id, step), None, state.due_at);
            }
            let over_hosts = matches!(run.declared(step).over, FanOut::Targets(_));
            let mut counts = TaskCounts::default();
            for item in 0..run.steps[number].tasks.len() as u32 {
                let key = crate::id::TaskKey {
                    run: run.id,
                    step,
                    item,
                };
                let (status, wake) = (run.task(step, item).status, run.task(step, item).wake);
                *counts.of_mut(status) += 1;
                let host = run.task(step, item).host;
                if over_hosts && host != item {
                    run.steps[number].items.insert(host, item);
                }
                let still = run.stands_still(step, item);
                self.timers
                    .change(Timer::Task(key), None, wake.filter(|_| !still));
                if status.is_end() {
                    continue;
                }
                if run.steps[number].is_call_at(item) {
                    match status {
                        TaskStatus::Waiting => run.steps[number].ready.insert(item),
                        TaskStatus::Started => run.steps[number].calls.insert(item),
                        TaskStatus::Judging => run.steps[number].judging.insert(item),
                        _ => false,
                    };
                    continue;
                }
                let impact = run.impact_of(step, item);
                let agent = run
                    .agent_of(step, item)
                    .and_then(|id| self.agents.get_mut(id))
                    .ok_or_else(|| SnapshotError::Damaged(format!("task {key:?} has no agent")))?;
                agent.open.insert(key);
                let takes = agent.takes(impact);
                match status {
                    TaskStatus::Waiting if takes => run.steps[number].ready.insert(item),
                    TaskStatus::Judging => run.steps[number].judging.insert(item),
                    _ => false,
                };
            }
            if !run.trimmed && counts != run.steps[number].counts {
                return Err(SnapshotError::Damaged(format!("run {} has wrong counts", run.id)));
            }
        }
        if !run.status.is_end() {
            (0..run.steps.len() as u16).for_each(|step| run.update_free_hosts(step));
        }
        Ok(())
    }
}

//! Simulated coordinators: the real replica, leader and hub logic, with a simulated disk and drivers.

mod clock;
mod disk;
mod drive;
mod hub;
mod leader;
mod proposals;

use std::collections::BTreeMap;

use coordinator::hub::core::sessions::{Lease, Sessions};
use coordinator::raft::{Replica, ReplicaConfig};
use coordinator::storage::Checkpoint;
use engine::events::{Source, match_triggers, read_any};
use engine::explain::{Subject, explain};
use engine::id::{ApprovalId, AttemptKey, Digest, NodeId, RequestId, RunId, TaskKey};
use engine::planner::undo_plan;
use engine::state::Run;
use engine::{Command, Reply, State, Timestamp};

use super::event::Event;
use super::invariants::Check;
use super::tally::Happened;
use super::world::{DAY_MS, TICK_US, World};
use clock::SimClock;
use disk::SimDisk;
use hub::{Key, PresenceQueue, ReportQueue, Stream};
pub(super) use leader::Done;
use leader::Leading;
pub(super) use proposals::Sender;
use proposals::{Submitted, Waiting};

/// How long a sync takes on a healthy disk, at most.
pub(super) const SYNC_US: u64 = 3_000;
const ELECTION_TICKS: u32 = 10;

/// One coordinator and its disk.
pub(super) struct SimNode {
    pub id: u64,
    pub life: u64,
    pub sync_us: u64,
    pub clock: SimClock,
    /// Its disk hangs: no sync ends before this time.
    pub hangs_until_us: u64,
    /// Its disk has too little room for new runs.
    pub disk_is_full: bool,
    /// A planned crash during a sync: whether it must be a snapshot's sync, and the downtime.
    pub planned_crash: Option<(bool, u64)>,
    replica: Option<Replica>,
    /// The index at which its state was last looked at; 0: not since it started.
    seen: u64,
    disk: SimDisk,
    voters: Vec<u64>,
    next_id: u64,
    waiting: BTreeMap<u64, Waiting>,
    submissions: BTreeMap<u64, Submitted>,
    streams: BTreeMap<Key, Stream>,
    sessions: Sessions<Key>,
    lease: Lease,
    /// When the recorded sessions are next reconciled with the live ones.
    reconcile_us: u64,
    reports: ReportQueue,
    presence: PresenceQueue,
    is_flushing: bool,
    leading: Option<Leading>,
}

impl SimNode {
    pub fn new(id: u64, nodes: u64) -> SimNode {
        let voters: Vec<u64> = (1..=nodes).collect();
        SimNode {
            id,
            life: 0,
            sync_us: SYNC_US,
            clock: SimClock::new(),
            hangs_until_us: 0,
            disk_is_full: false,
            planned_crash: None,
            replica: None,
            seen: 0,
            disk: SimDisk::new(Checkpoint::founding(voters.clone())),
            voters,
            next_id: 0,
            waiting: BTreeMap::new(),
            submissions: BTreeMap::new(),
            streams: BTreeMap::new(),
            sessions: Sessions::new(NodeId(id), 0),
            lease: Lease::new(0),
            reconcile_us: 0,
            reports: ReportQueue::default(),
            presence: PresenceQueue::default(),
            is_flushing: false,
            leading: None,
        }
    }

    pub(crate) fn is_alive(&self) -> bool {
        self.replica.is_some()
    }

    /// The cluster's time, as it knows it.
    pub fn time(&self) -> Timestamp {
        self.replica.as_ref().map_or(Timestamp(0), Replica::now)
    }

    /// Whether its state still has the time of a cluster that began a day ahead.
    pub fn is_time_ahead(&self, date: Timestamp) -> bool {
        self.with_state(State::now) > Some(date.plus_ms(DAY_MS as u64 / 2))
    }

    pub fn applied(&self) -> u64 {
        self.replica.as_ref().map_or(0, Replica::applied_index)
    }

    fn with_state<R>(&self, f: impl FnOnce(&State) -> R) -> Option<R> {
        self.replica.as_ref().map(|r| f(&r.state().read()))
    }

    pub fn hash(&self) -> (u64, Digest) {
        (
            self.applied(),
            self.with_state(State::hash).expect("the node is up"),
        )
    }

    /// The node's applied index and state hash, if it has applied anything since the last call.
    pub fn moved(&mut self) -> Option<(u64, Digest)> {
        let index = self.replica.as_ref()?.applied_index();
        // While a snapshot is on its way to the disk, the state is ahead of the index.
        let at = self.with_state(State::applied_index)?;
        if at != index || index == self.seen {
            return None;
        }
        self.seen = index;
        Some(self.hash())
    }

    pub fn check(&self) {
        self.with_state(State::check);
    }

    /// The runs, steps and tasks that have not reached a final state.
    pub fn open(&self) -> Vec<String> {
        let mut open = Vec::new();
        self.with_state(|state| {
            for firing in state.triggers().firings() {
                open.push(format!(
                    "firing {} of {} is no run yet",
                    firing.id, firing.trigger
                ));
            }
            for run in state.runs_newest_first() {
                if !run.status.is_end() {
                    let why = explain(state, run, Subject::Run, state.now());
                    open.push(format!("run {} is {}: {why}", run.id, run.status.as_str()));
                }
                for step in 0..run.steps.len() as u16 {
                    for task in run.tasks(step, 0).filter(|t| t.task.ended_at.is_none()) {
                        let (step, item) = (task.step_name, task.item);
                        open.push(format!("task {}/{step}/{item} is {}", run.id, task.status()));
                    }
                }
            }
        });
        open
    }

    /// Every run that people started.
    pub fn runs(&self) -> Vec<RunId> {
        let asked_for = |state: &State| {
            let by_people = |run: &&Run| run.parent.is_none() && run.trigger.is_none();
            let runs = state.runs_newest_first().filter(by_people);
            runs.map(|run| run.id).collect()
        };
        self.with_state(asked_for).unwrap_or_default()
    }

    /// Every run that an event triggered, with the event's hash.
    pub fn fired(&self) -> Vec<(Digest, RunId)> {
        let fired = |state: &State| {
            let runs = state.runs_newest_first();
            let by_event = |run: &Run| {
                let by = run.trigger.as_ref()?;
                (by.by.playbook == "heard").then_some((by.sha256, run.id))
            };
            runs.filter_map(by_event).collect()
        };
        self.with_state(fired).unwrap_or_default()
    }

    /// Matches an event against this node's state. Returns the stored reply to its request, or the command to propose.
    pub fn weigh(&self, request: RequestId, text: &str, now: Timestamp) -> Option<Result<Reply, Command>> {
        let event = read_any(text, Source::Webhook("sensor".to_owned())).expect("an event");
        let weighed = |state: &State| match state.answer_to(&request) {
            Some(reply) => Some(Ok(reply.clone())),
            None => {
                let taken = match_triggers(state, now, std::slice::from_ref(&event)).command?;
                Some(Err(Command::Events(Box::new(taken))))
            }
        };
        self.with_state(weighed).flatten()
    }

    /// Every child run, with the attempt that started it.
    pub fn children(&self) -> Vec<(AttemptKey, RunId)> {
        let begun = |state: &State| {
            let runs = state.runs_newest_first();
            runs.filter_map(|run| Some((run.parent?.attempt, run.id)))
                .collect()
        };
        self.with_state(begun).unwrap_or_default()
    }

    /// Tasks that are recorded as succeeded although their child run does not exist.
    pub(crate) fn succeeded_without_child_run(&self) -> Vec<String> {
        let mut tasks = Vec::new();
        self.with_state(|state| {
            for run in state.runs_newest_first() {
                for step in (0..run.steps.len() as u16).filter(|&step| run.begins_run(step)) {
                    for task in run.tasks(step, 0).filter(|task| task.status() == "succeeded") {
                        let key = AttemptKey {
                            task: TaskKey {
                                run: run.id,
                                step,
                                item: task.item,
                            },
                            attempt: task.attempts(),
                            token: task.task.token,
                        };
                        if state.child_of(&key).is_none() {
                            tasks.push(format!("{key:?}"));
                        }
                    }
                }
            }
        });
        tasks
    }

    /// Picks a pending approval request, at index `behind` modulo their count. Returns its id, its binding, and whether
    /// it is a question.
    pub fn asked(&self, behind: u64) -> Option<(ApprovalId, Digest, bool)> {
        self.with_state(|state| {
            let waiting = || {
                state
                    .approvals_newest_first()
                    .filter(|asked| !asked.status.is_end())
            };
            let count = (waiting().count() as u64).max(1);
            let asked = waiting().nth((behind % count) as usize)?;
            Some((asked.id, asked.binding, asked.question.is_some()))
        })
        .flatten()
    }

    /// The steps in the rollback preview of a run.
    pub fn shown(&self, run: &RunId) -> Vec<u16> {
        let shown = |state: &State| {
            let run = state.run(run)?;
            let undone = undo_plan(state, run).into_iter();
            Some(undone.filter_map(|undo| run.step_number(&undo.step)).collect())
        };
        self.with_state(shown).flatten().unwrap_or_default()
    }

    /// The revision of a run that this node knows to have ended.
    pub(crate) fn revision_if_ended(&self, run: &RunId) -> Option<u64> {
        let ended = |state: &State| Some(state.run(run).filter(|run| run.status.is_end())?.revision);
        self.with_state(ended).flatten()
    }

    /// Every task that the cluster says succeeded on a host.
    pub(crate) fn succeeded_tasks(&self) -> Vec<(String, String, u32)> {
        let mut tasks = Vec::new();
        self.with_state(|state| {
            for run in state.runs_newest_first() {
                for step in 0..run.steps.len() as u16 {
                    let name = run.declared(step).name.clone();
                    for task in run
                        .tasks(step, 0)
                        .filter(|t| t.status() == "succeeded" && t.agent.is_some())
                    {
                        tasks.push((run.id.to_string(), name.clone(), task.item));
                    }
                }
            }
        });
        tasks
    }

    fn leads(&self) -> bool {
        self.replica.as_ref().is_some_and(|r| r.role().is_leader)
    }

    /// Whether the node leads and knows all committed entries.
    pub fn serves(&self) -> bool {
        self.replica
            .as_ref()
            .is_some_and(|replica| replica.role().ready && replica.lease_ticks() > 0)
    }
}

impl World {
    pub(super) fn boot_node(&mut self, id: u64) -> Check {
        let now_us = self.now_us;
        let node = self.nodes.get_mut(&id).expect("a node");
        if node.is_alive() {
            return Ok(());
        }
        node.life += 1;
        let mut config = ReplicaConfig::new(id, node.life);
        config.election_ticks = ELECTION_TICKS;
        config.election_ticks_fixed = Some(ELECTION_TICKS + 3 * id as u32 + (self.seed % 3) as u32);
        // The log reaches back two checkpoints. A node that lags further gets a snapshot.
        config.checkpoint_entries = 25;
        config.retained_entries = 10;
        config.hash_entries = 16;
        let boot = node.disk.boot().map_err(|e| ("halted", e.to_string()))?;
        let replica =
            Replica::new(config, boot).map_err(|e| ("halted", format!("node {id} does not start: {e}")))?;
        self.invariants.acknowledged.starts(id, replica.applied_index());
        node.replica = Some(replica);
        node.seen = 0;
        node.lease = Lease::new(self.now_us / 1_000);
        node.reconcile_us = 0;
        // Sessions are numbered as in a real coordinator.
        node.sessions = Sessions::new(NodeId(id), node.clock.read(now_us).wall.0 << 10);
        let life = node.life;
        let delay = self.rng.between(1_000, TICK_US);
        self.after(delay, Event::NodeTick { node: id, life });
        self.node_work(id)
    }

    pub(super) fn node_dies(&mut self, id: u64, life: u64, back_us: u64) -> Check {
        if self.nodes[&id].life != life || !self.nodes[&id].is_alive() {
            return Ok(());
        }
        self.after(back_us, Event::NodeBack { node: id });
        self.crash_node(id)
    }

    pub(super) fn crash_node(&mut self, id: u64) -> Check {
        self.tally.note(Happened::NodeCrash);
        self.invariants.lease.forget(id);
        let node = self.nodes.get_mut(&id).expect("a node");
        node.replica = None;
        node.disk
            .crash(&mut self.rng, &mut self.tally)
            .map_err(|e| ("halted", format!("node {id} could not start again: {e}")))?;
        node.waiting.clear();
        node.submissions.clear();
        node.streams.clear();
        node.reports = ReportQueue::default();
        node.presence = PresenceQueue::default();
        node.is_flushing = false;
        node.leading = None;
        self.break_node_links(id);
        Ok(())
    }
}

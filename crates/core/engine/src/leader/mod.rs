//! The leader's logic for one term, as a state machine without IO.
//!
//! A shell feeds it inputs ([`Leader::handle`]), runs it against the state ([`Leader::step`]) and performs each
//! [`Output`]. The shell calls it again on new input, or after [`Leader::next_wake_ms`]. The shells are the
//! coordinator, the simulation, playbook tests and the golden scripts.
//!
//! - `planning`: the planner and timers, which decide about changed runs and tick when a deadline is due.
//! - `ahead`: the same decisions, made before the entries that they follow from are committed.
//! - `lists`: the long lists that expressions read.
//! - `calls`: tasks that run on no host.
//! - `children`, `firings`: the runs that steps and triggers request, drafted through [`RunRequest`].
//! - `batches`: when the tasks of many runs start the run that they share.
//! - `calendar`: when schedules are due.
//! - `announcements`: when people are told of the failures of unattended runs.
//! - `members`: sessions of unreachable nodes.
//! - `time_watch`: when cluster time is set back.
//!
//! Nothing here is persisted. Outstanding work is in the state, where the next leader finds it. The state accepts each
//! result once, however many leaders propose it. [`Fault::ForgetAnswers`] and [`Fault::IgnoreInheritedWork`] are
//! planted bugs that the simulation must catch.

mod ahead;
mod announcements;
mod batches;
mod calendar;
mod calls;
mod children;
mod firings;
mod lists;
mod members;
mod planning;
mod proposals;
mod request;
mod time_watch;

use std::collections::BTreeSet;

use catalogue::fault::Fault;

use crate::command::failures::Announced;
use crate::command::{CallEnded, Command};
use crate::effect::{Effect, Reply};
use crate::id::{AttemptKey, NodeId, RunId, TriggerId};
use crate::lists::{List, ListError, ListId, ListRequest};
use crate::state::{Assignment, State};
use crate::time::Timestamp;

use announcements::Announcements;
use calendar::Calendar;
use calls::Calls;
use children::Children;
use firings::Firings;
use members::Members;
use planning::Planning;
use proposals::{Proposals, Purpose, StepContext};
use time_watch::TimeWatch;

pub use ahead::{advanced_runs, decide_ahead};
pub use announcements::Announcement;
pub use request::{DraftId, DraftResult, RunRequest};
pub use time_watch::Clocks;

/// The backoff before retrying a proposal that met backpressure, or whose outcome is unknown.
const BUSY_PAUSE_MS: u64 = 10;
/// The backoff before redrafting a run after backpressure. It is longer because drafting costs more than proposing.
const DRAFT_PAUSE_MS: u64 = 250;
/// The pause before the leader looks again whether new runs may start.
const ROOM_PAUSE_MS: u64 = 1_000;

/// The time, as the leader's node knows it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Now {
    /// Milliseconds on a monotonic clock, for backoffs and timeouts.
    pub monotonic_ms: u64,
    /// The cluster's time: for deadlines and schedules.
    pub cluster_time: Timestamp,
}

/// The leader's settings for one term.
#[derive(Clone, Debug, Default)]
pub struct Settings {
    /// Proposed before anything else if the cluster does not exist yet.
    pub founding: Option<Command>,
    /// If runs are active, planning and deadlines wait this long at the start of the term. Agents of the old leader's
    /// node can then reconnect and report their progress first.
    pub grace_ms: u64,
    /// The leader closes the sessions of a node that is silent for this long.
    pub node_lost_ms: u64,
    /// Treat child runs as calls, whose outcomes the shell supplies. Playbook tests use this to fake sub-playbooks.
    pub runs_are_calls: bool,
}

/// Names a proposal until it is answered.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ProposalId(u64);

/// An event for the leader.
#[derive(Debug)]
pub enum Input<'a> {
    /// Entries were applied; these are their effects. All must be reported, those of the leader's own proposals too.
    Applied(&'a [Effect]),
    /// Effects were lost: the leader looks at everything.
    EffectsLost,
    /// A proposal was answered.
    Answered(ProposalId, ProposalResult),
    /// A call has made its change, and only polls until the change takes effect. That may take hours, so the call no
    /// longer keeps others to its system waiting.
    Polling(AttemptKey),
    /// A call ended by itself.
    Called(CallEnded),
    /// The delivery of a message about a failure has ended.
    Announced {
        /// The message.
        id: Announced,
        /// Whether somebody got it.
        is_delivered: bool,
    },
    /// Drafting a run finished or failed.
    Drafted(Box<DraftResult>),
    /// A long list was loaded, or cannot be.
    Loaded(ListId, Result<List, ListError>),
    /// The members that are currently unresponsive. Reported periodically, even if unchanged.
    Silent(BTreeSet<NodeId>),
    /// Whether this node's disk has room for new runs.
    Room(bool),
    /// A comparison of cluster time with the date. Reported periodically, even if unchanged.
    Clocks(Clocks),
}

/// The result of a proposal.
#[derive(Debug)]
pub enum ProposalResult {
    /// It was committed, and the state replied.
    Reply(Reply),
    /// It was not proposed, or nobody knows whether it was committed. Everything that a leader proposes may be repeated.
    Again,
    /// It does not fit a log entry, for this reason.
    TooLarge(String),
}

/// IO that the leader requests.
#[derive(Debug)]
pub enum Output {
    /// Propose this in the leader's name, and report the answer.
    Propose(ProposalId, Command),
    /// Make this call, and report its outcome.
    Call(Assignment),
    /// Abort this call, and report no outcome.
    Abort(AttemptKey),
    /// Draft this run, and report the result.
    Draft(Box<RunRequest>),
    /// Load this long list, and report the result within a bounded time.
    Load(Box<ListRequest>),
    /// Send this message to people, and report the result within a bounded time.
    Announce(Box<Announcement>),
    /// Notify operators.
    Notice(Notice),
}

/// A message from the leader to operators.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Notice {
    /// Something that a person should look at.
    #[error("ALARM: {0}")]
    Alarm(String),
    /// The state refused a command that it should always accept. This indicates a bug in the leader.
    #[error("the state machine refused the leader's command: {0}")]
    Refused(String),
    /// Something did not fit a log entry.
    #[error("a command of the leader does not fit a log entry: {0}")]
    TooLarge(String),
    /// A trigger fired, but started no run.
    #[error("a trigger fired, but no run was started (firing {firing}): {why}")]
    NotFired {
        /// The firing's id.
        firing: u64,
        /// Why no run was started.
        why: String,
    },
    /// A long list is invalid or unavailable.
    #[error("run {} cannot read the long list {}: {why}", list.task.run, list.sha256)]
    ListNotLoaded {
        /// The list's id.
        list: ListId,
        /// Why loading failed.
        why: ListError,
    },
    /// A node is gone.
    #[error("node {} is unreachable: closing its {sessions} agent sessions", node.0)]
    NodeLost {
        /// The node's id.
        node: NodeId,
        /// The number of sessions closed in this batch.
        sessions: usize,
    },
    /// Cluster time was corrected.
    #[error("set the cluster's time back by {by_ms} ms: it was ahead of the date")]
    TimeSetBack {
        /// How far it was ahead.
        by_ms: u64,
    },
    /// This build cannot parse a schedule that compiled when it was published.
    #[error("the schedule of trigger {trigger} cannot be read: {why}")]
    Schedule {
        /// The schedule's trigger.
        trigger: TriggerId,
        /// The parse error.
        why: String,
    },
}

/// One term of a leader.
#[derive(Debug)]
pub struct Leader {
    founding: Option<Command>,
    found_after_ms: u64,
    proposals: Proposals,
    work: Planning,
    calls: Calls,
    runs_are_calls: bool,
    children: Children,
    firings: Firings,
    calendar: Calendar,
    announcements: Announcements,
    members: Members,
    time_watch: TimeWatch,
    /// Runs whose calls and children are to be looked at.
    changed: BTreeSet<RunId>,
    /// The next step must rescan the whole state.
    look_at_all: bool,
    has_room: bool,
    notices: Vec<Notice>,
}

impl Leader {
    /// Begins a term. Effects of entries that are applied after this call must be reported.
    pub fn new(settings: Settings, state: &State, now: Now) -> Leader {
        let grace_ms = if state.runs_active() > 0 {
            settings.grace_ms
        } else {
            0
        };
        Leader {
            founding: settings.founding,
            found_after_ms: 0,
            proposals: Proposals::default(),
            work: Planning::new(now.monotonic_ms + grace_ms),
            calls: Calls::new(settings.runs_are_calls),
            runs_are_calls: settings.runs_are_calls,
            children: Children::default(),
            firings: Firings::default(),
            calendar: Calendar::default(),
            announcements: Announcements::default(),
            members: Members::new(settings.node_lost_ms),
            time_watch: TimeWatch::default(),
            changed: BTreeSet::new(),
            look_at_all: !Fault::IgnoreInheritedWork.is_planted(),
            has_room: true,
            notices: Vec::new(),
        }
    }

    /// Records an input. The next [`Leader::step`] returns the resulting outputs.
    pub fn handle(&mut self, now: Now, input: Input<'_>) {
        match input {
            Input::Applied(effects) => self.note(effects),
            Input::EffectsLost => self.look_at_all = true,
            Input::Answered(proposal, answer) => {
                if let Some(purpose) = self.proposals.take(proposal) {
                    self.answered(now, purpose, answer);
                }
            }
            Input::Polling(attempt) => self.calls.release_call_slot(attempt),
            Input::Called(ended) => self.calls.called(ended),
            Input::Announced { id, is_delivered } => self.announcements.sent(now, id, is_delivered),
            Input::Drafted(drafted) => match *drafted {
                DraftResult::Child(attempt, drafted) => {
                    self.children.drafted(attempt, drafted.map(|child| *child));
                }
                DraftResult::Firings(batch) => self.firings.drafted(batch),
                DraftResult::FiringsFailed(why) => self.firings.failed(why),
            },
            Input::Loaded(list, loaded) => {
                if let Err(why) = &loaded {
                    let why = why.clone();
                    self.notices.push(Notice::ListNotLoaded { list, why });
                }
                self.work.lists.loaded(now.monotonic_ms, list, loaded);
            }
            Input::Silent(nodes) => self.members.silent(now, nodes),
            Input::Room(has_room) => self.has_room = has_room,
            Input::Clocks(clocks) => self.time_watch.compare(now, clocks),
        }
    }

    /// Reads the state, and returns the work for the shell to do now.
    pub fn step(&mut self, state: &State, now: Now) -> Vec<Output> {
        let now = Now {
            cluster_time: now.cluster_time.max(state.now()),
            ..now
        };
        let mut outputs = self.notices.drain(..).map(Output::Notice).collect();
        let mut ctx = StepContext {
            state,
            now,
            has_room: self.has_room,
            proposals: &mut self.proposals,
            outputs: &mut outputs,
        };
        if state.cluster().is_none() {
            if let Some(founding) = self.founding.take_if(|_| self.found_after_ms <= now.monotonic_ms) {
                ctx.propose(Purpose::Found(Box::new(founding.clone())), founding);
            }
            return outputs;
        }
        if std::mem::take(&mut self.look_at_all) {
            self.work.look_at_all(state);
            self.changed.extend(state.active_runs().map(|run| run.id));
            self.firings.mark_changed();
            self.calendar.mark_changed();
        }
        for run in std::mem::take(&mut self.changed) {
            self.calls.queue_new(run, &mut ctx);
            if !self.runs_are_calls {
                self.children.queue_new(run, state, now);
            }
        }
        self.children.step(&mut self.calls, &mut ctx);
        self.calls.step(&mut ctx);
        self.firings.step(&mut ctx);
        self.calendar.step(&mut ctx);
        self.announcements.step(&mut ctx);
        self.members.step(&mut ctx);
        self.work.step(&mut ctx);
        self.time_watch.step(&mut ctx);
        outputs
    }

    /// Milliseconds until [`Leader::step`] has work without new input. None: no timer is pending.
    pub fn next_wake_ms(&self, state: &State, now: Now) -> Option<u64> {
        let cluster_time = now.cluster_time.max(state.now());
        let founding = self.founding.as_ref().filter(|_| state.cluster().is_none());
        let by_clock = [
            founding.map(|_| self.found_after_ms),
            self.work.next_wake_ms(state, cluster_time),
            self.calls.next_wake_ms(),
            self.children.next_wake_ms(),
            self.firings.next_wake_ms(),
            self.calendar.next_pause_ms(),
        ];
        let by_clock = by_clock.into_iter().flatten().min();
        let by_clock = by_clock.map(|at| at.saturating_sub(now.monotonic_ms));
        let by_cluster_time = [
            self.work.next_deadline(state, cluster_time),
            self.calendar.next_due(),
            self.announcements.next_due(),
        ];
        let by_cluster_time = by_cluster_time.into_iter().flatten().min();
        let by_cluster_time = by_cluster_time.map(|at| at.0.saturating_sub(cluster_time.0));
        by_clock.into_iter().chain(by_cluster_time).min()
    }

    fn note(&mut self, effects: &[Effect]) {
        self.work.note(effects);
        for effect in effects {
            match effect {
                Effect::Run(run) => {
                    self.changed.insert(*run);
                }
                Effect::Triggers => {
                    self.firings.mark_changed();
                    self.calendar.mark_changed();
                }
                Effect::Alarm(alarm) => self.notices.push(Notice::Alarm(alarm.clone())),
                Effect::Assignments(_)
                | Effect::Decided(_)
                | Effect::CloseSession { .. }
                | Effect::Approvals
                | Effect::Documents
                | Effect::Presence
                | Effect::Replaced => {}
            }
        }
    }

    fn answered(&mut self, now: Now, purpose: Purpose, answer: ProposalResult) {
        if Fault::ForgetAnswers.is_planted() && matches!(answer, ProposalResult::Again) {
            return;
        }
        match &answer {
            ProposalResult::TooLarge(why) => self.notices.push(Notice::TooLarge(why.clone())),
            ProposalResult::Reply(Reply::Refused(why)) if purpose.is_never_refused() => {
                self.notices.push(Notice::Refused(why.to_string()));
            }
            ProposalResult::Reply(_) | ProposalResult::Again => {}
        }
        match purpose {
            Purpose::Found(founding) => {
                if let ProposalResult::Again = answer {
                    self.founding = Some(*founding);
                    self.found_after_ms = now.monotonic_ms + BUSY_PAUSE_MS;
                }
            }
            Purpose::Decide(runs) => self.work.decided(now, runs, &answer),
            Purpose::Tick => self.work.ticked(now, &answer),
            Purpose::Calls(batch) => {
                for attempt in self.calls.reported(now, batch, &answer) {
                    if self.children.forget(attempt) {
                        self.changed.insert(attempt.task.run);
                    }
                }
            }
            Purpose::Child(attempt) => {
                if self.children.answered(now, attempt, answer) {
                    // Changes to this attempt were ignored while its proposal was in flight.
                    self.changed.insert(attempt.task.run);
                }
            }
            Purpose::Firing => self.firings.answered(now, answer),
            Purpose::Announced(message) => self.announcements.answered(now, message, &answer),
            Purpose::Schedule => self.calendar.answered(now, &answer),
            Purpose::Sessions(node) => self.members.closed(node, &answer),
            Purpose::SetTimeBack(by_ms) => self.notices.extend(self.time_watch.answered(by_ms, &answer)),
        }
    }
}

//! The planner and the timers.

use super::lists::ListCache;
use super::proposals::{Purpose, StepContext};
use super::{BUSY_PAUSE_MS, Now, ProposalResult};
use crate::command::{Command, Decision};
use crate::effect::Effect;
use crate::id::RunId;
use crate::planner::Planner;
use crate::state::State;
use crate::time::Timestamp;

/// The pause before another tick for a deadline that the last tick did not clear.
const TICK_PAUSE_MS: u64 = 50;
/// The pause after a plan that does not fit an entry: the next one would not either.
const TOO_LARGE_PAUSE_MS: u64 = 1_000;

/// Decisions and ticks.
#[derive(Debug)]
pub(super) struct Planning {
    planner: Planner,
    pub lists: ListCache,
    /// Commands of the last plan that are not answered. The next plan waits for them, so that one plan covers all that
    /// they change.
    plans_open: usize,
    /// Nothing is planned before this.
    plan_after_ms: u64,
    is_ticking: bool,
    /// The deadline of the last tick.
    ticked_at: Option<Timestamp>,
    /// The earliest time to tick again for the same deadline. Initially the end of the term's grace period.
    tick_after_ms: u64,
    grace_until_ms: u64,
}

impl Planning {
    pub fn new(grace_until_ms: u64) -> Planning {
        Planning {
            planner: Planner::default(),
            lists: ListCache::default(),
            plans_open: 0,
            plan_after_ms: grace_until_ms,
            is_ticking: false,
            ticked_at: None,
            tick_after_ms: grace_until_ms,
            grace_until_ms,
        }
    }

    pub(crate) fn look_at_all(&mut self, state: &State) {
        self.planner = Planner::new(state);
    }

    pub fn note(&mut self, effects: &[Effect]) {
        self.planner.note(effects);
    }

    pub fn step(&mut self, ctx: &mut StepContext<'_>) {
        let now_ms = ctx.now.monotonic_ms;
        self.planner.wake(self.lists.due(ctx.state, now_ms));
        if self.plans_open == 0 && self.plan_after_ms <= now_ms {
            let commands = self
                .planner
                .plan(ctx.state, now_ms, |run| self.lists.decide(run, ctx));
            for command in commands {
                self.plans_open += 1;
                ctx.propose(Purpose::Decide(runs_of(&command)), command);
            }
        }
        let due = ctx
            .state
            .next_deadline()
            .filter(|due| *due <= ctx.now.cluster_time);
        if due.is_some() && self.may_tick(due, now_ms) {
            self.is_ticking = true;
            self.ticked_at = due;
            ctx.propose(Purpose::Tick, Command::Tick);
        }
    }

    fn may_tick(&self, due: Option<Timestamp>, now_ms: u64) -> bool {
        let is_new = due != self.ticked_at && self.grace_until_ms <= now_ms;
        !self.is_ticking && (is_new || self.tick_after_ms <= now_ms)
    }

    /// Handles the answer to a command with decisions.
    pub fn decided(&mut self, now: Now, runs: Vec<RunId>, answer: &ProposalResult) {
        self.plans_open -= 1;
        let pause_ms = match answer {
            ProposalResult::Reply(_) => return,
            ProposalResult::Again => BUSY_PAUSE_MS,
            ProposalResult::TooLarge(_) => TOO_LARGE_PAUSE_MS,
        };
        self.plan_after_ms = now.monotonic_ms + pause_ms;
        self.planner.replan(runs);
    }

    /// The tick was answered.
    pub fn ticked(&mut self, now: Now, answer: &ProposalResult) {
        self.is_ticking = false;
        let pause_ms = match answer {
            ProposalResult::Reply(_) => TICK_PAUSE_MS,
            ProposalResult::Again | ProposalResult::TooLarge(_) => BUSY_PAUSE_MS,
        };
        self.tick_after_ms = now.monotonic_ms + pause_ms;
    }

    /// When the planner, or a deadline that has come, is looked at again.
    pub fn next_wake_ms(&self, state: &State, cluster_time: Timestamp) -> Option<u64> {
        let is_due = state.next_deadline().is_some_and(|due| due <= cluster_time);
        let tick = (is_due && !self.is_ticking).then_some(self.tick_after_ms);
        let plan = match (self.plans_open, self.planner.is_ready()) {
            (0, true) => Some(self.plan_after_ms),
            (0, false) => self.planner.next_wake_ms(),
            _ => None,
        };
        tick.into_iter()
            .chain(plan)
            .chain(self.lists.next_wake_ms())
            .min()
    }

    /// The next deadline that is to come.
    pub fn next_deadline(&self, state: &State, cluster_time: Timestamp) -> Option<Timestamp> {
        state.next_deadline().filter(|due| *due > cluster_time)
    }
}

/// The runs that a plan decides about, each once.
fn runs_of(command: &Command) -> Vec<RunId> {
    let Command::Decide { decisions, .. } = command else {
        return Vec::new();
    };
    // Decisions about one run stand together.
    let mut runs: Vec<RunId> = decisions.iter().map(Decision::run).collect();
    runs.dedup();
    runs
}

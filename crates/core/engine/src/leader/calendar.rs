//! Computes when schedules are due. Calendar rules depend on the leader's build, so the log records the resulting
//! times.

use playbook::manifest::TriggerOn;
use playbook::schedule::Schedule as CronSchedule;

use super::proposals::{Purpose, StepContext};
use super::{BUSY_PAUSE_MS, Notice, Now, Output, ProposalResult};
use crate::command::{Command, Schedule};
use crate::limits::SCHEDULE_LATE_MS;
use crate::state::events::triggers::Trigger;
use crate::time::Timestamp;

/// The most schedule times computed in one step. Some are slow to compute, and the log is not applied meanwhile.
const SCHEDULES_PER_STEP_MAX: usize = 8;

/// The armed schedules.
#[derive(Debug, Default)]
pub(super) struct Calendar {
    /// Schedules may have been added or changed.
    changed: bool,
    /// The earliest due time of any schedule.
    next: Option<Timestamp>,
    /// The number of unanswered proposals.
    open: usize,
    look_after_ms: u64,
}

impl Calendar {
    pub fn mark_changed(&mut self) {
        self.changed = true;
    }

    /// Proposes the next time of each schedule that is new or due.
    pub fn step(&mut self, ctx: &mut StepContext<'_>) {
        let now = ctx.now.cluster_time;
        let is_due = self.next.is_some_and(|at| at <= now);
        let waits = self.open > 0 || self.look_after_ms > ctx.now.monotonic_ms;
        if waits || !(self.changed || is_due) {
            return;
        }
        (self.changed, self.next) = (false, None);
        for trigger in ctx.state.triggers().armed() {
            let TriggerOn::Schedule {
                cron,
                time_zone,
                catch_up,
            } = &trigger.declared.on
            else {
                continue;
            };
            match trigger.next_at {
                Some(at) if at > now => self.next = Some(self.next.map_or(at, |next| next.min(at))),
                None if trigger.scheduled => {}
                due => {
                    // An occurrence after the missed one may still be on time.
                    let late = Timestamp(now.0.saturating_sub(SCHEDULE_LATE_MS));
                    let is_missed = due.is_some_and(|due| !catch_up && due < late);
                    let from = if is_missed { late } else { now };
                    let next = next_time(trigger, cron, time_zone, from, ctx);
                    let times = Schedule {
                        trigger: trigger.id.clone(),
                        version: trigger.version,
                        due,
                        next,
                    };
                    self.open += 1;
                    // A new playbook version or an earlier leader's proposal may make this stale. The state then
                    // refuses it, and the schedule is checked again.
                    ctx.propose(Purpose::Schedule, Command::Schedule(times));
                    if self.open == SCHEDULES_PER_STEP_MAX {
                        return;
                    }
                }
            }
        }
    }

    pub fn answered(&mut self, now: Now, answer: &ProposalResult) {
        self.open -= 1;
        self.changed = true;
        if !matches!(answer, ProposalResult::Reply(_)) {
            self.look_after_ms = now.monotonic_ms + BUSY_PAUSE_MS;
        }
    }

    /// The earliest due time of any schedule.
    pub(crate) fn next_due(&self) -> Option<Timestamp> {
        self.next
    }

    /// When the backoff after a failed proposal ends.
    pub(crate) fn next_pause_ms(&self) -> Option<u64> {
        (self.changed && self.open == 0).then_some(self.look_after_ms)
    }
}

/// The schedule's first time after `from`, if any.
fn next_time(
    trigger: &Trigger,
    cron: &str,
    time_zone: &str,
    from: Timestamp,
    ctx: &mut StepContext<'_>,
) -> Option<Timestamp> {
    let times = match CronSchedule::parse(cron, time_zone) {
        Ok(times) => times,
        Err(why) => {
            let trigger = trigger.id.clone();
            ctx.outputs
                .push(Output::Notice(Notice::Schedule { trigger, why }));
            return None;
        }
    };
    let next = times.next_after(i64::try_from(from.0).ok()?)?;
    u64::try_from(next).ok().map(Timestamp)
}

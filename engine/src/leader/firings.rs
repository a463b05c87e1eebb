//! What triggers set off becomes runs.
//!
//! One after another. Playbooks take turns, so that a storm of one holds up no other; of each the order is that in which
//! its runs were set off, for an earlier run may be in a later one's way.

use super::proposals::{Purpose, StepContext};
use super::{Answer, BUSY_PAUSE_MS, DRAW_PAUSE_MS, Notice, Now, Output, ROOM_PAUSE_MS, RunRequest};
use crate::command::{Command, StartRun};
use crate::effect::Reply;
use crate::error::Refusal;
use crate::limits::{ACTIVE_RUNS_MAX, MESSAGE_BYTES_MAX, RUNS_FOR_PEOPLE};
use crate::plan::fired::Asked;

/// How often a run is drawn that the state refuses: what it was drawn from may have changed meanwhile.
const TRIES_MAX: u32 = 3;

/// The firing that is at work, and whose turn was last.
#[derive(Debug, Default)]
pub(super) struct Firings {
    /// There may be a next one.
    may_be_more: bool,
    /// The playbook that had the last turn.
    last: String,
    current: Option<Current>,
}

#[derive(Debug)]
struct Current {
    firing: u64,
    playbook: String,
    tries: u32,
    stage: Stage,
}

#[derive(Debug)]
enum Stage {
    /// Its run is to be drawn, not before this time.
    Draw(u64),
    /// It is being drawn.
    Drawing,
    /// It is to be proposed.
    Drawn(Box<StartRun>),
    /// There is no run, for this reason: that is to be proposed, not before this time.
    NoRun(String, u64),
    /// The run is proposed (None), or that there is none and why.
    Proposed(Option<String>),
}

impl Firings {
    pub fn look(&mut self) {
        self.may_be_more = true;
    }

    pub fn step(&mut self, ctx: &mut StepContext<'_>) {
        let now_ms = ctx.now.monotonic_ms;
        loop {
            let Some(current) = &mut self.current else {
                let next = ctx.state.triggers().next_firing(&self.last);
                let Some(next) = next.filter(|_| self.may_be_more) else {
                    self.may_be_more = false;
                    return;
                };
                self.current = Some(Current {
                    firing: next.id,
                    playbook: next.trigger.playbook.clone(),
                    tries: 0,
                    stage: Stage::Draw(0),
                });
                continue;
            };
            let firing = current.firing;
            match std::mem::replace(&mut current.stage, Stage::Drawing) {
                Stage::Draw(at) if at <= now_ms => {
                    // Results and cancels are always taken; what is new waits for room, and leaves some to people.
                    let active = ctx.state.runs_active() + RUNS_FOR_PEOPLE;
                    if !ctx.has_room || ctx.state.emergency_stop().is_some() || active >= ACTIVE_RUNS_MAX {
                        current.stage = Stage::Draw(now_ms + ROOM_PAUSE_MS);
                        return;
                    }
                    match Asked::of(ctx.state, firing) {
                        None => self.next(),
                        Some(Err(why)) => current.stage = Stage::NoRun(why, 0),
                        Some(Ok(asked)) => {
                            ctx.outputs
                                .push(Output::Draft(Box::new(RunRequest::Firing(asked))));
                            return;
                        }
                    }
                }
                Stage::Drawn(start) => {
                    current.stage = Stage::Proposed(None);
                    ctx.propose(Purpose::Firing, Command::StartRun(start));
                    return;
                }
                Stage::NoRun(why, at) if at <= now_ms => {
                    let why = short(&why).to_owned();
                    let notice = Notice::NotFired {
                        firing,
                        why: why.clone(),
                    };
                    ctx.outputs.push(Output::Notice(notice));
                    current.stage = Stage::Proposed(Some(why.clone()));
                    ctx.propose(Purpose::Firing, Command::NotFired { firing, why });
                    return;
                }
                waits => {
                    current.stage = waits;
                    return;
                }
            }
        }
    }

    /// The run of a firing was drawn, or cannot be.
    pub fn drawn(&mut self, firing: u64, drawn: Result<StartRun, String>) {
        if let Some(current) = self.current.as_mut().filter(|current| current.firing == firing) {
            current.stage = match drawn {
                Ok(start) => Stage::Drawn(Box::new(start)),
                Err(why) => Stage::NoRun(why, 0),
            };
        }
    }

    /// What was proposed of the firing was answered.
    pub fn answered(&mut self, now: Now, answer: Answer) {
        let Some(current) = &mut self.current else { return };
        let Stage::Proposed(no_run) = &mut current.stage else {
            return;
        };
        let refused = match (answer, no_run.take()) {
            // Refused only when it is over already.
            (Answer::Reply(_), Some(_)) => return self.next(),
            (Answer::Again | Answer::TooLarge(_), Some(why)) => {
                current.stage = Stage::NoRun(why, now.monotonic_ms + BUSY_PAUSE_MS);
                return;
            }
            (Answer::Again | Answer::Reply(Reply::Refused(Refusal::Stopped { .. })), None) => {
                current.stage = Stage::Draw(now.monotonic_ms + DRAW_PAUSE_MS);
                return;
            }
            (Answer::Reply(Reply::Refused(why)), None) => why.to_string(),
            (Answer::TooLarge(why), None) => why,
            (Answer::Reply(_), None) => return self.next(),
        };
        current.tries += 1;
        current.stage = match current.tries < TRIES_MAX {
            true => Stage::Draw(0),
            false => Stage::NoRun(refused, 0),
        };
    }

    fn next(&mut self) {
        if let Some(done) = self.current.take() {
            self.last = done.playbook;
        }
        self.may_be_more = true;
    }

    /// When the pause of the firing at work is over.
    pub fn next_wake_ms(&self) -> Option<u64> {
        match &self.current.as_ref()?.stage {
            Stage::Draw(at) | Stage::NoRun(_, at) => Some(*at),
            Stage::Drawing | Stage::Drawn(_) | Stage::Proposed(_) => None,
        }
    }
}

/// A reason that the state takes.
fn short(why: &str) -> &str {
    &why[..why.floor_char_boundary(MESSAGE_BYTES_MAX)]
}

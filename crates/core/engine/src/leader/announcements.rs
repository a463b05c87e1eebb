//! Decides when people are told of the failures of unattended runs.
//!
//! The state knows which message is owed. This knows the deliveries that are under way or have failed.

use std::collections::BTreeMap;

use values::escape::visible;

use super::proposals::{Purpose, StepContext};
use super::{Now, Output, ProposalResult};
use crate::command::Command;
use crate::command::failures::{Announced, FailureCommand, News};
use crate::id::RunId;
use crate::state::State;
use crate::state::failures::{Failure, FailureKind};
use crate::time::Timestamp;

/// The pause after a failed delivery. It doubles up to the maximum.
const RETRY_MS: u64 = 5_000;
const RETRY_MS_MAX: u64 = 15 * 60_000;
/// The most messages that are under way at once.
const AT_ONCE_MAX: usize = 4;

/// A message about a failure.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Announcement {
    /// Names the message in [`super::Input::Announced`].
    pub id: Announced,
    /// The same for all tries of this message, also by other leaders.
    pub key: String,
    /// The playbook's name.
    pub playbook: String,
    /// The playbook's owner. If there is none, or the owner cannot be reached, the team's contact gets the message.
    pub owner: Option<String>,
    /// The text. Events may have chosen parts of it, so those add no lines.
    pub text: String,
    /// A run that has failed.
    pub run: Option<RunId>,
}

/// The deliveries of one term, by failure.
#[derive(Debug, Default)]
pub(super) struct Announcements {
    deliveries: BTreeMap<u64, Delivery>,
    next_due: Option<Timestamp>,
}

#[derive(Debug)]
struct Delivery {
    stage: Stage,
    failures: u32,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Stage {
    /// The message is being sent, or its delivery is being recorded.
    UnderWay,
    /// The message has arrived, and the state does not know it yet.
    Delivered(Announced),
    /// The next try begins at this time.
    Failed(Timestamp),
}

impl Announcements {
    pub fn step(&mut self, ctx: &mut StepContext<'_>) {
        let (state, now) = (ctx.state, ctx.now.cluster_time);
        self.deliveries.retain(|id, delivery| {
            !matches!(delivery.stage, Stage::Failed(_))
                || state.all_failures().any(|failure| failure.id == *id)
        });
        let mut under_way = 0;
        for delivery in self.deliveries.values_mut() {
            if let Stage::Delivered(message) = delivery.stage {
                delivery.stage = Stage::UnderWay;
                let command = Command::Failure(FailureCommand::Announced(message));
                ctx.propose(Purpose::Announced(message), command);
            }
            under_way += usize::from(delivery.stage == Stage::UnderWay);
        }
        self.next_due = None;
        for failure in state.all_failures() {
            let Some((news, due)) = failure.next_news() else {
                continue;
            };
            let (due, failures) = match self.deliveries.get(&failure.id) {
                None => (due, 0),
                Some(&Delivery {
                    stage: Stage::Failed(at),
                    failures,
                }) => (due.max(at), failures),
                Some(_) => continue,
            };
            if due > now {
                self.next_due = Some(self.next_due.map_or(due, |next| next.min(due)));
            } else if under_way < AT_ONCE_MAX {
                under_way += 1;
                let stage = Stage::UnderWay;
                self.deliveries.insert(failure.id, Delivery { stage, failures });
                ctx.outputs
                    .push(Output::Announce(Box::new(announcement(state, failure, news))));
            }
        }
    }

    /// Notes the end of a delivery.
    pub fn sent(&mut self, now: Now, message: Announced, is_delivered: bool) {
        let Some(delivery) = self.deliveries.get_mut(&message.failure) else {
            return;
        };
        if is_delivered {
            delivery.stage = Stage::Delivered(message);
            return;
        }
        let pause_ms = RETRY_MS.saturating_mul(2_u64.saturating_pow(delivery.failures));
        delivery.stage = Stage::Failed(now.cluster_time.plus_ms(pause_ms.min(RETRY_MS_MAX)));
        delivery.failures += 1;
    }

    /// Handles the answer to the record of a delivery. If it was not committed, the shell's outbox spares the repeat.
    pub fn answered(&mut self, now: Now, message: Announced, answer: &ProposalResult) {
        match answer {
            ProposalResult::Reply(_) => {
                self.deliveries.remove(&message.failure);
            }
            ProposalResult::Again | ProposalResult::TooLarge(_) => self.sent(now, message, false),
        }
    }

    pub fn next_due(&self) -> Option<Timestamp> {
        self.next_due
    }
}

fn advice_about(state: &State, id: RunId) -> String {
    let explain = format!("To see why: cordon run explain {id}");
    let is_of_lost_cluster = state
        .run(&id)
        .is_some_and(|run| state.check_retry_after_restore(run).is_err());
    if is_of_lost_cluster {
        format!(
            "{explain}. The run is from before the restore, so it cannot be tried again. Start a new one."
        )
    } else {
        format!("{explain}. To try again: cordon run retry {id}")
    }
}

fn announcement(state: &State, failure: &Failure, news: News) -> Announcement {
    let (playbook, run) = (&failure.playbook, failure.runs.last().copied());
    let mut lines = vec![match news {
        News::Failing => format!("Playbook {}", visible(&failure.in_words())),
        News::Recovered if failure.kind == FailureKind::Waiting => {
            format!("Playbook {playbook} no longer waits.")
        }
        News::Recovered if failure.count == 0 => format!("Playbook {playbook} works again."),
        News::Recovered => format!(
            "Playbook {playbook} works again, but nobody has made up for this: {}",
            visible(&failure.in_words())
        ),
    }];
    lines.extend(run.map(|run| advice_about(state, run)));
    if failure.count > 0 && failure.kind != FailureKind::Waiting {
        lines.push(format!(
            "Once it is dealt with: cordon playbook trigger dismiss {playbook} --reason REASON"
        ));
    }
    Announcement {
        id: Announced {
            failure: failure.id,
            news,
            up_to: failure.last_at,
        },
        key: failure.key_of_next_news(),
        playbook: playbook.clone(),
        owner: state.owner_of(playbook).map(str::to_owned),
        text: lines.join("\n"),
        run,
    }
}

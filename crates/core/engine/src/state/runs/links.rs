//! The tasks of `person.ask`, which end when somebody answers through a link.

use catalogue::person::Answer;
use catalogue::{Json, PERSON_ASK};

use crate::command::links::{Link, LinkCommand};
use crate::command::{Actor, CallEnded, Outcome, OutcomeStatus};
use crate::effect::Reply;
use crate::error::Refusal;
use crate::id::AttemptKey;
use crate::state::{ApplyContext, Assignment, State};
use crate::time::Timestamp;

impl State {
    /// The attempt that a link answers, while it still waits.
    pub fn question_of(&self, link: Link, now: Timestamp) -> Option<Assignment> {
        let call = self
            .calls(&link.attempt.task.run)
            .into_iter()
            .find(|call| call.key == link.attempt)?;
        (call.action == PERSON_ASK.name && call.cancel.is_none() && now < link.until).then_some(call)
    }

    /// The link that an attempt has sent.
    pub fn sent_link(&self, attempt: AttemptKey) -> Option<Link> {
        let sent = self
            .run(&attempt.task.run)?
            .call_retry(attempt.task.step, attempt.task.item)
            .sent_link;
        sent.filter(|link| link.attempt == attempt)
    }

    pub(in crate::state) fn apply_link(
        &mut self,
        command: &LinkCommand,
        ctx: &mut ApplyContext<'_>,
    ) -> Result<Reply, Refusal> {
        let (LinkCommand::Sent(link) | LinkCommand::Answered(link, _)) = command;
        if !matches!(ctx.actor, Actor::Leader | Actor::Node(_)) {
            return Err(Refusal::Invalid("only coordinators check links".into()));
        }
        let closed = || Refusal::State("this question is closed".into());
        let task = self.question_of(*link, self.now).ok_or_else(closed)?.key.task;
        let applied = self.with_run(task.run, ctx, |run, ctx| match command {
            LinkCommand::Sent(_) => {
                run.steps[usize::from(task.step)]
                    .call_retries
                    .entry(task.item)
                    .or_default()
                    .sent_link = Some(*link);
                Ok(())
            }
            LinkCommand::Answered(_, answer) => {
                let output = Answer {
                    answered: true,
                    answer: answer.clone(),
                }
                .to_json();
                run.take_call(
                    &CallEnded::new(
                        link.attempt,
                        Outcome {
                            status: OutcomeStatus::Succeeded,
                            output,
                            error: None,
                        },
                    ),
                    ctx,
                )
            }
        });
        applied
            .ok_or_else(closed)?
            .map(|()| Reply::Done)
            .map_err(Refusal::State)
    }
}

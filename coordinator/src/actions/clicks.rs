//! Carries out the click of a button in chat, under the name and the rights of the person whose account it is.

use connect::http::Click;
use engine::access::Permission;
use engine::command::incidents::IncidentId;
use engine::command::links::{Link, LinkCommand};
use engine::command::triage::TriageCommand;
use engine::command::{AnswerContent, GiveAnswer, Rollback};
use engine::id::{ApprovalId, Digest, RunId};
use engine::{Command, State};

use super::buttons::{self, Meaning};
use super::{Context, request_id_of};

/// What the chat shows after a click.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Outcome {
    /// Nothing: the incident's thread shows the change.
    Mirrored,
    /// This line takes the place of the message's buttons.
    Settled(String),
    /// Only whoever has clicked reads this.
    Private(String),
}

/// Why a click has done nothing.
type Refused = String;

struct Clicked<'a> {
    context: &'a Context,
    connection: &'a str,
    click: &'a Click,
    state: Box<State>,
}

pub(crate) async fn take(context: &Context, connection: &str, click: &Click) -> Outcome {
    let taken = async {
        let meaning = buttons::read(context, &click.value).ok_or("this button is not one of this cluster")?;
        let state = context
            .control
            .query(State::clone)
            .await
            .map_err(|error| error.to_string())?;
        let clicked = Clicked {
            context,
            connection,
            click,
            state: Box::new(state),
        };
        clicked.carry_out(meaning).await
    };
    Box::pin(taken).await.unwrap_or_else(|why: Refused| {
        tracing::info!(
            connection,
            user = click.user,
            why,
            "a click in chat has done nothing"
        );
        Outcome::Private(format!("Nothing was done: {why}."))
    })
}

impl Clicked<'_> {
    async fn carry_out(&self, meaning: Meaning) -> Result<Outcome, Refused> {
        match meaning {
            Meaning::Acknowledge { incident, round } => self.acknowledge(incident, round).await,
            Meaning::UndoHold(run) => self.undo_hold(run).await,
            Meaning::Answer {
                link,
                choice,
                account,
            } => self.answer(link, choice, account).await,
            Meaning::Fill {
                approval,
                binding,
                output,
            } => {
                self.answer_request(approval, binding, AnswerContent::Fill(output.clone()))
                    .await?;
                Ok(Outcome::Settled(format!(
                    "{} has answered: {output}",
                    self.person()?
                )))
            }
            Meaning::Approve {
                approval,
                bindings,
                is_yes,
            } => self.approve(approval, bindings, is_yes).await,
        }
    }

    async fn acknowledge(&self, id: IncidentId, round: u32) -> Result<Outcome, Refused> {
        let incident = self.state.incident_in_queue_of(Some(self.person()?), id);
        let incident = incident.map_err(|refusal| refusal.to_string())?;
        if let Some(person) = incident.acknowledged_by() {
            return Err(format!("{person} has acknowledged {} already", incident.id));
        }
        if incident.id != id || incident.round_of_calls() != round {
            return Err(format!(
                "{} has changed since this message. Use its newest one",
                incident.id
            ));
        }
        self.submit("", TriageCommand::Acknowledge(id).into()).await?;
        Ok(Outcome::Mirrored)
    }

    async fn undo_hold(&self, run: RunId) -> Result<Outcome, Refused> {
        let visible = self.state.view_of(self.person()?).check_run(run);
        visible.map_err(|denial| denial.to_string())?;
        if self.state.run(&run).is_none_or(|run| run.status.is_end()) {
            return Err("this pause has ended already".to_owned());
        }
        let reason = format!("undone in {}", self.connection);
        self.submit(
            "",
            Command::CancelRun {
                run,
                reason,
                rollback: Some(Rollback::Everything),
            },
        )
        .await?;
        Ok(Outcome::Private(format!(
            "The end of the pause is ordered. `cordon run show {run}` follows it."
        )))
    }

    /// Whoever was asked in a direct message needs no role. In a channel, a responder answers for the team.
    async fn answer(&self, link: Link, choice: String, account: Option<String>) -> Result<Outcome, Refused> {
        let who = match account {
            Some(account) if account == self.click.user => "You have".to_owned(),
            Some(_) => return Err("this question is for somebody else".to_owned()),
            None => {
                let person = self.person()?;
                self.state
                    .permits(person, Permission::Respond)
                    .map_err(|denial| denial.to_string())?;
                let visible = self.state.view_of(person).check_run(link.attempt.task.run);
                visible.map_err(|denial| denial.to_string())?;
                format!("{person} has")
            }
        };
        let answered = self
            .context
            .submit(Command::Link(LinkCommand::Answered(link, choice.clone())))
            .await;
        answered.map_err(|error| error.message)?;
        Ok(Outcome::Settled(format!("{who} answered: {choice}")))
    }

    async fn approve(&self, id: ApprovalId, bindings: Digest, is_yes: bool) -> Result<Outcome, Refused> {
        self.state
            .may_answer(self.person()?, id)
            .map_err(|refusal| refusal.to_string())?;
        let requests = self
            .state
            .approval(id)
            .and_then(|approval| buttons::approvable_in_chat(&self.state, approval));
        let requests = requests.ok_or("this request cannot be answered in chat. Open it in the console")?;
        if buttons::bindings_of(&requests) != bindings {
            return Err("the request has changed since this message. Open it in the console".to_owned());
        }
        // One denial ends all stages by itself.
        if !is_yes {
            self.answer_request(id, requests[0].binding, AnswerContent::Deny)
                .await?;
            return Ok(Outcome::Settled(format!("{} has denied it.", self.person()?)));
        }
        for request in &requests {
            self.answer_request(request.id, request.binding, AnswerContent::Approve)
                .await?;
        }
        let missing = self
            .context
            .control
            .local(|state| state.approval(id).map_or(0, |request| request.missing()));
        Ok(match missing {
            0 => Outcome::Settled(format!("{} has approved it.", self.person()?)),
            _ => Outcome::Private(format!("Your approval counts. {missing} more must approve.")),
        })
    }

    async fn answer_request(
        &self,
        approval: ApprovalId,
        binding: Digest,
        said: AnswerContent,
    ) -> Result<(), Refused> {
        let reason = format!("answered in {}", self.connection);
        let answer = GiveAnswer {
            approval,
            binding,
            said,
            signature: None,
            reason,
        };
        self.submit(&approval.to_string(), Command::Answer(Box::new(answer)))
            .await
    }

    /// `part` tells the commands of one click apart.
    async fn submit(&self, part: &str, command: Command) -> Result<(), Refused> {
        let Click { id, user, value, .. } = self.click;
        let request = request_id_of(&format!("click/{}/{user}/{id}/{value}/{part}", self.connection));
        let submitted = self
            .context
            .submit_as(self.person()?.to_owned(), Some(request), command)
            .await;
        submitted
            .map_err(|error| error.message)?
            .map_err(|refusal| refusal.to_string())
    }

    fn person(&self) -> Result<&str, Refused> {
        let person = self.state.person_at(self.connection, &self.click.user);
        person
            .map(String::as_str)
            .ok_or_else(|| buttons::not_linked(self.connection, &self.click.user))
    }
}

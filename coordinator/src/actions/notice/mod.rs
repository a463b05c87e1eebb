//! The loop in which the leader follows signals (docs/design/adr/0223-noticing.md). The state says what is due.
//!
//! | file | job |
//! |---|---|
//! | here | starts the trace of each notice, records its verdict, and closes the incidents of ended drills |
//! | `escalation` | gives a notice an incident with its story, and holds the intruder |
//! | `plans` | keeps a plan ready for each such incident |
//! | `colleagues` | asks the owner of an account |
//! | `rules` | the rules that hosts get |
//! | `status` | what `status` says about noticing |
//!
//! Each step is safe to repeat, because the next leader goes on from the state.

mod colleagues;
mod escalation;
mod plans;
mod rules;
mod status;

use std::time::Duration;

use catalogue::trace::{Traced, Verdict};
use connect::{CallError, codes};
use engine::command::incidents::{IncidentChange, IncidentCommand, IncidentId, IncidentVerdict};
use engine::command::notices::{NoticeCommand, Outcome, Subject};
use engine::id::{AgentId, RunId};
use engine::state::incidents::Incident;
use engine::state::notices::{Notice, Status};
use engine::{Command, State, Timestamp};
use serde_json::json;

pub(crate) use self::rules::SignalRules;
pub(crate) use self::status::{silent_hosts, warnings};
use super::{Context, own_runs, trace};

const TRACE: &str = "trace";
/// The step of that playbook which tells the story.
const STORY_STEP: &str = "story";
const PAUSE: Duration = Duration::from_millis(250);
const FAILURE_PAUSE: Duration = Duration::from_secs(2);
/// How long the leader tries to start a trace, or to read its story. The notice then goes on the list.
const TRY_MS: u64 = 60_000;

/// Never returns.
pub(crate) async fn keep_following(context: &Context) {
    tokio::join!(
        Box::pin(keep_tracing(context)),
        Box::pin(plans::keep_ready(context))
    );
}

async fn keep_tracing(context: &Context) {
    loop {
        tokio::time::sleep(PAUSE).await;
        let (read, now) = (
            || Box::new(context.control.local(State::clone)),
            || context.control.raft().now(),
        );
        let mut results = Vec::new();
        for id in Vec::from_iter(
            read()
                .notices()
                .all()
                .filter(|notice| needs_leader(notice))
                .map(|notice| notice.id),
        ) {
            // Two notices may be about one intrusion, and the second must see what the first has done.
            let state = read();
            if let Some(notice) = state.notices().get(id) {
                results.push(Box::pin(advance(context, &state, notice, now())).await);
            }
        }
        let state = read();
        results.push(close_ended_drills(context, &state).await);
        if let Some(subject) = state.next_to_follow(now()) {
            results.push(follow(context, subject).await);
        }
        if let Some(error) = results.into_iter().find_map(Result::err) {
            tracing::warn!(%error, "a notice could not be followed yet");
            tokio::time::sleep(FAILURE_PAUSE).await;
        }
    }
}

async fn close_ended_drills(context: &Context, state: &State) -> Result<(), CallError> {
    let has_ended = |incident: &&Incident| incident.drill.is_some_and(|run| !own_runs::is_active(state, run));
    for id in Vec::from_iter(
        state
            .incidents()
            .open()
            .filter(has_ended)
            .map(|incident| incident.id),
    ) {
        let change = IncidentChange {
            verdict: Some(IncidentVerdict::Benign),
            note: Some("the drill has ended".to_owned()),
            ..IncidentChange::default()
        };
        context
            .submit(Command::Incident(Box::new(IncidentCommand::Change(id, change))))
            .await?;
    }
    Ok(())
}

fn needs_leader(notice: &Notice) -> bool {
    notice.tracing.is_some() || notice.is_asking || notice.status == Status::Opening
}

async fn follow(context: &Context, subject: Subject) -> Result<(), CallError> {
    let run = context.control.raft().new_run_id();
    context
        .submit(NoticeCommand::Follow(subject, run).into())
        .await
        .map(drop)
}

async fn advance(context: &Context, state: &State, notice: &Notice, now: Timestamp) -> Result<(), CallError> {
    colleagues::note_answer(context, state, notice).await?;
    let Some((id, began)) = notice.tracing else {
        return match notice.status {
            Status::Opening => Box::pin(escalation::open(context, state, notice, now)).await,
            _ => Ok(()),
        };
    };
    let (failure, since) = match state.run(&id) {
        // `trace.follow` starts from the signals of the notice that has this run.
        None => match own_runs::start(context, state, TRACE, &json!({"host": notice.host}), id).await {
            Ok(()) => return Ok(()),
            Err(why) => (why, began),
        },
        Some(run) if !run.status.is_end() => return Ok(()),
        Some(run) => match trace::story_of(context, state, run, STORY_STEP).await {
            Ok(story) => return conclude(context, state, notice, id, &story).await,
            Err(error) if error.code == codes::UNAVAILABLE => (error.message, run.ended_at.unwrap_or(began)),
            Err(_) => (
                format!("its run has ended without a story. `cordon run show {id}` says why"),
                Timestamp(0),
            ),
        },
    };
    if since.plus_ms(TRY_MS) > now {
        return Err(CallError::failed(codes::UNAVAILABLE, failure));
    }
    let command = NoticeCommand::Conclude {
        run: id,
        outcome: Outcome::Unknown,
        summary: format!("The trace has failed: {failure}."),
    };
    context.submit(command.into()).await.map(drop)
}

async fn conclude(
    context: &Context,
    state: &State,
    notice: &Notice,
    run: RunId,
    story: &Traced,
) -> Result<(), CallError> {
    let (outcome, summary) = match (
        story.verdict,
        closed_incident_of(state, story).filter(|_| notice.drill.is_none()),
    ) {
        (Verdict::Intrusion, Some(id)) => (
            Outcome::Unknown,
            format!(
                "The trace has found only the intrusion of {id}, which is closed. It does not explain these signals."
            ),
        ),
        (Verdict::Intrusion, None) => (Outcome::Intrusion, story.summary.clone()),
        (Verdict::Explained, _) => (Outcome::Explained, story.summary.clone()),
        (Verdict::Unknown, _) if story.visits.is_empty() => (Outcome::Unknown, story.summary.clone()),
        (Verdict::Unknown, _) => (Outcome::UnknownVisitor, story.summary.clone()),
    };
    context
        .submit(
            NoticeCommand::Conclude {
                run,
                outcome,
                summary,
            }
            .into(),
        )
        .await?;
    match outcome {
        Outcome::UnknownVisitor => colleagues::ask(context, run, &notice.host, story).await,
        Outcome::Explained | Outcome::Unknown | Outcome::Intrusion => Ok(()),
    }
}

/// A trace also finds what happened on its host in the last day. People must not be paged for what they have closed.
fn closed_incident_of(state: &State, story: &Traced) -> Option<IncidentId> {
    let last_ms = story.steps.iter().filter_map(|step| time_ms(&step.time)).max()?;
    let mut all = state.incidents().before(IncidentId(u64::MAX));
    let closed = all.find(|incident| {
        incident
            .closure
            .as_ref()
            .is_some_and(|closure| closure.at.0 >= last_ms)
            && incident.drill.is_none()
            && state.incidents().resolve(incident.id) == incident.id
            && shares_host(incident.attack.hosts(), story)
    });
    closed.map(|incident| incident.id)
}

fn shares_host(hosts: &[AgentId], story: &Traced) -> bool {
    hosts
        .iter()
        .any(|host| story.hosts.iter().any(|own| own == host.as_str()))
}

fn time_ms(text: &str) -> Option<u64> {
    u64::try_from(text.parse::<jiff::Timestamp>().ok()?.as_millisecond()).ok()
}

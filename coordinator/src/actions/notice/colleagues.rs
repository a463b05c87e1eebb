//! Asks the owner of an account whether a login was theirs, where that is a notice's only doubt.

use catalogue::trace::{Access, Traced};
use connect::{CallError, codes};
use engine::State;
use engine::command::notices::{NoticeCommand, Question};
use engine::id::{AgentId, RunId};
use engine::state::notices::{Notice, Status};
use serde_json::json;
use values::escape::visible;

use crate::actions::{Context, own_runs};

const ASK: &str = "ask-colleague";
/// Nobody is asked twice about one address in this time.
const QUIET_MS: u64 = 12 * 3_600_000;

/// `trace` is the run that has just told this story.
pub(super) async fn ask(
    context: &Context,
    trace: RunId,
    host: &AgentId,
    story: &Traced,
) -> Result<(), CallError> {
    // The conclusion may have joined the notice with an older one.
    let state = Box::new(
        context
            .control
            .query(State::clone)
            .await
            .map_err(|error| CallError::failed(codes::UNAVAILABLE, error.to_string()))?,
    );
    let notice =
        (state.notices().all()).rfind(|notice| notice.traced.as_ref().is_some_and(|(run, _)| *run == trace));
    let (Some(notice), Some(first)) = (notice, story.visits.first()) else {
        return Ok(());
    };
    let Some((account, to)) = (first.account.as_ref())
        .and_then(|name| state.triage().settings.notices.colleagues.get_key_value(name))
    else {
        return Ok(());
    };
    let is_one_person = story.visits.iter().all(|visit| {
        visit.access == Access::Login
            && visit.account == first.account
            && (visit.address == first.address || visit.from_host.is_some())
    });
    // The answer dismisses the whole notice, so it must have nothing from before that login or from another account.
    let began_ms = super::time_ms(&first.began)
        .unwrap_or(u64::MAX)
        .saturating_sub(5_000);
    let is_only_doubt = notice.signals.iter().all(|signal| {
        signal
            .time_ms
            .is_some_and(|time_ms| time_ms.unsigned_abs() >= began_ms)
            && signal
                .account
                .as_ref()
                .is_none_or(|name| name == account || name == "root")
    });
    let was_asked = |other: &Notice| {
        let is_same = |asked: &Question| (&asked.account, &asked.address) == (account, &first.address);
        other.changed_at.plus_ms(QUIET_MS) > state.now() && other.question.as_ref().is_some_and(is_same)
    };
    let is_unasked = notice.status == Status::Unknown
        && notice.question.is_none()
        && !state.notices().all().any(was_asked);
    if !(is_one_person && is_only_doubt && is_unasked) {
        return Ok(());
    }
    let from = first
        .address
        .as_ref()
        .map(|address| format!(" from {}", visible(address)));
    let text = format!(
        "Did you log in to {host} as {account}{} at {}?",
        from.unwrap_or_default(),
        first.began
    );
    let question = Question {
        run: context.control.raft().new_run_id(),
        account: account.clone(),
        address: first.address.clone(),
    };
    (own_runs::start(
        context,
        &state,
        ASK,
        &json!({"to": to, "question": text}),
        question.run,
    )
    .await)
        .map_err(|why| CallError::failed(codes::REFUSED, format!("cannot ask {to}: {why}")))?;
    context
        .submit(NoticeCommand::Ask(notice.id, question).into())
        .await
        .map(drop)
}

pub(super) async fn note_answer(context: &Context, state: &State, notice: &Notice) -> Result<(), CallError> {
    let question = notice.question.as_ref().filter(|_| notice.is_asking);
    let Some(question) = question.filter(|question| !own_runs::is_active(state, question.run)) else {
        return Ok(());
    };
    let outputs = state.run(&question.run).and_then(|run| run.outputs.as_ref());
    let is_theirs = match outputs.and_then(|outputs| outputs["answer"].as_str()) {
        Some("yes") => Some(true),
        Some("no") => Some(false),
        _ => None,
    };
    context
        .submit(NoticeCommand::Answered(notice.id, is_theirs).into())
        .await
        .map(drop)
}

//! Asks whether doubtful activity was the team's own, and makes an incident of grave activity that nobody confirms.

use std::collections::BTreeSet;

use catalogue::trace::{Access, Attribution, Origin};
use engine::State;
use engine::command::notices::{NoticeCommand, Question, Silence};
use engine::state::RunStatus;
use engine::state::notices::{CONFIRM_WITHIN_MS, Notice, Status};
use serde_json::json;
use values::escape::visible;

use crate::agenda::{BRIEF_PATIENCE_MS, Progress, Topic};
use crate::own_runs::is_active;
use crate::{OwnRun, Playbook, Step};

/// Nobody is asked twice about one origin in this time, unless a page depends on the answer.
const QUIET_MS: u64 = 12 * 3_600_000;
/// How long after a verdict a question without a deadline may still be asked, as by the next leader.
const ASK_WITHIN_MS: u64 = 10 * 60_000;

pub(crate) fn step(step: &mut Step<'_>) {
    // One login can cause notices on several hosts, and gets one question.
    let (state, mut asking) = (step.state, BTreeSet::new());
    for notice in state.notices().all() {
        let ended = notice
            .question
            .as_ref()
            .filter(|question| !is_active(state, question.run));
        if let Some(question) = ended.filter(|_| notice.is_asking) {
            note_answer(step, notice.id, question);
        } else if let Some(silence) = silence_of(step, notice) {
            give_up(step, notice, silence);
        } else if let (None, Some(about)) = (&notice.question, notice.in_question())
            && needs_question(step, notice, about)
            && asking.insert(&about.origin)
        {
            ask(step, notice, about);
        }
    }
}

/// Why a notice must page now. None: it need not, or not yet.
fn silence_of(step: &Step<'_>, notice: &Notice) -> Option<Silence> {
    let (state, pages_at) = (step.state, notice.pages_at?);
    let has_failed = |question: &Question| {
        let run = state.run(&question.run);
        run.is_some_and(|run| run.status.is_end() && run.status != RunStatus::Succeeded)
    };
    let origin = notice.in_question().and_then(|about| about.origin.as_ref());
    if origin.is_some_and(|origin| has_incident(state, origin)) {
        Some(Silence::HasIncident)
    } else if notice.question.as_ref().is_some_and(has_failed) {
        Some(Silence::NotAsked)
    } else {
        (pages_at <= step.now).then_some(Silence::NoAnswer)
    }
}

fn has_incident(state: &State, origin: &Origin) -> bool {
    let incidents = state.incidents();
    let is_open =
        |id| (incidents.get(incidents.resolve(id))).is_some_and(|incident| incident.closure.is_none());
    let mut others = state.notices().all().filter(|other| other.doubts(origin));
    others.any(|other| match other.status {
        Status::Opening => true,
        Status::Incident(id) => is_open(id),
        _ => false,
    })
}

fn needs_question(step: &Step<'_>, notice: &Notice, about: &Attribution) -> bool {
    let has_same_question = |other: &&Notice| {
        let asked = other
            .question
            .as_ref()
            .and_then(|question| question.about.as_ref());
        asked.is_some_and(|asked| asked.origin == about.origin)
    };
    let mut others = step.state.notices().all().filter(has_same_question);
    if notice.pages_at.is_some() {
        // The end of that question settles this notice too, or gives it a question of its own.
        return !others.any(|other| other.pages_at.is_some());
    }
    notice.changed_at.plus_ms(ASK_WITHIN_MS) > step.now
        && !others
            .any(|other| other.status == Status::Unknown && other.changed_at.plus_ms(QUIET_MS) > step.now)
}

fn ask(step: &mut Step<'_>, notice: &Notice, about: &Attribution) {
    // Without a link or a button, only somebody with a role can answer, so the team's chat gets the question.
    let owner = recipient_of_owner(step.state, about).filter(|to| step.surroundings.can_answer(to));
    let contacts = &step.state.triage().settings.contacts;
    let chat = || contacts.iter().find(|to| step.surroundings.is_read_in_peace(to));
    let Some(to) = owner.or_else(chat) else {
        return give_up(step, notice, Silence::NotAsked);
    };
    // A "yes" that leaves a part of the notice open moves its deadline, so the next question gets another run.
    let purpose = format!(
        "ask/{}/{:?}/{:?}/{:?}",
        notice.id, notice.pages_at, about.origin, about.deeds
    );
    let question = Question {
        run: step.run_id(notice.raised_at, &purpose),
        account: subject_of(about),
        address: about.origin.as_ref().and_then(|origin| origin.address.clone()),
        about: Some(Box::new(about.clone())),
    };
    let text = text_of(notice, about, owner.is_some());
    let run = OwnRun {
        id: question.run,
        playbook: Playbook::AskColleague,
        inputs: json!({"to": to, "question": text, "link": step.surroundings.can_answer(to)}),
    };
    match step.start(run, BRIEF_PATIENCE_MS) {
        Progress::Pending => {}
        Progress::Done { .. } => {
            let command = NoticeCommand::Ask(notice.id, question);
            step.agenda.propose(Topic::Question(notice.id), command.into());
        }
        Progress::GivenUp(_) => give_up(step, notice, Silence::NotAsked),
    }
}

/// A key says better than an account who it was, because people share accounts.
fn recipient_of_owner<'a>(state: &'a State, about: &Attribution) -> Option<&'a String> {
    let colleagues = &state.triage().settings.notices.colleagues;
    let key = about
        .origin
        .as_ref()
        .and_then(|origin| origin.credential.as_ref());
    let key = key.filter(|key| *key != catalogue::trace::PASSWORD);
    key.into_iter()
        .chain(&about.owner)
        .find_map(|name| colleagues.get(name))
}

fn subject_of(about: &Attribution) -> String {
    let of_origin = about
        .origin
        .iter()
        .flat_map(|origin| [&origin.program, &origin.account]);
    let name = std::iter::once(&about.owner).chain(of_origin).flatten().next();
    name.unwrap_or(&about.host).clone()
}

fn text_of(notice: &Notice, about: &Attribution, is_to_owner: bool) -> String {
    let login = about
        .origin
        .as_ref()
        .filter(|origin| origin.access == Access::Login);
    let (id, host, began) = (notice.id, &about.host, &about.began);
    let question = match login.and_then(|login| Some((login.account.as_ref()?, &login.address))) {
        Some((account, address)) if is_to_owner => {
            let from = address.as_ref().map(|address| format!(" from {address}"));
            format!(
                "Did you log in to {host} as {account}{} at {began}, and do this?",
                from.unwrap_or_default()
            )
        }
        _ => format!("Was this the team's own work? It began on {host} at {began}."),
    };
    let mut lines = vec![question];
    let summary = notice.traced.as_ref().map(|(_, summary)| summary.clone());
    // When the question passes on to another origin, the notice has no summary until its next trace.
    let deeds = || {
        (!about.deeds.is_empty()).then(|| {
            format!(
                "What was done: {}.",
                trace::deeds_in_words(&about.deeds, usize::MAX)
            )
        })
    };
    lines.extend(summary.filter(|summary| !summary.is_empty()).or_else(deeds));
    if notice.pages_at.is_some() {
        let within = values::format_duration(CONFIRM_WITHIN_MS);
        lines.push(format!(
            "Unless somebody confirms it within {within}, Cordon pages."
        ));
    }
    if !is_to_owner {
        lines.push(format!("If it was: cordon notice dismiss {id} --reason WHY"));
        lines.push(format!("If it was not: cordon notice escalate {id}"));
    }
    // Intruders write parts of a summary, and must not add lines.
    Vec::from_iter(lines.iter().map(|line| visible(line))).join("\n")
}

/// A notice without a deadline stays on the list.
fn give_up(step: &mut Step<'_>, notice: &Notice, silence: Silence) {
    if notice.pages_at.is_some() {
        let command = NoticeCommand::Unconfirmed(notice.id, silence);
        step.agenda.propose(Topic::Question(notice.id), command.into());
    }
}

fn note_answer(step: &mut Step<'_>, notice: u64, question: &Question) {
    let outputs = step.state.run(&question.run).and_then(|run| run.outputs.as_ref());
    let is_theirs = match outputs.and_then(|outputs| outputs["answer"].as_str()) {
        Some("yes") => Some(true),
        Some("no") => Some(false),
        _ => None,
    };
    let command = NoticeCommand::Answered(notice, is_theirs);
    step.agenda.propose(Topic::Question(notice), command.into());
}

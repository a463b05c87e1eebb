//! What it means for a notice that somebody has answered its question, or that nobody has.

use catalogue::trace::{Attribution, Response};
use serde_json::json;

use super::conclusion::has_open_doubt;
use super::{CONFIRM_WITHIN_MS, Notice, Status};
use crate::command::notices::Silence;
use crate::state::{ApplyContext, State};
use crate::time::Timestamp;

impl State {
    /// `is_theirs` is None if the question has ended without an answer.
    pub(super) fn note_answer(&mut self, id: u64, is_theirs: Option<bool>, ctx: &mut ApplyContext<'_>) {
        let (now, notices) = (self.now, &mut self.incidents.notices);
        let Some(notice) = notices.by_id.get_mut(&id).filter(|notice| notice.is_asking) else {
            return;
        };
        notice.is_asking = false;
        let Some((question, is_theirs)) = notice.question.clone().zip(is_theirs) else {
            for unanswered in notice
                .attributions
                .iter_mut()
                .filter(|one| one.response == Response::Ask)
            {
                unanswered.response = Response::List;
            }
            return;
        };
        let by = match &question.about {
            Some(about) if about.owner.is_none() => format!("whoever was asked about {}", question.account),
            _ => format!("the owner of the account {}", question.account),
        };
        match (&notice.status, is_theirs) {
            (Status::Unknown, true) => match &question.about {
                Some(about) => self.note_confirmation(id, about, &by, ctx),
                None => notice.set(Status::confirmed_by(by), now),
            },
            // The owner knows better than a trace, and than a colleague who has dismissed it.
            (Status::Unknown | Status::Explained | Status::Attributed | Status::Dismissed { .. }, false) => {
                notice.open_because("Whoever was asked says that this was not the team's work.", now);
            }
            _ => {}
        }
        let detail = json!({"account": question.account, "is_theirs": is_theirs});
        self.record(ctx, "notice.answer", id.to_string(), &detail);
        if !is_theirs {
            self.unlearn(id, ctx);
        }
    }

    fn note_confirmation(&mut self, id: u64, about: &Attribution, by: &str, ctx: &ApplyContext<'_>) {
        self.learn_from_answer(id, about, by, ctx);
        let notice = self.incidents.notices.by_id.get_mut(&id);
        let Some(notice) = notice.filter(|notice| notice.status == Status::Unknown) else {
            return;
        };
        let mut open = notice
            .attributions
            .iter()
            .filter(|one| one.response > Response::Keep);
        if open.all(|one| one == about) {
            // No precedent could be made of it.
            notice.set(Status::confirmed_by(by.to_owned()), self.now);
        } else {
            // More has happened since the question, and gets a question of its own.
            notice.question = None;
            notice.pages_at = notice.pages_at.map(|_| self.now.plus_ms(CONFIRM_WITHIN_MS));
        }
    }

    pub(super) fn note_unconfirmed(&mut self, id: u64, silence: Silence, ctx: &ApplyContext<'_>) {
        let notice = self.incidents.notices.by_id.get_mut(&id);
        let Some(notice) = notice.filter(|notice| notice.pages_at.is_some()) else {
            return;
        };
        let why = match silence {
            Silence::NoAnswer => format!(
                "Nobody has confirmed this within {}.",
                values::format_duration(CONFIRM_WITHIN_MS)
            ),
            Silence::NotAsked => "Cordon could ask nobody whether this was the team's work.".to_owned(),
            Silence::HasIncident => "The same origin has an incident already.".to_owned(),
        };
        notice.open_because(&why, self.now);
        self.record(
            ctx,
            "notice.unconfirmed",
            id.to_string(),
            &json!({"why": silence}),
        );
    }
}

impl Status {
    fn confirmed_by(by: String) -> Status {
        let reason = "they say that it was their work".to_owned();
        Status::Dismissed { by, reason }
    }
}

impl Notice {
    /// Takes the notice off the list, because precedents now cover all of its open activity. `by` names the person who
    /// has just confirmed this notice. None: the precedent comes from another notice, or from a dismissal.
    pub(super) fn settle(&mut self, by: Option<String>, now: Timestamp) {
        // An answer is about one origin. Another visitor may have done nothing so far, and must still be followed.
        if self.attributions.iter().any(has_open_doubt) {
            self.set(Status::Attributed, now);
            self.trace_again_at = Some(now);
            // A question that has ended would keep that visitor from being asked.
            self.question.take_if(|_| !self.is_asking);
        } else {
            self.set(by.map_or(Status::Attributed, Status::confirmed_by), now);
        }
    }

    /// The page has the summary, and must say that the trace alone has not proven an intruder.
    fn open_because(&mut self, why: &str, now: Timestamp) {
        self.set(Status::Opening, now);
        if let Some((_, summary)) = &mut self.traced {
            *summary = format!("{why} {summary}");
        }
    }
}

//! Precedents: what people have called the team's own work, so that nobody is asked about it again
//! (design/adr/0242-authority.md).

use std::cmp::Reverse;
use std::collections::BTreeSet;

use catalogue::trace::{Access, Attribution, Cover, Doubt, Response};
use serde::{Deserialize, Serialize};
use serde_json::json;
use values::first_bytes;

use super::{DAY_MS, HOUR_MS, Notice, Notices, Status};
use crate::command::incidents::{IncidentId, IncidentVerdict};
use crate::error::Refusal;
use crate::level::RESPONDER_LEVEL;
use crate::state::fleet::enrolment::not_found;
use crate::state::people::access::{Change, acting_person};
use crate::state::{ApplyContext, State};
use crate::time::Timestamp;

/// How long a precedent lasts.
const PRECEDENT_MS: u64 = 30 * DAY_MS;
/// How long an owner's "yes" stands for whatever they go on to do from that address.
const CONFIRMATION_MS: u64 = 12 * HOUR_MS;
/// The most precedents. The one that ends first gives way to a new one.
const PRECEDENTS_MAX: usize = 500;
const REASON_BYTES_MAX: usize = 300;

/// An answer "that was ours".
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Precedent {
    /// The activity that was judged.
    pub activity: Attribution,
    pub notice: u64,
    pub by: String,
    pub reason: String,
    pub from: Timestamp,
    pub until: Timestamp,
    /// Until then it covers any deeds from its origin, because the owner has confirmed the login itself.
    pub confirmed_until: Option<Timestamp>,
    /// Its deeds are grave, and the policy's approvers have not agreed. It does not cover them yet.
    pub lacks_approval: bool,
    /// How many notices it has covered, and when it last did.
    pub uses: u64,
    pub used_at: Option<Timestamp>,
}

impl Precedent {
    /// What it covers at this time. None: nothing.
    pub fn cover(&self, now: Timestamp) -> Option<Cover> {
        let is_confirmed = self.confirmed_until.is_some_and(|until| until > now);
        if self.until <= now || (self.lacks_approval && !is_confirmed) {
            return None;
        }
        Some(Cover {
            origin: self.activity.origin.clone()?,
            doubts: self.activity.doubts.iter().copied().collect(),
            deeds: (!is_confirmed).then(|| self.activity.deeds.iter().cloned().collect()),
        })
    }
}

impl Notice {
    /// What a person judges with a dismissal. The story that they have read is about the most urgent activity.
    pub fn judged_activity(&self) -> impl Iterator<Item = &Attribution> {
        let most_urgent = self.attributions.iter().map(|one| one.response).max();
        self.attributions.iter().filter(move |one| {
            one.origin.is_some() && one.response > Response::Keep && Some(one.response) == most_urgent
        })
    }
}

impl Notices {
    /// The precedents that have not ended, by number.
    pub fn precedents(&self, now: Timestamp) -> impl DoubleEndedIterator<Item = (u64, &Precedent)> {
        let all = self
            .precedents
            .iter()
            .map(|(number, precedent)| (*number, precedent));
        all.filter(move |(_, precedent)| precedent.until > now)
    }

    /// What they cover, by number.
    pub fn covers(&self, now: Timestamp) -> Vec<(u64, Cover)> {
        let all = self.precedents(now);
        Vec::from_iter(all.filter_map(|(number, precedent)| Some((number, precedent.cover(now)?))))
    }

    /// Marks the activity that a precedent covers, and puts the most urgent first again.
    pub(super) fn apply_precedents(&self, attributions: &mut [Attribution], now: Timestamp) {
        let covers = self.covers(now);
        for open in attributions
            .iter_mut()
            .filter(|one| one.response > Response::Keep)
        {
            if let Some((number, _)) = covers.iter().find(|(_, cover)| cover.includes(open)) {
                (open.response, open.precedent) = (Response::Keep, Some(*number));
            }
        }
        attributions.sort_by_key(|one| Reverse(one.response));
    }

    /// Counts the precedents that cover a notice now, and did not before.
    pub(super) fn count_uses(&mut self, after: &[Attribution], before: &[Attribution], now: Timestamp) {
        let [after, before] =
            [after, before].map(|all| BTreeSet::from_iter(all.iter().filter_map(|one| one.precedent)));
        for number in after.difference(&before) {
            if let Some(precedent) = self.precedents.get_mut(number) {
                (precedent.uses, precedent.used_at) = (precedent.uses + 1, Some(now));
            }
        }
    }

    /// Takes the notices off the list that the precedents now cover. `answered` is the notice that has taught the newest.
    fn settle_listed(&mut self, answered: Option<(u64, &str)>, now: Timestamp) {
        let listed = self.all().filter(|notice| notice.status == Status::Unknown);
        for mut notice in Vec::from_iter(listed.cloned()) {
            let before = notice.attributions.clone();
            self.apply_precedents(&mut notice.attributions, now);
            let Some(first) = notice
                .attributions
                .first()
                .filter(|_| notice.attributions != before)
            else {
                continue;
            };
            let by = answered
                .filter(|(id, _)| *id == notice.id)
                .map(|(_, by)| by.to_owned());
            if by.is_none() {
                self.count_uses(&notice.attributions, &before, now);
            }
            if first.response == Response::Keep {
                notice.settle(by, now);
            } else if first.origin != before[0].origin {
                // Its summary and its question are about the origin that is settled now, and must not describe the next one.
                notice.pages_at.take_if(|_| first.response < Response::AskOrPage);
                (notice.question, notice.is_asking) = (None, false);
                notice.trace_again_at = Some(now);
                if let Some((_, summary)) = &mut notice.traced {
                    summary.clear();
                }
            }
            self.by_id.insert(notice.id, notice);
        }
    }
}

impl State {
    /// Learns from a "yes" to the question of a notice.
    pub(super) fn learn_from_answer(
        &mut self,
        notice: u64,
        asked: &Attribution,
        by: &str,
        ctx: &ApplyContext<'_>,
    ) {
        let mut precedent = self.new_precedent(notice, asked, by, "they say that it was their work");
        let is_login = asked
            .origin
            .as_ref()
            .is_some_and(|origin| origin.access == Access::Login);
        // The question about a program's account is about its deeds, and not about who was there.
        if is_login && !asked.doubts.contains(&Doubt::OffRoutine) {
            precedent.confirmed_until = Some(self.now.plus_ms(CONFIRMATION_MS));
        }
        if precedent.lacks_approval {
            // Whoever answers through a link has no role, and cannot ask approvers.
            precedent.until = self.now.plus_ms(CONFIRMATION_MS);
        }
        if precedent.cover(self.now).is_some() {
            self.store_precedent(precedent, ctx);
        }
        self.incidents.notices.settle_listed(Some((notice, by)), self.now);
    }

    /// Learns from a person who has dismissed a notice, or has closed its incident as harmless.
    pub(super) fn learn_from_person(
        &mut self,
        notice: u64,
        by: &str,
        reason: &str,
        ctx: &mut ApplyContext<'_>,
    ) {
        // A precedent holds on all hosts, and a person with a scope has not seen the story.
        if !self.view_of(by).is_whole_fleet() {
            return;
        }
        let judged = self
            .notices()
            .get(notice)
            .into_iter()
            .flat_map(Notice::judged_activity);
        for activity in Vec::from_iter(judged.cloned()) {
            let precedent = self.new_precedent(notice, &activity, by, reason);
            let is_known = |(_, known): (u64, &Precedent)| {
                let own = &known.activity;
                known.from == self.now && (&own.origin, &own.deeds) == (&activity.origin, &activity.deeds)
            };
            if self.notices().precedents(self.now).any(is_known) {
                continue;
            }
            let lacks_approval = precedent.lacks_approval;
            let number = self.store_precedent(precedent, ctx);
            if let Some(origin) = activity.origin.filter(|_| lacks_approval) {
                let text = format!(
                    "let precedent {number} count these deeds of {origin} as the team's own work on all hosts for {}: {} ({reason})",
                    values::format_duration(PRECEDENT_MS),
                    activity.deeds.join(", ").replace('_', " "),
                );
                // The decision stands also if too many changes wait already. The precedent then stays without approval.
                if let Err(refusal) = self.ask_for_change(Change::Precedent(number), text, ctx) {
                    let detail = json!({"no_request_for_approval": refusal.to_string()});
                    self.record(ctx, "precedent.add", number.to_string(), &detail);
                }
            }
        }
        self.incidents.notices.settle_listed(None, self.now);
    }

    /// Learns from the verdict that a person has just given an incident. A corrected verdict ends what the first has taught.
    pub(in crate::state) fn learn_from_verdict(&mut self, id: IncidentId, ctx: &mut ApplyContext<'_>) {
        let closure = self
            .incidents
            .get(id)
            .and_then(|incident| incident.closure.clone());
        let Some((closure, person)) = closure.zip(ctx.actor.person()) else {
            return;
        };
        let is_of_incident =
            |status: &Status| matches!(status, Status::Incident(own) if self.incidents.resolve(*own) == id);
        let own = self
            .notices()
            .all()
            .filter(|notice| is_of_incident(&notice.status));
        let own = BTreeSet::from_iter(own.map(|notice| notice.id));
        let taught = self
            .notices()
            .precedents(self.now)
            .filter(|(_, precedent)| own.contains(&precedent.notice));
        let taught = Vec::from_iter(taught.map(|(number, _)| number));
        if closure.verdict == IncidentVerdict::TruePositive {
            for notice in own {
                self.unlearn(notice, ctx);
            }
        } else if !matches!(
            closure.verdict,
            IncidentVerdict::FalsePositive | IncidentVerdict::Benign
        ) {
            for number in taught {
                self.end_precedent(number, ctx);
            }
        } else if taught.is_empty() {
            for notice in own {
                self.learn_from_person(notice, &person, &closure.reason, ctx);
            }
        }
    }

    /// Ends the precedents that a notice has taught, and those of its origins, because somebody has called it an intruder's work.
    pub(super) fn unlearn(&mut self, id: u64, ctx: &mut ApplyContext<'_>) {
        let Some(notice) = self.notices().get(id) else {
            return;
        };
        // Beside an intruder, a notice may have the work of a colleague. That keeps its precedent.
        let has_open_activity = notice
            .attributions
            .iter()
            .any(|one| one.response > Response::Keep);
        let is_accused = |one: &&Attribution| one.response > Response::Keep || !has_open_activity;
        let accused = Vec::from_iter(
            notice
                .attributions
                .iter()
                .filter(is_accused)
                .map(|one| &one.origin),
        );
        let all = self.notices().precedents(self.now);
        let wrong = all
            .filter(|(_, precedent)| precedent.notice == id || accused.contains(&&precedent.activity.origin));
        for number in Vec::from_iter(wrong.map(|(number, _)| number)) {
            self.end_precedent(number, ctx);
        }
    }

    pub(in crate::state) fn approve_precedent(
        &mut self,
        number: u64,
        approval: &str,
        ctx: &ApplyContext<'_>,
    ) {
        if let Some(precedent) = self.incidents.notices.precedents.get_mut(&number) {
            precedent.lacks_approval = false;
            self.record(
                ctx,
                "precedent.add",
                number.to_string(),
                &json!({"approved_by": approval}),
            );
            self.incidents.notices.settle_listed(None, self.now);
        }
    }

    pub(super) fn withdraw_precedent(
        &mut self,
        number: u64,
        ctx: &mut ApplyContext<'_>,
    ) -> Result<(), Refusal> {
        let person = acting_person(ctx)?;
        let exists = self.notices().precedents(self.now).any(|(own, _)| own == number);
        if !exists || !self.view_of(&person).is_whole_fleet() {
            return Err(not_found("precedent", &number.to_string()));
        }
        self.end_precedent(number, ctx);
        Ok(())
    }

    /// It stays until it gives way to a new one, so that its number is not given again.
    fn end_precedent(&mut self, number: u64, ctx: &mut ApplyContext<'_>) {
        if let Some(precedent) = self.incidents.notices.precedents.get_mut(&number) {
            precedent.until = self.now;
        }
        self.record(ctx, "precedent.withdraw", number.to_string(), &json!({}));
        self.cancel_changes(|request| request.change == Change::Precedent(number), ctx);
    }

    fn new_precedent(&self, notice: u64, activity: &Attribution, by: &str, reason: &str) -> Precedent {
        Precedent {
            activity: activity.clone(),
            notice,
            by: by.to_owned(),
            reason: first_bytes(reason, REASON_BYTES_MAX).to_owned(),
            from: self.now,
            until: self.now.plus_ms(PRECEDENT_MS),
            confirmed_until: None,
            lacks_approval: activity.is_grave && self.silence_needs_approvers(),
            uses: 0,
            used_at: None,
        }
    }

    /// Returns its number.
    fn store_precedent(&mut self, precedent: Precedent, ctx: &ApplyContext<'_>) -> u64 {
        debug_assert!(
            self.feature_level() >= RESPONDER_LEVEL,
            "older levels have no attributions"
        );
        let all = &mut self.incidents.notices.precedents;
        let number = all.get_max().map_or(1, |(last, _)| last + 1);
        let first_to_end = all
            .iter()
            .min_by_key(|(_, precedent)| precedent.until)
            .map(|(number, _)| *number);
        if let Some(oldest) = first_to_end.filter(|_| all.len() >= PRECEDENTS_MAX) {
            all.remove(&oldest);
        }
        let detail = json!({
            "origin": precedent.activity.origin, "deeds": precedent.activity.deeds, "notice": precedent.notice, "by": precedent.by,
            "until": precedent.until.to_string(), "lacks_approval": precedent.lacks_approval,
        });
        all.insert(number, precedent);
        self.record(ctx, "precedent.add", number.to_string(), &detail);
        number
    }
}

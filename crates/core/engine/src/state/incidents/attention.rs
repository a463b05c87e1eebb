//! Who has heard of an incident: playbooks by its events, and people by calls until one of them acknowledges it.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use values::first_bytes;

use super::{EntryFacts, EntryKind, Incident};
use crate::command::attack::News;
use crate::command::incidents::{IncidentId, Severity};
use crate::command::triage::Call;
use crate::error::Refusal;
use crate::level::SILENCE_LEVEL;
use crate::limits::MESSAGE_BYTES_MAX;
use crate::state::people::access::acting_person;
use crate::state::{ApplyContext, State};
use crate::time::Timestamp;

/// Each new host or critical rule is an event up to this many. Beyond it, each doubling is.
const EXTENT_EXACT: usize = 8;
/// After so many failing contacts, all further ones are called at once. Otherwise the waits for them would add up.
const FAILING_MAX: usize = 2;
/// The news that one message can have.
const NEWS_MAX: usize = 10;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Attention {
    /// One for the opening, and one for each time that it got worse.
    pub events_due: u32,
    pub events_sent: u32,
    /// The people who opened it, raised its priority, or changed which runs and alerts it has.
    pub raised_by: BTreeSet<String>,
    pub acknowledged_by: Option<String>,
    /// Its `contact` counts the contacts that this round has called below [`SILENCE_LEVEL`].
    next_call: Call,
    /// When the last of those was told. None: it could not be told.
    told_at: Option<Timestamp>,
    /// The contacts that were told from [`SILENCE_LEVEL`] on. Names stay right when the list of contacts changes.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    told: BTreeMap<String, Told>,
    /// What the story has gained since the last message that reached a contact. The newest message says it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub news: Vec<News>,
}

/// What one contact has heard of an incident.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
struct Told {
    /// Of the newest message.
    round: u32,
    /// The contact's time to acknowledge runs from here.
    since: Timestamp,
}

impl Attention {
    /// Begins again with the first contact.
    pub(super) fn call_again(&mut self) {
        if self.has_reached_somebody() {
            self.news.clear();
        }
        self.next_call = Call {
            round: self.next_call.round + 1,
            contact: 0,
        };
        (self.acknowledged_by, self.told_at) = (None, None);
        self.told.clear();
    }

    /// Calls those again who were told. If nobody has acknowledged, their time runs on: otherwise a stream of news
    /// would keep the next contact from ever being called.
    pub(super) fn call_with_news(&mut self) {
        let (told, was_acknowledged) = (self.told.clone(), self.acknowledged_by.is_some());
        self.call_again();
        if !was_acknowledged {
            self.told = told;
        }
    }

    pub(super) fn add_news(&mut self, news: &[News]) {
        self.news.extend_from_slice(news);
        self.news.truncate(NEWS_MAX);
    }

    /// Whether the newest message has reached a contact.
    fn has_reached_somebody(&self) -> bool {
        let Call { round, contact } = self.next_call;
        contact > 0 || self.told.values().any(|told| told.round >= round)
    }

    /// An acknowledgement ends the calls, except that of news which its author cannot have read yet.
    fn needs_calls(&self) -> bool {
        self.acknowledged_by.is_none() || (!self.news.is_empty() && !self.has_reached_somebody())
    }

    /// What the contact at this place in the list has heard.
    fn heard_by(&self, place: usize, to: &str) -> Option<Told> {
        let Call { round, contact } = self.next_call;
        let by_place = || Told {
            round,
            since: self
                .told_at
                .filter(|_| place + 1 == contact)
                .unwrap_or(Timestamp(0)),
        };
        self.told
            .get(to)
            .copied()
            .or_else(|| (place < contact).then(by_place))
    }
}

impl Incident {
    /// 0 for P1, up to 3 for P4. Without a priority, the severity decides.
    pub fn urgency(&self) -> usize {
        match (self.priority.as_deref(), self.severity) {
            (Some("P1"), _) | (None, Severity::Critical | Severity::Fatal) => 0,
            (Some("P2"), _) | (None, Severity::High) => 1,
            (Some("P3"), _) | (None, Severity::Medium) => 2,
            _ => 3,
        }
    }

    /// `P1` to `P4`, also if it has only a severity.
    pub fn effective_priority(&self) -> String {
        format!("P{}", self.urgency() + 1)
    }

    /// Whether it is open, and somebody must still be paged.
    pub fn needs_calls(&self) -> bool {
        self.closure.is_none() && self.attention.as_ref().is_some_and(Attention::needs_calls)
    }

    /// How often the calls have begun. An acknowledgement answers one round.
    pub fn round_of_calls(&self) -> u32 {
        self.attention
            .as_ref()
            .map_or(0, |attention| attention.next_call.round)
    }

    /// Whether nobody has acknowledged it, and its newest message has reached no contact.
    pub fn is_unheard(&self) -> bool {
        let attention = self.attention.as_ref();
        attention
            .is_some_and(|attention| attention.acknowledged_by.is_none() && !attention.has_reached_somebody())
    }

    /// The number of its subjects and critical rules. What its own runs found does not count, or they would start again.
    fn extent(&self) -> usize {
        let reported = self.rows().iter().filter(|row| !row.is_answer);
        let critical = reported.clone().filter(|row| row.severity >= triage::CRITICAL);
        BTreeSet::from_iter(reported.map(|row| &row.subject)).len()
            + BTreeSet::from_iter(critical.map(|row| &row.rule)).len()
    }

    pub fn acknowledged_by(&self) -> Option<&String> {
        self.attention.as_ref()?.acknowledged_by.as_ref()
    }
}

impl State {
    /// The calls that are due about an open incident. A contact's turn comes when the one before it has let the time to
    /// acknowledge pass, or `is_failing`. A contact that was told before is due whenever there is news.
    pub(crate) fn due_calls(
        &self,
        incident: &Incident,
        contacts: &[String],
        is_failing: impl Fn(&str) -> bool,
        now: Timestamp,
    ) -> Vec<Call> {
        let (settings, mut due) = (&self.triage().settings, Vec::new());
        let Some(attention) = (incident.attention.as_ref()).filter(|one| settings.is_on && one.needs_calls())
        else {
            return due;
        };
        if self.notices().is_about_to_tell(incident, now) {
            return due;
        }
        let (round, wait_ms) = (
            attention.next_call.round,
            settings.acknowledge_ms[incident.urgency()],
        );
        // Below this level, the state can record only the call to the next contact in the list.
        let can_pass_over = self.feature_level() >= SILENCE_LEVEL;
        let (mut has_turn, mut failing) = (true, 0);
        for (contact, to) in contacts.iter().enumerate() {
            let told = attention.heard_by(contact, to);
            let is_due = told.map_or(has_turn, |told| told.round < round);
            due.extend(is_due.then_some(Call { round, contact }));
            let is_passed_over = is_due && can_pass_over && is_failing(to);
            failing += usize::from(is_passed_over);
            has_turn = told.is_some_and(|told| told.since.plus_ms(wait_ms) <= now)
                || is_passed_over
                || failing >= FAILING_MAX;
        }
        due
    }

    /// Before the list of contacts changes, replaces the places in it by names.
    pub(super) fn name_told_contacts(&mut self, contacts: &[String]) {
        let has_places = |one: &&Incident| {
            one.attention
                .as_ref()
                .is_some_and(|one| one.next_call.contact > 0)
        };
        for id in Vec::from_iter(self.incidents.open().filter(has_places).map(|one| one.id)) {
            self.change_attention(id, |attention| {
                let heard =
                    |(place, to): (usize, &String)| Some((to.clone(), attention.heard_by(place, to)?));
                attention.told = contacts.iter().enumerate().filter_map(heard).collect();
                (attention.next_call.contact, attention.told_at) = (0, None);
            });
        }
    }

    /// Notes the events and calls that a changed incident causes.
    pub(super) fn draw_attention(&self, incident: &mut Incident, ctx: &ApplyContext<'_>) {
        let before = self.incidents.get(incident.id);
        if !self.triage().settings.is_on {
            return;
        }
        if let Some(before) = before.filter(|old| old.urgency() <= incident.urgency()) {
            // That chooses the hosts of its next event.
            let is_regrouped = before.runs != incident.runs
                || before.hosts != incident.hosts
                || before.rows().len() != incident.rows().len();
            if let Some(attention) = incident.attention.as_mut().filter(|_| is_regrouped) {
                attention.raised_by.extend(ctx.actor.person());
            }
            // Most changes leave the alerts shared, and counting them is slow in an outbreak.
            if std::ptr::eq(before.rows(), incident.rows()) {
                return;
            }
            let (old, new) = (before.extent().max(1), incident.extent());
            if new > old
                && let Some(attention) = &mut incident.attention
            {
                attention.events_due += u32::from(new <= EXTENT_EXACT || new.ilog2() > old.ilog2());
                // Whoever acknowledged one host must hear that it is an outbreak now.
                if new.ilog10() > old.ilog10() && attention.acknowledged_by.is_some() {
                    attention.call_again();
                }
            }
            return;
        }
        let attention = incident.attention.get_or_insert_default();
        attention.events_due += u32::from(incident.drill.is_none());
        attention.call_again();
        attention.acknowledged_by = ctx.actor.person();
        attention.raised_by.extend(ctx.actor.person());
    }

    pub(super) fn acknowledge(&mut self, id: IncidentId, ctx: &ApplyContext<'_>) -> Result<(), Refusal> {
        let person = acting_person(ctx)?;
        let mut incident = self.open_incident_for(&person, id)?.clone();
        if incident.acknowledged_by().is_none() {
            incident.attention.get_or_insert_default().acknowledged_by = Some(person);
            self.store_noted(
                incident,
                "incident.acknowledge",
                "acknowledged".to_owned(),
                EntryFacts::default(),
                ctx,
            );
        }
        Ok(())
    }

    pub(super) fn note_announced(&mut self, id: IncidentId, number: u32) {
        self.change_attention(id, |attention| {
            attention.events_sent = attention.events_sent.max(number + 1);
        });
    }

    pub(super) fn change_attention(&mut self, id: IncidentId, change: impl FnOnce(&mut Attention)) {
        let Some(mut incident) = self.incidents.take(id) else {
            return;
        };
        if let Some(attention) = &mut incident.attention {
            change(attention);
        }
        self.incidents.put(incident);
    }

    pub(super) fn note_told(
        &mut self,
        id: IncidentId,
        call: Call,
        to: &str,
        error: Option<&str>,
        ctx: &ApplyContext<'_>,
    ) {
        let Some(mut incident) = self.incidents.get(id).cloned() else {
            return;
        };
        let Some(attention) = incident.attention.as_mut() else {
            return;
        };
        if self.feature_level() < SILENCE_LEVEL {
            if attention.next_call != call {
                return;
            }
            attention.next_call.contact += 1;
            attention.told_at = error.is_none().then_some(self.now);
        } else {
            let before = attention.told.get(to);
            if before.is_some_and(|before| before.round >= call.round) {
                return;
            }
            if error.is_none() {
                let (round, since) = (call.round, before.map_or(self.now, |before| before.since));
                attention.told.insert(to.to_owned(), Told { round, since });
            }
        }
        let (kind, text) = match error {
            None => (EntryKind::Notified(to.to_owned()), format!("told {to}")),
            Some(why) => (
                EntryKind::NotDelivered(to.to_owned()),
                format!("could not tell {to}: {}", first_bytes(why, MESSAGE_BYTES_MAX)),
            ),
        };
        self.store_noted(incident, "incident.notify", text, kind.into(), ctx);
    }
}

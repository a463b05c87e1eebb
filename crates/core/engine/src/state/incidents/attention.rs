//! Who has heard of an incident: playbooks by its events, and people by calls until one of them acknowledges it.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use values::first_bytes;

use super::Incident;
use crate::command::incidents::{IncidentId, Severity};
use crate::command::triage::Call;
use crate::error::Refusal;
use crate::limits::MESSAGE_BYTES_MAX;
use crate::state::people::access::acting_person;
use crate::state::{ApplyContext, State};
use crate::time::Timestamp;

/// Each new host or critical rule is an event up to this many. Beyond it, each doubling is.
const EXTENT_EXACT: usize = 8;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Attention {
    /// One for the opening, and one for each time that it got worse.
    pub events_due: u32,
    pub events_sent: u32,
    /// The people who opened it, raised its priority, or changed which runs and alerts it has.
    pub raised_by: BTreeSet<String>,
    pub acknowledged_by: Option<String>,
    pub next_call: Call,
    /// When the last contact was told. None: the next one is due at once.
    pub told_at: Option<Timestamp>,
}

impl Attention {
    /// Begins again with the first contact.
    pub(super) fn call_again(&mut self) {
        self.next_call = Call {
            round: self.next_call.round + 1,
            contact: 0,
        };
        (self.acknowledged_by, self.told_at) = (None, None);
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
    /// The call that is due about an open incident.
    pub fn due_call(&self, incident: &Incident, now: Timestamp) -> Option<Call> {
        let attention = incident.attention.as_ref()?;
        let wait_ms = self.triage().settings.acknowledge_ms[incident.urgency()];
        let is_due = attention.acknowledged_by.is_none()
            && attention.told_at.is_none_or(|at| at.plus_ms(wait_ms) <= now);
        is_due.then_some(attention.next_call)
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
        attention.events_due += 1;
        attention.call_again();
        attention.acknowledged_by = ctx.actor.person();
        attention.raised_by.extend(ctx.actor.person());
    }

    pub(super) fn acknowledge(&mut self, id: IncidentId, ctx: &ApplyContext<'_>) -> Result<(), Refusal> {
        let person = acting_person(ctx)?;
        let mut incident = self.open_incident_for(&person, id)?.clone();
        if incident.acknowledged_by().is_none() {
            incident.attention.get_or_insert_default().acknowledged_by = Some(person);
            self.store_noted(incident, "incident.acknowledge", "acknowledged".to_owned(), ctx);
        }
        Ok(())
    }

    pub(super) fn note_announced(&mut self, id: IncidentId, number: u32) {
        let Some(mut incident) = self.incidents.take(id) else {
            return;
        };
        if let Some(attention) = &mut incident.attention {
            attention.events_sent = attention.events_sent.max(number + 1);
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
        let Some(attention) = incident.attention.as_mut().filter(|one| one.next_call == call) else {
            return;
        };
        attention.next_call.contact += 1;
        attention.told_at = error.is_none().then_some(self.now);
        let text = match error {
            None => format!("told {to}"),
            Some(why) => format!("could not tell {to}: {}", first_bytes(why, MESSAGE_BYTES_MAX)),
        };
        self.store_noted(incident, "incident.notify", text, ctx);
    }
}

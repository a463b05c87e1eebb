//! The copies of an incident in other systems: what each shows, and what comes back from them.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use values::{first_bytes, first_chars};

use super::apply::fingerprint;
use super::{EntryFacts, Incident};
use crate::command::incidents::{IncidentChange, IncidentId, IncidentVerdict, Ticket};
use crate::command::mirrors::{
    MirrorCommand, MirrorKind, MirrorStatus, MirrorTarget, RemoteChange, RemoteChangeKind, Shown,
};
use crate::error::Refusal;
use crate::id::Digest;
use crate::limits::{MESSAGE_BYTES_MAX, MIRROR_CHANGES_MAX, MIRRORS_MAX};
use crate::state::fleet::enrolment::{not_found, within};
use crate::state::people::access::{acting_person, check_not_person};
use crate::state::{ApplyContext, State};

/// The most of a comment that an incident keeps.
const COMMENT_BYTES_MAX: usize = 8 << 10;
/// The most of a name or an id from another system that the timeline repeats.
const NAME_CHARS_MAX: usize = 130;

/// The link to a copy in another system.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Mirror {
    pub connection: String,
    /// None until the copy exists. Alerts that only get a verdict have none.
    #[serde(rename = "ticket")]
    pub copy: Option<Ticket>,
    /// Why the copy is behind the incident.
    pub error: Option<String>,
    #[serde(default, skip_serializing_if = "MirrorKind::is_ticket")]
    pub kind: MirrorKind,
    /// See [`MirrorTarget::address`].
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub address: String,
    #[serde(default, skip_serializing_if = "Shown::is_unused")]
    pub shown: Shown,
    /// The round of calls that it must page for. It is stored before the page is sent, so no alert is forgotten.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub round_due: Option<u32>,
    /// The fingerprints of the other system's changes that were applied or declined.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(super) taken: BTreeSet<Digest>,
}

impl Mirror {
    pub fn target(&self) -> MirrorTarget {
        MirrorTarget {
            kind: self.kind,
            connection: self.connection.clone(),
            address: self.address.clone(),
        }
    }

    pub fn is_page_due(&self) -> bool {
        self.round_due > self.shown.round
    }

    /// Whether a change from the other system is new, and can count now.
    pub fn awaits(&self, change: &RemoteChange) -> bool {
        // Until a reopening or a page has arrived there, the other system's status answers an earlier state.
        let is_status_outdated = self.shown.status == MirrorStatus::Closed || self.is_page_due();
        let is_comment = change.kind == RemoteChangeKind::Commented;
        !self.has_taken(change) && (is_comment || !is_status_outdated)
    }

    pub fn has_taken(&self, change: &RemoteChange) -> bool {
        self.taken.contains(&fingerprint(&change.id))
    }

    fn is(&self, target: &MirrorTarget) -> bool {
        self.kind == target.kind && self.connection == target.connection && self.address == target.address
    }

    fn record(&mut self, copy: Option<&Ticket>, shown: Shown) {
        self.error = None;
        // A late answer never moves a mirror back.
        if shown.revision > self.shown.revision {
            (self.shown, self.round_due) = (shown, None);
            self.copy = copy.cloned();
        }
    }
}

impl Incident {
    /// The first ticket comes first.
    pub fn mirrors(&self) -> impl Iterator<Item = &Mirror> {
        self.first_ticket.iter().chain(&self.further_mirrors)
    }

    pub fn mirror(&self, target: &MirrorTarget) -> Option<&Mirror> {
        self.mirrors().find(|mirror| mirror.is(target))
    }

    pub(super) fn mirrors_mut(&mut self) -> impl Iterator<Item = &mut Mirror> {
        self.first_ticket.iter_mut().chain(&mut self.further_mirrors)
    }

    /// False: it has the mirror already, or no room for it.
    pub(super) fn add_mirror(&mut self, target: &MirrorTarget) -> bool {
        if self.mirror(target).is_some() || self.mirrors().count() >= MIRRORS_MAX {
            return false;
        }
        let mirror = Mirror {
            kind: target.kind,
            connection: target.connection.clone(),
            address: target.address.clone(),
            ..Mirror::default()
        };
        if target.kind == MirrorKind::Ticket && self.first_ticket.is_none() {
            self.first_ticket = Some(mirror);
        } else {
            self.further_mirrors.push(mirror);
        }
        true
    }

    /// The status that a contact's mirror gets without a page. Only a page asks for attention again.
    pub fn quiet_status_of(&self, mirror: &Mirror) -> MirrorStatus {
        if self.closure.is_some() {
            MirrorStatus::Closed
        } else if self.acknowledged_by().is_some() {
            MirrorStatus::Acknowledged
        } else {
            mirror.shown.status
        }
    }

    /// The verdict for the alerts that it came from. The other verdicts say nothing about the alerts.
    pub fn verdict_of_alerts(&self) -> Option<IncidentVerdict> {
        use IncidentVerdict::{Benign, FalsePositive, TruePositive};
        let verdict = self.closure.as_ref()?.verdict;
        (self.alerts.is_some() && matches!(verdict, TruePositive | FalsePositive | Benign)).then_some(verdict)
    }

    /// Whether a mirror lacks something that the state has stored. Containment is derived, so it does not count here.
    pub fn is_behind(&self, mirror: &Mirror) -> bool {
        match mirror.kind {
            MirrorKind::Ticket => {
                (mirror.copy.as_ref()).is_none_or(|ticket| ticket.entries < self.timeline.len())
            }
            // A thread that every incident gets begins without a page.
            MirrorKind::Contact if mirror.copy.is_none() && self.closure.is_none() => true,
            MirrorKind::Contact => {
                mirror.is_page_due() || mirror.shown.status != self.quiet_status_of(mirror)
            }
            MirrorKind::Alerts => {
                (self.verdict_of_alerts()).is_some_and(|verdict| mirror.shown.verdict != Some(verdict))
            }
        }
    }

    pub fn has_mirror_behind(&self) -> bool {
        self.mirrors().any(|mirror| self.is_behind(mirror))
    }
}

impl State {
    pub(super) fn apply_mirror(
        &mut self,
        id: IncidentId,
        target: &MirrorTarget,
        command: &MirrorCommand,
        ctx: &mut ApplyContext<'_>,
    ) -> Result<(), Refusal> {
        if !matches!(command, MirrorCommand::Take(_)) {
            check_not_person(ctx)?;
        }
        match command {
            MirrorCommand::Page { round } => return self.ask_for_page(id, target, *round),
            MirrorCommand::Shown { copy, shown } => {
                self.change_mirror(id, target, |mirror| mirror.record(copy.as_ref(), *shown));
            }
            MirrorCommand::Failed(why) => self.change_mirror(id, target, |mirror| {
                mirror.error = Some(first_bytes(why, MESSAGE_BYTES_MAX).to_owned());
            }),
            MirrorCommand::Take(change) if self.awaits_change(id, target, change)? => {
                self.take_change(id, target, change, ctx)?;
            }
            MirrorCommand::Decline(change, why) if self.awaits_change(id, target, change)? => {
                self.decline_change(id, target, change, why, ctx);
            }
            MirrorCommand::Outdated(change) => self.change_mirror(id, target, |mirror| {
                mirror.taken.insert(fingerprint(&change.id));
            }),
            MirrorCommand::Take(_) | MirrorCommand::Decline(..) => {}
        }
        Ok(())
    }

    pub(super) fn change_mirror(
        &mut self,
        id: IncidentId,
        target: &MirrorTarget,
        change: impl FnOnce(&mut Mirror),
    ) {
        let Some(mut incident) = self.incidents.take(id) else {
            return;
        };
        if let Some(mirror) = incident.mirrors_mut().find(|mirror| mirror.is(target)) {
            change(mirror);
        }
        self.incidents.put(incident);
    }

    fn ask_for_page(&mut self, id: IncidentId, target: &MirrorTarget, round: u32) -> Result<(), Refusal> {
        let incident = self.incidents.get(id);
        let mut incident = incident
            .ok_or_else(|| not_found("incident", &id.to_string()))?
            .clone();
        if incident.mirror(target).is_none() {
            within(
                "mirrors of one incident",
                incident.mirrors().count() + 1,
                MIRRORS_MAX,
            )?;
            incident.add_mirror(target);
            self.incidents.put(incident);
        }
        self.change_mirror(id, target, |mirror| {
            mirror.round_due = mirror.round_due.max(Some(round));
        });
        Ok(())
    }

    fn awaits_change(
        &self,
        id: IncidentId,
        target: &MirrorTarget,
        change: &RemoteChange,
    ) -> Result<bool, Refusal> {
        let open = self
            .incidents
            .get(id)
            .filter(|incident| incident.closure.is_none());
        let Some(mirror) = open.and_then(|incident| incident.mirror(target)) else {
            return Ok(false);
        };
        if change.kind == RemoteChangeKind::Commented {
            within(
                "changes from one mirror",
                mirror.taken.len() + 1,
                MIRROR_CHANGES_MAX,
            )?;
        }
        Ok(mirror.awaits(change))
    }

    fn take_change(
        &mut self,
        id: IncidentId,
        target: &MirrorTarget,
        change: &RemoteChange,
        ctx: &mut ApplyContext<'_>,
    ) -> Result<(), Refusal> {
        let (person, connection) = (acting_person(ctx)?, &target.connection);
        if self.person_at(connection, &change.user) != Some(&person) {
            return Err(Refusal::State(format!("the account is not linked to {person}")));
        }
        let entries_before = self.open_incident_for(&person, id)?.timeline.len();
        let (note, verdict) = match change.kind {
            RemoteChangeKind::Acknowledged => (None, None),
            RemoteChangeKind::Commented => {
                let text = first_bytes(change.text.trim(), COMMENT_BYTES_MAX);
                (Some(format!("(in {connection}) {text}")), None)
            }
            RemoteChangeKind::Closed => {
                let verdict = change.verdict.unwrap_or(IncidentVerdict::Inconclusive);
                (Some(format!("closed in {connection}")), Some(verdict))
            }
        };
        if change.kind == RemoteChangeKind::Acknowledged {
            self.acknowledge(id, ctx)?;
        } else {
            let change = IncidentChange {
                note,
                verdict,
                ..IncidentChange::default()
            };
            self.change_by_person(id, &change, ctx)?;
        }
        if let Some(mut incident) = self.incidents.take(id) {
            for entry in incident.timeline.iter_mut().skip(entries_before) {
                entry.facts.get_or_insert_default().origin = Some(connection.clone());
            }
            self.incidents.put(incident);
        }
        self.change_mirror(id, target, |mirror| {
            mirror.taken.insert(fingerprint(&change.id));
            match change.kind {
                RemoteChangeKind::Acknowledged => mirror.shown.status = MirrorStatus::Acknowledged,
                RemoteChangeKind::Closed => mirror.shown.status = MirrorStatus::Closed,
                RemoteChangeKind::Commented => {}
            }
        });
        Ok(())
    }

    fn decline_change(
        &mut self,
        id: IncidentId,
        target: &MirrorTarget,
        change: &RemoteChange,
        why: &str,
        ctx: &ApplyContext<'_>,
    ) {
        self.change_mirror(id, target, |mirror| {
            mirror.taken.insert(fingerprint(&change.id));
        });
        let what = match change.kind {
            RemoteChangeKind::Acknowledged => "the acknowledgement",
            RemoteChangeKind::Commented => "a comment",
            RemoteChangeKind::Closed => "the closure",
        };
        let name = if change.name.is_empty() {
            &change.user
        } else {
            &change.name
        };
        let text = format!(
            "{what} by {} in {} does not count in Cordon: {}",
            first_chars(name, NAME_CHARS_MAX),
            target.connection,
            first_bytes(why, MESSAGE_BYTES_MAX)
        );
        let is_new = |incident: &&Incident| incident.timeline.iter().all(|entry| entry.text != text);
        let Some(incident) = self.incidents.get(id).filter(is_new).cloned() else {
            return;
        };
        // Whoever closed the ticket must learn that the incident goes on. An answer to a comment could start an endless
        // exchange with a bot.
        let facts = EntryFacts {
            origin: (change.kind == RemoteChangeKind::Commented).then(|| target.connection.clone()),
            ..EntryFacts::default()
        };
        self.store_noted_by("mirror".to_owned(), incident, "incident.update", text, facts, ctx);
    }
}

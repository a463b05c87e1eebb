//! The settings and the progress of triage, and its mutes.

use imbl::OrdMap;
use serde::{Deserialize, Serialize};
use serde_json::json;
use triage::{Alert, Selector};

use crate::access::Scope;
use crate::command::incidents::IncidentId;
use crate::command::triage::{POSITIONS_PER_BLOCK, SettingsChange};
use crate::effect::Reply;
use crate::error::Refusal;
use crate::limits::{CONTACTS_MAX, MESSAGE_BYTES_MAX, MUTE_DAYS_MAX, MUTES_MAX};
use crate::state::fleet::enrolment::{not_found, within};
use crate::state::people::access::{acting_person, check_reason};
use crate::state::{ApplyContext, State};
use crate::time::Timestamp;

/// All that the state knows of triage, besides the incidents.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct TriageState {
    pub settings: TriageSettings,
    /// All alerts before this position are decided. Later ones may have been seen, and changed no incident.
    pub position: u64,
    /// Rises with each change that makes the leader's next decision stale.
    pub revision: u64,
    /// By number. Ended mutes stay while there is room, because they say which stored alerts are hidden.
    pub mutes: OrdMap<u64, Mute>,
    /// Why no incident can be opened.
    pub stalled: Option<String>,
    /// When triage last had to pass over lost events.
    pub missed_at: Option<Timestamp>,
    /// The incident that took each merged one in.
    pub(super) merged: OrdMap<IncidentId, IncidentId>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct TriageSettings {
    pub is_on: bool,
    pub threshold: u32,
    /// Recipients, in the order in which they are told.
    pub contacts: Vec<String>,
    /// For P1 to P4.
    pub acknowledge_ms: [u64; 4],
}

/// Keeps the alerts that arrive in its period out of all groups.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Mute {
    pub selector: Selector,
    /// Its author's scope. It hides nothing outside it.
    pub scope: Scope,
    pub reason: String,
    pub by: String,
    pub from: Timestamp,
    pub until: Timestamp,
    /// The number of alerts that it has hidden.
    pub hidden: u64,
}

impl Default for TriageSettings {
    fn default() -> TriageSettings {
        TriageSettings {
            is_on: false,
            threshold: triage::THRESHOLD_DEFAULT,
            contacts: Vec::new(),
            acknowledge_ms: [15, 60, 4 * 60, 24 * 60].map(|minutes| minutes * 60_000),
        }
    }
}

impl TriageState {
    pub(super) fn is_unused(&self) -> bool {
        *self == TriageState::default()
    }
}

impl State {
    pub fn triage(&self) -> &TriageState {
        &self.incidents.triage
    }

    /// The position after all accepted alerts.
    pub fn next_alert_position(&self) -> u64 {
        (self.last_event_block().number + 1) * POSITIONS_PER_BLOCK
    }

    /// The number of the mute that hides an alert which arrived at this time.
    pub fn mute_of(&self, alert: &Alert, received: Timestamp) -> Option<u64> {
        let hides = |mute: &Mute| {
            (mute.from..mute.until).contains(&received)
                && mute.selector.matches(alert)
                && self.scope_has_agents(&mute.scope, &alert.agents)
        };
        self.triage()
            .mutes
            .iter()
            .find(|(_, mute)| hides(mute))
            .map(|(id, _)| *id)
    }

    /// Turns triage on in a cluster that has done nothing yet, because nobody relies on its behaviour.
    pub(in crate::state) fn start_triage_if_new(&mut self) {
        let is_new = self.agents_total() == 0
            && self.runs.iter().next().is_none()
            && self.playbooks.iter().next().is_none()
            && self.event_log.is_unused()
            && self.incidents.is_unused();
        if is_new {
            self.incidents.triage.settings.is_on = true;
            self.incidents.triage.position = self.next_alert_position();
        }
    }

    pub(super) fn configure_triage(
        &mut self,
        change: &SettingsChange,
        ctx: &ApplyContext<'_>,
    ) -> Result<(), Refusal> {
        let old = &self.triage().settings;
        let new = TriageSettings {
            is_on: change.is_on.unwrap_or(old.is_on),
            threshold: change.threshold.unwrap_or(old.threshold),
            contacts: change.contacts.as_ref().unwrap_or(&old.contacts).clone(),
            acknowledge_ms: std::array::from_fn(|at| {
                change.acknowledge_ms[at].unwrap_or(old.acknowledge_ms[at])
            }),
        };
        within("contacts", new.contacts.len(), CONTACTS_MAX)?;
        within(
            "bytes of the contacts",
            new.contacts.concat().len(),
            MESSAGE_BYTES_MAX,
        )?;
        if new.threshold == 0 {
            return Err(Refusal::Invalid("the threshold must be at least 1".into()));
        }
        // Earlier alerts teach what is usual, and open no incident.
        if new.is_on && !old.is_on {
            self.incidents.triage.position = self.next_alert_position();
        }
        self.record(ctx, "triage.configure", String::new(), &json!(new));
        self.incidents.triage.settings = new;
        self.incidents.triage.revision += 1;
        Ok(())
    }

    pub(super) fn add_mute(
        &mut self,
        selector: &Selector,
        reason: &str,
        duration_ms: u64,
        ctx: &ApplyContext<'_>,
    ) -> Result<Reply, Refusal> {
        let (by, now) = (acting_person(ctx)?, self.now);
        check_reason(reason)?;
        within("bytes of a mute", selector.to_string().len(), MESSAGE_BYTES_MAX)?;
        if *selector == Selector::default() {
            return Err(Refusal::Invalid(
                "a mute must name a rule, a product, a host, an address or an account".into(),
            ));
        }
        if !(1..=MUTE_DAYS_MAX * 86_400_000).contains(&duration_ms) {
            return Err(Refusal::Invalid(format!(
                "a mute must last longer than 0s and at most {MUTE_DAYS_MAX}d"
            )));
        }
        let (scope, until) = (self.scope_of(&by).clone(), now.plus_ms(duration_ms));
        let mutes = &mut self.incidents.triage.mutes;
        within(
            "mutes in force",
            mutes.values().filter(|mute| mute.until > now).count() + 1,
            MUTES_MAX,
        )?;
        let id = mutes.get_max().map_or(1, |(last, _)| last + 1);
        if mutes.len() >= 2 * MUTES_MAX
            && let Some((_, oldest)) = mutes.iter().map(|(id, mute)| (mute.until, *id)).min()
        {
            mutes.remove(&oldest);
        }
        let detail = json!({"alerts": selector.to_string(), "scope": scope, "reason": reason, "until": until.to_string()});
        mutes.insert(
            id,
            Mute {
                selector: selector.clone(),
                scope,
                reason: reason.to_owned(),
                by,
                from: now,
                until,
                hidden: 0,
            },
        );
        self.record(ctx, "alert.mute", id.to_string(), &detail);
        Ok(Reply::Muted(id))
    }

    pub(super) fn end_mute(&mut self, id: u64, ctx: &ApplyContext<'_>) -> Result<(), Refusal> {
        let scope = self.scope_of(&acting_person(ctx)?).clone();
        let mute = self
            .incidents
            .triage
            .mutes
            .get_mut(&id)
            .filter(|mute| scope.includes(&mute.scope));
        let mute = mute.ok_or_else(|| not_found("mute", &id.to_string()))?;
        mute.until = mute.until.min(self.now);
        let detail = json!({"alerts": mute.selector.to_string(), "hidden": mute.hidden});
        self.record(ctx, "alert.unmute", id.to_string(), &detail);
        Ok(())
    }
}

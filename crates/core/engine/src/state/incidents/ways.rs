//! The list of an incident's ways back. The state stores what was found and what people have accepted. Whether a way
//! is closed is read from its measures each time.

use std::collections::BTreeSet;

use catalogue::contain::{ProposedWay, WayKind};
use catalogue::trace::DETAILS_LEVEL;
use serde::{Deserialize, Serialize};

use super::{Attack, Incident, WayStatus};
use crate::access::Denial;
use crate::command::attack::{Examination, Response, Way};
use crate::error::Refusal;
use crate::state::fleet::enrolment::{not_found, within};
use crate::state::{ApplyContext, State};
use crate::time::Timestamp;

/// The most ways that one entry of the timeline names.
const NAMED_MAX: usize = 5;

/// One line of the list.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct WayBack {
    pub id: String,
    /// None: the line is about an item of a plan, or about something that was not read.
    pub kind: Option<WayKind>,
    pub text: String,
    pub hosts: Vec<String>,
    /// Set in place of `hosts` if it is at a provider.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub connection: Option<String>,
    pub status: WayState,
    /// Alternatives, each with the ids of the items that together close it.
    pub closed_by: Vec<Vec<String>>,
    /// Set if the status is `accepted`.
    pub accepted: Option<Acceptance>,
}

/// The worst comes first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum WayState {
    Open,
    Unknown,
    Accepted,
    Closed,
}

/// A person's word that a way back is dealt with, or may stay open.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Acceptance {
    pub by: String,
    pub at_ms: u64,
    pub reason: String,
    /// It does not cover a host on which the way is found later.
    pub hosts: BTreeSet<String>,
}

impl WayBack {
    /// Its hosts, or else its connection.
    pub fn places(&self) -> &[String] {
        self.connection.as_ref().map_or(&self.hosts, std::slice::from_ref)
    }
}

impl WayState {
    pub fn as_str(self) -> &'static str {
        match self {
            WayState::Open => "open",
            WayState::Unknown => "unknown",
            WayState::Accepted => "accepted",
            WayState::Closed => "closed",
        }
    }

    /// Whether it keeps the incident from being contained.
    pub fn needs_attention(self) -> bool {
        self < WayState::Accepted
    }
}

impl Attack {
    /// The items of the plans so far, and those that were proposed since.
    pub fn items(&self) -> impl Iterator<Item = &Way> {
        self.planned_items().iter().chain(self.pending_items())
    }

    /// Whether a person has accepted a way that this item would close.
    pub fn is_item_accepted(&self, id: &String) -> bool {
        let mut accepted = self
            .found_ways()
            .iter()
            .filter(|way| self.accepted.contains_key(&way.id));
        accepted.any(|way| way.closed_by.iter().any(|items| items.contains(id)))
    }

    pub(super) fn found_ways(&self) -> &[ProposedWay] {
        self.examination.as_ref().map_or(&[], |last| &last.ways)
    }

    fn planned_items(&self) -> &[Way] {
        self.response.as_ref().map_or(&[], |response| &response.ways)
    }

    fn pending_items(&self) -> &[Way] {
        self.examination.as_ref().map_or(&[], |last| &last.items)
    }

    fn is_pending(&self, id: &str) -> bool {
        self.pending_items().iter().any(|item| item.id == id)
    }

    pub(super) fn outdate_examination(&mut self) {
        if let Some(last) = &mut self.examination {
            last.is_outdated = true;
        }
    }

    pub(super) fn note_carried_out(&mut self, plan: &Response) {
        if let Some(last) = &mut self.examination {
            last.items.retain(|pending| {
                let mut chosen = plan.ways.iter().filter(|item| item.is_chosen);
                !chosen.any(|item| item.id == pending.id && item.hosts.is_superset(&pending.hosts))
            });
        }
    }

    pub(super) fn absorb_ways(&mut self, other: &Attack) {
        match (&mut self.examination, other.examination.clone()) {
            (Some(ours), Some(mut theirs)) => {
                theirs
                    .ways
                    .retain(|way| ours.ways.iter().all(|own| own.id != way.id));
                ours.ways.extend(theirs.ways);
                ours.items.extend(theirs.items);
                ours.hosts.extend(theirs.hosts);
            }
            (None, theirs) => self.examination = theirs,
            (Some(_), None) => {}
        }
        self.accepted.extend(other.accepted.clone());
        self.outdate_examination();
    }

    /// Returns the entry for the timeline.
    pub(super) fn withdraw_acceptance(&mut self, ids: &BTreeSet<String>) -> Result<String, Refusal> {
        let mut parts = Vec::new();
        for id in ids {
            self.accepted
                .remove(id)
                .ok_or_else(|| not_found("accepted way back", id))?;
            parts.push(format!("way back {id} is no longer accepted"));
        }
        Ok(parts.join("; "))
    }
}

impl State {
    /// The ways back, the other chosen items that do not hold, and what could not be read. The worst come first.
    pub fn ways_back(&self, incident: &Incident, now: Timestamp) -> Vec<WayBack> {
        let attack = &incident.attack;
        let is_acting = self.is_carrying_out_plan(incident);
        let state_so_far = |way: &ProposedWay| {
            let is_verified = |id: &String| {
                attack
                    .items()
                    .any(|item| item.id == *id && self.is_verified(attack, item, now))
            };
            let is_closed = is_acting && way.closed_by.iter().any(|ids| ids.iter().all(is_verified));
            if is_closed {
                WayState::Closed
            } else {
                WayState::Open
            }
        };
        let found = attack.found_ways().iter().map(|way| WayBack {
            id: way.id.clone(),
            kind: Some(way.kind),
            text: way.text.clone(),
            hosts: way.hosts.clone(),
            connection: way.connection.clone(),
            status: self.state_of_way(attack, way, now).max(state_so_far(way)),
            closed_by: way.closed_by.clone(),
            accepted: None,
        });
        let gaps = attack
            .examination
            .iter()
            .flat_map(|last| &last.gaps)
            .map(|gap| WayBack {
                id: values::first_chars(&super::apply::fingerprint(gap).to_string(), 8).to_owned(),
                kind: None,
                text: gap.trim_end_matches('.').to_owned(),
                hosts: Vec::new(),
                connection: None,
                status: WayState::Unknown,
                closed_by: Vec::new(),
                accepted: None,
            });
        let mut all = Vec::from_iter(found.chain(self.other_broken_items(incident, now)).chain(gaps));
        for way in all.iter_mut().filter(|way| way.status.needs_attention()) {
            if let Some(accepted) = attack.accepted.get(&way.id)
                && way.hosts.iter().all(|host| accepted.hosts.contains(host))
            {
                (way.status, way.accepted) = (WayState::Accepted, Some(accepted.clone()));
            }
        }
        all.sort_by_key(|way| way.status);
        all
    }

    /// A plan reports its result when all its items have ended. Until then, the hosts' measures say how far it has come.
    fn is_carrying_out_plan(&self, incident: &Incident) -> bool {
        let mut runs = incident.runs.iter().filter_map(|id| self.run(id));
        self.feature_level() >= DETAILS_LEVEL && runs.any(|run| !run.status.is_end() && run.is_containment())
    }

    /// Whether the hosts confirm the measure of an item that no earlier plan has had.
    fn is_verified(&self, attack: &Attack, item: &Way, now: Timestamp) -> bool {
        let is_new = attack.planned_items().iter().all(|planned| planned.id != item.id);
        is_new && item.measure.is_some() && self.status_of_way(item, now).0 == WayStatus::Closed
    }

    /// An item that belongs to no way, such as a block, must hold if it was chosen. A plan from before feature level 5
    /// has no examination, so each of its items stands for a way.
    fn other_broken_items(&self, incident: &Incident, now: Timestamp) -> Vec<WayBack> {
        let attack = &incident.attack;
        let of_ways = BTreeSet::from_iter(
            attack
                .found_ways()
                .iter()
                .flat_map(|way| way.closed_by.iter().flatten()),
        );
        let others = attack
            .planned_items()
            .iter()
            .filter(|item| !of_ways.contains(&item.id) && (item.is_chosen || attack.examination.is_none()));
        let broken = others.filter_map(|item| {
            let (status, hosts) = self.status_of_way(item, now);
            let ended_with_watch = status == WayStatus::Expired && incident.watch(now).is_none();
            (status != WayStatus::Closed && !ended_with_watch).then(|| WayBack {
                id: item.id.clone(),
                kind: None,
                text: format!("Not in force: {}", item.text),
                hosts: hosts.iter().map(ToString::to_string).collect(),
                connection: item.call.as_ref().map(|call| call.connection.clone()),
                status: state_of_item(status),
                closed_by: vec![vec![item.id.clone()]],
                accepted: None,
            })
        });
        broken.collect()
    }

    /// Without regard to acceptance.
    fn state_of_way(&self, attack: &Attack, way: &ProposedWay, now: Timestamp) -> WayState {
        if way.measure.is_some() && way.closed_by.is_empty() {
            // Another run has made the measure. It is judged as if it were an item of this incident.
            let item = Way {
                hosts: way.hosts.iter().filter_map(|host| host.parse().ok()).collect(),
                measure: way.measure.clone(),
                is_chosen: true,
                ..Way::default()
            };
            return state_of_item(self.status_of_way(&item, now).0);
        }
        // An item that is proposed again has its object back, whatever the host's ledger says.
        let of_item = |id: &String| match attack.planned_items().iter().find(|item| item.id == *id) {
            Some(item) if !attack.is_pending(id) => state_of_item(self.status_of_way(item, now).0),
            _ => WayState::Open,
        };
        let alternatives = way
            .closed_by
            .iter()
            .filter_map(|items| items.iter().map(of_item).min());
        alternatives.max().unwrap_or(WayState::Open)
    }

    pub(super) fn keep_examination(
        &mut self,
        mut incident: Incident,
        new: &Examination,
        ctx: &ApplyContext<'_>,
    ) -> Result<(), Refusal> {
        if incident
            .attack
            .examination
            .as_ref()
            .is_some_and(|last| last.at > new.at)
        {
            return Ok(());
        }
        let before = self.ways_back(&incident, self.now);
        let attack = &mut incident.attack;
        let earlier = attack.examination.replace(new.clone()).unwrap_or_default();
        let ways = self.merge_ways(attack, earlier.ways, new);
        if let Some(response) = &mut attack.response {
            // An account that is enabled again with a new password is no way back, and its item need not hold any longer.
            let needed = BTreeSet::from_iter(ways.iter().flat_map(|way| way.closed_by.iter().flatten()));
            response.ways.retain(|item| {
                item.call.is_none()
                    || needed.contains(&item.id)
                    || self.status_of_way(item, self.now).0 == WayStatus::Closed
            });
        }
        attack.examination = Some(Examination { ways, ..new.clone() });
        if let Some(Response { watch, .. }) = &mut attack.response {
            for (fingerprint, habits) in &new.keys {
                watch
                    .keys
                    .entry(fingerprint.clone())
                    .or_insert_with(|| habits.clone());
            }
            watch.add_accounts(&new.accounts);
            watch.addresses.extend(new.addresses.iter().cloned());
        }
        let mut after = self.ways_back(&incident, self.now);
        // If a way goes and comes again, somebody must look at it again.
        incident
            .attack
            .accepted
            .retain(|id, _| after.iter().any(|way| way.id == *id && way.accepted.is_some()));
        within(
            "bytes of one incident",
            incident.size_bytes(),
            incident.bytes_max(),
        )?;
        let was_open = |id: &str| {
            before
                .iter()
                .any(|way| way.id == id && way.status == WayState::Open)
        };
        after.retain(|way| way.kind.is_some() && way.status == WayState::Open && !was_open(&way.id));
        if new.is_automatic && !after.is_empty() && incident.watch(self.now).is_some() {
            self.page_about_watch(incident, format!("new ways back: {}", named(&after)), ctx);
        } else {
            self.incidents.put(incident);
        }
        Ok(())
    }

    /// An examination does not find a way that a measure has removed. That way stays on the list, so that it opens
    /// again when the measure ends. So does a way on a host that was not read. Any other way is gone.
    fn merge_ways(&self, attack: &Attack, earlier: Vec<ProposedWay>, new: &Examination) -> Vec<ProposedWay> {
        let mut ways = new.ways.clone();
        // The earlier list has these already, with the items that made their measures.
        ways.retain(|way| {
            let covers = |item: &Way| {
                way.hosts
                    .iter()
                    .all(|host| item.hosts.iter().any(|own| own.as_str() == host))
            };
            way.measure.is_none()
                || !attack
                    .planned_items()
                    .iter()
                    .any(|item| item.is_chosen && item.measure == way.measure && covers(item))
        });
        for old in earlier {
            let has_measures = self.state_of_way(attack, &old, self.now) != WayState::Open;
            let is_unread = old.places().iter().any(|host| new.unread_hosts.contains(host));
            match ways.iter_mut().find(|way| way.id == old.id) {
                // A stopped service is no longer offered, but the isolation of its host is.
                Some(way)
                    if has_measures
                        && way.hosts == old.hosts
                        && (way.kind == WayKind::Entry || way.closed_by.is_empty()) =>
                {
                    *way = old;
                }
                None if has_measures || is_unread => ways.push(old),
                _ => {}
            }
        }
        ways
    }

    /// Returns the entry for the timeline.
    pub(super) fn accept_ways(
        &self,
        incident: &mut Incident,
        ids: &BTreeSet<String>,
        reason: &str,
        person: &str,
    ) -> Result<String, Refusal> {
        if self.roles.program(person).is_some() {
            return Err(Denial::Program(person.to_owned()).into());
        }
        if ids.is_empty() || reason.trim().is_empty() {
            return Err(Refusal::Invalid(
                "name at least one way back, and give a reason".into(),
            ));
        }
        let mut ways = self.ways_back(incident, self.now);
        ways.retain(|way| ids.contains(&way.id));
        for id in ids {
            let way = ways
                .iter()
                .find(|way| way.id == *id)
                .ok_or_else(|| not_found("way back", id))?;
            if way.status == WayState::Closed {
                return Err(Refusal::State(format!(
                    "the way back {id} is closed, and needs no acceptance"
                )));
            }
            let acceptance = Acceptance {
                by: person.to_owned(),
                at_ms: self.now.0,
                reason: reason.to_owned(),
                hosts: way.hosts.iter().cloned().collect(),
            };
            incident.attack.accepted.insert(id.clone(), acceptance);
        }
        Ok(format!("accepted {}; reason: {reason}", named(&ways)))
    }
}

fn state_of_item(status: WayStatus) -> WayState {
    match status {
        WayStatus::Closed => WayState::Closed,
        WayStatus::Unconfirmed => WayState::Unknown,
        WayStatus::Lost | WayStatus::Failed | WayStatus::Lifted | WayStatus::LeftOut | WayStatus::Expired => {
            WayState::Open
        }
    }
}

/// All ids, and the first texts.
fn named(ways: &[WayBack]) -> String {
    let names = ways.iter().enumerate().map(|(at, way)| match at {
        ..NAMED_MAX => format!("{} ({})", way.id, way.text),
        _ => way.id.clone(),
    });
    Vec::from_iter(names).join(", ")
}

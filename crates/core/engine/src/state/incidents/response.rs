//! The end of an intrusion: which ways back are closed, and the watch for a return.

use std::collections::{BTreeMap, BTreeSet};

use catalogue::measure::Kind;
use serde::{Deserialize, Serialize};

use super::{EntryFacts, Incident, Incidents};
use crate::command::attack::{AddedStep, Blindness, Look, Positions, Response, Watch, Way};
use crate::command::incidents::{IncidentChange, IncidentId, IncidentVerdict};
use crate::error::Refusal;
use crate::id::AgentId;
use crate::level::WAYS_LEVEL;
use crate::state::fleet::enrolment::within;
use crate::state::measures::MeasureStatus;
use crate::state::{ApplyContext, State};
use crate::time::Timestamp;

/// The most signs of a return that an open incident lists. Beyond it, refused logins no longer page.
const RETURNS_MAX: usize = 20;
/// A trace has room for only so many starting points besides its alerts.
const LOGINS_MAX: usize = 8;
/// After so many failed looks in a row, a provider counts as unread.
const PROVIDER_FAILURES_MAX: u32 = 2;

/// What the watch has seen.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Sightings {
    pub looked_at: Option<Timestamp>,
    /// When the last look without a gap began.
    pub complete_at: Option<Timestamp>,
    /// Those of the last look.
    pub gaps: Vec<String>,
    /// See [`Look::seen_ms`].
    pub seen_ms: BTreeMap<String, i64>,
    /// The signs of the intruder since the last containment, each with when it was noticed.
    pub returns: Vec<(Timestamp, String)>,
    /// Whether each of these signs is a refused login. It lacks those that were noticed below feature level 5.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub is_refused_login: BTreeMap<String, bool>,
    /// The newest logins with which the intruder has returned. Later traces start from them too.
    pub logins: Vec<AddedStep>,
    /// None until the first look at feature level 5.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub positions: Option<Positions>,
    /// The hosts that the watch cannot see, as people were told.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub blind: BTreeMap<AgentId, Blindness>,
}

impl Sightings {
    /// Whether a sign says more than that the intruder was refused.
    pub fn shows_return(&self) -> bool {
        self.returns.iter().any(|(_, sign)| !self.is_refusal(sign))
    }

    /// The connections whose logs the watch cannot read.
    pub(super) fn unread_providers(&self) -> Vec<String> {
        let all = self.positions.iter().flat_map(|positions| &positions.providers);
        all.filter(|(_, position)| position.failures >= PROVIDER_FAILURES_MAX)
            .map(|(name, _)| name.clone())
            .collect()
    }

    fn is_refusal(&self, sign: &str) -> bool {
        let stored = self.is_refused_login.get(sign).copied();
        stored.unwrap_or_else(|| super::old_sentences::is_refused_login(sign))
    }

    /// Keeps the signs of a merged incident, and the earlier position of each host.
    pub(super) fn absorb(&mut self, other: &Sightings) {
        let Some(theirs) = &other.positions else {
            return;
        };
        self.returns.extend_from_slice(&other.returns);
        self.is_refused_login.extend(other.is_refused_login.clone());
        if let Some(ours) = &mut self.positions {
            ours.read_to = ours.read_to.min(theirs.read_to);
            ours.with_log.extend(theirs.with_log.iter().cloned());
            for (name, position) in &theirs.providers {
                let own = ours.providers.entry(name.clone()).or_insert(*position);
                own.read_at = own.read_at.min(position.read_at);
            }
            for (host, at) in &theirs.behind {
                let own = ours.behind.entry(host.clone()).or_insert(*at);
                *own = (*own).min(*at);
            }
        }
    }

    /// Makes room for these signs, and forgets that they were seen before. Refused logins leave first, then the oldest.
    fn make_room_for(&mut self, signs: &[&String]) {
        self.returns.retain(|(_, old)| !signs.contains(&old));
        while self.returns.len() > RETURNS_MAX.saturating_sub(signs.len()) {
            let refused = self.returns.iter().position(|(_, old)| self.is_refusal(old));
            self.returns.remove(refused.unwrap_or(0));
        }
    }
}

/// How an item of a plan stands on one host. The worst comes first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum WayStatus {
    /// Something on the host has undone the measure.
    Lost,
    Failed,
    /// The host no longer lists the measure, as after a rollback.
    Lifted,
    /// The host does not say.
    Unconfirmed,
    LeftOut,
    /// The measure has run out, as planned.
    Expired,
    Closed,
}

impl Response {
    /// Keeps what an earlier response has done and still watches.
    pub(super) fn absorb(&mut self, earlier: Response) {
        for mut way in earlier.ways.into_iter().filter(|way| way.is_chosen) {
            match self.ways.iter_mut().find(|new| new.id == way.id) {
                Some(new) => new.hosts.append(&mut way.hosts),
                None => self.ways.push(way),
            }
        }
        let watch = &mut self.watch;
        // The habits from before the intruder knew of the response are the more reliable ones.
        watch.keys.extend(earlier.watch.keys);
        watch.addresses.extend(earlier.watch.addresses);
        let later = std::mem::replace(&mut watch.accounts, earlier.watch.accounts);
        watch.add_accounts(&later);
        watch.until = watch.until.max(earlier.watch.until);
        match watch.hosts.is_empty() || earlier.watch.hosts.is_empty() {
            true => watch.hosts.clear(),
            false => watch.hosts.extend(earlier.watch.hosts),
        }
    }
}

impl Incident {
    /// The watch, while it lasts. A verdict that denies the attack, or names another incident for it, ends the watch.
    pub fn watch(&self, now: Timestamp) -> Option<&Watch> {
        let is_attack = self.closure.as_ref().is_none_or(|closure| {
            matches!(
                closure.verdict,
                IncidentVerdict::TruePositive | IncidentVerdict::Inconclusive
            )
        });
        Some(&self.attack.response.as_ref()?.watch).filter(|watch| is_attack && now < watch.until)
    }
}

impl Incidents {
    /// The incidents whose watch lasts.
    pub fn watched(&self, now: Timestamp) -> impl Iterator<Item = &Incident> {
        self.before(IncidentId(u64::MAX))
            .filter(move |incident| incident.watch(now).is_some())
    }
}

impl State {
    /// The worst status of a way, by what the agents have last reported, with the hosts that have this status.
    pub fn status_of_way<'a>(&self, way: &'a Way, now: Timestamp) -> (WayStatus, Vec<&'a AgentId>) {
        if let Some(call) = &way.call {
            let measure = way.measure.as_ref();
            let status = measure
                .map(|(kind, subject)| self.measure_status_behind(&call.connection, *kind, subject, now));
            return (
                status_of_item(way, status, call.failure.is_some(), now),
                Vec::new(),
            );
        }
        let mut all = BTreeMap::<_, Vec<_>>::new();
        for host in &way.hosts {
            all.entry(self.status_on_host(way, host, now))
                .or_default()
                .push(host);
        }
        all.pop_first().unwrap_or((WayStatus::Closed, Vec::new()))
    }

    fn status_on_host(&self, way: &Way, host: &AgentId, now: Timestamp) -> WayStatus {
        let status = way
            .measure
            .as_ref()
            .map(|(kind, subject)| self.measure_status(host, *kind, subject, now));
        status_of_item(way, status, way.failures.contains_key(host), now)
    }

    pub(super) fn keep_response(
        &mut self,
        mut incident: Incident,
        response: &Response,
        tasks: &[String],
        ctx: &ApplyContext<'_>,
    ) -> Result<(), Refusal> {
        let (mut whole, run) = (response.clone(), response.run);
        let earlier = incident.attack.response.take();
        let is_repeat = earlier.as_ref().is_some_and(|earlier| earlier.run == run);
        if let Some(mut earlier) = earlier {
            // A proposal without gaps has seen all that is still there, so the other old failures are settled.
            for way in earlier.ways.iter_mut().filter(|_| response.gaps.is_empty()) {
                let failures = std::mem::take(&mut way.failures);
                way.hosts.retain(|host| !failures.contains_key(host));
            }
            earlier
                .ways
                .retain(|way| !way.hosts.is_empty() || way.call.is_some());
            whole.absorb(earlier);
        }
        incident.add_run(self.known_run(run)?.id)?;
        let mut parts = Vec::from_iter(
            (!is_repeat).then(|| format!("watching for a return until {}", whole.watch.until)),
        );
        let attack = &mut incident.attack;
        attack.sightings.returns.retain(|(at, _)| *at > whole.watch.from);
        (attack.proposal, attack.response) = (None, Some(whole));
        attack.note_carried_out(response);
        // A task that somebody has finished must not open again.
        let is_new = |text: &&String| incident.tasks.iter().all(|task| task.text != **text);
        let change = IncidentChange {
            tasks: tasks.iter().filter(is_new).cloned().collect(),
            ..IncidentChange::default()
        };
        // The timeline counts the tasks, because the incident lists them.
        parts.extend((!change.tasks.is_empty()).then(|| format!("new tasks: {}", change.tasks.len())));
        let (by, tasks_before) = (format!("run/{run}"), incident.tasks.len());
        incident.extend_lists(&change, &mut Vec::new());
        if self.stores_facts() {
            incident.set_author_of_tasks(tasks_before, &by);
        }
        within(
            "bytes of one incident",
            incident.size_bytes(),
            incident.bytes_max(),
        )?;
        let (id, others) = (incident.id, incident.attack.measures_of_others());
        self.store_noted_by(
            by,
            incident,
            "incident.update",
            parts.join("; "),
            EntryFacts::default(),
            ctx,
        );
        self.hold_measures(id, run, others, ctx);
        Ok(())
    }

    pub(super) fn keep_look(&mut self, mut incident: Incident, look: &Look, ctx: &ApplyContext<'_>) {
        let (id, sightings) = (incident.id, &mut incident.attack.sightings);
        let unread_before = sightings.unread_providers();
        // Two looks at once, or a repeat by the next leader, find the same.
        let new = Vec::from_iter(
            look.seen_ms
                .iter()
                .filter(|(host, time_ms)| sightings.seen_ms.get(*host) < Some(*time_ms)),
        );
        sightings
            .seen_ms
            .extend(new.iter().map(|(host, time_ms)| ((*host).clone(), **time_ms)));
        if look.positions.is_some() && sightings.looked_at <= Some(look.began) {
            sightings.positions.clone_from(&look.positions);
        }
        sightings.looked_at = sightings.looked_at.max(Some(look.began));
        sightings.complete_at = sightings
            .complete_at
            .max(look.gaps.is_empty().then_some(look.began));
        sightings.gaps.clone_from(&look.gaps);
        for login in &look.logins {
            sightings.logins.retain(|known| known.text != login.text);
            sightings.logins.insert(0, login.clone());
        }
        sightings.logins.truncate(LOGINS_MAX);
        let mut unread = sightings.unread_providers();
        unread.retain(|name| !unread_before.contains(name) && incident.watch(self.now).is_some());
        match new.is_empty() || incident.watch(self.now).is_none() {
            true => self.incidents.put(incident),
            false => self.note_returns(incident, &look.returns, &look.refused_logins, ctx),
        }
        if !unread.is_empty()
            && let Some(incident) = self.incidents.get(id).cloned()
        {
            self.page_about_watch(incident, super::describe_unread_providers(&unread), ctx);
        }
    }

    /// Something on a host has undone a measure. If a watched incident relies on it, the intruder is back.
    pub(in crate::state) fn note_lost_measure(
        &mut self,
        host: &AgentId,
        kind: Kind,
        subject: &str,
        ctx: &ApplyContext<'_>,
    ) {
        // A reload of the firewall drops a block, and the agent restores it.
        if kind == Kind::Block {
            return;
        }
        let measure = Some((kind, subject.to_owned()));
        let affected = self.incidents.watched(self.now).filter_map(|incident| {
            let mut ways = incident.attack.response.as_ref()?.ways.iter();
            let way = ways.find(|way| way.measure == measure && way.hosts.contains(host))?;
            Some((
                incident.clone(),
                format!("Something on {host} has undone this measure: {}.", way.text),
            ))
        });
        for (incident, text) in Vec::from_iter(affected) {
            self.note_returns(incident, &BTreeSet::from([text]), &BTreeSet::new(), ctx);
        }
    }

    /// Reopens the incident and pages. While it is open, the same refused login pages only once.
    fn note_returns(
        &mut self,
        mut incident: Incident,
        signs: &BTreeSet<String>,
        refused_logins: &BTreeSet<String>,
        ctx: &ApplyContext<'_>,
    ) {
        let (was_closed, sightings) = (incident.closure.take().is_some(), &mut incident.attack.sightings);
        if was_closed {
            sightings.returns.clear();
            self.incidents.triage.revision += 1;
        }
        let always_pages =
            |sign: &&String| self.feature_level() >= WAYS_LEVEL && !refused_logins.contains(*sign);
        let (severe, others): (Vec<_>, Vec<_>) = signs.iter().partition(always_pages);
        sightings.make_room_for(&severe);
        let known = &mut sightings.returns;
        let others = others
            .into_iter()
            .filter(|text| known.iter().all(|(_, old)| old != *text));
        let new = severe.into_iter().chain(others);
        let new = Vec::from_iter(new.take(RETURNS_MAX.saturating_sub(known.len())).cloned());
        if new.is_empty() {
            return self.incidents.put(incident);
        }
        let start = if was_closed {
            "reopened, because the"
        } else {
            "the"
        };
        let text = format!("{start} intruder may be back: {}", new.join(" "));
        if self.stores_facts() {
            let is_refused = &mut sightings.is_refused_login;
            is_refused.retain(|sign, _| known.iter().any(|(_, old)| old == sign));
            is_refused.extend(
                new.iter()
                    .map(|sign| (sign.clone(), refused_logins.contains(sign))),
            );
        }
        known.extend(new.into_iter().map(|text| (self.now, text)));
        (incident.priority, incident.attack.proposal) = (Some("P1".to_owned()), None);
        self.store_and_page(incident, was_closed, text, ctx);
    }

    /// Tells people something about a watched incident. Only open incidents page, so a closed one is reopened.
    pub(in crate::state) fn page_about_watch(
        &mut self,
        mut incident: Incident,
        mut text: String,
        ctx: &ApplyContext<'_>,
    ) {
        let was_closed = incident.closure.take().is_some();
        if was_closed {
            self.incidents.triage.revision += 1;
            text.insert_str(0, "reopened: ");
        }
        self.store_and_page(incident, was_closed, text, ctx);
    }

    fn store_and_page(
        &mut self,
        mut incident: Incident,
        was_closed: bool,
        text: String,
        ctx: &ApplyContext<'_>,
    ) {
        let attention = incident.attention.get_or_insert_default();
        match was_closed {
            true => attention.call_again(),
            false => attention.call_with_news(),
        }
        self.store_watch_entry(incident, text, ctx);
    }

    pub(super) fn store_watch_entry(&mut self, incident: Incident, mut text: String, ctx: &ApplyContext<'_>) {
        // An intruder who returns every minute must not fill the incident, which needs room for the next plan.
        if self.feature_level() >= WAYS_LEVEL && incident.size_bytes() > incident.bytes_max() / 2 {
            text.clear();
        }
        let facts = EntryFacts {
            quotes_story: true,
            ..EntryFacts::default()
        };
        self.store_noted_by("watch".to_owned(), incident, "incident.update", text, facts, ctx);
    }
}

/// `status` is that of its measure, if it has one.
fn status_of_item(way: &Way, status: Option<MeasureStatus>, has_failed: bool, now: Timestamp) -> WayStatus {
    match status {
        Some(MeasureStatus::InForce | MeasureStatus::Gone) => WayStatus::Closed,
        _ if has_failed => WayStatus::Failed,
        Some(MeasureStatus::Lost) => WayStatus::Lost,
        _ if !way.is_chosen => WayStatus::LeftOut,
        None => WayStatus::Closed,
        Some(MeasureStatus::Expired) => WayStatus::Expired,
        // Below feature level 5, no order says that it has run out.
        Some(MeasureStatus::Absent) if way.until.is_some_and(|until| until <= now) => WayStatus::Expired,
        Some(MeasureStatus::Absent) => WayStatus::Lifted,
        Some(MeasureStatus::Owed | MeasureStatus::Unconfirmed) => WayStatus::Unconfirmed,
    }
}

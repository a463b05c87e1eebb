//! The properties of the response, judged by what hosts have reported and what contacts have heard.
//!
//! | property | holds |
//! |---|---|
//! | `silence` | Each intrusion is paged in time, or a contact knows that Cordon is blind there. In the end each is paged |
//! | `once` | A further page about an incident has news, and an outage is announced once |
//! | `apart` | Intruders share an incident only if a trace has found both. One intruder has one incident |
//! | `fair` | An intruder's signal on a host within its budget waits for less than a minute |
//! | `stuck` | Each notice and each duty of an incident takes its next step in time |
//! | `one_run` | An incident has one preparation under way, and a process is paused once |

use std::collections::{BTreeMap, BTreeSet};

use engine::command::attack::{AttackCommand, Duty};
use engine::command::incidents::{IncidentCommand, IncidentId};
use engine::command::notices::{NoticeCommand, OutageKind, Outcome};
use engine::id::AgentId;
use engine::level::RESPONDER_LEVEL;
use engine::paging::Page;
use engine::state::incidents::Incident;
use engine::state::notices::{CONFIRM_WITHIN_MS, Obstacle, Status};
use engine::{Command, Reply};
use responder::{Message, Playbook, StorySource};

use super::intruders::RULE;
use super::{Check, MINUTE_MS, REST_MS_MAX, Seen, World};

/// The longest silence about an intrusion while the cluster works. Most of it is the patience with a host that is away.
const SILENCE_MS_MAX: u64 = 17 * MINUTE_MS;
/// The same on a host that has used up its own budget.
const FLOODED_SILENCE_MS_MAX: u64 = 45 * MINUTE_MS;
/// How late a step may be while the cluster works.
const LATENESS_MS_MAX: u64 = 7 * MINUTE_MS;

#[derive(Default)]
pub struct Judge {
    pub is_at_rest: bool,
    /// The last time at which the cluster could not decide, or could reach no contact.
    disturbed_until: u64,
    /// The last time at which it could start no run, or store no story.
    hindered_until: u64,
    /// When the cluster took the first signal of each intruder on each host.
    reported: BTreeMap<(String, AgentId), u64>,
    /// The intruders of whom a contact has heard.
    paged: BTreeSet<String>,
    /// The messages that have arrived about each incident, by their rounds.
    rounds: BTreeSet<(IncidentId, u32)>,
    /// The incident of each intruder.
    incidents: BTreeMap<String, IncidentId>,
    /// The intruders who were in one notice.
    together: BTreeSet<String>,
    /// A story could not be stored, or the past was lost. An intruder may then be paged again.
    has_lost_stories: bool,
    /// The outages that a contact knows of, each with the term of its message.
    outages: BTreeMap<(OutageKind, AgentId), u64>,
    outage_ended_ms: u64,
    flooded: BTreeSet<AgentId>,
    held: BTreeSet<String>,
}

/// What a page tells its reader.
pub struct Heard {
    intruders: BTreeSet<String>,
    has_news: bool,
    /// Its incident has taken another one in, or its watch has something to say.
    has_other_reason: bool,
}

impl Judge {
    pub fn note_disturbance(&mut self, until_ms: u64) {
        self.disturbed_until = self.disturbed_until.max(until_ms);
        self.hindered_until = self.hindered_until.max(until_ms);
    }

    pub fn note_full_disk(&mut self, until_ms: u64) {
        (self.hindered_until, self.has_lost_stories) = (self.hindered_until.max(until_ms), true);
    }

    /// The signals since the backup are lost, as the guide to backups says.
    pub fn note_restore(&mut self, backup_ms: u64, now_ms: u64) {
        self.reported.retain(|_, at_ms| *at_ms < backup_ms);
        self.note_disturbance(now_ms);
        self.has_lost_stories = true;
        self.rounds.clear();
        self.incidents.clear();
        self.held.clear();
        self.outages.clear();
    }
}

impl World {
    pub(super) fn what_page_says(&self, page: &Page) -> Heard {
        let incident = self
            .cluster
            .state
            .incidents()
            .get(page.incident)
            .expect("a page has an incident");
        let attention = incident.attention.as_ref();
        Heard {
            intruders: self.intruders_of(incident),
            has_news: attention.is_some_and(|attention| !attention.news.is_empty()),
            has_other_reason: incident.rows().len() > 1
                || incident.attack.response.is_some()
                || self.cluster.state.feature_level() < RESPONDER_LEVEL,
        }
    }

    fn intruders_of(&self, incident: &Incident) -> BTreeSet<String> {
        let named = incident
            .alerts
            .iter()
            .flat_map(|alerts| alerts.group.names("address"));
        let story = incident
            .attack
            .story_sha256()
            .map(|sha256| &self.cluster.stories[&StorySource::Evidence(sha256)]);
        let told = story
            .iter()
            .flat_map(|story| &story.visits)
            .filter_map(|visit| visit.address.as_deref());
        named.chain(told).map(str::to_owned).collect()
    }

    pub(super) fn note_page(&mut self, page: &Page, heard: Heard) -> Check {
        self.log(|| format!("PAGE {page:?} about {:?}", heard.intruders));
        self.seen.insert(if heard.has_news {
            Seen::NewsPaged
        } else {
            Seen::Paged
        });
        let (judge, id) = (&mut self.judge, page.incident);
        let is_further = judge
            .rounds
            .iter()
            .any(|(known, round)| *known == id && *round < page.call.round);
        let is_new = judge.rounds.insert((id, page.call.round));
        let has_reason = heard.has_news || heard.has_other_reason || self.seen.contains(&Seen::Upgraded);
        if is_new && is_further && !has_reason {
            return Err(("once", format!("{page:?} has no news")));
        }
        if heard.intruders.len() > 1 && !heard.intruders.is_subset(&judge.together) {
            return Err(("apart", format!("{id} has the strangers {:?}", heard.intruders)));
        }
        for intruder in heard.intruders {
            let first = *judge.incidents.entry(intruder.clone()).or_insert(id);
            // A story with two intruders who have an incident each merges those.
            if first != id && !judge.has_lost_stories && !judge.together.contains(&intruder) {
                return Err(("apart", format!("{intruder} was paged as {first} and as {id}")));
            }
            // Without its story, the page about a notice with two intruders names their host and only one address.
            if judge.has_lost_stories && judge.together.contains(&intruder) {
                judge.paged.extend(judge.together.clone());
            }
            judge.paged.insert(intruder);
        }
        if is_new {
            self.answer_page(id);
        }
        Ok(())
    }

    pub(super) fn note_message(&mut self, Message { news, text, .. }: &Message, term: u64) -> Check {
        self.log(|| format!("MESSAGE {text}"));
        self.seen.insert(match news.kind {
            _ if news.has_ended => Seen::EndAnnounced,
            OutageKind::GraveUnread | OutageKind::Unread => Seen::UnreadAnnounced,
            OutageKind::Behind | OutageKind::Flooded => Seen::BehindAnnounced,
            OutageKind::Vanished => Seen::VanishedAnnounced,
            OutageKind::Copied => {
                return Err((
                    "copies",
                    format!("a copy was announced, but no machine was copied: {text}"),
                ));
            }
        });
        for host in &news.hosts {
            let key = (news.kind, host.clone());
            if news.has_ended {
                self.judge.outages.remove(&key);
                self.judge.outage_ended_ms = self.now_ms;
            } else if self.judge.outages.insert(key, term) == Some(term) {
                return Err(("once", format!("one leader has announced {news:?} twice")));
            }
        }
        Ok(())
    }

    /// Checks a command that was just applied.
    pub(super) fn check_entry(&mut self, command: &Command, reply: &Reply) -> Check {
        let state = &self.cluster.state;
        match command {
            _ if matches!(reply, Reply::Refused(_)) => {}
            Command::StartRun(start) => {
                let run = state.run(&start.run).expect("it has just begun");
                let is_alike = |other: &&engine::state::Run| {
                    other.id != run.id
                        && other.manifest().playbook == run.manifest().playbook
                        && other.inputs == run.inputs
                };
                if run.manifest().playbook == Playbook::Propose.name()
                    && state.active_runs().any(|other| is_alike(&other))
                {
                    return Err(("one_run", format!("{} has two preparations", run.inputs)));
                }
                if run.manifest().playbook == Playbook::Hold.name() {
                    self.seen.insert(Seen::Held);
                    let may_repeat = self.judge.has_lost_stories || !self.judge.together.is_empty();
                    if !self.judge.held.insert(run.inputs.to_string()) && !may_repeat {
                        return Err(("one_run", format!("{} is paused twice", run.inputs)));
                    }
                }
            }
            Command::Incident(command) => self.note_incident_command(command),
            _ => {}
        }
        Ok(())
    }

    fn note_incident_command(&mut self, command: &IncidentCommand) {
        let state = &self.cluster.state;
        match command {
            IncidentCommand::Notice(NoticeCommand::Raise(all)) => {
                for raised in all {
                    for address in raised.signals.iter().filter_map(|signal| signal.address.clone()) {
                        self.judge
                            .reported
                            .entry((address, raised.host.clone()))
                            .or_insert(self.now_ms);
                    }
                }
            }
            IncidentCommand::Notice(NoticeCommand::Follow(_, run)) => {
                let signals = state
                    .notices()
                    .traced_by(*run)
                    .into_iter()
                    .flat_map(|notice| &notice.signals);
                let intruders = BTreeSet::from_iter(signals.filter_map(|signal| signal.address.clone()));
                if intruders.len() > 1 {
                    self.judge.together.extend(intruders);
                }
            }
            IncidentCommand::Notice(NoticeCommand::Conclude {
                outcome: Outcome::Unread,
                ..
            }) => {
                self.seen.insert(Seen::TraceUnread);
            }
            IncidentCommand::Notice(NoticeCommand::Answered(_, Some(is_theirs))) => {
                self.seen.insert(if *is_theirs {
                    Seen::Confirmed
                } else {
                    Seen::Disowned
                });
            }
            IncidentCommand::Notice(NoticeCommand::Unconfirmed(..)) => {
                self.seen.insert(Seen::Unconfirmed);
            }
            IncidentCommand::Notice(NoticeCommand::StopWaiting(_)) => {
                self.seen.insert(Seen::HostLeftOut);
            }
            IncidentCommand::Attack(id, AttackCommand::Traced { story, .. }) => {
                let has_signals = state
                    .incidents()
                    .get(*id)
                    .is_some_and(|one| !one.attack.signals.is_empty());
                let is_of_notice = state
                    .run(&story.run)
                    .is_some_and(|run| run.inputs["incident"] == "");
                if has_signals && is_of_notice {
                    self.seen.insert(Seen::NoticesJoined);
                }
            }
            _ => {}
        }
    }

    /// Checks the properties about time, and whether the world has come to rest.
    pub(super) fn check(&mut self) -> Check {
        let state = &self.cluster.state;
        if state.emergency_stop().is_some() {
            self.judge.hindered_until = self.judge.hindered_until.max(self.now_ms);
        }
        if state.feature_level() < RESPONDER_LEVEL {
            return Ok(());
        }
        self.forget_unrecorded_messages();
        self.check_queue()?;
        self.check_silence()?;
        self.check_steps()?;
        if self.now_ms > self.faults_end_ms {
            match self.unfinished() {
                None => {
                    self.cluster.state.check();
                    self.judge.is_at_rest = true;
                }
                Some((property, what)) if self.now_ms > self.faults_end_ms + REST_MS_MAX => {
                    return Err((property, what));
                }
                Some(_) => {}
            }
        }
        Ok(())
    }

    /// A leader that dies between a message and its record leaves no trace of it, so nobody announces its end.
    fn forget_unrecorded_messages(&mut self) {
        let (cluster, judge) = (&self.cluster, &mut self.judge);
        let before = judge.outages.len();
        judge.outages.retain(|(kind, host), term| {
            *term == cluster.terms || cluster.state.notices().outage(*kind).hosts.contains(host)
        });
        if judge.outages.len() < before {
            judge.outage_ended_ms = self.now_ms;
        }
    }

    fn check_queue(&mut self) -> Check {
        let state = &self.cluster.state;
        for queued in state.queued_hosts(self.now()) {
            if queued.obstacle == Obstacle::OwnBudget {
                self.judge.flooded.insert(queued.host.clone());
            }
            let has_intruder = queued.signals.iter().any(|signal| signal.rule == RULE);
            if queued.obstacle != Obstacle::Turn || !has_intruder || self.judge.flooded.contains(queued.host)
            {
                continue;
            }
            // A host has one trace at a time, and that may wait for the host itself.
            let own = self.hosts.iter().filter(|host| host.id == *queued.host);
            let well_since = own.map(|host| host.hangs_until.max(host.away_until));
            let since_ms = well_since
                .chain([queued.since.0, self.judge.hindered_until])
                .max();
            if since_ms.is_some_and(|since_ms| since_ms + MINUTE_MS < self.now_ms) {
                return Err(("fair", format!("{queued:?} still waits")));
            }
        }
        Ok(())
    }

    fn check_silence(&self) -> Check {
        let judge = &self.judge;
        for ((intruder, host), at_ms) in &judge.reported {
            let covers = |(kind, about): &(OutageKind, AgentId)| *kind == OutageKind::Behind || about == host;
            let limit_ms = if judge.flooded.contains(host) {
                FLOODED_SILENCE_MS_MAX
            } else {
                SILENCE_MS_MAX
            };
            let is_asked_about =
                (self.intrusions.iter()).any(|one| one.address == *intruder && one.has_stolen_key);
            let limit_ms = limit_ms + if is_asked_about { CONFIRM_WITHIN_MS } else { 0 };
            let since_ms = (*at_ms).max(judge.disturbed_until).max(judge.outage_ended_ms);
            if !judge.paged.contains(intruder)
                && !judge.outages.keys().any(covers)
                && since_ms + limit_ms < self.now_ms
            {
                return Err((
                    "silence",
                    format!("nobody has heard of {intruder} on {host}, or that Cordon is blind there"),
                ));
            }
        }
        Ok(())
    }

    fn check_steps(&self) -> Check {
        let (state, judge) = (&self.cluster.state, &self.judge);
        let is_late = |due_ms: u64, since_ms: u64| due_ms.max(since_ms) + LATENESS_MS_MAX < self.now_ms;
        let is_announced = judge.outages.keys().any(|(kind, _)| *kind == OutageKind::Behind);
        for notice in state.notices().all() {
            let has_no_step = match notice.status {
                Status::New => notice.tracing.is_none(),
                Status::Unread => notice.tracing.is_none() && notice.trace_again_at.is_none(),
                _ => false,
            };
            let is_overdue =
                responder::deadline(notice).is_some_and(|at| is_late(at.0, judge.disturbed_until));
            if has_no_step || (is_overdue && !is_announced) {
                return Err(("stuck", format!("{notice:?}")));
            }
        }
        Ok(())
    }

    /// What is still to happen, with the property that breaks if it never does.
    fn unfinished(&self) -> Option<(&'static str, String)> {
        let (state, judge, now) = (&self.cluster.state, &self.judge, self.now());
        let is_ill = |host: &super::Host| {
            host.away_until.max(host.hangs_until) > self.now_ms || !host.unreported.is_empty()
        };
        let last_step_ms = self
            .intrusions
            .iter()
            .flat_map(|one| &one.visits)
            .map(|(_, at_ms)| *at_ms)
            .max();
        if self.hosts.iter().any(is_ill) || judge.hindered_until.max(last_step_ms.unwrap_or(0)) >= self.now_ms
        {
            return Some(("termination", "a fault or an intrusion goes on".to_owned()));
        }
        if let Some((intruder, host)) = judge
            .reported
            .keys()
            .find(|(intruder, _)| !judge.paged.contains(intruder))
        {
            return Some(("silence", format!("{intruder} on {host} was never paged")));
        }
        if let Some((host, _)) = state.notices().waiting().next() {
            return Some(("stuck", format!("the signals of {host} still wait")));
        }
        let is_open = |status: &Status| matches!(status, Status::New | Status::Unread | Status::Opening);
        if let Some(notice) = state
            .notices()
            .all()
            .find(|notice| is_open(&notice.status) || notice.tracing.is_some() || notice.pages_at.is_some())
        {
            return Some(("stuck", format!("{notice:?}")));
        }
        for incident in state.incidents().open() {
            let is_due = |duty: &Duty| {
                let last = incident.attack.duties.get(duty).copied();
                responder::due_at(state, incident, *duty, last, now).is_some_and(|at| at <= now)
            };
            if let Some(duty) = [Duty::Prepare, Duty::Trace, Duty::Look].into_iter().find(is_due) {
                return Some(("stuck", format!("{} still needs {duty:?}", incident.id)));
            }
            if incident.is_unheard() {
                return Some(("silence", format!("nobody has heard the news of {}", incident.id)));
            }
        }
        let unended = judge.outages.keys().next();
        unended.map(|outage| ("silence", format!("the end of {outage:?} was not announced")))
    }
}

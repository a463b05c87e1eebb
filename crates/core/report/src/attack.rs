//! The attack behind an incident and its containment, as people and programs see them.

use std::collections::{BTreeMap, BTreeSet};

use catalogue::contain::Proposal;
use catalogue::measure::{Kind, Subject};
use catalogue::table::timeline::EventKind;
use catalogue::trace::{Certainty, IndicatorKind, Step, Traced, Verdict, derived};
use engine::State;
use engine::id::{Digest, RunId};
use engine::state::incidents::{
    Containment, Doubt, Incident, WayBack, WayStatus, describe_blindness, describe_unread_providers,
    old_sentences,
};
use serde::{Deserialize, Serialize};

use crate::{arguments, time};

/// What is known about the attack behind an incident.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Attack {
    /// The trace that told the story. None: the incident was not traced.
    pub run: Option<RunId>,
    /// The evidence that has the story.
    pub sha256: Option<Digest>,
    /// Whoever has the evidence sets this, or else `unread`.
    pub story: Option<Traced>,
    /// Why the story or the proposal could not be read.
    pub unread: Option<String>,
    /// The texts of the steps that people have marked as innocent, by their ids.
    pub innocent: BTreeMap<String, String>,
    /// Whether these marks have changed, or alerts were split off, since the trace.
    pub is_corrected: bool,
    /// The steps that people have added.
    pub added: Vec<Step>,
    /// The evidence with a proposal that waits to be carried out. Whoever has it sets `proposal`, or else `unread`.
    pub proposal_sha256: Option<Digest>,
    pub proposal: Option<Proposal>,
    /// Whether the proposal is too old to be carried out, by the cluster's clock or by the story.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub proposal_has_expired: bool,
    /// What the story has gained since the proposal was made, in words.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub proposal_lacks: Vec<String>,
    pub response: Option<Response>,
    /// Whether the intruder is out. See [`State::containment`].
    pub containment: Option<Containment>,
    /// The worst first.
    pub ways_back: Vec<WayBack>,
    /// Why that list may be wrong, in sentences.
    pub doubts: Vec<String>,
    /// The addresses to which data was probably sent. Set if the arguments that show this are hidden.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub data_sent_to: Option<BTreeSet<String>>,
    /// The sizes of taken files, by host and path. Only a report knows them, from its evidence.
    #[serde(skip)]
    pub(crate) sizes_bytes: BTreeMap<(String, String), u64>,
}

/// The containment, as the hosts have last reported it.
#[derive(Debug, Serialize, Deserialize)]
pub struct Response {
    pub run: RunId,
    pub at_ms: u64,
    /// The worst first.
    pub ways: Vec<WayLine>,
    /// What the plan could not read or keep.
    pub gaps: Vec<String>,
    /// None: the watch has ended.
    pub watch_until_ms: Option<u64>,
    pub looked_at_ms: Option<u64>,
    /// What the last look could not read.
    pub look_gaps: Vec<String>,
    pub returns: Vec<Return>,
    /// The intruder's newest login after a plan. A later plan does not clear it.
    pub returned_at_ms: Option<u64>,
}

/// An item of the plan.
#[derive(Debug, Serialize, Deserialize)]
pub struct WayLine {
    pub id: String,
    pub text: String,
    /// The kind and the subject of its measure. None: it ends or deletes its object.
    pub measure: Option<(Kind, String)>,
    pub is_inferred: bool,
    /// The worst among its hosts.
    pub status: WayStatus,
    /// The hosts that have this status.
    pub hosts: Vec<String>,
    /// Set in place of `hosts` if it is at a provider.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub connection: Option<String>,
    /// The codes of its failures.
    pub errors: BTreeSet<String>,
}

/// A sign that the intruder is back.
#[derive(Debug, Serialize, Deserialize)]
pub struct Return {
    pub at_ms: u64,
    pub text: String,
    /// None: the sign, or the coordinator that sent it, is from before feature level 5.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    is_refused_login: Option<bool>,
}

impl Attack {
    /// What the state has. The story and the proposal themselves are evidence, which the caller adds.
    pub fn of(state: &State, incident: &Incident) -> Attack {
        let (attack, story) = (&incident.attack, incident.attack.story.as_ref());
        let added = attack.added_steps().map(|(id, step, by)| Step {
            id,
            time: time::exact(step.at.0),
            host: step.host.to_string(),
            connection: None,
            account: step.account.clone(),
            text: step.text.clone(),
            certainty: Certainty::Inferred,
            source: format!("added by {by}"),
            record: String::new(),
            address: step.address.clone(),
            signs: Vec::new(),
            kind: None,
            root: None,
            command: None,
            count: None,
            why: None,
            processes: None,
        });
        let containment = state.containment(incident, state.now());
        let doubts = containment.iter().flat_map(|_| state.doubts(incident, state.now())).flat_map(|doubt| match doubt {
    Doubt::NotExamined => vec!["The hosts were not traced and checked after the last plan, or after the last change of the story.".to_owned()],
    Doubt::Blind(hosts) => describe_blindness(&hosts),
    Doubt::UnreadProviders(connections) => vec![describe_unread_providers(&connections)],
});
        Attack {
            containment,
            // The agent removes a drill's implant, and no examination follows.
            ways_back: match incident.drill.and(incident.closure.as_ref()) {
                Some(_) => Vec::new(),
                None => state.ways_back(incident, state.now()),
            },
            doubts: doubts.collect(),
            run: story.map(|story| story.run),
            sha256: story.map(|story| story.sha256),
            innocent: attack.innocent.clone(),
            is_corrected: story.is_some() && attack.is_corrected(),
            added: added.collect(),
            proposal_sha256: attack.proposal.map(|(_, sha256)| sha256),
            response: Response::of(state, incident),
            ..Attack::default()
        }
    }

    /// The story, if it is that of an intrusion.
    pub fn intrusion(&self) -> Option<&Traced> {
        self.story
            .as_ref()
            .filter(|story| story.verdict == Verdict::Intrusion)
    }

    /// The intruder's addresses that they called from a host after they had packed data.
    pub(crate) fn destinations_of_data(&self) -> BTreeSet<String> {
        let (None, Some(story)) = (&self.data_sent_to, &self.story) else {
            return self.data_sent_to.clone().unwrap_or_default();
        };
        let packing = story.steps.iter().filter(|step| step.collects_data());
        let hosts = BTreeSet::from_iter(packing.map(|step| &step.host));
        let later = story.steps.iter().skip_while(|step| !step.collects_data());
        // A step with an address of its own is an arrival, and not a call.
        let later = later.filter(|step| hosts.contains(&step.host) && step.address.is_none());
        let calls = Vec::from_iter(later.filter_map(|step| match step.row_kind() {
            Some(EventKind::Connection) => Some(step.record.as_str()),
            _ => derived::command_of(step),
        }));
        let called = story.indicators.iter().filter(|indicator| {
            indicator.kind == IndicatorKind::Address
                && calls.iter().any(|call| call.contains(&indicator.value))
        });
        called.map(|address| address.value.clone()).collect()
    }

    /// The steps with people's corrections, in order, each with its time in milliseconds.
    pub fn steps(&self) -> Vec<(u64, &Step)> {
        let all = self
            .story
            .iter()
            .flat_map(|story| &story.steps)
            .chain(&self.added);
        let all = all.filter(|step| !self.innocent.contains_key(&step.id));
        let mut all = Vec::from_iter(all.map(|step| (time::parse_ms(&step.time), step)));
        all.sort_by_key(|(at_ms, _)| *at_ms);
        all
    }
}

impl Response {
    fn of(state: &State, incident: &Incident) -> Option<Response> {
        let (response, seen) = (incident.attack.response.as_ref()?, &incident.attack.sightings);
        let mut ways = Vec::from_iter(response.ways.iter().map(|way| {
            let (status, hosts) = state.status_of_way(way, state.now());
            WayLine {
                id: way.id.clone(),
                text: way.text.clone(),
                measure: way.measure.clone(),
                is_inferred: way.is_inferred,
                status,
                hosts: hosts.iter().map(ToString::to_string).collect(),
                connection: way.call.as_ref().map(|call| call.connection.clone()),
                errors: way
                    .failures
                    .values()
                    .chain(way.call.iter().flat_map(|call| &call.failure))
                    .filter(|_| status == WayStatus::Failed)
                    .cloned()
                    .collect(),
            }
        }));
        ways.sort_by_key(|way| way.status);
        // A look does not ask every provider, and one may not answer.
        let providers = seen
            .positions
            .iter()
            .flat_map(|positions| positions.providers.values());
        Some(Response {
            run: response.run,
            at_ms: response.at.0,
            ways,
            gaps: response.gaps.clone(),
            watch_until_ms: incident.watch(state.now()).map(|watch| watch.until.0),
            looked_at_ms: seen
                .looked_at
                .map(|at| providers.map(|position| position.read_at).fold(at, Ord::min).0),
            look_gaps: seen.gaps.clone(),
            returned_at_ms: seen.logins.iter().map(|login| login.at.0).max(),
            returns: seen
                .returns
                .iter()
                .map(|(at, text)| Return {
                    at_ms: at.0,
                    text: text.clone(),
                    is_refused_login: seen.is_refused_login.get(text).copied(),
                })
                .collect(),
        })
    }
}

impl Return {
    pub(crate) fn is_refused_login(&self) -> bool {
        self.is_refused_login
            .unwrap_or_else(|| old_sentences::is_refused_login(&self.text))
    }
}

impl WayLine {
    /// Its hosts, or else its connection.
    pub fn places(&self) -> &[String] {
        self.connection.as_ref().map_or(&self.hosts, std::slice::from_ref)
    }

    pub(crate) fn text_without_arguments(&self) -> String {
        match self
            .measure
            .as_ref()
            .map(|(kind, subject)| kind.parse_subject(subject))
        {
            Some(Subject::Line { path, text }) => arguments::describe_line_removal(path, text),
            _ => self.text.clone(),
        }
    }

    /// Whether it was carried out and does not hold, or is not known to hold.
    pub fn is_broken(&self) -> bool {
        self.status < WayStatus::LeftOut
    }

    pub fn status_in_words(&self) -> &'static str {
        match self.status {
            WayStatus::Lost => "lost",
            WayStatus::Failed => "failed",
            WayStatus::Lifted => "no longer in force",
            WayStatus::Unconfirmed => "not confirmed",
            WayStatus::LeftOut => "left out",
            WayStatus::Expired => "expired",
            WayStatus::Closed => "verified",
        }
    }
}

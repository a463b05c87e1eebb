//! The intrusions of a world, and what a trace finds of them.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use catalogue::signal::{Level, Signal};
use catalogue::trace::{
    AUTHORITY_LEVEL, Access, Attribution, COLLECTS_DATA, Certainty, Doubt, Indicator, IndicatorKind, Origin,
    Response, Step, Traced, Verdict, Visit,
};
use engine::Timestamp;
use engine::command::incidents::IncidentId;
use engine::id::AgentId;
use engine::state::Run;

use super::{Check, MINUTE_MS, World};

/// The rule of every intruder's signal. Its address says whose it is.
pub const RULE: &str = "break-in";
/// The account whose owner is asked about doubtful logins.
pub const OWNER: &str = "deploy";
/// The address of an admin who is away, and who confirms their work when they are asked.
pub const HOTEL: &str = "198.51.100.1";

pub struct Intrusion {
    /// No other intruder has it.
    pub address: String,
    /// The first is the entry, and a second is a hop.
    pub visits: Vec<(AgentId, u64)>,
    pub theft_ms: Option<u64>,
    /// They have the key of a colleague, who is asked before anybody is paged.
    pub has_stolen_key: bool,
    level: Level,
}

impl World {
    pub(super) fn draw_intrusions(&mut self) {
        for number in 0..self.rng.between(1, 3) as usize {
            let began_ms = self.rng.between(self.now_ms + 5_000, self.faults_end_ms);
            let entry = self.rng.below(self.hosts.len());
            let mut visits = vec![(entry, began_ms)];
            if self.rng.percent(40) {
                let next = (entry + 1 + self.rng.below(self.hosts.len() - 1)) % self.hosts.len();
                let pause_ms = if self.rng.percent(50) {
                    0
                } else {
                    self.rng.between(0, 5 * MINUTE_MS)
                };
                visits.push((next, began_ms + pause_ms));
            }
            for &(place, at_ms) in &visits {
                self.after(at_ms - self.now_ms, move |world| world.break_in(number, place));
            }
            self.intrusions.push(Intrusion {
                address: format!("203.0.113.{}", number + 1),
                visits: visits
                    .iter()
                    .map(|(place, at_ms)| (self.hosts[*place].id.clone(), *at_ms))
                    .collect(),
                theft_ms: self
                    .rng
                    .percent(40)
                    .then(|| began_ms + self.rng.between(0, MINUTE_MS)),
                has_stolen_key: self.rng.percent(30),
                level: if self.rng.percent(50) {
                    Level::High
                } else {
                    Level::Medium
                },
            });
        }
    }

    fn break_in(&mut self, number: usize, place: usize) -> Check {
        let intrusion = &self.intrusions[number];
        let mut signal = signal(RULE, "deploy", intrusion.level, self.rng.any());
        signal.address = Some(intrusion.address.clone());
        self.log(|| format!("{} breaks in to {}", intrusion.address, self.hosts[place].id));
        self.hosts[place].unreported.push(signal);
        // The worst moment for a fault is the one just after a signal.
        if self.rng.percent(50) {
            let delay_ms = self.rng.between(0, 4_000);
            self.after(delay_ms, move |world| world.strike(place));
        }
        Ok(())
    }

    /// The story that the answers to a run give. It follows an intruder only over hosts that have answered.
    pub(super) fn trace(&self, run: &Run, incident: Option<IncidentId>) -> Traced {
        let state = &self.cluster.state;
        let of_notice = state.notices().traced_by(run.id).into_iter();
        let of_notice =
            of_notice.flat_map(|notice| notice.signals.iter().map(|signal| (&notice.host, signal)));
        let of_incident = incident.and_then(|id| state.incidents().get(id)).into_iter();
        let of_incident = of_incident.flat_map(|incident| {
            incident
                .attack
                .signals
                .iter()
                .map(|(host, signal)| (host, signal))
        });
        let has_answered = |host: &AgentId| state.unanswered_by(run, host).is_none();
        let leads = Vec::from_iter(
            of_notice
                .chain(of_incident)
                .filter(|(host, _)| has_answered(host)),
        );
        let addresses = BTreeSet::from_iter(leads.iter().filter_map(|(_, signal)| signal.address.as_ref()));
        let mut story = empty_story(match leads.first() {
            Some((_, signal)) if !signal.likeness.is_multiple_of(4) => Verdict::Explained,
            _ => Verdict::Unknown,
        });
        let mut attributions = Vec::new();
        for intrusion in self
            .intrusions
            .iter()
            .filter(|one| addresses.contains(&one.address))
        {
            story.verdict = Verdict::Intrusion;
            intrusion.tell(&mut story, self.now_ms, has_answered);
            let response = if intrusion.has_stolen_key {
                Response::AskOrPage
            } else {
                Response::Page
            };
            attributions.push(self.attribution(leads[0].0, &intrusion.address, response));
        }
        let is_of_traveller = |signal: &Signal| signal.rule == "chore" && signal.likeness.is_multiple_of(4);
        if let Some((host, _)) = leads.iter().find(|(_, signal)| is_of_traveller(signal)) {
            attributions.push(self.attribution(host, HOTEL, Response::AskOrPage));
        }
        if incident.is_none() && state.feature_level() >= AUTHORITY_LEVEL {
            attributions.sort_by_key(|one| Reverse(one.response));
            if let Some(first) = attributions.first() {
                if first.response < Response::Page {
                    story.verdict = Verdict::Unknown;
                }
                story.attributions = Some(attributions);
            }
        }
        story
    }

    fn attribution(&self, host: &AgentId, address: &str, response: Response) -> Attribution {
        Attribution {
            origin: Some(Origin {
                access: Access::Login,
                account: Some(OWNER.to_owned()),
                credential: None,
                address: Some(address.to_owned()),
                program: None,
            }),
            host: host.to_string(),
            began: self.now().to_string(),
            owner: Some(OWNER.to_owned()),
            doubts: vec![Doubt::NewAddress],
            deeds: vec![COLLECTS_DATA.to_owned()],
            is_grave: true,
            response,
            precedent: None,
        }
    }
}

impl Intrusion {
    fn tell(&self, story: &mut Traced, now_ms: u64, has_answered: impl Fn(&AgentId) -> bool) {
        let indicator = |kind, value: String, host: Option<&AgentId>| Indicator {
            host: host.map(ToString::to_string),
            start_time: Some(1),
            ..Indicator::new(kind, value, Certainty::Recorded)
        };
        story
            .indicators
            .push(indicator(IndicatorKind::Address, self.address.clone(), None));
        for (hop, (host, at_ms)) in self.visits.iter().enumerate() {
            if *at_ms > now_ms || !has_answered(host) {
                continue;
            }
            let login = self.step(host, *at_ms, "login");
            story.visits.push(Visit {
                host: host.to_string(),
                account: login.account.clone(),
                access: Access::Login,
                unit: None,
                address: Some(self.address.clone()),
                from_host: (hop > 0).then(|| self.visits[0].0.to_string()),
                began: login.time.clone(),
                ended: login.time.clone(),
                certainty: Certainty::Recorded,
            });
            story.entry.get_or_insert_with(|| login.clone());
            story.steps.push(login);
            if !story.hosts.contains(&host.to_string()) {
                story.hosts.push(host.to_string());
            }
            let pid = self.address.rsplit('.').next().expect("an address has parts");
            story
                .indicators
                .push(indicator(IndicatorKind::Process, pid.to_owned(), Some(host)));
            if let Some(theft_ms) = self.theft_ms.filter(|at_ms| hop == 0 && *at_ms <= now_ms) {
                story.steps.push(self.step(host, theft_ms, COLLECTS_DATA));
            }
        }
    }

    fn step(&self, host: &AgentId, at_ms: u64, sign: &str) -> Step {
        Step {
            id: format!("{}/{host}/{sign}", self.address),
            time: Timestamp(at_ms).to_string(),
            host: host.to_string(),
            connection: None,
            account: Some("deploy".to_owned()),
            text: sign.to_owned(),
            certainty: Certainty::Recorded,
            source: String::new(),
            record: String::new(),
            address: Some(self.address.clone()),
            signs: vec![sign.to_owned()],
            kind: None,
            root: None,
            command: None,
            count: None,
            why: None,
            processes: None,
        }
    }
}

pub fn signal(rule: &str, account: &str, level: Level, likeness: u64) -> Signal {
    Signal {
        rule: rule.to_owned(),
        title: rule.to_owned(),
        level,
        time_ms: None,
        account: Some(account.to_owned()),
        address: None,
        path: None,
        pid: None,
        container: None,
        likeness,
    }
}

fn empty_story(verdict: Verdict) -> Traced {
    Traced {
        steps: Vec::new(),
        whole_list: None,
        done: true,
        questions: Vec::new(),
        search: None,
        verdict,
        summary: "What the simulation says.".to_owned(),
        entry: None,
        hosts: Vec::new(),
        visits: Vec::new(),
        indicators: Vec::new(),
        credentials: Vec::new(),
        trail_ends: Vec::new(),
        sources: Vec::new(),
        providers: None,
        attributions: None,
        truncated: false,
    }
}

//! Every unmuted critical alert reaches a working contact in time, unless a person has acknowledged it.
//!
//! [`Team`] drives triage and the pager as a leader does, second by second, and keeps its own account of who has heard
//! what.

use std::collections::{BTreeMap, BTreeSet};

use engine::command::incidents::IncidentId;
use engine::command::triage::{NewMute, SettingsChange, TriageCommand, TriageDecision};
use engine::paging::{PATIENCE_MS, Page, Pager, RETRY_MS_MAX};
use engine::state::incidents::Incident;
use engine::{Actor, Reply, Timestamp};
use serde_json::json;
use triage::{Alert, CRITICAL, NoInventory, Selector, Triage};

use crate::world::World;

const SECOND_MS: u64 = 1_000;
const ACKNOWLEDGE_MS: u64 = 120 * SECOND_MS;
const TIMEOUT_MS: u64 = engine::limits::NOTIFY_MS_DEFAULT;
/// For deliveries that wait for each other.
const SLACK_MS: u64 = 8 * SECOND_MS;
const CONTACTS: [&str; 4] = ["chat", "pager", "mail", "phone"];

#[test]
fn paging_reaches_a_working_contact_whatever_happens() {
    let mut kept = 0;
    for seed in 0..150 {
        println!("seed {seed}");
        let (mut team, mut dice) = (Team::new(4, &CONTACTS[..2]), Dice(seed));
        for _ in 0..40 {
            team.do_something(&mut dice);
            team.wait([0, 0, 1, 3, 15, 90][dice.below(6)] * SECOND_MS);
        }
        team.wait(CONTACTS.len() as u64 * (ACKNOWLEDGE_MS + TIMEOUT_MS + RETRY_MS_MAX));
        team.check_escalation();
        team.world.state.check();
        kept += team.kept;
    }
    assert!(kept > 1_000, "only {kept} alerts were followed to a contact");
}

#[test]
fn paging_escalates_although_news_keeps_coming() {
    let mut team = Team::new(4, &["chat", "pager"]);
    for rule in 0..5 {
        team.alert(rule, 0, CRITICAL, None);
        team.wait(ACKNOWLEDGE_MS / 3);
    }
    assert!(team.has_reached(IncidentId(1), "pager"));
}

#[test]
fn acknowledgement_covers_no_news_that_has_reached_nobody() {
    let mut team = Team::new(6, &["chat"]);
    team.world.line("library trace {}");
    team.world.line("run r trace");
    team.alert(0, 0, CRITICAL, None);
    team.wait(2 * SECOND_MS);
    team.world.line("traced r 1 web-1 news=web-1");
    team.ask(TriageCommand::Acknowledge(IncidentId(1)));
    team.wait(2 * ACKNOWLEDGE_MS);
    assert_eq!(team.delivered.len(), 2, "{}", team.world.out);
}

#[test]
fn paging_passes_a_hanging_contact_however_many_incidents_wait_for_it() {
    let mut team = Team::new(4, &["chat", "pager"]);
    team.set_health("chat", Health::Hangs);
    (0..40).for_each(|number| team.alert(number, number, CRITICAL, None));
    team.wait(PATIENCE_MS + SLACK_MS);
    assert!((1..=40).all(|id| team.has_reached(IncidentId(id), "pager")));
    team.set_health("chat", Health::Works);
    team.wait(TIMEOUT_MS + RETRY_MS_MAX);
    assert!((1..=40).all(|id| team.has_reached(IncidentId(id), "chat")));
}

#[test]
fn paging_waits_for_hanging_contacts_do_not_add_up() {
    for hanging in 1..4 {
        let mut team = Team::new(4, &CONTACTS);
        for contact in &CONTACTS[..hanging] {
            team.set_health(contact, Health::Hangs);
        }
        team.alert(0, 0, CRITICAL, None);
        team.wait(2 * PATIENCE_MS + SECOND_MS);
        assert!(team.has_reached(IncidentId(1), CONTACTS[hanging]));
        assert_eq!(team.has_reached(IncidentId(1), "phone"), hanging > 1);
    }
}

#[test]
fn alert_that_still_fires_returns_only_after_a_true_positive() {
    for severity in [4, CRITICAL] {
        let mut team = Team::new(4, &["chat"]);
        team.alert(0, 0, severity, None);
        team.alert(1, 0, CRITICAL, None);
        for (id, verdict) in [(1, "true_positive"), (2, "true_positive"), (3, "benign")] {
            team.wait(2 * SECOND_MS);
            assert!(team.has_reached(IncidentId(id), "chat"));
            team.world
                .line(&format!(r#"incident-change {id} {{"verdict":"{verdict}"}}"#));
            team.wait(SECOND_MS);
            team.arrive(0);
        }
        assert_eq!(team.world.state.incidents().open().count(), 0);
    }
}

#[test]
fn paging_goes_on_across_an_upgrade_without_repeats() {
    let mut team = Team::new(3, &["chat", "pager", "mail"]);
    team.set_health("chat", Health::Refuses);
    team.alert(0, 0, CRITICAL, None);
    team.wait(20 * SECOND_MS);
    team.world.line("level 4");
    team.set_contacts(&["pager", "phone"]);
    team.wait(20 * SECOND_MS);
    assert_eq!(team.delivered, [(IncidentId(1), "pager".to_owned())]);
    team.wait(ACKNOWLEDGE_MS);
    assert_eq!(team.delivered[1..], [(IncidentId(1), "phone".to_owned())]);
}

#[test]
fn lowered_priority_covers_only_the_alerts_that_its_chooser_saw() {
    let mut team = Team::new(4, &["chat"]);
    let urgency = |team: &Team| team.incident(IncidentId(1)).urgency();
    team.alert(0, 0, CRITICAL, None);
    team.set_priority(IncidentId(1), 4);
    team.alert(0, 0, CRITICAL, None);
    assert_eq!(urgency(&team), 3);
    team.alert(0, 1, CRITICAL, None);
    assert_eq!(urgency(&team), 0);

    team.set_priority(IncidentId(1), 4);
    team.alert(1, 2, CRITICAL, None);
    team.ask(TriageCommand::Merge(IncidentId(1), vec![IncidentId(2)]));
    assert_eq!(urgency(&team), 0);
    assert_eq!(team.incident(IncidentId(1)).acknowledged_by(), None);
}

#[test]
fn lowered_priority_ends_also_when_the_incident_has_no_row_for_a_further_host() {
    let mut team = Team::new(4, &["chat"]);
    for host in 0..260 {
        team.alert(0, host, CRITICAL, None);
    }
    team.set_priority(IncidentId(1), 4);
    team.alert(0, 260, CRITICAL, None);
    assert_eq!(team.incident(IncidentId(1)).urgency(), 0);
}

#[derive(Clone, Copy, PartialEq)]
enum Health {
    Works,
    Refuses,
    Hangs,
}

/// A call that is under way, with the critical rules of its incident when it began.
struct Sending {
    page: Page,
    rules: BTreeSet<String>,
    ends_at: u64,
    arrives: bool,
}

/// An unmuted critical alert of which nobody has heard yet.
struct Owed {
    alert: Alert,
    incident: IncidentId,
    since: u64,
}

/// An alert that its product may send again.
#[derive(Clone)]
struct Firing {
    event: serde_json::Value,
    host: usize,
    /// When it last arrived unmuted.
    seen_at: Option<u64>,
}

struct Team {
    world: World,
    triage: Triage,
    pager: Pager,
    health: BTreeMap<&'static str, Health>,
    /// When a contact's health, the list of contacts or the leader last changed.
    disturbed_at: u64,
    /// By number: the host, and the end.
    mutes: Vec<(usize, u64)>,
    firing: Vec<Firing>,
    sending: Vec<Sending>,
    delivered: Vec<(IncidentId, String)>,
    /// The critical rules of each incident that a contact was told of, or that a person has taken on. Further alerts of
    /// such a rule are no news.
    heard: BTreeSet<(IncidentId, String)>,
    owed: Vec<Owed>,
    kept: usize,
}

impl Team {
    fn new(level: u32, contacts: &[&str]) -> Team {
        let mut world = World::with_agents(0);
        world.line(&format!("level {level}"));
        let mut team = Team {
            world,
            triage: Triage::new(triage::THRESHOLD_DEFAULT),
            pager: Pager::default(),
            health: CONTACTS.map(|name| (name, Health::Works)).into(),
            disturbed_at: 0,
            mutes: Vec::new(),
            firing: Vec::new(),
            sending: Vec::new(),
            delivered: Vec::new(),
            heard: BTreeSet::new(),
            owed: Vec::new(),
            kept: 0,
        };
        team.ask(TriageCommand::Configure(SettingsChange {
            is_on: Some(true),
            acknowledge_ms: [Some(ACKNOWLEDGE_MS), None, None, None],
            ..SettingsChange::default()
        }));
        team.set_contacts(contacts);
        team
    }

    fn do_something(&mut self, dice: &mut Dice) {
        let open = Vec::from_iter(self.world.state.incidents().open().map(|one| one.id));
        let [id, other] = [(); 2].map(|()| open.get(dice.below(open.len().max(1))).copied());
        let (host, now) = (dice.below(12), self.world.now);
        let selector = Selector {
            host: format!("h{host}"),
            ..Selector::default()
        };
        match (dice.below(24), id.zip(other)) {
            (0 | 1, Some((id, other))) => drop(self.ask(TriageCommand::Merge(id, vec![other]))),
            (2, Some((id, _))) => {
                if let Reply::IncidentOpened(new) = self.ask(TriageCommand::Split(id, selector)) {
                    self.take_on(new);
                }
            }
            (3 | 4, Some((id, _))) => self.set_priority(id, 1 + dice.below(4)),
            (5, Some((id, _))) => {
                self.ask(TriageCommand::Acknowledge(id));
                self.take_on(id);
            }
            (6, Some((id, _))) => {
                self.take_on(id);
                self.world
                    .line(&format!(r#"incident-change {} {{"verdict":"benign"}}"#, id.0));
            }
            (7 | 8, _) => {
                let duration_ms = (1 + dice.below(200) as u64) * SECOND_MS;
                self.ask(TriageCommand::Mute(NewMute {
                    selector,
                    reason: "maintenance".into(),
                    duration_ms,
                    hides_critical: true,
                }));
                self.mutes.push((host, now + duration_ms));
            }
            (9, _) if !self.mutes.is_empty() => {
                let at = dice.below(self.mutes.len());
                self.ask(TriageCommand::Unmute(at as u64 + 1));
                self.mutes[at].1 = self.mutes[at].1.min(now);
            }
            (10, _) => {
                let mut contacts = CONTACTS;
                contacts.rotate_left(dice.below(4));
                self.set_contacts(&contacts[..=dice.below(4)]);
            }
            (11 | 12, _) => {
                let health = [Health::Works, Health::Refuses, Health::Hangs][dice.below(3)];
                self.set_health(CONTACTS[dice.below(4)], health);
            }
            // A new leader knows no call of the old one.
            (13, _) => (self.pager, self.sending, self.disturbed_at) = (Pager::default(), Vec::new(), now),
            (14 | 15, _) if !self.firing.is_empty() => self.arrive(dice.below(self.firing.len())),
            (16 | 17, _) => self.alert(100 + dice.below(4), host, 4, Some(dice.below(3))),
            _ => self.alert(dice.below(30), host, CRITICAL, None),
        }
    }

    /// Alerts with the same account join each other's incidents.
    fn alert(&mut self, rule: usize, host: usize, severity: u8, account: Option<usize>) {
        let event = json!({
            "class_uid": 2004, "time": self.world.now, "severity_id": severity, "device": {"hostname": format!("h{host}")},
            "finding_info": {"uid": self.firing.len().to_string(), "title": format!("r{rule}")},
            "user": account.map(|number| json!({"name": format!("u{number}")})),
        });
        let seen_at = None;
        self.firing.push(Firing { event, host, seen_at });
        self.arrive(self.firing.len() - 1);
    }

    /// One delivery of an alert, and the leader's decision about it.
    fn arrive(&mut self, number: usize) {
        let (Firing { event, host, seen_at }, now) = (self.firing[number].clone(), self.world.now);
        let state = &self.world.state;
        let mut alert = Alert::read(&event, event["time"].as_u64().unwrap(), &NoInventory).unwrap();
        alert.position = state.triage().position;
        let open = state.incidents().open().filter_map(|one| one.alerts.as_ref());
        self.triage
            .set_incidents(open.map(|alerts| (&*alerts.group, &alerts.assessment)));
        state.incidents().cleanups().apply(&mut alert, Timestamp(now));
        if state.apply_mutes(&mut alert, Timestamp(now)).hidden_by.is_none() {
            self.triage.add(&alert);
        }
        let is_alike = |row: &triage::Row| row.rule == alert.rule && row.subject == alert.subject;
        let is_new_to_queue = !state.incidents().open().flat_map(Incident::rows).any(is_alike);
        let decision = TriageDecision {
            revision: state.triage().revision,
            position: alert.position + 1,
            changes: self.triage.take_changes(),
            ..TriageDecision::default()
        };
        let reply = self
            .world
            .apply(Actor::Leader, TriageCommand::Decide(decision).into());
        assert_eq!(reply, Reply::Done);

        let mut ends = self
            .mutes
            .iter()
            .filter(|(muted, _)| *muted == host)
            .map(|(_, end)| *end);
        if alert.severity < CRITICAL || ends.clone().any(|end| end > now) {
            return;
        }
        self.firing[number].seen_at = Some(now);
        if seen_at.is_none_or(|seen_at| ends.any(|end| end > seen_at)) {
            let incident = self.incident_with(&alert);
            assert!(
                !is_new_to_queue || self.incident(incident).urgency() == 0,
                "{incident} is no P1"
            );
            self.owed.push(Owed {
                alert,
                incident,
                since: now,
            });
        }
    }

    fn wait(&mut self, duration_ms: u64) {
        for _ in 0..duration_ms / SECOND_MS {
            for page in self
                .pager
                .begin(&self.world.state, &[], Timestamp(self.world.now))
            {
                let health = self.health[page.to.as_str()];
                self.sending.push(Sending {
                    rules: self.critical_rules(page.incident),
                    ends_at: self.world.now
                        + if health == Health::Hangs {
                            TIMEOUT_MS
                        } else {
                            SECOND_MS
                        },
                    arrives: health == Health::Works,
                    page,
                });
            }
            self.world.now += SECOND_MS;
            let now = self.world.now;
            for ended in Vec::from_iter(self.sending.extract_if(.., |one| one.ends_at <= now)) {
                self.end_call(ended);
            }
            self.check_owed();
        }
    }

    fn end_call(
        &mut self,
        Sending {
            page, rules, arrives, ..
        }: Sending,
    ) {
        if arrives {
            self.delivered.push((page.incident, page.to.clone()));
            self.heard
                .extend(rules.into_iter().map(|rule| (page.incident, rule)));
        }
        if let Some(record) = page.record((!arrives).then(|| "down".to_owned())) {
            self.world.apply(Actor::Leader, record.into());
        }
        self.pager.end(page, arrives, Timestamp(self.world.now));
    }

    /// The first two broken contacts may each cost [`PATIENCE_MS`], and nothing else may cost time.
    fn check_owed(&mut self) {
        let (now, broken) = (
            self.world.now,
            self.contacts().iter().position(|to| self.works(to)),
        );
        for mut owed in std::mem::take(&mut self.owed) {
            let incident = self.incident_with(&owed.alert);
            if incident != owed.incident {
                (owed.incident, owed.since) = (incident, now);
            }
            let resolve = |id| self.world.state.incidents().resolve(id);
            if (self.heard.iter()).any(|(id, rule)| *rule == owed.alert.rule.id && resolve(*id) == incident) {
                self.kept += 1;
                continue;
            }
            if let Some(broken) = broken {
                let calm_since = owed.since.max(self.disturbed_at + TIMEOUT_MS + RETRY_MS_MAX);
                let deadline = calm_since + broken.min(2) as u64 * (PATIENCE_MS + SECOND_MS) + SLACK_MS;
                assert!(
                    now <= deadline,
                    "nobody has heard of {} in {incident}",
                    owed.alert.title
                );
            }
            self.owed.push(owed);
        }
    }

    /// In the end, every working contact has heard of each P1 that nobody has acknowledged.
    fn check_escalation(&self) {
        let open = self.world.state.incidents().open();
        for incident in open.filter(|one| one.urgency() == 0 && one.acknowledged_by().is_none()) {
            for to in self.contacts().iter().filter(|to| self.works(to)) {
                assert!(
                    self.has_reached(incident.id, to),
                    "{to} has not heard of {}",
                    incident.id
                );
            }
        }
    }

    fn ask(&mut self, command: TriageCommand) -> Reply {
        self.world.apply(Actor::Operator("alice".into()), command.into())
    }

    fn set_contacts(&mut self, contacts: &[&str]) {
        let change = SettingsChange {
            contacts: Some(contacts.iter().map(|name| (*name).to_owned()).collect()),
            ..SettingsChange::default()
        };
        assert_eq!(self.ask(TriageCommand::Configure(change)), Reply::Done);
        self.disturbed_at = self.world.now;
    }

    fn set_health(&mut self, contact: &'static str, health: Health) {
        self.health.insert(contact, health);
        self.disturbed_at = self.world.now;
    }

    /// Whoever raises a priority acknowledges the incident.
    fn set_priority(&mut self, id: IncidentId, priority: usize) {
        if priority <= self.incident(id).urgency() {
            self.take_on(id);
        }
        self.world.line(&format!(
            r#"incident-change {} {{"priority":"P{priority}"}}"#,
            id.0
        ));
    }

    fn take_on(&mut self, id: IncidentId) {
        self.heard
            .extend(self.critical_rules(id).into_iter().map(|rule| (id, rule)));
    }

    fn incident(&self, id: IncidentId) -> &Incident {
        self.world.state.incidents().get(id).expect("an incident")
    }

    fn incident_with(&self, alert: &Alert) -> IncidentId {
        let mut all = self.world.state.incidents().before(IncidentId(u64::MAX));
        let holder = all.find(|one| one.rows().iter().any(|row| row.has(alert)));
        holder.expect("an unmuted critical alert is in an incident").id
    }

    fn critical_rules(&self, id: IncidentId) -> BTreeSet<String> {
        let critical = self
            .incident(id)
            .rows()
            .iter()
            .filter(|row| row.severity >= CRITICAL);
        critical.map(|row| row.rule.id.clone()).collect()
    }

    fn contacts(&self) -> &[String] {
        &self.world.state.triage().settings.contacts
    }

    fn works(&self, contact: &str) -> bool {
        self.health[contact] == Health::Works
    }

    fn has_reached(&self, id: IncidentId, contact: &str) -> bool {
        self.delivered.contains(&(id, contact.to_owned()))
    }
}

/// A linear congruential generator, so that a seed means the same story in every version.
struct Dice(u64);

impl Dice {
    fn below(&mut self, limit: usize) -> usize {
        self.0 = self
            .0
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(1_442_695_040_888_963_407);
        (self.0 >> 33) as usize % limit
    }
}

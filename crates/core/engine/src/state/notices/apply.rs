//! Applies the commands about signals and notices.

use std::collections::{BTreeMap, BTreeSet};

use catalogue::signal::{Level, SIGNALS_MAX, Signal, keep_each_rule, keep_gravest};
use serde_json::json;
use values::first_bytes;

use super::conclusion::Ending;
use super::{DAY_MS, HOUR_MS, Notice, Notices, Status, Tally, Waiting, first_counted_day};
use crate::command::incidents::IncidentId;
use crate::command::notices::{Decision, NoticeCommand, Outcome, Raised, Subject};
use crate::error::Refusal;
use crate::id::{AgentId, RunId};
use crate::level::RESPONDER_LEVEL;
use crate::limits::MESSAGE_BYTES_MAX;
use crate::state::fleet::enrolment::not_found;
use crate::state::people::access::{acting_person, check_not_person, check_reason};
use crate::state::{ApplyContext, State};
use crate::time::Timestamp;

/// The notices that are kept. Those that need nobody go first.
const NOTICES_MAX: usize = 1_000;
/// Once so many hosts wait, each of the others keeps fewer signals.
const CROWD: usize = 2_000;
const SIGNALS_IN_CROWD_MAX: usize = 4;
/// The hosts that a count names.
pub(super) const NAMED_HOSTS_MAX: usize = 10;
/// How long equal signals of other hosts share the verdict of a notice.
const ALIKE_MS: u64 = HOUR_MS;
/// Signals that the budgets have not reached in this time are dropped.
const WAIT_MS_MAX: u64 = DAY_MS;

impl State {
    pub(in crate::state) fn apply_notice(
        &mut self,
        command: &NoticeCommand,
        ctx: &mut ApplyContext<'_>,
    ) -> Result<(), Refusal> {
        if !matches!(command, NoticeCommand::Decide(..) | NoticeCommand::Withdraw(_)) {
            check_not_person(ctx)?;
        }
        let now = self.now;
        match command {
            NoticeCommand::Raise(all) => {
                for raised in all {
                    if self.is_noticing() && self.agent(&raised.host).is_some() {
                        let level = self.feature_level();
                        self.incidents.notices.raise(raised, level, now);
                    }
                }
            }
            NoticeCommand::Follow(subject, run) => {
                let drill = self.waiting_drill(subject);
                self.incidents.notices.follow(subject, *run, drill, now)?;
                self.defer_audit_of_trace(*run);
            }
            NoticeCommand::Conclude {
                run,
                outcome,
                summary,
                late_hosts,
                attributions,
            } => {
                let summary = first_bytes(summary, MESSAGE_BYTES_MAX);
                let before = self.notices().traced_by(*run).cloned();
                match self
                    .notices()
                    .traced_by(*run)
                    .and_then(|notice| Some((notice.clone(), notice.drill?)))
                {
                    Some((notice, drill)) => {
                        self.conclude_drill(notice, drill, (*run, summary.to_owned()), *outcome, ctx);
                    }
                    None => {
                        let ending = Ending {
                            outcome: *outcome,
                            summary: summary.to_owned(),
                            late_hosts: late_hosts.clone(),
                            attributions: attributions.clone(),
                        };
                        self.incidents.notices.conclude(*run, ending, now);
                    }
                }
                if let Some(before) = before {
                    self.settle_audit_of_trace(*run, &before, ctx);
                }
            }
            NoticeCommand::StopWaiting(run) => self.stop_waiting(*run, ctx),
            NoticeCommand::Announced(news) => self.note_outage_announced(news, ctx),
            NoticeCommand::Ask(id, question) => {
                if let Some(notice) = self.incidents.notices.by_id.get_mut(id)
                    && notice.question.is_none()
                {
                    (notice.question, notice.is_asking) = (Some(question.clone()), true);
                }
            }
            NoticeCommand::Answered(id, is_theirs) => self.note_answer(*id, *is_theirs, ctx),
            NoticeCommand::Unconfirmed(id, silence) => self.note_unconfirmed(*id, *silence, ctx),
            NoticeCommand::Opened(id, incident) => self.note_opened(*id, *incident),
            NoticeCommand::Decide(id, decision) => self.decide_notice(*id, decision, ctx)?,
            NoticeCommand::Withdraw(number) => self.withdraw_precedent(*number, ctx)?,
        }
        Ok(())
    }

    /// The first drill among the waiting signals of a host, with all its signals.
    fn waiting_drill(&self, subject: &Subject) -> Option<(RunId, Vec<Signal>)> {
        let Subject::Host(host) = subject else {
            return None;
        };
        let signals = self.notices().waiting.get(host)?.signals.iter();
        let drill = signals
            .clone()
            .find_map(|signal| self.drill_of_signal(host, signal))?;
        let own = signals.filter(|signal| self.drill_of_signal(host, signal) == Some(drill));
        Some((drill, own.cloned().collect()))
    }

    /// A drill counts in no tally, and never goes on the list.
    fn conclude_drill(
        &mut self,
        mut notice: Notice,
        drill: RunId,
        traced: (RunId, String),
        outcome: Outcome,
        ctx: &ApplyContext<'_>,
    ) {
        let is_running = self.run(&drill).is_some_and(|run| !run.status.is_end());
        let status = if outcome == Outcome::Intrusion && is_running {
            self.open_drill(drill, &notice.host, ctx);
            Status::Opening
        } else {
            Status::of_drill(drill)
        };
        notice.set(status, self.now);
        (notice.tracing, notice.traced) = (None, Some(traced));
        self.incidents.notices.by_id.insert(notice.id, notice);
    }

    fn note_opened(&mut self, id: u64, incident: Option<IncidentId>) {
        let notice = self.incidents.notices.by_id.get_mut(&id);
        let Some(notice) = notice.filter(|notice| notice.status == Status::Opening) else {
            return;
        };
        let without_incident = notice.drill.map_or(Status::Unknown, Status::of_drill);
        notice.set(incident.map_or(without_incident, Status::Incident), self.now);
        let signals = Vec::from_iter(
            notice
                .signals
                .iter()
                .map(|signal| (notice.host.clone(), signal.clone())),
        );
        if let Some(mut incident) = incident.and_then(|id| self.incidents.take(self.incidents.resolve(id))) {
            incident.attack.add_signals(signals);
            self.incidents.put(incident);
        }
    }

    fn decide_notice(
        &mut self,
        id: u64,
        decision: &Decision,
        ctx: &mut ApplyContext<'_>,
    ) -> Result<(), Refusal> {
        let person = acting_person(ctx)?;
        let notice = self.notices().get(id);
        let mut notice = (notice
            .filter(|notice| self.view_of(&person).has_host(&notice.host))
            .cloned())
        .ok_or_else(|| not_found("notice", &id.to_string()))?;
        let (verb, status) = match (decision, &notice.status) {
            (Decision::Dismiss(reason), Status::Unknown | Status::Unread) => {
                check_reason(reason)?;
                let (by, reason) = (person.clone(), reason.clone());
                ("notice.dismiss", Status::Dismissed { by, reason })
            }
            // Its alert can start playbooks on any host.
            (Decision::Escalate, _) if !self.view_of(&person).is_whole_fleet() => {
                return Err(Refusal::Invalid(
                    "a person with a scope cannot escalate a notice: use `cordon incident open`".into(),
                ));
            }
            (
                Decision::Escalate,
                Status::Unknown
                | Status::Unread
                | Status::Explained
                | Status::Attributed
                | Status::Dismissed { .. },
            ) => ("notice.escalate", Status::Opening),
            _ => {
                return Err(Refusal::State(format!(
                    "notice {id} is not on the list: `cordon notice show {id}` says what has become of it"
                )));
            }
        };
        self.record(
            ctx,
            verb,
            id.to_string(),
            &json!({"host": notice.host, "status": status}),
        );
        if let Some((run, _)) = &notice.traced {
            self.set_routine(*run, false, ctx);
        }
        notice.set(status, self.now);
        self.incidents.notices.by_id.insert(id, notice);
        match decision {
            Decision::Dismiss(reason) => self.learn_from_person(id, &person, reason, ctx),
            Decision::Escalate => self.unlearn(id, ctx),
        }
        Ok(())
    }
}

impl Status {
    fn of_drill(drill: RunId) -> Status {
        Status::Dismissed {
            by: format!("run/{drill}"),
            reason: "it was a drill".to_owned(),
        }
    }
}

impl Notice {
    pub(super) fn set(&mut self, status: Status, now: Timestamp) {
        (self.status, self.changed_at, self.trace_again_at) = (status, now, None);
        (self.failing, self.pages_at) = (None, None);
        self.late_hosts.clear();
    }

    /// Whether its verdict also stands for equal signals of another host. A high signal is always traced by itself.
    pub(super) fn settles(&self, host: &AgentId, signal: &Signal) -> bool {
        matches!(
            self.status,
            Status::Explained | Status::Attributed | Status::Unknown
        ) && *host != self.host
            && signal.level < Level::High
            && self.signals.iter().any(|own| own.likeness == signal.likeness)
    }

    pub(super) fn add_alike(&mut self, host: &AgentId, count: u64) {
        self.alike += count;
        if count > 0 && self.alike_hosts.len() < NAMED_HOSTS_MAX {
            self.alike_hosts.insert(host.clone());
        }
    }
}

impl Notices {
    fn raise(
        &mut self,
        Raised {
            host,
            signals,
            left_out,
        }: &Raised,
        level: u32,
        now: Timestamp,
    ) {
        let room = if self.waiting.len() < CROWD {
            SIGNALS_MAX
        } else {
            SIGNALS_IN_CROWD_MAX
        };
        let mut waiting = self.waiting.remove(host).unwrap_or(Waiting {
            since: now,
            signals: Vec::new(),
        });
        for signal in signals {
            let mut recent = self
                .all()
                .rev()
                .filter(|notice| notice.changed_at.plus_ms(ALIKE_MS) > now);
            let settling = recent
                .find(|notice| notice.settles(host, signal))
                .map(|notice| notice.id);
            drop(recent);
            if let Some(notice) = settling.and_then(|id| self.by_id.get_mut(&id)) {
                notice.add_alike(host, 1);
                self.today(now).alike += 1;
            } else if !waiting.signals.contains(signal) {
                waiting.signals.push(signal.clone());
            }
        }
        self.today(now).signals += signals.len() as u64;
        let dropped = if level >= RESPONDER_LEVEL {
            keep_each_rule(&mut waiting.signals, room, |signal| signal)
        } else {
            keep_gravest(&mut waiting.signals, room, |signal| signal)
        };
        self.count_not_followed(host, dropped.saturating_add(*left_out), now);
        if !waiting.signals.is_empty() {
            self.waiting.insert(host.clone(), waiting);
        }
    }

    fn follow(
        &mut self,
        subject: &Subject,
        run: RunId,
        drill: Option<(RunId, Vec<Signal>)>,
        now: Timestamp,
    ) -> Result<(), Refusal> {
        if self.traced_by(run).is_some() {
            return Ok(());
        }
        let (drill, signals_of_drill) = drill.unzip();
        let mut notice = match subject {
            Subject::Notice(id) => self
                .get(*id)
                .filter(|notice| notice.status.may_be_traced_again())
                .cloned(),
            Subject::Host(host) => self.waiting.get(host).map(|waiting| {
                let signals = signals_of_drill.unwrap_or_else(|| waiting.signals.clone());
                Notice {
                    drill,
                    ..self.next_notice(host, signals, waiting.since, now)
                }
            }),
        }
        .filter(|notice| {
            self.all()
                .all(|other| other.host != notice.host || other.tracing.is_none())
        })
        .ok_or(Refusal::Stale)?;
        if notice.status == Status::New {
            if let Some(mut waiting) = self.waiting.remove(&notice.host) {
                waiting.signals.retain(|signal| !notice.signals.contains(signal));
                if !waiting.signals.is_empty() {
                    self.waiting.insert(notice.host.clone(), waiting);
                }
            }
            notice = self.join_unread(notice, now);
            self.last = self.last.max(notice.id);
        }
        (notice.tracing, notice.trace_again_at) = (Some((run, now)), None);
        self.traces.retain(|(at, _)| at.plus_ms(HOUR_MS) > now);
        self.traces.push_back((now, notice.host.clone()));
        self.by_id.insert(notice.id, notice);
        self.make_room(now);
        Ok(())
    }

    fn next_notice(
        &self,
        host: &AgentId,
        signals: Vec<Signal>,
        raised_at: Timestamp,
        now: Timestamp,
    ) -> Notice {
        Notice {
            id: self.last + 1,
            host: host.clone(),
            signals,
            raised_at,
            changed_at: now,
            status: Status::New,
            tracing: None,
            traced: None,
            is_trace_deleted: false,
            traces: 0,
            trace_again_at: None,
            failing: None,
            late_hosts: BTreeSet::new(),
            alike: 0,
            alike_hosts: BTreeSet::new(),
            question: None,
            is_asking: false,
            attributions: Vec::new(),
            pages_at: None,
            drill: None,
            is_of_predecessor: false,
        }
    }

    /// Keeps the notices of a host that was rebuilt apart from its successor's. Its waiting signals go on the list unread.
    pub(in crate::state) fn leave_with_predecessor(&mut self, host: &AgentId, now: Timestamp) {
        if let Some(Waiting { since, signals }) = self.waiting.remove(host) {
            let mut notice = self.next_notice(host, signals, since, now);
            (notice.status, self.last) = (Status::Unread, notice.id);
            self.by_id.insert(notice.id, notice);
            self.make_room(now);
        }
        for id in Vec::from_iter(
            self.all()
                .filter(|notice| notice.host == *host)
                .map(|notice| notice.id),
        ) {
            self.by_id[&id].is_of_predecessor = true;
        }
    }

    /// Lets the waiting signals of a machine follow it to its new id, which has none.
    pub(in crate::state) fn move_waiting(&mut self, from: &AgentId, to: &AgentId) {
        if let Some(waiting) = self.waiting.remove(from) {
            self.waiting.insert(to.clone(), waiting);
        }
    }

    /// A host that cannot be read has one notice, so that each try covers all its signals.
    fn join_unread(&mut self, new: Notice, now: Timestamp) -> Notice {
        let is_unread =
            |old: &&Notice| old.host == new.host && old.status == Status::Unread && !old.is_of_predecessor;
        let unread = self.all().rfind(is_unread).cloned();
        let (Some(mut unread), None) = (unread, new.drill) else {
            return new;
        };
        unread.signals.extend(new.signals);
        let dropped = keep_each_rule(&mut unread.signals, SIGNALS_MAX, |signal| signal);
        self.count_not_followed(&unread.host, dropped, now);
        unread
    }

    fn make_room(&mut self, now: Timestamp) {
        let expired = self
            .waiting()
            .filter(|(_, waiting)| waiting.since.plus_ms(WAIT_MS_MAX) <= now);
        let mut dropped =
            BTreeMap::from_iter(expired.map(|(host, waiting)| (host.clone(), waiting.signals.len())));
        for host in dropped.keys() {
            self.waiting.remove(host);
        }
        let idle = self.all().filter(|notice| {
            notice.tracing.is_none() && notice.status != Status::Opening && notice.pages_at.is_none()
        });
        let least = idle.min_by_key(|notice| notice.status.is_listed().then(|| notice.weight()));
        if let Some(id) = least
            .map(|notice| notice.id)
            .filter(|_| self.by_id.len() > NOTICES_MAX)
            && let Some(notice) = self.by_id.remove(&id).filter(|notice| notice.status.is_listed())
        {
            *dropped.entry(notice.host).or_default() += notice.signals.len();
        }
        for (host, count) in dropped {
            self.count_not_followed(&host, count as u64, now);
        }
    }

    fn count_not_followed(&mut self, host: &AgentId, count: u64, now: Timestamp) {
        let tally = self.today(now);
        tally.not_followed = tally.not_followed.saturating_add(count);
        let hosts = &mut tally.not_followed_on;
        if count > 0 && (hosts.len() < NAMED_HOSTS_MAX || hosts.contains_key(host)) {
            let known = hosts.entry(host.clone()).or_default();
            *known = known.saturating_add(count);
        }
    }

    pub(super) fn today(&mut self, now: Timestamp) -> &mut Tally {
        while let Some((day, _)) = self
            .tallies
            .get_min()
            .filter(|(day, _)| *day < first_counted_day(now))
        {
            let day = *day;
            self.tallies.remove(&day);
        }
        self.tallies.entry(now.0 / DAY_MS).or_default()
    }
}

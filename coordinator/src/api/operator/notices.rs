//! Lists notices, and takes people's decisions about them.

use std::cmp::Reverse;
use std::net::IpAddr;

use catalogue::trace::Attribution;
use engine::access::Scope;
use engine::command::notices::{Decision, NoticeCommand, NoticeSettings};
use engine::state::notices::{Notice, Precedent, Status, TALLY_DAYS};
use engine::{State, Timestamp};
use proto::v1;

use super::{Operators, fill, not_found, page};
use crate::actions::{notice, notify};
use crate::api::signals;
use crate::doubt::host_in_doubt;
use crate::error::{ApiError, invalid};

/// The hosts without signals that a reply names.
const NAMED_MAX: usize = 10;

impl Operators {
    pub(super) async fn list_notices(
        &self,
        operator: String,
        asked: v1::ListNoticesRequest,
    ) -> Result<v1::ListNoticesReply, ApiError> {
        let (state, now) = (
            Box::new(self.control.query(State::clone).await?),
            self.control.raft().now(),
        );
        let (view, notices) = (state.view_of(&operator), state.notices());
        let is_wanted = |notice: &&Notice| match asked.id {
            Some(id) => notice.id == id,
            None => asked.all || notice.status.is_listed(),
        };
        let mut found = Vec::from_iter(
            notices
                .all()
                .rev()
                .filter(|notice| view.has_host(&notice.host))
                .filter(is_wanted),
        );
        if let Some(id) = asked.id.filter(|_| found.is_empty()) {
            return Err(not_found("notice", id.to_string()));
        }
        if !asked.all {
            found.sort_by_key(|notice| Reverse(notice.weight()));
        }
        let found = found.into_iter().map(|notice| {
            let mut wire = to_wire(&state, notice);
            // The trace has asked the whole fleet.
            if !view.is_whole_fleet() {
                (wire.summary, wire.trace_run_id, wire.alike_hosts, wire.owner) = Default::default();
                wire.dismissal_covers.clear();
                wire.trace_deleted = false;
            }
            wire
        });
        let (listed, more) = fill(found, page(asked.limit), prost::Message::encoded_len);
        let silent = || notice::silent_hosts(&state).filter(|host| view.has_host(host));
        let silent = tokio::task::block_in_place(|| Vec::from_iter(silent()));
        let tally = view.is_whole_fleet().then(|| notices.tally(now));
        let is_listed = |(_, precedent): &(u64, &Precedent)| {
            view.is_whole_fleet() && (asked.precedents || asked.id == Some(precedent.notice))
        };
        let precedents = notices.precedents(now).rev().filter(is_listed);
        Ok(v1::ListNoticesReply {
            precedents: precedents
                .map(|(id, precedent)| precedent_to_wire(&state, id, precedent, now))
                .collect(),
            notices: listed,
            more,
            on: state.is_noticing(),
            waiting_hosts: notices.waiting().filter(|(host, _)| view.has_host(host)).count() as u64,
            silent_hosts_total: silent.len() as u64,
            silent_hosts: silent.iter().take(NAMED_MAX).map(ToString::to_string).collect(),
            tally: tally.map(|tally| v1::SignalTally {
                days: TALLY_DAYS,
                signals: tally.signals,
                explained: tally.explained,
                unknown: tally.unknown,
                intrusions: tally.intrusions,
                alike: tally.alike,
                not_followed: tally.not_followed,
                not_followed_on: tally
                    .not_followed_on
                    .keys()
                    .take(NAMED_MAX)
                    .map(ToString::to_string)
                    .collect(),
            }),
        })
    }

    pub(super) async fn decide_notice(
        &self,
        operator: String,
        caller: IpAddr,
        asked: v1::DecideNoticeRequest,
    ) -> Result<v1::ListNoticesReply, ApiError> {
        if asked.withdraw_precedent.is_none() && !asked.escalate {
            self.refuse_session_in_doubt(&operator, asked.id, caller).await?;
        }
        let command = match asked.withdraw_precedent {
            Some(number) => NoticeCommand::Withdraw(number),
            None if asked.escalate => NoticeCommand::Decide(asked.id, Decision::Escalate),
            None => NoticeCommand::Decide(asked.id, Decision::Dismiss(asked.reason)),
        };
        self.submit(operator.clone(), &asked.request_id, command.into())
            .await?;
        let precedents = asked.withdraw_precedent.is_some();
        let request = v1::ListNoticesRequest {
            id: (!precedents).then_some(asked.id),
            precedents,
            ..Default::default()
        };
        self.list_notices(operator, request).await
    }

    /// A dismissal would stop a page that is due, so it must not come from the host that the page is about.
    async fn refuse_session_in_doubt(&self, operator: &str, id: u64, caller: IpAddr) -> Result<(), ApiError> {
        let doubted = self.control.query(|state| {
            let found = state.notices().get(id).filter(|notice| notice.pages_at.is_some());
            let visible = found.filter(|notice| state.view_of(operator).has_host(&notice.host));
            host_in_doubt(state, visible?, caller)
        });
        match doubted.await? {
            Some(host) => Err(engine::Refusal::State(format!(
                "notice {id} is about doubtful work on {host}, and you are calling from that host; dismiss it from another computer"
            ))
            .into()),
            None => Ok(()),
        }
    }

    /// The settings of noticing after a change.
    pub(super) async fn changed_notice_settings(
        &self,
        change: v1::NoticeSettingsChange,
    ) -> Result<NoticeSettings, ApiError> {
        let mut settings = self
            .control
            .query(|state| state.triage().settings.notices.clone())
            .await?;
        settings.is_on = change.on.unwrap_or(settings.is_on);
        if change.hold.is_some() || change.clear_hold {
            settings.hold = change.hold.map(|hosts| Scope(hosts.labels.into_iter().collect()));
        }
        for (account, to) in change.colleagues {
            if to.is_empty() {
                settings.colleagues.remove(&account);
                continue;
            }
            notify::route(&self.actions.connections(), &to)
                .map_err(|error| invalid("colleagues", error.message))?;
            settings.colleagues.insert(account, to);
        }
        Ok(settings)
    }
}

pub(super) fn settings_to_wire(settings: NoticeSettings) -> v1::NoticeSettings {
    v1::NoticeSettings {
        on: settings.is_on,
        hold: settings.hold.map(|scope| v1::HeldHosts {
            labels: scope.0.into_iter().collect(),
        }),
        colleagues: settings.colleagues.into_iter().collect(),
    }
}

fn to_wire(state: &State, notice: &Notice) -> v1::Notice {
    let (run, summary) = notice.traced.clone().unzip();
    let kept_run = if notice.is_trace_deleted { None } else { run };
    let mut wire = v1::Notice {
        id: notice.id,
        host: notice.host.to_string(),
        weight: notice.weight(),
        raised_ms: notice.raised_at.0,
        changed_ms: notice.changed_at.0,
        summary: summary.unwrap_or_default(),
        trace_run_id: kept_run.map(|run| run.to_string()),
        trace_deleted: notice.is_trace_deleted,
        signals: notice.signals.iter().map(signals::to_wire).collect(),
        alike: notice.alike,
        alike_hosts: notice.alike_hosts.iter().map(ToString::to_string).collect(),
        question_run_id: notice.question.as_ref().map(|question| question.run.to_string()),
        owner: notice.attributions.first().and_then(|first| first.owner.clone()),
        pages_at_ms: notice.pages_at.map(|at| at.0),
        ..v1::Notice::default()
    };
    if notice.status.is_listed() {
        wire.dismissal_covers = notice.judged_activity().map(describe_activity).collect();
    }
    let status = match &notice.status {
        Status::New => "tracing",
        Status::Unread => "unread",
        // People need not tell them apart, and older programs know only this word.
        Status::Explained | Status::Attributed => "explained",
        Status::Unknown => "unknown",
        Status::Opening => "opening",
        Status::Dismissed { by, reason } => {
            (wire.dismissed_by, wire.reason) = (Some(by.clone()), Some(reason.clone()));
            "dismissed"
        }
        Status::Incident(id) => {
            wire.incident = Some(state.incidents().resolve(*id).to_string());
            "incident"
        }
    };
    status.clone_into(&mut wire.status);
    wire
}

fn precedent_to_wire(state: &State, id: u64, precedent: &Precedent, now: Timestamp) -> v1::Precedent {
    let incident = match state.notices().get(precedent.notice).map(|notice| &notice.status) {
        Some(Status::Incident(id)) => Some(state.incidents().resolve(*id).to_string()),
        _ => None,
    };
    v1::Precedent {
        id,
        covers: describe(precedent, now),
        grave: precedent.activity.is_grave,
        lacks_approval: precedent.lacks_approval,
        notice: precedent.notice,
        incident,
        by: precedent.by.clone(),
        reason: precedent.reason.clone(),
        from_ms: precedent.from.0,
        until_ms: precedent.until.0,
        uses: precedent.uses,
        used_ms: precedent.used_at.map(|at| at.0),
    }
}

fn describe(precedent: &Precedent, now: Timestamp) -> String {
    let (origin, deeds) = origin_and_deeds(&precedent.activity);
    match precedent.confirmed_until.filter(|until| *until > now) {
        Some(until) if precedent.lacks_approval => {
            format!("It covers {origin} on all hosts, whatever they do until {until}.")
        }
        Some(until) => format!(
            "It covers {origin} on all hosts, whatever they do until {until}, and after that if {deeds}."
        ),
        None => describe_activity(&precedent.activity),
    }
}

/// What a precedent about this activity covers.
fn describe_activity(activity: &Attribution) -> String {
    let (origin, deeds) = origin_and_deeds(activity);
    format!("It covers {origin} on all hosts, if {deeds}.")
}

fn origin_and_deeds(activity: &Attribution) -> (String, String) {
    let origin = activity.origin.as_ref().map(ToString::to_string);
    let deeds = match trace::deeds_in_words(&activity.deeds, usize::MAX) {
        words if words.is_empty() => "they did nothing that speaks for an intruder".to_owned(),
        words => format!("they did no more than this: {words}"),
    };
    (origin.unwrap_or_default(), deeds)
}

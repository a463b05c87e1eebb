//! Where a trace starts.

use catalogue::trace::{Follow, is_global_name};
use connect::{CallError, codes};
use engine::State;
use engine::id::AgentId;
use engine::state::Run;
use engine::state::incidents::Incident;
use engine::state::notices::is_alert_of_notice;
use engine::state::people::access::View;
use trace::{AccountLead, Lead};
use triage::{Entity, Row};

use super::objects::{self, Alerts, Object};
use crate::actions::Context;

/// What the parameters name, and the added steps, the intruder's returns, the alerts and the signals of their incident.
/// The trace of a notice starts from its signals alone.
pub(super) async fn of_trace(
    context: &Context,
    state: &State,
    run: &Run,
    view: &View<'_>,
    parameters: &Follow,
) -> Result<Vec<Lead>, CallError> {
    if let Some(notice) = state.notices().traced_by(run.id) {
        return Ok(notice
            .signals
            .iter()
            .map(|signal| Lead::of_signal(notice.host.as_str(), signal))
            .collect());
    }
    let invalid = |message: String| CallError::failed(codes::PARAMETERS, message);
    if !parameters.signals.is_empty() {
        let host = parameters.host.as_ref().filter(|_| parameters.incident.is_none());
        let host = host.ok_or_else(|| invalid("`signals` need a `host`, and no `incident`".to_owned()))?;
        let signals = parameters.signals.iter();
        return Ok(signals
            .map(|signal| Lead::of_given_signal(host, signal))
            .collect());
    }
    let given = Lead::from_parameters(parameters).map_err(invalid)?;
    let Some(id) = &parameters.incident else {
        return (given.is_some() || !parameters.recipients.is_empty())
            .then(|| Vec::from_iter(given))
            .ok_or_else(|| {
                invalid("give an `incident`, a `host`, an `account`, a `key` or an `address`".to_owned())
            });
    };
    let incident = incident_for(state, run, view, id)?;
    let rows = rows_to_follow(incident);
    let alerts = objects::read(context, state, &rows, run.created_at).await;
    let added = incident.attack.added_steps().map(|(_, step, _)| step);
    let added = added.chain(&incident.attack.sightings.logins).map(|step| Lead {
        host: Some(step.host.to_string()),
        time_ms: Some(step.at.0.cast_signed()),
        addresses: Vec::from_iter(step.address.clone()),
        accounts: Vec::from_iter(step.account.clone()),
        ..Lead::default()
    });
    let mut leads = Vec::from_iter(added.chain(of_rows(&rows, &alerts)));
    let signals = incident
        .attack
        .signals
        .iter()
        .filter(|(host, _)| view.has_host(host));
    let room = trace::LEADS_MAX.saturating_sub(leads.len() + 1);
    leads.extend(
        signals
            .take(room)
            .map(|(host, signal)| Lead::of_signal(host.as_str(), signal)),
    );
    // A person or a playbook may have opened it without an alert.
    if leads.is_empty() {
        let of_host = |host: &AgentId| Lead {
            host: Some(host.to_string()),
            time_ms: Some(incident.opened_at.0.cast_signed()),
            ..Lead::default()
        };
        let hosts = state.hosts_of_incident(incident).into_iter();
        leads.extend(hosts.filter(|host| view.has_host(host)).map(of_host));
    }
    Ok(given.into_iter().chain(leads).collect())
}

/// An incident that the person behind a step may work on.
pub(in crate::actions) fn incident_for<'a>(
    state: &'a State,
    run: &Run,
    view: &View<'_>,
    id: &str,
) -> Result<&'a Incident, CallError> {
    let reader = (!view.is_whole_fleet()).then_some(run.requester.as_str());
    let incident = id.parse().and_then(|id| state.incident_in_queue_of(reader, id));
    incident.map_err(|refusal| CallError::failed(codes::NOT_FOUND, refusal.to_string()))
}

/// The leads of an incident's alerts, without their files and processes.
pub(super) fn of_alerts(incident: &Incident) -> Vec<Lead> {
    of_rows(&rows_to_follow(incident), &Alerts::default())
}

/// The most severe first. What the incident's own runs have found would lead a trace in a circle.
fn rows_to_follow(incident: &Incident) -> Vec<&Row> {
    let mut rows = Vec::from_iter(incident.rows().iter().filter(|row| !row.is_answer));
    rows.sort_by_key(|row| (std::cmp::Reverse(row.severity), row.first_ms));
    rows
}

/// The first alert of each row, and then each last alert that names another object.
fn of_rows(rows: &[&Row], alerts: &Alerts) -> Vec<Lead> {
    let first_object = |row: &Row| {
        alerts
            .first
            .get(&row.id)
            .map(|first| first.object.clone())
            .unwrap_or_default()
    };
    let on_each_node = |row: &Row| {
        // The replicas of a workload run on several nodes.
        let (first, others) = (
            Lead {
                is_partial: alerts.is_unread,
                ..of_alert(row, first_object(row))
            },
            row.agents.iter().skip(1),
        );
        let others = others.filter(|_| matches!(row.subject, Some(Entity::Workload(_))));
        let others = Vec::from_iter(others.map(|node| Lead {
            host: Some(node.clone()),
            pid: None,
            ..first.clone()
        }));
        std::iter::once(first).chain(others)
    };
    let later = rows.iter().filter_map(|row| {
        let last = alerts.last.get(&row.id)?;
        let is_new = ![Object::default(), first_object(row)].contains(&last.object);
        (is_new && (last.host.is_some() || last.object.at_provider.is_some())).then(|| Lead {
            host: last.host.clone(),
            time_ms: Some(last.time_ms.cast_signed()),
            ..of_alert(row, last.object.clone())
        })
    });
    rows.iter().copied().flat_map(on_each_node).chain(later).collect()
}

fn of_alert(row: &Row, object: Object) -> Lead {
    let names = |kind: &str| {
        let entities = row.subject.iter().chain(&row.entities);
        let of_kind = entities.filter(|entity| entity.kind() == kind);
        of_kind.map(|entity| entity.name().to_owned()).collect()
    };
    let named = (row.subject.as_ref()).filter(|subject| matches!(subject, Entity::Host(_)));
    Lead {
        host: (row.agents.first().cloned()).or(named.map(|host| host.name().to_owned())),
        time_ms: Some(row.first_ms.cast_signed()),
        // A title makes the alert a step of the story. The alert of a notice is only that story's verdict.
        title: (!is_alert_of_notice(row)).then(|| row.title.clone()),
        addresses: names("address"),
        accounts: names("account"),
        containers: names("container"),
        pid: object.pid,
        path: object.path,
        is_partial: false,
        is_signal: false,
        is_tampering: false,
        at_provider: match (object.at_provider, &row.subject) {
            // The alert itself has expired.
            (None, Some(Entity::Account(user))) if is_global_name(user) => Some(AccountLead {
                user: Some(user.clone()),
                ..AccountLead::default()
            }),
            (named, _) => named,
        },
    }
}

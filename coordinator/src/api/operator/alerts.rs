//! Reads stored alerts: their list, the groups below the threshold, and the figures of rules.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;

use engine::command::Hit;
use engine::command::incidents::{IncidentChange, IncidentId, IncidentVerdict};
use engine::command::triage::TriageCommand;
use engine::state::incidents::Incident;
use engine::{Reply, State, Timestamp};
use proto::v1;
use triage::{Group, Rule, Selector, Story, Triage};

use super::{Operators, fill, is_filled, not_found, page};
use crate::error::{ApiError, invalid};
use crate::events::alerts::{Membership, REPLAY_MS, StoredAlert};
use crate::history::EVER;

/// The newest archived incidents that are looked at.
const ARCHIVED_MAX: usize = 2_000;
/// The rules that are counted, and those that a reply lists.
const RULES_COUNTED_MAX: usize = 5_000;
const RULES_LISTED_MAX: usize = 1_000;
const INCIDENTS_NAMED_MAX: usize = 20;

/// The figures of each rule, with the JSON of its last alert.
type Rules = BTreeMap<Rule, (v1::RuleFigures, String)>;

impl Operators {
    pub(super) async fn list_alerts(
        &self,
        operator: String,
        asked: v1::ListAlertsRequest,
    ) -> Result<v1::ListAlertsReply, ApiError> {
        let state = self.with_archived_incidents(&operator).await?;
        let (selector, limit, number) = (
            selector(&state, asked.selector),
            page(asked.limit),
            asked.id.parse().ok(),
        );
        let wanted_incident = match asked.incident.as_str() {
            "" => None,
            id => Some(state.incident_in_queue_of(Some(&operator), id.parse()?)?.id),
        };
        let read = self
            .actions
            .events
            .search_alerts(state, asked.since_ms, move |reader| {
                let (state, members, mut found) = (&reader.state, Membership::of(&reader.state), Vec::new());
                let weigh = |alert: &v1::Alert| prost::Message::encoded_len(alert);
                reader.newest_first(&mut |stored| {
                    let (alert, incident) = (&stored.alert, members.incident_of(&stored));
                    let is_wanted = selector.matches(alert)
                        && state.scope_has_agents(state.scope_of(&operator), &alert.agents)
                        && (wanted_incident.is_none() || wanted_incident == incident)
                        && (!asked.only_muted || stored.muting.hidden_by.is_some())
                        && (asked.id.is_empty()
                            || number == Some(alert.position)
                            || alert.uid.as_ref() == Some(&asked.id));
                    if is_wanted {
                        found.push(to_wire(stored, incident, !asked.id.is_empty()));
                        if is_filled(&found, limit, weigh) {
                            return ControlFlow::Break(());
                        }
                    }
                    ControlFlow::Continue(())
                })?;
                let (alerts, more) = fill(found.into_iter(), limit, weigh);
                Ok(v1::ListAlertsReply {
                    alerts,
                    more,
                    incomplete: reader.incomplete().filter(|_| !more),
                })
            });
        read.await
    }

    pub(super) async fn list_alert_groups(
        &self,
        operator: String,
        asked: v1::ListAlertGroupsRequest,
    ) -> Result<v1::ListAlertGroupsReply, ApiError> {
        let state = self.with_archived_incidents(&operator).await?;
        let (selector, since_ms) = (
            selector(&state, asked.selector),
            self.control.raft().now().0.saturating_sub(REPLAY_MS),
        );
        let read = self.actions.events.search_alerts(state, since_ms, move |reader| {
            let (state, triage) = (&reader.state, reader.replay(u64::MAX)?);
            let is_wanted = |group: &&Group| {
                (asked.id.is_empty() || group.id.to_string().eq_ignore_ascii_case(&asked.id))
                    && group.rows.iter().any(|row| selector.matches_row(row))
                    && group
                        .rows
                        .iter()
                        .all(|row| state.scope_has_agents(state.scope_of(&operator), &row.agents))
            };
            let mut groups = Vec::from_iter(triage.groups().map(|(group, _)| group).filter(is_wanted));
            groups.sort_by_cached_key(|group| Reverse((group.assess().score, group.id)));
            let stories = groups
                .iter()
                .map(|group| serde_json::json!(Story::new(group, group.assess())).to_string());
            let (groups_json, more) = fill(stories, page(asked.limit), String::len);
            let forgotten = (triage.forgotten() > 0)
                .then(|| format!("{} groups were dropped to make room", triage.forgotten()));
            Ok(v1::ListAlertGroupsReply {
                groups_json,
                more,
                incomplete: forgotten.or(reader.incomplete()),
            })
        });
        read.await
    }

    /// Gives an incident the group that has an alert. A routine or muted alert is in no group, and comes alone.
    pub(super) async fn attach_alert(
        &self,
        operator: String,
        asked: v1::AttachRunsRequest,
    ) -> Result<v1::ChangeIncidentReply, ApiError> {
        if !asked.run_ids.is_empty() {
            return Err(invalid("alert_id", "attach runs or an alert, not both"));
        }
        let incident = (!asked.id.is_empty())
            .then(|| asked.id.parse::<IncidentId>())
            .transpose()?;
        let (state, id, reader_id) = (
            self.with_archived_incidents(&operator).await?,
            asked.alert_id.clone(),
            operator.clone(),
        );
        let read = self.actions.events.search_alerts(state, 0, move |reader| {
            let (state, mut found) = (&reader.state, None);
            reader.newest_first(&mut |stored| {
                let is_named =
                    id.parse() == Ok(stored.alert.position) || stored.alert.uid.as_ref() == Some(&id);
                if !is_named || !state.scope_has_agents(state.scope_of(&reader_id), &stored.alert.agents) {
                    return ControlFlow::Continue(());
                }
                found = Some((Membership::of(state).incident_of(&stored), stored.alert));
                ControlFlow::Break(())
            })?;
            let Some((owner, alert)) = found else {
                return Ok(None);
            };
            let (all, mut alone) = (reader.replay(u64::MAX)?, Triage::new(u32::MAX));
            alone.add(&alert);
            let mut groups = all.groups().chain(alone.groups()).map(|(group, _)| group);
            Ok(Some((
                owner,
                groups
                    .find(|group| group.rows.iter().any(|row| row.has(&alert)))
                    .cloned(),
            )))
        });
        let command = match read.await?.ok_or_else(|| not_found("alert", &asked.alert_id))? {
            (None, Some(group)) => TriageCommand::Attach(incident, group),
            (None, None) => {
                return Err(invalid(
                    "alert_id",
                    "this alert reports no attack, so triage does not take it: add a note to the incident instead",
                ));
            }
            (Some(owner), _) if incident.is_some_and(|id| id != owner) => {
                return Err(invalid(
                    "alert_id",
                    format!("the alert belongs to {owner}: `cordon incident merge` joins incidents"),
                ));
            }
            (Some(owner), _) => {
                return self
                    .changed(&operator, &owner.to_string(), &IncidentChange::default())
                    .await;
            }
        };
        match self
            .submit(operator.clone(), &asked.request_id, command.into())
            .await?
        {
            Reply::IncidentOpened(id) => {
                self.changed(&operator, &id.to_string(), &IncidentChange::default())
                    .await
            }
            other => Err(ApiError::Internal(format!(
                "unexpected reply to the attaching of an alert: {other:?}"
            ))),
        }
    }

    pub(super) async fn get_alert_figures(
        &self,
        operator: String,
        asked: v1::GetAlertFiguresRequest,
    ) -> Result<v1::GetAlertFiguresReply, ApiError> {
        let state = self.with_archived_incidents(&operator).await?;
        let selector = selector(&state, asked.selector);
        let read = self
            .actions
            .events
            .search_alerts(state, asked.since_ms, move |reader| {
                let (state, mut rules) = (&reader.state, Rules::new());
                let mut reply = v1::GetAlertFiguresReply {
                    incomplete: reader.incomplete(),
                    ..Default::default()
                };
                reader.newest_first(&mut |stored| {
                    if selector.matches(&stored.alert)
                        && state.scope_has_agents(state.scope_of(&operator), &stored.alert.agents)
                    {
                        count_alert(&mut reply, &mut rules, stored);
                    }
                    ControlFlow::Continue(())
                })?;
                for incident in state.incidents().before(IncidentId(u64::MAX)) {
                    let is_in_time = incident
                        .closure
                        .as_ref()
                        .is_none_or(|closure| closure.at.0 >= asked.since_ms);
                    if is_in_time && state.incident_in_queue_of(Some(&operator), incident.id).is_ok() {
                        count_incident(&mut reply, &mut rules, incident, &selector);
                        count_holds(&mut reply, incident);
                    }
                }
                let mut rules = Vec::from_iter(rules);
                rules.sort_by_key(|(_, (figures, _))| Reverse(figures.alerts));
                reply.rules_total = rules.len() as u64;
                reply.rules.extend(rules.into_iter().take(RULES_LISTED_MAX).map(
                    |(rule, (figures, last))| v1::RuleFigures {
                        product: rule.product,
                        rule: rule.id,
                        playbooks: playbooks_for(state, &last),
                        ..figures
                    },
                ));
                Ok(reply)
            });
        read.await
    }

    async fn with_archived_incidents(&self, reader: &str) -> Result<Box<State>, ApiError> {
        let (history, has_scope) = (self.history(), self.has_scope(reader));
        let state = history.current().await?;
        let ids = history
            .search(state.archive().last, |store| {
                store.find_incidents(IncidentId(u64::MAX), ARCHIVED_MAX)
            })
            .await?;
        history.depend_on(EVER);
        let recalled = history.recall(state, move |recall| {
            recall.incidents(&ids)?;
            if has_scope { recall.runs_of(&ids) } else { Ok(()) }
        });
        recalled.await.map(Box::new)
    }
}

/// Spells hosts and addresses as alerts have them.
pub(super) fn selector(state: &State, wire: Option<v1::AlertSelector>) -> Selector {
    let v1::AlertSelector {
        rule,
        product,
        host,
        address,
        account,
    } = wire.unwrap_or_default();
    let [rule, product, host, address, account] =
        [rule, product, host, address, account].map(|text| text.trim().to_owned());
    Selector {
        rule,
        product,
        host: triage::Inventory::agent(&state.inventory(), &host).unwrap_or(host),
        address: values::parse(values::Kind::Ip, &address).map_or(address, |parsed| parsed.text),
        account,
    }
}

fn count_alert(reply: &mut v1::GetAlertFiguresReply, rules: &mut Rules, stored: StoredAlert<'_>) {
    let (alert, muted) = (stored.alert, u64::from(stored.muting.hidden_by.is_some()));
    reply.alerts += 1;
    reply.muted += muted;
    reply.critical += u64::from(alert.severity >= triage::CRITICAL);
    if rules.len() >= RULES_COUNTED_MAX && !rules.contains_key(&alert.rule) {
        reply.incomplete.get_or_insert_with(|| {
            format!("only the {RULES_COUNTED_MAX} rules that fired last are counted one by one")
        });
        return;
    }
    let new = || {
        (
            v1::RuleFigures {
                title: alert.title,
                ..Default::default()
            },
            stored.json.to_owned(),
        )
    };
    let (figures, _) = rules.entry(alert.rule).or_insert_with(new);
    figures.alerts += 1;
    figures.muted += muted;
}

fn count_incident(
    reply: &mut v1::GetAlertFiguresReply,
    rules: &mut Rules,
    incident: &Incident,
    selector: &Selector,
) {
    let matching = incident.rows().iter().filter(|row| selector.matches_row(row));
    let titles = BTreeMap::from_iter(matching.map(|row| (&row.rule, &row.title)));
    let closure = incident.closure.as_ref();
    for (&rule, &title) in &titles {
        let (figures, _) = rules.entry(rule.clone()).or_default();
        figures.title.clone_from(title);
        figures.incidents += 1;
        match closure
            .filter(|closure| closure.by.starts_with("operator/"))
            .map(|closure| closure.verdict)
        {
            Some(IncidentVerdict::TruePositive) => figures.true_positive += 1,
            Some(IncidentVerdict::FalsePositive) => figures.false_positive += 1,
            Some(IncidentVerdict::Benign) => figures.benign += 1,
            Some(IncidentVerdict::Duplicate | IncidentVerdict::Inconclusive) | None => {}
        }
    }
    let named = match closure.map(|closure| closure.verdict) {
        None => &mut reply.open_incidents,
        Some(IncidentVerdict::TruePositive) => &mut reply.true_positives,
        Some(_) => return,
    };
    if !titles.is_empty() && named.len() < INCIDENTS_NAMED_MAX {
        named.push(incident.id.to_string());
    }
}

fn count_holds(reply: &mut v1::GetAlertFiguresReply, incident: &Incident) {
    let (holds, closure) = (&incident.attack.holds, incident.closure.as_ref());
    let verdict = closure
        .filter(|closure| closure.by.starts_with("operator/"))
        .map(|closure| closure.verdict);
    // The incident that has taken a duplicate in has its holds too.
    if holds.iter().all(|hold| hold.pids.is_empty())
        || closure.is_some_and(|closure| closure.verdict == IncidentVerdict::Duplicate)
    {
        return;
    }
    let is_held = holds.iter().any(|hold| hold.run.is_some());
    let figures = if is_held {
        &mut reply.held
    } else {
        &mut reply.would_have_held
    }
    .get_or_insert_default();
    figures.incidents += 1;
    figures.true_positive += u64::from(verdict == Some(IncidentVerdict::TruePositive));
    figures.false_positive += u64::from(verdict == Some(IncidentVerdict::FalsePositive));
    figures.benign += u64::from(verdict == Some(IncidentVerdict::Benign));
}

/// The playbooks whose armed triggers match an event. At the end of time, no match counts as a duplicate.
fn playbooks_for(state: &State, event_json: &str) -> Vec<String> {
    let events = Vec::from_iter(engine::events::read(event_json, None));
    let taken = engine::events::match_triggers(state, Timestamp(u64::MAX), &events)
        .command
        .unwrap_or_default();
    let names = taken
        .events
        .into_iter()
        .flat_map(|event| event.hits)
        .filter_map(|hit| match hit {
            Hit::Trigger { of, .. } => Some(of.playbook),
            Hit::Wait { .. } => None,
        });
    Vec::from_iter(BTreeSet::from_iter(names))
}

fn to_wire(stored: StoredAlert<'_>, incident: Option<IncidentId>, with_event: bool) -> v1::Alert {
    let alert = stored.alert;
    v1::Alert {
        number: alert.position,
        uid: alert.uid,
        time_ms: alert.time_ms,
        severity: triage::severity_name(alert.severity).to_owned(),
        product: alert.rule.product,
        rule: alert.rule.id,
        title: alert.title,
        subject: alert
            .subject
            .map(|subject| subject.name().to_owned())
            .unwrap_or_default(),
        entities: alert
            .entities
            .iter()
            .map(|entity| entity.name().to_owned())
            .collect(),
        incident: incident.map(|id| id.to_string()),
        mute: stored.muting.hidden_by,
        spared_by_mute: stored.muting.spared_by,
        event_json: if with_event { stored.json } else { "" }.to_owned(),
    }
}

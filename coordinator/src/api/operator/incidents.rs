//! Incidents, their reports, and the accuracy of playbooks. `State::incident_for` checks the caller's scope.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use engine::command::attack::{AttackCommand, Correction};
use engine::command::incidents::{IncidentChange, IncidentCommand, IncidentId, IncidentVerdict, NewIncident};
use engine::id::{AgentId, RunId};
use engine::state::incidents::{Doubt, Incident, Verdicts, count_verdict};
use engine::{Command, Refusal, Reply, State, Timestamp};
use proto::v1;
use report::{Attack, HiddenDrill, Overview, Report, Section, arguments};
use serde_json::{Value, json};

use super::hosts::LookupPurpose;
use super::scope::Object;
use super::{Operators, fill, is_filled, not_found, page, parse, parse_json};
use crate::actions::incident::records::{add_story, write_report};
use crate::error::{ApiError, invalid};

/// The hosts that a person names when opening an incident, and those in each list of a summary.
const INCIDENT_HOSTS_MAX: usize = 1_000;
/// The words of a search that are looked for.
const FIND_WORDS_MAX: usize = 16;

impl Operators {
    pub(super) async fn list_incidents(
        &self,
        operator: String,
        asked: v1::ListIncidentsRequest,
    ) -> Result<v1::ListIncidentsReply, ApiError> {
        let mut before = if asked.before.is_empty() {
            IncidentId(u64::MAX)
        } else {
            asked.before.parse()?
        };
        let matches = |wanted: &str, value: &str| wanted.is_empty() || wanted.eq_ignore_ascii_case(value);
        let is_wanted = |incident: &&Incident| {
            (asked.include_closed || incident.closure.is_none())
                && matches(&asked.category, &incident.category)
                && matches(&asked.owner, incident.owner.as_deref().unwrap_or_default())
        };
        let is_on_host = |state: &State, id: IncidentId| {
            asked.host.is_empty() || has_host(state, id, &operator, &asked.host)
        };
        let (state, limit) = (self.history().current().await?, page(asked.limit));
        let (mut found, weigh) = (Vec::new(), |incident: &v1::IncidentSummary| {
            prost::Message::encoded_len(incident)
        });
        if asked.include_closed {
            while !is_filled(&found, limit, weigh)
                && let Some(page) = self.history().incidents(&state, before, &operator).await?
            {
                let seen = page
                    .seen_by(&operator)
                    .filter(is_wanted)
                    .filter(|incident| is_on_host(&page.state, incident.id));
                found.extend(summaries(&page.state, seen, &operator, &asked.find_words));
                before = page.end();
            }
        } else {
            // No open incident is in the archive.
            let rank = |incident: &Incident| {
                (
                    asked
                        .by_priority
                        .then(|| (incident.urgency(), Reverse(incident.score()))),
                    Reverse(incident.id),
                )
            };
            let last = state
                .incidents()
                .get(before)
                .map_or((None, Reverse(before)), rank);
            let mut open = Vec::from_iter(
                state
                    .incidents()
                    .open()
                    .filter(is_wanted)
                    .filter(|incident| rank(incident) > last),
            );
            open.sort_by_key(|incident| rank(incident));
            let seen = open
                .into_iter()
                .filter(|incident| state.incident_in_queue_of(Some(&operator), incident.id).is_ok())
                .filter(|incident| is_on_host(&state, incident.id));
            found.extend(summaries(
                &state,
                seen.take(limit + 1),
                &operator,
                &asked.find_words,
            ));
        }
        let (incidents, more) = fill(found.into_iter(), limit, weigh);
        Ok(v1::ListIncidentsReply {
            incidents,
            more,
            filtered: true,
        })
    }

    pub(super) async fn get_incident(
        &self,
        operator: String,
        asked: v1::GetIncidentRequest,
    ) -> Result<v1::GetIncidentReply, ApiError> {
        let (state, id) = self.state_with_incident(&operator, &asked.id).await?;
        let incident = incident_for(&state, &operator, id)?;
        let ids = top_runs(&state, incident).iter().map(RunId::to_string).collect();
        let mut overview = self.overview(&state, incident, &operator).await;
        let is_scoped = !state.view_of(&operator).is_whole_fleet();
        if is_scoped && incident.drill.is_some() && overview.attack.proposal.is_none() {
            overview.hidden_drill = self.hidden_drill(incident.id).await;
        }
        if let Some(proposal) = &mut overview.attack.proposal
            && asked.feature_level < catalogue::trace::DETAILS_LEVEL
        {
            proposal.leave_out_newer_items();
        }
        Ok(v1::GetIncidentReply {
            incident_json: json!(overview).to_string(),
            top_runs: Some(v1::RunIds { ids }),
        })
    }

    /// None: the incident has moved to the archive.
    async fn hidden_drill(&self, id: IncidentId) -> Option<HiddenDrill> {
        let whole = |state: &State| Some(Attack::of(state, state.incidents().get(id)?));
        let mut attack = self.control.local(whole)?;
        Box::pin(add_story(&self.actions, &mut attack)).await;
        let items = attack.proposal.iter().flat_map(|proposal| &proposal.items);
        Some(HiddenDrill {
            has_story: attack.sha256.is_some(),
            plan_items: items.filter(|item| item.is_default()).count(),
        })
    }

    /// A copy of the state that has the incident, also an archived one, without what the person may not see of it.
    pub(super) async fn state_with_incident(
        &self,
        operator: &str,
        id: &str,
    ) -> Result<(Box<State>, IncidentId), ApiError> {
        let (id, history) = (id.parse()?, self.history());
        let mut state = Box::new(history.with_incident(history.current().await?, id).await?);
        state.hide_foreign_runs(operator, id);
        Ok((state, id))
    }

    /// An incident with its story and its proposal, as the person may see them.
    pub(super) async fn overview(&self, state: &State, incident: &Incident, operator: &str) -> Overview {
        let mut overview = Overview::of(state, incident, Some(operator));
        Box::pin(add_story(&self.actions, &mut overview.attack)).await;
        let attack = &mut overview.attack;
        if let Some(proposal) = &attack.proposal {
            let story = attack.story.as_ref();
            attack.proposal_lacks =
                story.map_or_else(Vec::new, |story| contain::plan::additions(proposal, story));
            // A person's own plan stays, or an intruder who keeps working could put off every plan.
            let is_by_leader = (incident.attack.proposal).is_some_and(|(run, _)| state.is_run_of_leader(run));
            attack.proposal_has_expired = contain::plan::has_expired(proposal, self.control.raft().now().0)
                || (is_by_leader && !attack.proposal_lacks.is_empty());
        }
        if arguments::are_hidden_from(state, operator) {
            overview.hide_arguments();
        }
        overview
    }

    pub(super) async fn open_incident(
        &self,
        operator: String,
        asked: v1::OpenIncidentRequest,
    ) -> Result<v1::ChangeIncidentReply, ApiError> {
        let fields = [
            ("title", Some(asked.title)),
            ("category", Some(asked.category.clone())),
            ("description", asked.description.clone()),
            ("severity", asked.severity),
            ("priority", asked.priority),
            ("owner", asked.owner),
        ];
        let fields = fields
            .into_iter()
            .filter_map(|(name, value)| Some((name, value?)));
        let mut details = checked(catalogue::INCIDENT_OPEN.name, "incident", fields.collect())?;
        if asked.hosts.len() > INCIDENT_HOSTS_MAX {
            let problem = format!("name at most {INCIDENT_HOSTS_MAX} hosts; the hosts of its runs count too");
            return Err(invalid("hosts", problem));
        }
        let mut hosts = BTreeSet::new();
        for name in &asked.hosts {
            if name.is_empty() {
                return Err(invalid("hosts", "a host's name is empty"));
            }
            self.check_scope(&operator, Object::Host(name.clone())).await?;
            hosts.insert(self.agent_named(name, LookupPurpose::Looking).await?);
        }
        let new = NewIncident {
            title: details.title.take().unwrap_or_default(),
            category: asked.category,
            description: asked.description.unwrap_or_default(),
            hosts,
            details: details.clone(),
        };
        let command = Command::Incident(Box::new(IncidentCommand::Create(new)));
        match self.submit(operator.clone(), &asked.request_id, command).await? {
            Reply::IncidentOpened(id) => self.changed(&operator, &id.to_string(), &details).await,
            other => Err(ApiError::Internal(format!(
                "unexpected reply to the opening of an incident: {other:?}"
            ))),
        }
    }

    pub(super) async fn attach_runs(
        &self,
        operator: String,
        asked: v1::AttachRunsRequest,
    ) -> Result<v1::ChangeIncidentReply, ApiError> {
        if !asked.alert_id.is_empty() {
            return Box::pin(self.attach_alert(operator, asked)).await;
        }
        let runs = asked.run_ids.iter().map(|id| parse("run_ids", id));
        let (id, runs): (_, Vec<RunId>) = (asked.id.parse()?, runs.collect::<Result<_, _>>()?);
        self.refuse_archived_incident(&operator, id).await?;
        for run in &runs {
            self.check_scope(&operator, Object::Run(run.to_string())).await?;
            self.refuse_archived_run(*run, "attached").await?;
        }
        let command = IncidentCommand::Attach(id, runs);
        self.submit(
            operator.clone(),
            &asked.request_id,
            Command::Incident(Box::new(command)),
        )
        .await?;
        self.changed(&operator, &asked.id, &IncidentChange::default())
            .await
    }

    pub(super) async fn change_incident(
        &self,
        operator: String,
        asked: v1::ChangeIncidentRequest,
    ) -> Result<v1::ChangeIncidentReply, ApiError> {
        let id = asked.id.parse()?;
        let (change, command) = if !asked.reopen_reason.is_empty() {
            if !asked.change_json.is_empty() || !asked.correction_json.is_empty() {
                return Err(invalid(
                    "reopen_reason",
                    "reopen the incident first, and change it in another call",
                ));
            }
            let command = IncidentCommand::Reopen(id, asked.reopen_reason);
            (IncidentChange::default(), Command::Incident(Box::new(command)))
        } else if asked.correction_json.is_empty() {
            let change = parse_change(id, &asked.change_json)?;
            (
                change.clone(),
                Command::Incident(Box::new(IncidentCommand::Change(id, change))),
            )
        } else if asked.change_json.is_empty() {
            let mut correction = serde_json::from_str(&asked.correction_json)
                .map_err(|error| invalid("correction_json", error))?;
            // The text goes into the audit log and the ticket, where nothing can be hidden later.
            if let Correction::Innocent { text, .. } = &mut correction {
                *text = arguments::hide_in_sentence(text);
            }
            (
                IncidentChange::default(),
                AttackCommand::Correct(correction).about(id),
            )
        } else {
            return Err(invalid(
                "correction_json",
                "give a change or a correction, not both",
            ));
        };
        self.refuse_archived_incident(&operator, id).await?;
        self.submit(operator.clone(), &asked.request_id, command).await?;
        self.changed(&operator, &asked.id, &change).await
    }

    pub(super) async fn get_incident_report(
        &self,
        operator: String,
        asked: v1::GetIncidentReportRequest,
    ) -> Result<v1::GetIncidentReportReply, ApiError> {
        let format = serde_json::from_value(json!(asked.format)).map_err(|error| invalid("format", error))?;
        let mut sections: Vec<Section> =
            serde_json::from_value(json!(asked.sections)).map_err(|error| invalid("sections", error))?;
        if !asked.run_id.is_empty() {
            if sections.iter().any(|section| !Section::OF_RUN.contains(section)) {
                return Err(invalid(
                    "sections",
                    format!("a run has only {}", json!(Section::OF_RUN)),
                ));
            }
            if sections.is_empty() {
                sections = Section::OF_RUN.to_vec();
            }
        }
        let _turn = self.reporting.acquire().await;
        let (state, mut report) = self.begin_report(&operator, &asked.id, &asked.run_id).await?;
        if arguments::are_hidden_from(&state, &operator) {
            report.hide_arguments();
        }
        let texts = write_report(
            &self.actions,
            state,
            report,
            Some(&operator),
            vec![format],
            sections,
        );
        let text = Box::pin(texts).await?.concat();
        Ok(v1::GetIncidentReportReply { text })
    }

    pub(super) async fn get_accuracy(
        &self,
        operator: String,
        asked: v1::GetAccuracyRequest,
    ) -> Result<v1::GetAccuracyReply, ApiError> {
        let (state, since) = (self.history().current().await?, asked.since_ms.map(Timestamp));
        let (mut verdicts, mut before) = (Verdicts::new(), IncidentId(u64::MAX));
        // Nothing is known of a dropped incident but its verdict.
        if since.is_none() && !self.has_scope(&operator) {
            verdicts.clone_from(state.dropped_verdicts());
        }
        while let Some(page) = self.history().incidents(&state, before, &operator).await? {
            let wanted = page
                .seen_by(&operator)
                .filter(|incident| Some(incident.opened_at) >= since)
                .filter(|incident| {
                    incident.closure.is_none() || report::verdict_of_person(&state, incident).is_some()
                });
            wanted.for_each(|incident| count_verdict(&mut verdicts, incident));
            before = page.end();
        }
        let mut playbooks = BTreeMap::<String, v1::PlaybookAccuracy>::new();
        for ((playbook, verdict), count) in verdicts {
            let row = playbooks.entry(playbook.clone()).or_default();
            row.playbook = playbook;
            match verdict {
                None => row.open = count,
                Some(IncidentVerdict::TruePositive) => row.true_positive = count,
                Some(IncidentVerdict::FalsePositive) => row.false_positive = count,
                Some(IncidentVerdict::Benign) => row.benign = count,
                Some(IncidentVerdict::Duplicate) => row.duplicate = count,
                Some(IncidentVerdict::Inconclusive) => row.inconclusive = count,
            }
        }
        let request = v1::GetPlaybookFiguresRequest {
            since_ms: asked.since_ms.unwrap_or(0),
            playbook: String::new(),
        };
        for figures in Box::pin(self.get_playbook_figures(operator, request))
            .await?
            .playbooks
        {
            if let Some(total) = figures.total.filter(|total| total.agreed + total.disagreed > 0) {
                let row = playbooks.entry(figures.playbook.clone()).or_default();
                (row.playbook, row.agreed, row.disagreed) = (figures.playbook, total.agreed, total.disagreed);
            }
        }
        Ok(v1::GetAccuracyReply {
            playbooks: playbooks.into_values().collect(),
        })
    }

    /// Begins the report of an incident, or else of a run. The caller has checked the run's scope.
    pub(super) async fn begin_report(
        &self,
        operator: &str,
        incident: &str,
        run: &str,
    ) -> Result<(State, Report), ApiError> {
        let history = self.history();
        if run.is_empty() {
            let id = incident.parse()?;
            let mut state = history
                .with_audited_incident(history.current().await?, id)
                .await?;
            state.hide_foreign_runs(operator, id);
            let report = Report::new(&state, incident_for(&state, operator, id)?, Some(operator));
            return Ok((state, report));
        }
        if !incident.is_empty() {
            return Err(invalid("run_id", "name an incident or a run, not both"));
        }
        let id = parse("run_id", run)?;
        let state = history
            .with_audited_runs(history.current().await?, vec![id])
            .await?;
        let run = state.run(&id).ok_or_else(|| not_found("run", id))?;
        let report = Report::of_run(&state, run, Some(operator));
        Ok((state, report))
    }

    pub(super) async fn changed(
        &self,
        operator: &str,
        id: &str,
        change: &IncidentChange,
    ) -> Result<v1::ChangeIncidentReply, ApiError> {
        let id = id.parse()?;
        let mut state = self.history().current().await?;
        state.hide_foreign_runs(operator, id);
        let incident = incident_for(&state, operator, id)?;
        let mut warnings = warnings(&state, incident, change);
        if change.verdict.is_some() {
            let mut overview = Overview::of(&state, incident, Some(operator));
            Box::pin(add_story(&self.actions, &mut overview.attack)).await;
            warnings.extend(
                overview
                    .unfinished()
                    .iter()
                    .map(|line| format!("still open in {}: {}", incident.id, line.plain())),
            );
        }
        Ok(v1::ChangeIncidentReply {
            incident: Some(summary(&state, incident)),
            warnings,
        })
    }
}

/// The runs of an incident that are not below another of them, the oldest first.
pub(super) fn top_runs(state: &State, incident: &Incident) -> Vec<RunId> {
    let runs = BTreeSet::from_iter(incident.runs.iter().copied());
    let is_top = |run: &RunId| state.line_of(*run).intersection(&runs).count() == 1;
    runs.iter().copied().filter(is_top).collect()
}

pub(super) fn incident_for<'a>(
    state: &'a State,
    operator: &str,
    id: IncidentId,
) -> Result<&'a Incident, ApiError> {
    state
        .incident_for(Some(operator), id)
        .map_err(|refusal| match refusal {
            // In this form the denial is audited.
            Refusal::Denied(denial) => ApiError::Denied(denial),
            other => other.into(),
        })
}

fn parse_change(id: IncidentId, text: &str) -> Result<IncidentChange, ApiError> {
    let mut change = parse_json("change_json", text)?;
    if let Value::Object(fields) = &mut change {
        fields.insert("incident".into(), id.to_string().into());
    }
    checked(catalogue::INCIDENT_UPDATE.name, "change", change)
}

/// A person's change has the limits of a playbook's action.
fn checked(action: &str, field: &'static str, change: Value) -> Result<IncidentChange, ApiError> {
    let action = catalogue::find(action).expect("the catalogue declares it");
    match action.check_parameters(&change).as_slice() {
        [] => serde_json::from_value(change).map_err(|error| invalid(field, error)),
        problems => Err(invalid(field, problems.join("; "))),
    }
}

fn warnings(state: &State, incident: &Incident, change: &IncidentChange) -> Vec<String> {
    let (id, mut warnings) = (incident.id, Vec::new());
    if let Some(owner) = &change.owner {
        if state.permits(owner, engine::access::Permission::View).is_err() {
            warnings.push(format!(
                "{owner} has no role in this cluster: check the spelling, unless it is a team"
            ));
        } else if state.incident_in_queue_of(Some(owner), id).is_err() {
            warnings.push(format!("{id} is outside the scope of {owner}, who cannot see it"));
        }
    }
    if change.verdict.is_some() {
        let active = state
            .with_descendants(&incident.runs)
            .into_iter()
            .filter(|run| !run.status.is_end());
        warnings.extend(active.map(|run| {
            format!(
                "a run of {id} is still active: `cordon run cancel {}` ends it",
                run.id
            )
        }));
        let open = incident.tasks.iter().filter(|task| task.done_by.is_none());
        warnings.extend(open.map(|task| format!("a task of {id} is still open: {}", task.text)));
    }
    warnings
}

/// Summaries with their `words_found` and `hosts`. Both have only what `get_incident` would show this person.
fn summaries<'a>(
    state: &State,
    incidents: impl Iterator<Item = &'a Incident>,
    operator: &str,
    words: &str,
) -> Vec<v1::IncidentSummary> {
    let words = Vec::from_iter(
        words
            .split_whitespace()
            .take(FIND_WORDS_MAX)
            .map(str::to_lowercase),
    );
    let mut state = state.clone();
    let searched = |incident: &Incident| {
        let is_open = incident.closure.is_none();
        if words.is_empty() && !is_open {
            return summary(&state, incident);
        }
        state.hide_foreign_runs(operator, incident.id);
        let mut names = Vec::new();
        let shown = state.incidents().get(incident.id);
        if let Some(shown) = shown.filter(|_| !words.is_empty()) {
            names.extend(state.hosts_of_incident(shown).into_iter().map(AgentId::as_str));
            names.extend(shown.observables.iter().map(|seen| seen.value.as_str()));
            for row in shown.rows() {
                names.extend(row.subject.iter().chain(&row.entities).map(triage::Entity::name));
            }
        }
        let text = names.join(" ").to_lowercase();
        v1::IncidentSummary {
            words_found: words
                .iter()
                .filter(|word| text.contains(*word))
                .cloned()
                .collect(),
            hosts: shown
                .filter(|_| is_open)
                .map(|shown| hosts(&state, shown, operator)),
            ..summary(&state, incident)
        }
    };
    incidents.map(searched).collect()
}

fn hosts(state: &State, incident: &Incident, operator: &str) -> v1::IncidentHosts {
    let (view, doubts) = (state.view_of(operator), state.doubts(incident, state.now()));
    let unwatched = doubts.iter().filter_map(|doubt| match doubt {
        Doubt::Blind(hosts) => Some(hosts.keys()),
        Doubt::NotExamined | Doubt::UnreadProviders(_) => None,
    });
    let mut truncated = false;
    let mut list = |hosts: BTreeSet<&AgentId>| {
        let mut visible = hosts.into_iter().filter(|host| view.has_host(host));
        let first = visible
            .by_ref()
            .take(INCIDENT_HOSTS_MAX)
            .map(ToString::to_string)
            .collect();
        truncated |= visible.next().is_some();
        first
    };
    v1::IncidentHosts {
        affected: list(state.hosts_of_incident(incident)),
        reached: list(incident.attack.reached_hosts()),
        unwatched: list(unwatched.flatten().collect()),
        truncated,
    }
}

/// Whether the host belongs to the incident, without the runs that the operator may not see.
fn has_host(state: &State, id: IncidentId, operator: &str, host: &str) -> bool {
    let is_listed = |state: &State| {
        let hosts = state
            .incidents()
            .get(id)
            .map(|incident| state.hosts_of_incident(incident));
        hosts.is_some_and(|hosts| hosts.iter().any(|one| one.as_str() == host))
    };
    if !is_listed(state) {
        return false;
    }
    let mut visible = state.clone();
    visible.hide_foreign_runs(operator, id);
    is_listed(&visible)
}

fn summary(state: &State, incident: &Incident) -> v1::IncidentSummary {
    v1::IncidentSummary {
        containment: state
            .containment(incident, state.now())
            .map(|containment| containment.as_str().to_owned()),
        id: incident.id.to_string(),
        title: incident.title.clone(),
        category: incident.category.clone(),
        severity: incident.severity.as_str().to_owned(),
        status: incident.status().to_owned(),
        priority: incident.priority.clone(),
        owner: incident.owner.clone(),
        verdict: incident
            .closure
            .as_ref()
            .map(|closure| closure.verdict.as_str().to_owned()),
        opened_at_ms: incident.opened_at.0,
        words_found: Vec::new(),
        hosts: None,
        score: incident.score(),
        alerts: incident.rows().iter().map(|row| row.count).sum(),
        acknowledged_by: incident.acknowledged_by().cloned(),
        reason: incident
            .alerts
            .as_ref()
            .and_then(|alerts| Some(alerts.assessment.reasons.first()?.text.clone())),
        runs: incident.runs.len() as u32,
        open_tasks: incident
            .tasks
            .iter()
            .filter(|task| task.done_by.is_none())
            .count() as u32,
    }
}

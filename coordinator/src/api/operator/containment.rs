//! Turns the plan of an incident into a run. A plan that is too old, or was replaced, starts nothing.

use std::collections::BTreeSet;

use catalogue::Impact;
use catalogue::contain::{Item, Proposal, WATCH_MS};
use contain::plan::{ChoiceError, PROPOSAL_AGE_MS_MAX, has_expired};
use engine::command::incidents::IncidentId;
use engine::id::{Digest, RequestId, RunId};
use engine::plan::{Draft, Plan, PlannedStep, WarningKind};
use engine::{Refusal, Reply, State};
use proto::v1;

use super::incidents::incident_for;
use super::runs::expected_hash;
use super::{Operators, parse};
use crate::actions::incident::records;
use crate::error::{ApiError, invalid};

/// The playbook that carries a plan out.
const PLAYBOOK: &str = "library:contain";

/// Some items of an incident's plan, and the run that would carry them out.
struct Containment {
    incident: IncidentId,
    proposal_sha256: Digest,
    items: Vec<v1::ContainmentItem>,
    gaps: Vec<String>,
    /// After an intrusion, a run without items still keeps the evidence and begins the watch.
    is_empty: bool,
    plan: Plan,
    /// The names of the steps that change nothing, because no chosen item is theirs.
    unused_steps: BTreeSet<String>,
}

impl Operators {
    pub(super) async fn plan_containment(
        &self,
        operator: String,
        asked: v1::PlanContainmentRequest,
    ) -> Result<v1::ContainmentPlan, ApiError> {
        let choice = asked.choice.unwrap_or_default();
        let containment = Box::pin(self.containment(&operator, &asked.id, choice, None)).await?;
        let mut preview = crate::api::plan::plan(&containment.plan);
        preview
            .steps
            .retain(|step| !containment.unused_steps.contains(&step.name));
        let mut shown = containment.plan;
        shown
            .steps
            .retain(|step| !containment.unused_steps.contains(&step.name));
        preview.above_observe = shown.above_observe();
        Ok(v1::ContainmentPlan {
            proposal_sha256: containment.proposal_sha256.to_string(),
            items: containment.items,
            gaps: containment.gaps,
            preview: Some(preview),
            is_empty: containment.is_empty,
        })
    }

    pub(super) async fn contain_incident(
        &self,
        operator: String,
        asked: v1::ContainIncidentRequest,
    ) -> Result<v1::StartRunReply, ApiError> {
        let (expected, request) = (
            expected_hash(&asked.plan_sha256)?,
            super::request(&asked.request_id)?,
        );
        let id: IncidentId = asked.id.parse()?;
        // The first request's run uses the plan up, so a repeat cannot be planned again.
        if let Some(run) = self
            .control
            .local(|state| run_of_request(state, request, &operator, id))?
        {
            return self.describe_start(run, Some(id), Vec::new()).await;
        }
        self.refuse_archived_incident(&operator, id).await?;
        let choice = asked.choice.unwrap_or_default();
        let containment = Box::pin(self.containment(&operator, &asked.id, choice, request)).await?;
        if containment.is_empty {
            let why = format!("no item is chosen and {id} shows no intrusion, so nothing was started");
            return Err(Refusal::State(why).into());
        }
        let incident = Some(containment.incident);
        self.start_planned(
            operator,
            &asked.request_id,
            containment.plan,
            expected,
            incident,
            None,
        )
        .await
    }

    /// Refuses a run that carries out an expired plan. Older commands fill in its inputs themselves, and judge the
    /// plan's age by their own clock.
    pub(super) async fn check_age_of_proposal(
        &self,
        operator: &str,
        draft: &Draft,
        request: Option<RequestId>,
    ) -> Result<(), ApiError> {
        let mut actions = draft.manifest().steps.iter().filter_map(|step| step.action());
        if !actions.any(|action| action.name == catalogue::CONTAIN_VERIFY.name) {
            return Ok(());
        }
        let input = |name: &str| draft.inputs()[name].as_str().unwrap_or_default();
        // `contain.verify` refuses what is not a proposal of the incident.
        let (Ok(incident), Ok(sha256)) = (input("incident").parse(), input("proposal").parse::<Digest>())
        else {
            return Ok(());
        };
        let needs_check = self.control.local(|state| {
            let is_repeat = request.is_some_and(|request| state.answer_to(&request).is_some());
            let found = state.incident_in_queue_of(Some(operator), incident);
            !is_repeat && found.is_ok_and(|found| found.evidence.contains(&sha256))
        });
        if !needs_check {
            return Ok(());
        }
        let proposal = Box::pin(records::read::<Proposal>(&self.actions, sha256)).await;
        let proposal = proposal.map_err(|why| unreadable(incident, &why))?;
        if has_expired(&proposal, self.control.raft().now().0) {
            return Err(expired(incident));
        }
        Ok(())
    }

    async fn containment(
        &self,
        operator: &str,
        id: &str,
        choice: v1::ContainmentChoice,
        request: Option<RequestId>,
    ) -> Result<Containment, ApiError> {
        let (state, id) = self.state_with_incident(operator, id).await?;
        let incident = incident_for(&state, operator, id)?;
        let (id, attack) = (
            incident.id,
            self.overview(&state, incident, operator).await.attack,
        );
        let sha256 = (attack.proposal_sha256).ok_or_else(|| {
            ApiError::NoRecentPlan(format!(
                "{id} has no plan within your scope that waits to be carried out"
            ))
        })?;
        let Some(proposal) = &attack.proposal else {
            return Err(unreadable(id, attack.unread.as_deref().unwrap_or_default()));
        };
        if attack.proposal_has_expired && !attack.proposal_lacks.is_empty() {
            let why = format!("the story of {id} has grown since its plan was made");
            return Err(ApiError::NoRecentPlan(why));
        }
        if attack.proposal_has_expired {
            return Err(expired(id));
        }
        if !choice.proposal_sha256.is_empty() && sha256 != parse("proposal_sha256", &choice.proposal_sha256)?
        {
            return Err(ApiError::PlanReplaced(id));
        }
        let chosen = contain::plan::choose(proposal, &choice.include, &choice.skip).map_err(bad_choice)?;
        let watch_ms = Some(choice.watch_ms).filter(|ms| *ms > 0);
        if watch_ms.is_some_and(|ms| !WATCH_MS.contains(&ms)) {
            return Err(invalid("watch_ms", "a watch lasts between 1m and 365d"));
        }
        let inputs = contain::plan::inputs(&id.to_string(), &sha256.to_string(), proposal, &chosen, watch_ms);
        let run = v1::PlanRunRequest {
            playbook: PLAYBOOK.to_owned(),
            inputs_json: inputs.to_string(),
            break_glass: choice.break_glass,
            wait_offline_ms: choice.wait_offline_ms,
            ..Default::default()
        };
        let mut plan = self.make_plan(operator.to_owned(), run, request).await?;
        let unused_steps = unused_steps(&plan.steps, &chosen);
        drop_needless_warnings(&mut plan, &unused_steps);
        let chosen_ids = BTreeSet::from_iter(chosen.iter().map(|item| &item.id));
        let describe = |item: &Item| v1::ContainmentItem {
            id: item.id.clone(),
            chosen: chosen_ids.contains(&item.id),
            text: item.text.clone(),
            places: item.places().to_vec(),
            why: item.why.clone(),
            breaks: item.breaks.clone().unwrap_or_default(),
        };
        Ok(Containment {
            incident: id,
            proposal_sha256: sha256,
            items: proposal.items.iter().map(describe).collect(),
            gaps: proposal.gaps.clone(),
            is_empty: chosen.is_empty() && attack.intrusion().is_none(),
            plan,
            unused_steps,
        })
    }
}

/// The run that an earlier request with this id has started.
fn run_of_request(
    state: &State,
    request: Option<RequestId>,
    operator: &str,
    incident: IncidentId,
) -> Result<Option<RunId>, Refusal> {
    let Some(Reply::RunStarted { run }) = request.and_then(|request| state.answer_to(&request)) else {
        return Ok(None);
    };
    let is_own = state.run(run).is_some_and(|run| run.requester == operator);
    let incident = state.incident_in_queue_of(Some(operator), incident)?;
    if !is_own || !incident.runs.contains(run) {
        return Err(Refusal::RequestReused);
    }
    Ok(Some(*run))
}

fn unused_steps(steps: &[PlannedStep], chosen: &[&Item]) -> BTreeSet<String> {
    let used = BTreeSet::from_iter(chosen.iter().map(|item| item.change.step().name()));
    let is_unused =
        |step: &&PlannedStep| step.impact > Some(Impact::Collect) && !used.contains(step.name.as_str());
    steps
        .iter()
        .filter(is_unused)
        .map(|step| step.name.clone())
        .collect()
}

/// Keeps the warnings about what will happen. The plan itself says what cannot be undone, an incident may be about
/// accounts alone, and the playbooks that the run starts only observe.
fn drop_needless_warnings(plan: &mut Plan, unused_steps: &BTreeSet<String>) {
    let starting = plan.steps.iter().filter(|step| step.starts.is_some());
    let silent_steps = BTreeSet::from_iter(starting.map(|step| &step.name).chain(unused_steps));
    plan.warnings.retain(|warning| {
        let is_of_silent_step = warning
            .step
            .as_ref()
            .is_some_and(|step| silent_steps.contains(step));
        warning.kind == WarningKind::Other && !is_of_silent_step
    });
}

fn expired(incident: IncidentId) -> ApiError {
    let age = catalogue::format_duration(PROPOSAL_AGE_MS_MAX);
    ApiError::NoRecentPlan(format!(
        "the plan of {incident} is older than {age}, so the hosts may have changed"
    ))
}

fn unreadable(incident: IncidentId, why: &str) -> ApiError {
    ApiError::NoRecentPlan(format!("the plan of {incident} cannot be read: {why}"))
}

fn bad_choice(error: ChoiceError) -> ApiError {
    match error {
        ChoiceError::Unknown(id) => ApiError::Item(format!("the plan has no item `{id:.80}`")),
        ChoiceError::Contradictory(id) => {
            ApiError::Item(format!("the item {id} is both included and skipped"))
        }
    }
}

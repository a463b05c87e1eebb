//! Builds plans from a copy of the state, off the threads that serve requests.

use std::collections::BTreeSet;
use std::sync::Arc;

use engine::Refusal;
use engine::id::RequestId;
use engine::plan::{CompiledPlaybooks, Draft, Plan, PlanError};
use playbook::YaraRules;
use proto::v1;
use serde_json::{Value, json};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use super::Operators;
use super::lift::Lift;
use super::scope::Object;
use crate::api::plan;
use crate::error::{ApiError, invalid};

/// A plan, with warnings from the compiler and about this node's connections.
pub(super) struct PlanWithWarnings {
    pub plan: Plan,
    pub warnings: Vec<String>,
}

/// A compiled playbook with bound inputs, before its targets are resolved.
struct BoundPlaybook {
    draft: Draft,
    /// The compiler's warnings.
    warnings: Vec<String>,
    /// The YARA rules that steps use, where known before the run.
    rules: Vec<YaraRules>,
}

impl Operators {
    pub(super) async fn plan_run(
        &self,
        operator: String,
        asked: v1::PlanRunRequest,
    ) -> Result<v1::Plan, ApiError> {
        let drafted = self.make_plan(operator, asked, None).await?;
        Ok(plan::plan(&drafted.plan, drafted.warnings))
    }

    /// Builds a plan from this node's state, which the choke point has brought up to date for this call. `request`
    /// identifies the start request, so that a retry does not conflict with the run that it has already started.
    pub(super) async fn make_plan(
        &self,
        operator: String,
        asked: v1::PlanRunRequest,
        request: Option<RequestId>,
    ) -> Result<PlanWithWarnings, ApiError> {
        let v1::PlanRunRequest {
            playbook_yaml,
            inputs_json,
            break_glass,
            edr_connection,
            wait_offline_ms,
        } = asked;
        let permit = CpuPermit::acquire(&self.planning).await?;
        let config = self.control.local(engine::State::config);
        let playbook_yaml: Arc<str> = playbook_yaml.into();
        let (text, playbooks) = (playbook_yaml.clone(), self.compiled.clone());
        let (actions, lift) = self
            .control
            .local(|state| (state.custom_actions(), Lift::find(state, &operator, &inputs_json)));
        let actions = actions.behind(lift.as_ref().map(Lift::inverse));
        let has_scope = self.has_scope(&operator);
        let (asked, hosts_to_check) = permit
            .run(move || {
                let asked = bind(&playbooks, &text, &actions, &inputs_json, config, wait_offline_ms)?;
                lift.map_or(Ok(()), |lift| lift.check(&asked.draft))?;
                let hosts = if has_scope {
                    asked.draft.named_hosts()
                } else {
                    BTreeSet::new()
                };
                Ok((asked, hosts))
            })
            .await?;
        let BoundPlaybook {
            draft,
            mut warnings,
            rules,
        } = asked;
        // `--host` fills this input, also of a playbook that then selects among all hosts.
        let given = draft.inputs()["hosts"].as_array().into_iter().flatten();
        let given = given
            .filter_map(Value::as_str)
            .filter(|_| has_scope && hosts_to_check.is_empty());
        for host in Vec::from_iter(hosts_to_check.iter().cloned().chain(given.map(str::to_owned))) {
            self.check_scope(&operator, Object::Host(host)).await?;
        }
        self.check_rules(&operator, &playbook_yaml, &rules).await?;
        let now = self.control.raft().now();
        let cluster_view = self
            .control
            .local(|state| draft.operator_view(state, &operator, request, now));
        if let Some(reason) = &break_glass {
            self.control
                .local(|state| state.check_break_glass(&operator, reason))?;
            warnings.extend(self.unheard_glass());
        }
        let cluster_view = cluster_view.breaking_glass(break_glass).with_edrs(
            &self.actions.edrs(),
            Some(edr_connection).filter(|name| !name.is_empty()),
        );
        let scope = self.control.local(|state| state.scope_of(&operator).clone());
        if !scope.is_whole_fleet() && hosts_to_check.is_empty() {
            warnings.push(format!(
                "only hosts within the scope of {operator} are selected: {scope}"
            ));
        }
        // Any coordinator may come to lead, and then makes the calls of this run with its own settings.
        warnings.extend(self.health.differences());
        let connections = self.actions.connections_for(&operator);
        permit
            .run(move || {
                let plan = draft.make_plan(&cluster_view, &operator).map_err(refused)?;
                warnings.extend(crate::actions::plan::warnings(&connections, &plan));
                Ok(PlanWithWarnings { plan, warnings })
            })
            .await
    }
}

/// A permit for CPU-heavy work. The work keeps it until it is done, also when the caller has hung up.
pub(super) struct CpuPermit(Arc<OwnedSemaphorePermit>);

impl CpuPermit {
    pub(super) async fn acquire(permits: &Arc<Semaphore>) -> Result<CpuPermit, ApiError> {
        let permit = permits.clone().acquire_owned().await;
        permit
            .map(|permit| CpuPermit(Arc::new(permit)))
            .map_err(|closed| ApiError::Internal(format!("cannot start CPU-heavy work: {closed}")))
    }

    pub(super) async fn run<R: Send + 'static>(
        &self,
        work: impl FnOnce() -> Result<R, ApiError> + Send + 'static,
    ) -> Result<R, ApiError> {
        let permit = self.0.clone();
        run_blocking(move || {
            let result = work();
            drop(permit);
            result
        })
        .await
    }
}

/// Runs CPU-heavy work on a thread of its own, so that calls are answered and the log is applied meanwhile.
pub(super) async fn run_blocking<R: Send + 'static>(
    work: impl FnOnce() -> Result<R, ApiError> + Send + 'static,
) -> Result<R, ApiError> {
    tokio::task::spawn_blocking(work)
        .await
        .map_err(|error| ApiError::Internal(format!("a background task failed: {error}")))?
}

fn bind(
    playbooks: &CompiledPlaybooks,
    playbook_yaml: &Arc<str>,
    actions: &playbook::CustomActions,
    inputs_json: &str,
    config: Value,
    wait_offline_ms: u64,
) -> Result<BoundPlaybook, ApiError> {
    let compiled = playbooks
        .compile(playbook_yaml, actions)
        .map_err(|problems| ApiError::Playbook(problems.to_string()))?;
    let given: Value = match inputs_json {
        "" => json!({}),
        text => super::parse_json("inputs_json", text)?,
    };
    let warnings = compiled.warnings.iter().map(playbook::Problem::in_line).collect();
    let hashed = match wait_offline_ms {
        0 => compiled.manifest.clone(),
        ms => {
            // It has the limits of any duration in a playbook.
            let ms = catalogue::parse_duration(&format!("{ms}ms"))
                .map_err(|error| invalid("wait_offline_ms", error))?;
            compiled.manifest.waiting_for_offline_hosts(ms)
        }
    };
    let draft =
        Draft::bind(hashed, &given, config).map_err(|problems| ApiError::Playbook(problems.to_string()))?;
    let rules = YaraRules::of(
        draft.manifest(),
        &compiled.loops,
        draft.inputs(),
        Some(draft.config()),
    );
    Ok(BoundPlaybook {
        draft,
        warnings,
        rules,
    })
}

fn refused(error: PlanError) -> ApiError {
    match error {
        PlanError::Targets(problems) => ApiError::Playbook(problems.to_string()),
        PlanError::FactsDecide { .. } | PlanError::HostDecides { .. } | PlanError::Unconfirmed { .. } => {
            ApiError::FactsDecide(error)
        }
        PlanError::Limits { .. } => ApiError::Playbook(error.to_string()),
        PlanError::AllHeld { .. } => ApiError::Refused(Refusal::State(error.to_string())),
    }
}

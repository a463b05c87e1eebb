//! Builds plans from a copy of the state, off the threads that serve requests.

use std::collections::BTreeSet;
use std::sync::Arc;

use engine::Refusal;
use engine::id::RequestId;
use engine::plan::{CompiledPlaybooks, Draft, Plan, PlanError, Warning};
use playbook::YaraRules;
use proto::v1;
use serde_json::{Value, json};

use super::Operators;
use super::continuation::FailedRun;
use super::lift::Lift;
use super::scope::Object;
use crate::api::plan;
use crate::cpu::CpuPermit;
use crate::error::{ApiError, invalid};

/// A compiled playbook with bound inputs, before its targets are resolved.
struct BoundPlaybook {
    draft: Draft,
    /// The compiler's warnings.
    warnings: Vec<Warning>,
    /// The YARA rules that steps use, where known before the run.
    rules: Vec<YaraRules>,
}

impl Operators {
    pub(super) async fn plan_run(
        &self,
        operator: String,
        asked: v1::PlanRunRequest,
    ) -> Result<v1::Plan, ApiError> {
        let continues_run_id = asked.continues.clone().unwrap_or_default().run_id;
        Ok(v1::Plan {
            continues_run_id,
            ..plan::plan(&self.make_plan(operator, asked, None).await?)
        })
    }

    /// Builds a plan from this node's state, which the choke point has brought up to date for this call. `request`
    /// identifies the start request, so that a retry does not conflict with the run that it has already started.
    /// The plan also gets the compiler's warnings, and those about this node's connections.
    pub(super) async fn make_plan(
        &self,
        operator: String,
        asked: v1::PlanRunRequest,
        request: Option<RequestId>,
    ) -> Result<Plan, ApiError> {
        let v1::PlanRunRequest {
            playbook,
            playbook_yaml,
            inputs_json,
            break_glass,
            edr_connection,
            wait_offline_ms,
            continues,
        } = asked;
        let failed = self.failed_run(&operator, continues.as_ref()).await?;
        let permit = CpuPermit::acquire(&self.planning).await?;
        let config = self.control.local(engine::State::config);
        let playbook_yaml: Arc<str> = match playbook.as_str() {
            "" => playbook_yaml.into(),
            name => self.text_named(name)?,
        };
        let (text, playbooks) = (playbook_yaml.clone(), self.compiled.clone());
        let (actions, lift) = self
            .control
            .local(|state| (state.custom_actions(), Lift::find(state, &operator, &inputs_json)));
        let actions = actions.behind(lift.as_ref().map(Lift::inverse));
        let (has_scope, earlier) = (self.has_scope(&operator), failed.clone());
        let (asked, hosts_to_check) = permit
            .run(move || {
                let asked = bind(
                    &playbooks,
                    &text,
                    &actions,
                    &inputs_json,
                    earlier.as_ref(),
                    config,
                    wait_offline_ms,
                )?;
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
        self.check_age_of_proposal(&operator, &draft, request).await?;
        self.check_rules(&operator, &playbook_yaml, &rules).await?;
        let now = self.control.raft().now();
        let cluster_view = self.control.local(|state| {
            let view = draft.operator_view(state, &operator, request, now);
            match &failed {
                Some(failed) => view.with_event(state, (*failed.event).clone(), (*failed.group).clone()),
                None => view,
            }
        });
        if let Some(reason) = &break_glass {
            self.control
                .local(|state| state.check_break_glass(&operator, reason))?;
            warnings.extend(crate::actions::readiness::unheard_glass(&self.actions).map(Warning::of_run));
        }
        let cluster_view = cluster_view.breaking_glass(break_glass).with_edrs(
            &self.actions.edrs(),
            Some(edr_connection).filter(|name| !name.is_empty()),
        );
        let scope = self.control.local(|state| state.scope_of(&operator).clone());
        if !scope.is_whole_fleet() && hosts_to_check.is_empty() {
            warnings.push(Warning::of_run(format!(
                "only hosts within the scope of {operator} are selected: {scope}"
            )));
        }
        // Any coordinator may come to lead, and then makes the calls of this run with its own settings.
        warnings.extend(self.health.differences().into_iter().map(Warning::of_run));
        let connections = self.actions.connections_for(&operator);
        let stores = self.control.local(|state| state.stores().clone());
        let mut plan = permit
            .run(move || {
                let mut plan = draft.make_plan(&cluster_view, &operator).map_err(refused)?;
                warnings.extend(crate::actions::plan::warnings(&connections, &stores, &plan));
                plan.warnings.splice(0..0, warnings);
                Ok(plan)
            })
            .await?;
        match failed.map(|failed| self.control.local(|state| failed.warnings(state, &plan))) {
            Some(Ok(warnings)) => plan.warnings = [warnings, plan.warnings].concat(),
            // A start may be the repeat of one that has continued the run. `apply` knows that, and refuses any other.
            Some(Err(refusal)) if request.is_none() => return Err(refusal.into()),
            _ => {}
        }
        Ok(plan)
    }
}

fn bind(
    playbooks: &CompiledPlaybooks,
    playbook_yaml: &Arc<str>,
    actions: &playbook::CustomActions,
    inputs_json: &str,
    failed: Option<&FailedRun>,
    config: Value,
    wait_offline_ms: u64,
) -> Result<BoundPlaybook, ApiError> {
    let compiled = playbooks
        .compile(playbook_yaml, actions)
        .map_err(|problems| ApiError::Playbook(problems.to_string()))?;
    let mut given: Value = match inputs_json {
        "" => json!({}),
        text => super::parse_json("inputs_json", text)?,
    };
    let warnings = Warning::of_compiler(&compiled.warnings, playbook_yaml);
    let hashed = match wait_offline_ms {
        0 => compiled.manifest.clone(),
        ms => {
            // It has the limits of any duration in a playbook.
            let ms = catalogue::parse_duration(&format!("{ms}ms"))
                .map_err(|error| invalid("wait_offline_ms", error))?;
            compiled.manifest.waiting_for_offline_hosts(ms)
        }
    };
    if let Some(failed) = failed {
        failed.complete_inputs(&mut given, compiled.manifest.manifest())?;
    }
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

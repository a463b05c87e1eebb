//! Converts plans to wire types.

use std::collections::BTreeMap;

use engine::plan::{Plan, PlannedGate, PlannedHost, PlannedRoute, PlannedStep, Warning, WarningKind};
use playbook::manifest::OnExpiry;
use proto::v1;

use super::convert;

pub fn plan(plan: &Plan) -> v1::Plan {
    let places: BTreeMap<_, u32> = plan.hosts.iter().map(|host| &host.id).zip(0..).collect();
    let set = |(name, hosts): (&String, &Vec<engine::id::AgentId>)| v1::PlannedSet {
        name: name.clone(),
        hosts: hosts.iter().filter_map(|id| places.get(id).copied()).collect(),
    };
    v1::Plan {
        continues_run_id: String::new(),
        sha256: plan.hash.to_string(),
        playbook: plan.manifest.playbook.clone(),
        version: plan.manifest.version,
        manifest_sha256: plan.manifest_hash.to_string(),
        inputs_json: plan.inputs.to_string(),
        fleet: whole(plan.fleet),
        hosts: plan.hosts.iter().map(host).collect(),
        targets: plan.targets.iter().map(set).collect(),
        steps: plan.steps.iter().map(step).collect(),
        above_observe: plan.above_observe(),
        warnings: plan.warning_texts(),
        warning_details: plan.warnings.iter().map(warning).collect(),
    }
}

fn warning(warning: &Warning) -> v1::PlanWarning {
    let kind = match warning.kind {
        WarningKind::NoUndo => v1::PlanWarningKind::NoUndo,
        WarningKind::EmptyTargetSet => v1::PlanWarningKind::EmptyTargetSet,
        WarningKind::Other => v1::PlanWarningKind::Other,
    };
    v1::PlanWarning {
        text: warning.text.clone(),
        step: warning.step.clone().unwrap_or_default(),
        kind: kind.into(),
    }
}

fn host(host: &PlannedHost) -> v1::PlannedHost {
    v1::PlannedHost {
        agent_id: host.id.to_string(),
        online: host.is_online,
        critical: host.is_critical,
        touched: host.is_touched,
    }
}

fn step(step: &PlannedStep) -> v1::PlannedStep {
    v1::PlannedStep {
        name: step.name.clone(),
        finally: step.is_finally,
        kind: step.kind.into(),
        action: step.action.clone(),
        impact: step.impact.map_or("", |impact| impact.as_str()).into(),
        runs_on: step.runs_on.map_or("", |place| place.as_str()).into(),
        target_set: step.set.clone(),
        tasks: step.tasks.map(whole),
        each: step.each.as_ref().map(|each| v1::PlannedItems {
            name: each.name.clone(),
            list_json: each.list.to_string(),
        }),
        when: step.when.clone().unwrap_or_default(),
        parameters_json: step.parameters.to_string(),
        verbatim: step.verbatim.clone(),
        routes: step.routes.iter().map(route).collect(),
        gate: step.gate.as_ref().map(gate),
        policy_gate: step.policy_gate.as_ref().map(gate),
        undo: step.undo.as_str().into(),
        undo_action: step.undo.action().unwrap_or_default().into(),
        starts: step.starts.as_ref().map(|starts| v1::PlannedRun {
            playbook: starts.playbook.clone(),
            version: starts.version.unwrap_or_default(),
            found: starts.found.unwrap_or_default(),
            wait: starts.wait,
        }),
        left_out: step
            .left_out
            .iter()
            .cloned()
            .map(convert::left_out_to_wire)
            .collect(),
    }
}

fn route(planned: &PlannedRoute) -> v1::PlannedRoute {
    let mut wire = v1::PlannedRoute {
        agent_id: planned.host.to_string(),
        ..Default::default()
    };
    match &planned.call {
        Ok((route, with)) => {
            (wire.connection, wire.parameters_json) = (route.connection.clone(), with.to_string());
        }
        Err(problem) => wire.problem.clone_from(problem),
    }
    wire
}

fn gate(gate: &PlannedGate) -> v1::PlannedGate {
    v1::PlannedGate {
        question: gate.is_question,
        when: gate.when.clone().unwrap_or_default(),
        waits: gate.waits.map(whole),
        of: gate.of.map(whole),
        roles: gate.roles.clone(),
        quorum: gate.quorum,
        why: gate.why.clone().unwrap_or_default(),
        expires_ms: gate.expires_ms,
        on_expiry: match gate.on_expiry {
            OnExpiry::Reject => "reject",
            OnExpiry::Escalate => "escalate",
        }
        .into(),
        escalate_to: gate.escalate_to.clone(),
        not_requester: gate.not_requester,
        people: gate.people.clone(),
        people_later: gate.people_later.clone(),
    }
}

/// Converts a count of hosts or tasks, which the engine keeps far below `u32::MAX`.
fn whole(number: usize) -> u32 {
    u32::try_from(number).unwrap_or(u32::MAX)
}

//! What a run would do.

use catalogue::backup::Snapshot;
use proto::v1;
use serde::{Serialize, Serializer, ser::SerializeMap as _};

use super::{Json, LeftOut, TargetSet};

crate::view! {
    pub struct Plan(plan: &v1::Plan) {
        plan_sha256: String = plan.sha256.clone(),
        playbook: String, version: u32, manifest_sha256: String,
        inputs: Json = Json::new(&plan.inputs_json),
        fleet: u32,
        #[serde(skip)] hosts_total: usize = plan.hosts.len(),
        targets: Vec<TargetSet> = plan.targets.iter().map(|set| target_set(plan, set)).collect(),
        offline: Vec<String> = ids(plan.hosts.iter().filter(|host| !host.online)),
        critical: Vec<String> = ids(plan.hosts.iter().filter(|host| host.critical)),
        touched: Vec<String> = ids(plan.hosts.iter().filter(|host| host.touched)),
        above_observe: Vec<String>, steps: Vec<PlannedStep>,
        #[serde(flatten)] warnings: Warnings = Warnings::of(plan),
    }

    pub struct PlannedStep(step: &v1::PlannedStep) {
        name: String, finally: bool, kind: String, action: String, impact: String, runs_on: String,
        target_set: String, tasks: Option<u32>, each: Option<PlannedItems>, when: String,
        parameters: Json = Json::new(&step.parameters_json),
        gate: Option<PlannedGate>, undo: String, undo_action: String, policy_gate: Option<PlannedGate>,
        starts: Option<PlannedRun>, left_out: Vec<LeftOut>,
        #[serde(skip_serializing_if = "Vec::is_empty")] routes: Vec<PlannedRoute>,
        #[serde(skip_serializing_if = "Vec::is_empty")] verbatim: Vec<String>,
        /// The cluster does not know it. `adhoc::snapshots` adds it, and it is not part of the plan's hash.
        #[serde(skip_serializing_if = "Option::is_none")] restores: Option<PlannedRestore> = None,
    }

    pub struct PlannedRoute(route: &v1::PlannedRoute) {
        agent_id: String, connection: String, parameters: Json = Json::new(&route.parameters_json), problem: String,
    }

    pub struct PlannedItems(each: &v1::PlannedItems) { name: String, of: Json = Json::new(&each.list_json) }

    pub struct PlannedRun(run: &v1::PlannedRun) { playbook: String, version: u32, found: u32, wait: bool }

    pub struct PlannedGate(gate: &v1::PlannedGate) {
        kind: &'static str = if gate.question { "question" } else { "gate" },
        #[serde(skip)] question: bool,
        when: String, waits: Option<u32>, of: Option<u32>, roles: Vec<String>, quorum: u32, why: String,
        expires_ms: u64, on_expiry: String, escalate_to: Vec<String>, not_requester: bool,
        people: Vec<String>, people_later: Vec<String>,
    }
}

/// The warnings of a plan. Its JSON has their texts as `warnings`, and all their fields as `warning_details`.
#[derive(Clone, Debug, Default)]
pub struct Warnings(pub Vec<Warning>);

#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Warning {
    pub text: String,
    /// None: it is about the whole run.
    pub step: Option<String>,
    pub kind: WarningKind,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum WarningKind {
    /// It advises the playbook's author to add an undo.
    NoUndo,
    EmptyTargetSet,
    Other,
}

impl Warnings {
    fn of(plan: &v1::Plan) -> Warnings {
        let mut details = plan.warning_details.clone();
        // A coordinator of 0.4.0 sends only the texts.
        if details.is_empty() {
            details.extend(plan.warnings.iter().map(|text| v1::PlanWarning {
                text: text.clone(),
                ..Default::default()
            }));
        }
        let convert = |warning: v1::PlanWarning| Warning {
            kind: match warning.kind() {
                v1::PlanWarningKind::NoUndo => WarningKind::NoUndo,
                v1::PlanWarningKind::EmptyTargetSet => WarningKind::EmptyTargetSet,
                v1::PlanWarningKind::Other => WarningKind::Other,
            },
            step: Some(warning.step).filter(|step| !step.is_empty()),
            text: warning.text,
        };
        Warnings(details.into_iter().map(convert).collect())
    }

    pub fn texts(&self) -> Vec<String> {
        self.0.iter().map(|warning| warning.text.clone()).collect()
    }

    /// Removes the warnings of one kind.
    pub fn remove(&mut self, kind: WarningKind) {
        self.0.retain(|warning| warning.kind != kind);
    }
}

impl Serialize for Warnings {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut fields = serializer.serialize_map(Some(2))?;
        fields.serialize_entry("warnings", &self.texts())?;
        fields.serialize_entry("warning_details", &self.0)?;
        fields.end()
    }
}

/// The snapshots that a step of `backup.restore` would take now.
#[derive(Clone, Debug, Default, Serialize)]
pub struct PlannedRestore {
    /// Why nothing is known of any host. Empty if `hosts` has the answers.
    pub unknown: String,
    /// The run that asked the hosts. Empty: there was none.
    pub run_id: String,
    pub hosts: Vec<HostSnapshots>,
}

/// One host's answer to `backup.plan`.
#[derive(Clone, Debug, Default, Serialize)]
pub struct HostSnapshots {
    pub agent_id: String,
    pub snapshots: Vec<Snapshot>,
    pub skipped: Vec<Snapshot>,
    /// Why the host named no snapshots. Empty if it answered.
    pub problem: String,
}

fn target_set(plan: &v1::Plan, set: &v1::PlannedSet) -> TargetSet {
    TargetSet {
        name: set.name.clone(),
        agent_ids: ids(set.hosts.iter().filter_map(|&at| plan.hosts.get(at as usize))),
    }
}

fn ids<'a>(hosts: impl Iterator<Item = &'a v1::PlannedHost>) -> Vec<String> {
    hosts.map(|host| host.agent_id.clone()).collect()
}

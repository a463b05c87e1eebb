//! Chooses the hosts that an EDR isolates, and shows what it will be asked.

use std::collections::{BTreeMap, BTreeSet};

use catalogue::measure::{CONNECTION_LABEL, DEVICE_LABEL};
use catalogue::{Action, RunsOn};
use playbook::manifest::{Kind, Manifest};
use serde_json::Value;

use super::cluster_view::{AgentView, ClusterView};
use super::{PlannedStep, Sets, name_some};
use crate::id::AgentId;
use crate::level::ROUTES_LEVEL;
use crate::plan_hash::set_of;
use crate::route::{Route, Routes, routable};
use crate::state::fleet::agents::reported_os;

/// A host of a step that needs its EDR.
#[derive(Clone, Debug, PartialEq)]
pub struct PlannedRoute {
    /// The host.
    pub host: AgentId,
    /// The route, and the parameters of the call as far as they are known. The error says why there is no such call.
    pub call: Result<(Route, Value), String>,
}

/// The targets that need an EDR.
#[derive(Default)]
pub(super) struct HostRoutes {
    pub found: Routes,
    /// Why the others have no route. Their tasks go to their agents.
    missing: BTreeMap<AgentId, String>,
}

impl HostRoutes {
    /// Looks at the hosts of each step whose action or `compensate` follows routes.
    pub fn choose(manifest: &Manifest, targets: &Sets, view: &ClusterView) -> HostRoutes {
        let mut sets = BTreeMap::new();
        for step in manifest.steps.iter().chain(&manifest.finally) {
            if let Kind::Do { action, .. } = &step.kind {
                let undo = || routable(&step.compensate.as_ref()?.action);
                sets.extend(set_of(step).zip(routable(action).or_else(undo)));
            }
        }
        let mut routes = HostRoutes::default();
        for (set, action) in sets {
            let hosts = targets
                .get(set)
                .into_iter()
                .flatten()
                .filter_map(|id| view.get(id));
            for host in hosts.filter(|host| needs_edr(host, action, view)) {
                match route_of(host, action, view) {
                    Ok(route) => routes.found.extend([(host.id.clone(), route)]),
                    Err(why) => routes.missing.extend([(host.id.clone(), why)]),
                }
            }
        }
        routes
    }

    /// Sets [`PlannedStep::routes`], and returns the warnings about them. `hosts` are those that the step may act on.
    pub fn add_to_step(
        &self,
        step: &mut PlannedStep,
        hosts: impl FnOnce() -> Vec<AgentId>,
        inputs: &Value,
    ) -> Vec<String> {
        let Some(action) = routable(&step.action).filter(|_| step.runs_on == Some(RunsOn::Agent)) else {
            return Vec::new();
        };
        let planned = |host: AgentId| {
            let call = match self.found.get(&host) {
                Some(route) => route
                    .parameters(action, step.parameters.clone(), inputs)
                    .map(|with| (route.clone(), with)),
                None => Err(self.missing.get(&host)?.clone()),
            };
            Some(PlannedRoute { host, call })
        };
        step.routes = hosts().into_iter().filter_map(planned).collect();

        let (mut connections, mut problems) = (BTreeSet::new(), BTreeMap::<&str, Vec<&str>>::new());
        for PlannedRoute { host, call } in &step.routes {
            match call {
                Ok((route, _)) => connections.extend([&route.connection]),
                Err(why) => problems.entry(why).or_default().push(host.as_str()),
            }
        }
        let name = &step.name;
        let mut warnings =
            Vec::from_iter(problems.into_iter().map(|(why, hosts)| {
                format!("step {name} will fail on {}, because {why}", name_some(&hosts))
            }));
        warnings.extend(connections.into_iter().filter(|_| action.inverse.is_some()).map(|connection| format!(
            "step {name}: {connection} isolates its hosts until they are released. `ttl` and `allow` do not apply to \
             them, and their agents go offline unless the EDR exempts the coordinators"
        )));
        warnings
    }
}

fn needs_edr(host: &AgentView, action: &Action, view: &ClusterView) -> bool {
    let os = match view.level >= ROUTES_LEVEL {
        true => host.platform.as_str(),
        // No host gets a route at this level, so its own word only leads to a warning.
        false if !view.unattended => reported_os(&host.facts).unwrap_or_default(),
        false => return false,
    };
    (view.level >= ROUTES_LEVEL && host.labels.contains_key(CONNECTION_LABEL))
        || (catalogue::PLATFORMS.contains(&os) && !action.runs_on_platform(os))
}

/// The error continues the sentence "the step will fail, because".
fn route_of(host: &AgentView, action: &Action, view: &ClusterView) -> Result<Route, String> {
    if view.level < ROUTES_LEVEL {
        return Err(format!(
            "no step reaches an EDR before all coordinators are upgraded (feature level {ROUTES_LEVEL}): until then, run \
             `cordon do {} -- connection=NAME device=HOST`",
            action.name
        ));
    }
    let device = host.labels.get(DEVICE_LABEL);
    if device.is_none() && host.unconfirmed && view.unattended {
        return Err("an id that no admin has confirmed may be the name of another device".to_owned());
    }
    let connection = match (
        host.labels.get(CONNECTION_LABEL),
        &view.chosen_edr,
        &view.edrs[..],
    ) {
        (Some(labelled), _, _) => labelled,
        (None, Some(chosen), edrs) if edrs.contains(chosen) => chosen,
        (None, None, [only]) => only,
        (None, _, edrs) => {
            let advice = match edrs {
                [] => {
                    "set one up with `cordon connection add defender` or `cordon connection add crowdstrike`"
                        .to_owned()
                }
                _ => format!(
                    "choose one of {} with the host's label {CONNECTION_LABEL}, or with `cordon isolate --connection`",
                    edrs.join(", ")
                ),
            };
            return Err(format!(
                "a Windows host is isolated over a connection to its EDR: {advice}"
            ));
        }
    };
    Ok(Route {
        connection: connection.clone(),
        device: device.map_or_else(|| host.id.to_string(), String::clone),
    })
}

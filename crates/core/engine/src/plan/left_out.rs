//! Predicts the hosts that a step will skip or never reach.

use std::collections::{BTreeMap, BTreeSet};

use expr::eval::{Scope, steps_taken};
use playbook::manifest::{Manifest, NeedState, Step};

use super::cluster_view::ClusterView;
use super::{Sets, set_of};
use crate::explain::LeftOut;
use crate::id::AgentId;
use crate::limits::GATE_STEPS_MAX;
use crate::planner::{here_skipped, target_value};
use crate::sources::Sources;

/// Hosts, with the name of the step that is skipped there.
type Skipped<'a> = BTreeMap<&'a AgentId, &'a str>;

/// The hosts on which one step does nothing.
#[derive(Clone, Default)]
struct ExcludedHosts<'a> {
    /// Hosts on which the condition is false, whatever happens in the run.
    skipped: Skipped<'a>,
    /// Hosts that the step never reaches, because a needed step is skipped there.
    left_out: Skipped<'a>,
    /// The step-wide condition is false.
    is_ruled_out: bool,
}

/// For each step of a plan, the hosts on which it does nothing.
pub(super) struct HostExclusions<'a>(Vec<ExcludedHosts<'a>>);

impl<'a> HostExclusions<'a> {
    /// Evaluates each step's condition for each host. Run-time names are unbound, so a condition that is false here is
    /// also false in the run.
    pub fn of(
        manifest: &'a Manifest,
        targets: &'a Sets,
        scope: &Scope<'_>,
        cluster_view: &ClusterView,
    ) -> HostExclusions<'a> {
        let begun_at = steps_taken();
        let mut ways = HostExclusions(vec![ExcludedHosts::default(); usize::from(manifest.step_count())]);
        for number in in_order(manifest) {
            let step = manifest.step(number).expect("one of the manifest's steps");
            let mut passed_by = ExcludedHosts::default();
            let needs = step
                .needs
                .iter()
                .filter(|need| need.by_host && need.state == NeedState::Succeeded);
            for other in needs.map(|need| &ways.0[usize::from(need.step)]) {
                let through = other.skipped.iter().chain(&other.left_out);
                passed_by
                    .left_out
                    .extend(through.map(|(host, name)| (*host, *name)));
            }
            if let Some(when) = &step.when
                && steps_taken() - begun_at < GATE_STEPS_MAX
            {
                match step.when_per_task {
                    true => passed_by.skipped = ways.skipped(manifest, step, targets, scope, cluster_view),
                    false => passed_by.is_ruled_out = scope.test(when) == Ok(false),
                }
            }
            ways.0[usize::from(number)] = passed_by;
        }
        ways
    }

    /// The hosts on which the step may run a task.
    pub(crate) fn may_act_on(&self, step: u16, hosts: &[AgentId]) -> Vec<AgentId> {
        let hosts = hosts.iter().filter(|host| !self.passes_by(step, host));
        hosts.cloned().collect()
    }

    /// Whether the step-wide condition is false.
    pub fn is_ruled_out(&self, step: u16) -> bool {
        self.0[usize::from(step)].is_ruled_out
    }

    /// The hosts to which a step does not come, for people.
    pub fn left_out(&self, step: u16) -> Vec<LeftOut> {
        let mut by_step: BTreeMap<&str, Vec<AgentId>> = BTreeMap::new();
        for (host, name) in &self.0[usize::from(step)].left_out {
            by_step.entry(name).or_default().push((*host).clone());
        }
        let all = by_step.into_iter();
        all.map(|(name, hosts)| LeftOut {
            reason: format!("{name} is skipped there"),
            hosts,
        })
        .collect()
    }

    /// Whether the step does nothing on this host.
    pub fn passes_by(&self, step: u16, host: &AgentId) -> bool {
        let step = &self.0[usize::from(step)];
        step.is_ruled_out || step.skipped.contains_key(host) || step.left_out.contains_key(host)
    }

    /// The hosts for which the condition of a step does not hold, whatever happens in the run.
    fn skipped(
        &self,
        manifest: &Manifest,
        step: &'a Step,
        targets: &'a Sets,
        scope: &Scope<'_>,
        cluster_view: &ClusterView,
    ) -> Skipped<'a> {
        let hosts = set_of(step).and_then(|set| targets.get(set));
        let (Some(when), Some(hosts)) = (&step.when, hosts) else {
            return Skipped::new();
        };
        let sources = Sources::of([when]);
        let before: Vec<(&str, u16)> = sources
            .here()
            .into_iter()
            .filter_map(|name| Some((name, manifest.step_number(name)?)))
            .collect();
        let is_skipped = |host: &&AgentId| {
            let mut scope = scope.child();
            if sources.has("target") {
                let known = cluster_view.get(host);
                let labels = known.map(|known| &known.labels);
                let target = target_value(host, labels, known.map(|known| &*known.facts), &sources);
                scope.bind("target", &target);
            }
            for (name, _) in before.iter().filter(|(_, step)| self.passes_by(*step, host)) {
                scope.bind(&format!("here_{name}"), &here_skipped(manifest, host));
            }
            scope.test(when) == Ok(false)
        };
        let skipped = hosts.iter().filter(is_skipped);
        skipped.map(|host| (host, step.name.as_str())).collect()
    }
}

/// All step numbers in topological order.
fn in_order(manifest: &Manifest) -> Vec<u16> {
    let (mut ordered, mut placed) = (Vec::new(), BTreeSet::new());
    let mut open: Vec<u16> = (0..manifest.step_count()).rev().collect();
    while let Some(number) = open.pop() {
        let needs = manifest.step(number).into_iter().flat_map(|step| &step.needs);
        let missing: Vec<u16> = needs
            .map(|need| need.step)
            .filter(|need| !placed.contains(need))
            .collect();
        if missing.is_empty() {
            if placed.insert(number) {
                ordered.push(number);
            }
        } else {
            open.push(number);
            open.extend(missing);
        }
    }
    ordered
}

//! Finds the needs that apply host by host: a task waits only for the other step's task on the same host.
//!
//! A step waits for all hosts of the other step if it reads more than the same host's item, has a gate, runs in groups,
//! has a delay, or sets `barrier: true`. It still runs on the same hosts as it would without waiting.

use super::Compiler;
use super::bits::Bits;
use super::cycles::needs_first;
use super::step::{Placed, set_of};
use super::template::{Context, Use};
use crate::manifest::{FanOut, Kind, Step};

impl Compiler {
    /// Marks the needs that apply host by host.
    pub(super) fn follow(&self, steps: &mut [Placed]) {
        let sets: Vec<(Option<String>, bool)> = steps
            .iter()
            .map(|placed| {
                let set = set_of(&placed.step.over).map(str::to_owned);
                (set, has_one_task_per_host(&placed.step))
            })
            .collect();
        // For each step: the steps before it, and those of them that have ended on all hosts when it begins.
        let mut earlier = vec![(Bits::default(), Bits::default()); steps.len()];
        for at in needs_first(steps) {
            let uses = &self.uses[steps[at].uses.clone()];
            let step = &mut steps[at].step;
            let (set, can_follow) = &sets[at];
            let (mut before, mut ended) = (Bits::default(), Bits::default());
            for need in &mut step.needs {
                let other = usize::from(need.step);
                need.by_host = *can_follow && sets[other] == sets[at];
                let mut up_to_other = earlier[other].0.clone();
                up_to_other.insert(other);
                before.add(&up_to_other);
                ended.add(if need.by_host {
                    &earlier[other].1
                } else {
                    &up_to_other
                });
            }
            let waits = |used: &Use| {
                // Other expressions keep their barriers, so that older playbooks keep their hashes.
                let may_skip = !used.named.is_empty() || step.narrowing.is_some();
                let is_open = |other: usize| sets[other].0 == *set && !(may_skip && ended.contains(other));
                reads_all(used, &step.name, |name| {
                    self.positions.get(name).copied().is_some_and(is_open)
                })
            };
            let together = needs_all_hosts(step) || uses.iter().any(waits);
            step.strategy.barrier |= together && step.follows();
            earlier[at] = (before.clone(), if step.strategy.barrier { before } else { ended });
        }
    }
}

fn has_one_task_per_host(step: &Step) -> bool {
    matches!(step.kind, Kind::Do { .. }) && matches!(step.over, FanOut::Targets(_))
}

/// Whether the step has a barrier, a stage, groups, a gate or a delay, which all apply to its hosts together.
fn needs_all_hosts(step: &Step) -> bool {
    let strategy = &step.strategy;
    strategy.barrier
        || strategy.stage.is_some()
        || strategy.has_groups()
        || step.gate.is_some()
        || step.has_delay()
}

/// Whether an expression of `step`, evaluated before it ends, reads more than the same host's item of a step in
/// `among`.
fn reads_all(used: &Use, step: &str, among: impl Fn(&str) -> bool) -> bool {
    let own = match &used.at {
        Context::Step(name)
        | Context::Task(name)
        | Context::Expect(name)
        | Context::Retry(name)
        | Context::FailWhen(name) => name == step,
        _ => false,
    };
    own && used.parsed.paths.iter().any(|path| {
        path[0] == "steps"
            && path.get(1).is_none_or(|name| among(name))
            && path.get(2).is_none_or(|field| field != "here")
    })
}

#[cfg(test)]
mod tests {
    use crate::compat::{FORMAT_COUNTED, FORMAT_FOLLOWED, FORMAT_WHOLE};
    use crate::compile;

    /// Compiles two steps over the same hosts, with extra fields for the second. Returns whether it follows the first
    /// host by host, and whether it waits for all hosts.
    fn follows(second: &str) -> (bool, bool) {
        let text = format!(
            "playbook: p\nversion: 1\ntargets: {{a: {{select: 'true'}}, b: {{select: 'true'}}}}\nsteps:\n  \
             once: {{decide: [{{else: {{}}}}]}}\n  one: {{do: host.info, targets: a}}\n  two: {{do: host.info, {second}}}\n"
        );
        let compiled = compile(&text).unwrap_or_else(|problems| panic!("{problems}"));
        let second = &compiled.manifest.steps[2];
        let (follows, together) = (second.follows(), second.follows_together());
        let format = match (follows, together) {
            (_, true) => FORMAT_COUNTED,
            (true, false) => FORMAT_FOLLOWED,
            (false, false) => FORMAT_WHOLE,
        };
        assert_eq!(
            compiled.manifest.format, format,
            "older readers take what they understand"
        );
        (follows, together)
    }

    #[test]
    fn a_step_follows_where_it_is_about_one_host_after_the_other() {
        for second in [
            "targets: a, needs: [one]",
            "targets: a, needs: [one.done]",
            "targets: a, needs: [one.failed, once]",
            "targets: a, needs: [one], when: steps.one.here.status == 'succeeded'",
            "targets: a, needs: [one], strategy: {max_parallel: 3, fail_when: failed > 2}",
            "targets: a, needs: [one, once], when: steps.once.status == 'succeeded'",
        ] {
            assert_eq!(follows(second), (true, false), "{second}");
        }
    }

    #[test]
    fn a_step_is_by_itself_that_needs_none_over_its_hosts() {
        for second in [
            "targets: a",
            "targets: a, strategy: {canary: 1}",
            "targets: a, needs: [once]",
            "targets: b, needs: [one], delay: 1s",
        ] {
            assert_eq!(follows(second), (false, false), "{second}");
        }
    }

    #[test]
    fn a_step_waits_for_all_hosts_where_it_is_about_all() {
        for second in [
            "targets: a, needs: [one], strategy: {barrier: true}",
            "targets: a, needs: [one], strategy: {canary: 1}",
            "targets: a, needs: [one], strategy: {waves: [1]}",
            "targets: a, needs: [one], delay: 1s",
            "targets: a, needs: [one], when: size(steps.one.failed) == 0",
            "targets: a, needs: [one.done], when: steps.one.status == 'succeeded'",
            "targets: a, needs: [one], expect: size(steps.one.ok) == 2",
            "targets: a, needs: [one], strategy: {fail_when: failed > size(steps.one.ok)}",
            "targets: a, needs: [one], gate: {approve: {roles: [lead], expires: 5m}}",
        ] {
            assert_eq!(follows(second), (true, true), "{second}");
        }
    }
}

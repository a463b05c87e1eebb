//! The older formats of manifests.
//!
//! The format's number is in the manifest's hash, by which runs and published playbooks name it. To keep that hash
//! stable, a playbook compiles to the lowest format that has all of its features.

use std::collections::BTreeMap;

use crate::manifest::{FanOut, Kind, Manifest, Step, Template};

/// The format for playbooks that use nothing of feature level 6.
pub(crate) const FORMAT_SETTINGS: u32 = 9;
/// The format for playbooks that also use nothing of feature level 5.
pub(crate) const FORMAT_NAMED: u32 = 8;
/// The format for playbooks that also use nothing of feature level 4.
pub(crate) const FORMAT_COVERED: u32 = 7;
/// The format for playbooks that also do not read `coverage`, and check no hosts.
pub(crate) const FORMAT_NOTIFIED: u32 = 6;
/// The format for playbooks that also have no `notify` over items.
pub(crate) const FORMAT_COUNTED: u32 = 5;
/// The format for playbooks that also have no `retry`, no task groups with a per-task condition, and no step that waits
/// for all hosts of another step on the same set.
pub(crate) const FORMAT_PROBED: u32 = 4;
/// The format for playbooks that also have no probe.
pub(crate) const FORMAT_FOLLOWED: u32 = 3;
/// The format for playbooks that also have no step that follows another host by host.
pub(crate) const FORMAT_WHOLE: u32 = 2;

impl Manifest {
    /// Whether tasks are counted by their result: a skipped task takes no place in a canary or a wave, and a failed task stays
    /// failed when its retry is cancelled. Older formats keep their rules, so that their logs replay to the same state.
    pub fn counts_tasks_by_result(&self) -> bool {
        self.format > FORMAT_PROBED
    }

    /// Whether its expressions see the `coverage` of tasks. Other playbooks get the same values from an old leader and a
    /// new one.
    pub fn reads_coverage(&self) -> bool {
        self.format > FORMAT_NOTIFIED
    }

    /// Whether it has named values, defaults, narrowed target sets, or expressions that read across hosts.
    pub fn needs_level_4(&self) -> bool {
        self.format > FORMAT_COVERED
    }

    /// Whether it declares settings, or has a form with an optional field.
    pub fn needs_level_5(&self) -> bool {
        self.format > FORMAT_NAMED
    }

    /// Whether it uses a part of the language, or an action, that came with feature level 6.
    pub fn needs_level_6(&self) -> bool {
        self.format > FORMAT_SETTINGS
    }
}

/// The oldest format that can express all of these steps.
pub(crate) fn lowest_format<'a>(steps: impl Iterator<Item = &'a Step>) -> u32 {
    steps.map(format_of).max().unwrap_or(FORMAT_WHOLE)
}

fn format_of(step: &Step) -> u32 {
    let strategy = &step.strategy;
    let in_groups = strategy.has_groups();
    match &step.kind {
        // Older coordinators do not know these actions and parameters, and this format waits for their upgrade.
        Kind::Do { action, with } if level_of(action, with) > 5 => crate::manifest::FORMAT,
        _ if level_of_undo_and_probe(step) > 5 => crate::manifest::FORMAT,
        _ if step.custom_actions.iter().any(needs_level_6) => crate::manifest::FORMAT,
        Kind::Do { action, with } if level_of(action, with) > 4 => FORMAT_SETTINGS,
        _ if !step.custom_actions.is_empty() => FORMAT_NAMED,
        Kind::Do { action, with } if level_of(action, with) > 3 => FORMAT_NAMED,
        Kind::Do { action, with } if level_of(action, with) > 1 => FORMAT_COVERED,
        Kind::Notify { .. } if step.over != FanOut::Once => FORMAT_NOTIFIED,
        _ if step.follows_together() || step.retry.is_some() || (in_groups && step.when_per_task) => {
            FORMAT_COUNTED
        }
        _ if step.probe.is_some() => FORMAT_PROBED,
        _ if step.follows() => FORMAT_FOLLOWED,
        _ => FORMAT_WHOLE,
    }
}

fn level_of_undo_and_probe(step: &Step) -> u32 {
    let of_undo = step
        .compensate
        .iter()
        .map(|undo| level_of(&undo.action, &undo.with));
    let of_probe = step
        .probe
        .iter()
        .map(|probe| level_of(&probe.action, &probe.with));
    of_undo.chain(of_probe).max().unwrap_or(1)
}

fn needs_level_6(custom: &catalogue::custom::Custom) -> bool {
    custom.declaration().is_program() || catalogue::can_name_evidence(&custom.declaration().parameters)
}

/// The feature level whose coordinators know an action with these parameters.
fn level_of(action: &str, with: &BTreeMap<String, Template>) -> u32 {
    catalogue::find(action).map_or(1, |action| action.levels.needed(|name| with.contains_key(name)))
}

#[cfg(test)]
mod tests {
    #[test]
    fn coverage_raises_the_format_only_where_it_is_read() {
        for (step, reads) in [
            (
                "decide: [{else: {a: '${steps.coverage.ok.all(t, t.coverage.complete)}'}}]",
                true,
            ),
            ("decide: [{else: {a: '${steps.coverage.coverage.read}'}}]", true),
            (
                "do: inventory.find, with: {ip: 192.0.2.1}, expect: coverage.complete",
                true,
            ),
            (
                "decide: [{else: {coverage: '${steps.coverage.output.hosts}'}}]",
                false,
            ),
            (
                "do: inventory.find, with: {ip: 192.0.2.1}, foreach: {in: '[1]', as: coverage}, expect: coverage == 1",
                false,
            ),
        ] {
            let first = "coverage: {do: inventory.find, with: {ip: 192.0.2.1}}";
            let text =
                format!("playbook: p\nversion: 1\nsteps:\n  {first}\n  next: {{needs: [coverage], {step}}}");
            assert_eq!(
                crate::compile(&text).unwrap().manifest.reads_coverage(),
                reads,
                "{step}"
            );
        }
    }

    #[test]
    fn http_parameter_of_level_6_raises_the_format_wherever_it_stands() {
        let call = |more: &str| format!("do: http.call, with: {{connection: c, method: GET, path: /{more}}}");
        let (old, new) = (call(" "), call(" , download: true"));
        for (step, needs_level_6) in [
            (old.clone(), false),
            (new.clone(), true),
            (format!("{old}, compensate: {{{new}}}"), true),
            (
                format!("{old}, probe: {{{new}, expect: output.status == 200}}"),
                true,
            ),
        ] {
            let text = format!(
                "playbook: p\nversion: 1\nsteps: {{s: {{{}}}}}",
                step.replacen("GET", "PUT", 1)
            );
            assert_eq!(
                crate::compile(&text).unwrap().manifest.needs_level_6(),
                needs_level_6,
                "{step}"
            );
        }
    }
}

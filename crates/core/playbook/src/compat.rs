//! The older formats of manifests.
//!
//! The format's number is in the manifest's hash, by which runs and published playbooks name it. To keep that hash
//! stable, a playbook compiles to the lowest format that has all of its features.

use std::collections::BTreeMap;

use catalogue::findings::{CHECK, JUDGE};

use crate::manifest::{FORMAT, FanOut, Kind, Manifest, Step, Template};

/// The format for playbooks that do not read `coverage`, and check no hosts.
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
}

/// A playbook of the library for a cluster that does not know `coverage` yet. No task counts as complete in it, so it
/// finds and contains as usual, but calls no host clean. None: the text needs no change, is not from the library,
/// or is of no use without `check.judge`.
pub fn without_coverage(text: &str) -> Option<String> {
    const TESTS: [&str; 3] = [
        "i.coverage.complete",
        "i.coverage.gaps.all(g, g.code in inputs.accept_gaps)",
        "coverage.gaps.all(g, g.code in inputs.accept_gaps)",
    ];
    crate::library::all()
        .iter()
        .find(|(_, known)| *known == text && !text.contains(JUDGE))?;
    // With `false`, every address that is only watched would page somebody.
    let older = without_checks(text).replace(
        "steps.intel.coverage.complete",
        "has(steps.intel.output.complete) && steps.intel.output.complete",
    );
    let changed = TESTS.iter().fold(older, |text, test| text.replace(test, "false"));
    (changed != text).then_some(changed)
}

/// Puts a harmless action without findings in the place of each `host.check`, whose parameters are on the next line.
fn without_checks(text: &str) -> String {
    let Some((before, rest)) = text.split_once(&format!("do: {CHECK}\n")) else {
        return text.to_owned();
    };
    let after = without_checks(rest.split_once('\n').map_or("", |(_, after)| after));
    format!("{before}do: host.info\n{after}").replace("i.output.findings", "[]")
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
        Kind::Do { action, with } if level_of(action, with) > 1 => FORMAT,
        Kind::Notify { .. } if step.over != FanOut::Once => FORMAT_NOTIFIED,
        _ if step.follows_together() || step.retry.is_some() || (in_groups && step.when_per_task) => {
            FORMAT_COUNTED
        }
        _ if step.probe.is_some() => FORMAT_PROBED,
        _ if step.follows() => FORMAT_FOLLOWED,
        _ => FORMAT_WHOLE,
    }
}

/// The feature level whose coordinators know an action with these parameters.
fn level_of(action: &str, with: &BTreeMap<String, Template>) -> u32 {
    catalogue::find(action).map_or(1, |action| action.levels.needed(|name| with.contains_key(name)))
}

#[cfg(test)]
mod tests {
    use super::*;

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
    fn without_coverage_fits_the_library_to_an_older_cluster() {
        for (name, text) in crate::library::all() {
            let older = without_coverage(text);
            let compiled = crate::compile(older.as_deref().unwrap_or(text)).unwrap();
            assert_eq!(compiled.manifest.reads_coverage(), text.contains(JUDGE), "{name}");
            assert_eq!(without_coverage(&format!("{text}# changed\n")), None);
        }
    }
}

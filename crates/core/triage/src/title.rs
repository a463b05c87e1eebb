//! The worst step of a group, which gives it its title and its category.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use crate::{CRITICAL, Group, MEDIUM, Row, attack};

/// A sweep with fewer rows than this has too many hosts without a row for their number to say anything.
const HOSTS_COUNTED: usize = 50;

/// How bad a step is, the least first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Step {
    Other,
    /// Its rule is rare and shows an intruder at work, whatever its severity. Products rate `sudo` as informational.
    Inside,
    /// Strong evidence on many hosts. It must not hide what happens on one of them.
    Sweep,
    Strong,
    Critical,
}

impl Group {
    /// A scan is loud, and still the least that an attacker does.
    pub(crate) fn worst(&self) -> Option<&Row> {
        self.rows.iter().max_by_key(|row| {
            let step = row.step();
            let severity = if step == Step::Inside {
                row.severity.min(MEDIUM) / MEDIUM
            } else {
                row.severity
            };
            (step, !row.is_frequent(), severity, row.harm(), Reverse(row.id))
        })
    }

    pub(crate) fn title(&self, worst: &Row) -> String {
        let context = self.sequel(worst).or_else(|| self.prelude(worst));
        self.describe(worst) + &context.unwrap_or_default()
    }

    pub(crate) fn category(&self, worst: &Row) -> String {
        let category = worst.category.as_ref().or_else(|| {
            let others = self
                .rows
                .iter()
                .filter(|row| row.category.is_some() && !row.is_frequent());
            others
                .max_by_key(|row| (row.step(), row.severity, row.harm()))?
                .category
                .as_ref()
        });
        category.map_or("other", String::as_str).to_owned()
    }

    /// A step with its victims.
    fn describe(&self, step: &Row) -> String {
        let title = step.title.trim_end_matches('.');
        let Some(subject) = &step.subject else {
            return title.to_owned();
        };
        let alike = self.rows.iter().filter(|row| row.rule == step.rule);
        let subjects = BTreeSet::from_iter(alike.clone().map(Row::subject_key)).len();
        let is_folded = alike.clone().any(|row| row.has_others);
        let over = if is_folded { "over " } else { "" };
        let mut targets = step.targets();
        match (targets.next(), subjects - 1) {
            (Some(target), more) => {
                let others = if more > 0 || targets.next().is_some() {
                    " and others"
                } else {
                    ""
                };
                format!("{title} from {} to {}{others}", subject.name(), target.name())
            }
            (None, more) if step.is_sweep() && is_folded && more < HOSTS_COUNTED => {
                format!("{title}{} on {} and many more", self.source(step), subject.name())
            }
            (None, 0) => format!("{title} on {}", step.place()),
            (None, more) => format!(
                "{title}{} on {} and {over}{more} more",
                self.source(step),
                subject.name()
            ),
        }
    }

    /// Names the source of a scan, if it has one.
    fn source(&self, step: &Row) -> String {
        let source = step
            .entities
            .first()
            .filter(|one| step.is_sweep() && step.is_attempt() && one.kind() == "address");
        let mut alike = self.rows.iter().filter(|row| row.rule == step.rule);
        let common = source.filter(|source| alike.all(|row| row.entities.first() == Some(source)));
        common
            .map(|source| format!(" from {}", source.name()))
            .unwrap_or_default()
    }

    /// A rule without a tactic says little, so the title also names the worst that followed inside a host.
    fn sequel(&self, worst: &Row) -> Option<String> {
        if !worst.tactics.is_empty() || worst.severity >= CRITICAL {
            return None;
        }
        let later = self
            .rows
            .iter()
            .filter(|row| row.first_ms > worst.first_ms && row.is_inside());
        let row = later.max_by_key(|row| row.harm())?;
        let category = row.category.as_ref()?.replace('_', " ");
        Some(format!(", then {category} on {}", row.subject.as_ref()?.name()))
    }

    /// A step of low severity is alarming because of the attempts before it.
    fn prelude(&self, worst: &Row) -> Option<String> {
        let attempt = self
            .attempt_before(worst)
            .filter(|_| worst.step() == Step::Inside)?;
        Some(format!(
            ", after {}",
            attempt.category.as_ref()?.replace('_', " ")
        ))
    }
}

impl Row {
    fn step(&self) -> Step {
        let is_outbreak = self.severity >= CRITICAL && !self.is_attempt();
        match (self.is_strong(), self.is_sweep() && !is_outbreak) {
            (true, true) => Step::Sweep,
            (true, false) if self.severity >= CRITICAL => Step::Critical,
            (true, false) => Step::Strong,
            (false, _) if self.is_inside() || self.is_success() => Step::Inside,
            (false, _) => Step::Other,
        }
    }

    /// A rule with several tactics shows only the least of them for certain.
    pub(crate) fn harm(&self) -> usize {
        let least = self
            .tactics
            .iter()
            .map(|tactic| attack::harm(tactic))
            .min()
            .unwrap_or(0);
        match (self.is_attempt(), self.is_sweep()) {
            (true, true) => 0,
            (true, false) => least.min(attack::harm(attack::INITIAL_ACCESS)),
            (false, _) => least,
        }
    }
}

//! The one definition of accuracy: among the cases that people have judged, the share on which the playbook was right.

use std::collections::BTreeMap;

use engine::command::incidents::{IncidentId, IncidentVerdict};
use engine::id::RunId;

use crate::RunSummary;

/// Verdicts of playbooks that say "attack", and those that say "no attack". Any other, such as `suspicious`, leaves the
/// question to people.
#[rustfmt::skip]
const ATTACK: [&str; 7] =
    ["true_positive", "malicious", "found", "infected", "entered", "attacked", RunSummary::OPENED_INCIDENT];
#[rustfmt::skip]
const NO_ATTACK: [&str; 7] =
    ["false_positive", "benign", "not_found", "clean", "nothing_striking", "below_thresholds", RunSummary::NO_INCIDENT];

/// What people have judged. An incident counts once, however many runs it has.
#[derive(Debug, Default)]
pub struct Cases(BTreeMap<Judged, Case>);

#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Judged {
    Incident(IncidentId),
    Run(RunId),
}

#[derive(Debug)]
struct Case {
    was_attack: bool,
    /// Whether any run has said so. None: no run has taken a side.
    says_attack: Option<bool>,
}

/// The numbers of [`Cases`], by what the playbook has said.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Counts {
    pub right: u64,
    pub false_alarms: u64,
    pub missed: u64,
    pub undecided: u64,
}

impl Cases {
    /// Adds the case of a run, if it has one. `says_attack` is the side that the run takes.
    pub fn add(&mut self, run: &RunSummary, says_attack: Option<bool>) {
        if let Some(was_attack) = run.closed_as.and_then(was_attack) {
            let id = run.incident.map_or(Judged::Run(run.id), Judged::Incident);
            let case = self.0.entry(id).or_insert(Case {
                was_attack,
                says_attack,
            });
            case.says_attack = case.says_attack.max(says_attack);
        }
    }

    pub fn counts(&self) -> Counts {
        let mut counts = Counts::default();
        for case in self.0.values() {
            match (case.says_attack, case.was_attack) {
                (None, _) => counts.undecided += 1,
                (Some(true), false) => counts.false_alarms += 1,
                (Some(false), true) => counts.missed += 1,
                (Some(_), _) => counts.right += 1,
            }
        }
        counts
    }
}

impl Counts {
    pub fn wrong(&self) -> u64 {
        self.false_alarms + self.missed
    }
}

/// The side of a playbook's verdict. None: it leaves the question to people.
pub fn says_attack(verdict: &str) -> Option<bool> {
    let is_attack = ATTACK.contains(&verdict);
    (is_attack || NO_ATTACK.contains(&verdict)).then_some(is_attack)
}

pub(crate) fn was_attack(closed_as: IncidentVerdict) -> Option<bool> {
    match closed_as {
        IncidentVerdict::TruePositive => Some(true),
        IncidentVerdict::FalsePositive | IncidentVerdict::Benign => Some(false),
        IncidentVerdict::Duplicate | IncidentVerdict::Inconclusive => None,
    }
}

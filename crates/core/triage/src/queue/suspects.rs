//! The hosts of the groups that fall just short of the threshold. A look at such a host can decide its group.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use super::Triage;
use crate::GroupId;

/// A host of a group that has at least two thirds of the threshold's points, and is no incident.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Suspect {
    pub agent: String,
    pub group: GroupId,
    pub score: u32,
    /// The group's title.
    pub title: String,
    /// The time of the group's last alert about this host.
    pub last_ms: u64,
}

impl Triage {
    /// The hosts with such an alert from `since_ms` on, the highest score first. Each host is listed once.
    pub fn suspects(&self, since_ms: u64) -> Vec<Suspect> {
        let mut suspects = Vec::new();
        for group in self.near_threshold.iter().map(|id| &self.groups[id]) {
            if group.period_ms().1 < since_ms {
                continue;
            }
            let assessment = group.assess();
            for row in group.rows.iter().filter(|row| row.last_ms >= since_ms) {
                suspects.extend(row.agents.iter().map(|agent| Suspect {
                    agent: agent.clone(),
                    group: group.id,
                    score: assessment.score,
                    title: assessment.title.clone(),
                    last_ms: row.last_ms,
                }));
            }
        }
        suspects.sort_by_key(|suspect| Reverse((suspect.score, suspect.last_ms)));
        let mut seen = BTreeSet::new();
        suspects.retain(|suspect| seen.insert(suspect.agent.clone()));
        suspects
    }

    pub(super) fn is_near_threshold(&self, score: u32) -> bool {
        score >= self.threshold - self.threshold / 3
    }

    /// Notes the new score of a group that stays below the threshold.
    pub(super) fn note_lower_score(&mut self, id: GroupId, score: u32) {
        if self.is_near_threshold(score) {
            self.near_threshold.insert(id);
        } else {
            self.near_threshold.remove(&id);
        }
    }
}

//! The points of a group. docs/reference/incidents.md lists them for users.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::{CRITICAL, Group, HIGH, MEDIUM, PRODUCT, Row, attack, severity_name};

/// By `severity_id`. An unknown severity counts as medium.
const SEVERITY_POINTS: [u32; 7] = [5, 0, 1, 5, 20, 100, 100];
/// A rule that fired in more hours than this is frequent.
pub(crate) const FREQUENT_HOURS: u32 = 3;
/// Rarity counts in full once a whole day was seen. Before that, the morning's first login is rare too.
const LEARNING_HOURS: u32 = 24;
const PRODUCT_POINTS: u32 = 5;
const TACTIC_POINTS: u32 = 5;
const GRAVE_TACTIC_POINTS: u32 = 15;
const SPREAD_POINTS: u32 = 10;
const SPREAD_POINTS_MAX: u32 = 40;
const CONFIRMED_POINTS: u32 = 40;
const CRITICAL_HOST_POINTS: u32 = 20;
/// The lowest scores of P1, P2 and P3.
const PRIORITY_SCORES: [u32; 3] = [150, 100, 60];
/// Further rules share one reason.
const RULES_EXPLAINED: usize = 8;

/// What triage says about a group.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Assessment {
    /// The sum of the reasons' points.
    pub score: u32,
    pub title: String,
    pub category: String,
    /// The highest `severity_id`.
    pub severity: u8,
    /// `P1` to `P4`.
    pub priority: String,
    pub reasons: Vec<Reason>,
}

/// A part of a score.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reason {
    pub points: u32,
    pub text: String,
}

impl Group {
    /// Scores the group. Each rule counts once, however often it fired.
    pub fn assess(&self) -> Assessment {
        let Some(worst) = self.worst() else {
            return Assessment::default();
        };
        let (mut reasons, further) = self.rule_reasons();
        reasons.extend(self.breadth_reasons());
        reasons.extend(self.context_reasons());
        let own: u32 = reasons.iter().chain([&further]).map(|reason| reason.points).sum();
        reasons.push(Reason {
            points: self.joint_score().saturating_sub(own),
            text: "related alerts on hosts in other people's scopes, which are listed apart".to_owned(),
        });
        reasons.sort_by_key(|reason| Reverse(reason.points));
        reasons.push(further);
        reasons.retain(|reason| reason.points > 0);
        let score = reasons.iter().map(|reason| reason.points).sum();
        let severity = self.rows.iter().map(|row| row.severity).max().unwrap_or(0);
        let missed = PRIORITY_SCORES
            .iter()
            .filter(|least| score < **least && severity < CRITICAL);
        let category = worst
            .category
            .clone()
            .or_else(|| self.rows.iter().rev().find_map(|row| row.category.clone()));
        Assessment {
            score,
            title: self.title(worst) + &self.sequel(worst).unwrap_or_default(),
            category: category.unwrap_or_else(|| "other".to_owned()),
            severity,
            priority: format!("P{}", 1 + missed.count()),
            reasons,
        }
    }

    /// It no longer counts once a person has merged the parts, or split this one.
    fn joint_score(&self) -> u32 {
        let is_merged = self.rows.iter().any(|row| row.audience != self.rows[0].audience);
        let highest = self.rows.iter().map(|row| row.joint_score).max();
        highest.filter(|_| !is_merged && !self.is_split).unwrap_or(0)
    }

    /// A scan is loud, and still the least that an attacker does. Rules with one tactic say most clearly what happened.
    fn worst(&self) -> Option<&Row> {
        self.rows.iter().max_by_key(|row| {
            let stage = row.tactics.iter().map(|tactic| attack::stage(tactic)).min();
            let weight = if stage == Some(0) {
                0
            } else {
                severity_points(row) + rarity_points(row)
            };
            (
                row.severity.max(HIGH),
                weight as usize + stage.unwrap_or(0),
                Reverse(row.id),
            )
        })
    }

    fn title(&self, worst: &Row) -> String {
        let alike = self.rows.iter().filter(|row| row.rule == worst.rule);
        let subjects = BTreeSet::from_iter(alike.clone().map(|row| &row.subject));
        let over = if alike.clone().any(|row| row.has_others) {
            "over "
        } else {
            ""
        };
        let title = worst.title.trim_end_matches('.');
        match (&worst.subject, subjects.len() - 1) {
            (None, _) => title.to_owned(),
            (Some(subject), 0) => format!("{title} on {}", subject.name()),
            (Some(subject), more) => format!("{title} on {} and {over}{more} more", subject.name()),
        }
    }

    /// A rule without a tactic may be a mere scan, so the title also says what rare thing followed inside a host.
    fn sequel(&self, worst: &Row) -> Option<String> {
        if !worst.tactics.is_empty() || worst.severity >= CRITICAL {
            return None;
        }
        let later = self
            .rows
            .iter()
            .filter(|row| row.first_ms > worst.first_ms && rarity_points(row) > 0);
        let (row, tactic) = later
            .filter_map(|row| Some((row, row.tactics.first()?)))
            .filter(|(_, tactic)| attack::stage(tactic) >= attack::stage("execution"))
            .max_by_key(|(row, _)| row.first_ms)?;
        Some(format!(
            ", then {} on {}",
            tactic.replace('_', " "),
            row.subject.as_ref()?.name()
        ))
    }

    /// The reasons of the weightiest rules, and one for the rest. Rules often describe the same act, so the second
    /// gravest gets half of its severity's points, the third a third, and so on.
    fn rule_reasons(&self) -> (Vec<Reason>, Reason) {
        let mut rows = Vec::from_iter(&self.rows);
        rows.sort_by_key(|row| Reverse((severity_points(row), rarity_points(row))));
        let mut seen = BTreeSet::new();
        rows.retain(|row| seen.insert(&row.rule));
        let mut reasons = Vec::from_iter((1..).zip(rows).map(|(place, row)| {
            let (severity, rarity) = (severity_points(row) / place, rarity_points(row));
            let mut text = format!(
                "{}: {} severity ({severity})",
                row.title.trim_end_matches('.'),
                severity_name(row.severity)
            );
            if rarity > 0 {
                text += &format!(
                    ", seen in only {} of {} hours ({rarity})",
                    row.rarity.hours, row.rarity.of_hours
                );
            }
            Reason {
                points: severity + rarity,
                text,
            }
        }));
        reasons.sort_by_key(|reason| Reverse(reason.points));
        let rest = reasons.split_off(if reasons.len() > RULES_EXPLAINED + 1 {
            RULES_EXPLAINED
        } else {
            reasons.len()
        });
        let further = Reason {
            points: rest.iter().map(|reason| reason.points).sum(),
            text: format!("the severity and rarity of {} further rules", rest.len()),
        };
        (reasons, further)
    }

    /// Points for each product, tactic and host after the first.
    fn breadth_reasons(&self) -> [Reason; 3] {
        let is_grave = |row: &Row| severity_points(row) >= SEVERITY_POINTS[usize::from(HIGH)];
        let notable = self
            .rows
            .iter()
            .filter(|row| is_grave(row) || rarity_points(row) > 0);
        let products = BTreeSet::from_iter(
            notable
                .map(|row| row.rule.product.as_str())
                .filter(|name| !name.is_empty()),
        );
        let mut tactics = BTreeMap::new();
        for row in &self.rows {
            for tactic in &row.tactics {
                let points = tactics
                    .entry((attack::stage(tactic), tactic))
                    .or_insert(TACTIC_POINTS);
                if is_grave(row) {
                    *points = GRAVE_TACTIC_POINTS;
                }
            }
        }
        let names = Vec::from_iter(tactics.keys().map(|(_, name)| name.replace('_', " ")));
        let hosts = BTreeSet::from_iter(
            self.rows
                .iter()
                .filter(|row| is_grave(row))
                .flat_map(|row| &row.subject),
        );
        [
            Reason {
                points: PRODUCT_POINTS * products.len().saturating_sub(1) as u32,
                text: format!(
                    "{} products report it: {}",
                    products.len(),
                    Vec::from_iter(products).join(", ")
                ),
            },
            Reason {
                points: tactics.values().sum::<u32>() - tactics.values().max().unwrap_or(&0),
                text: format!("{} ATT&CK tactics: {}", names.len(), names.join(", ")),
            },
            Reason {
                points: (SPREAD_POINTS * hosts.len().saturating_sub(1) as u32).min(SPREAD_POINTS_MAX),
                text: format!("grave alerts on {} hosts", hosts.len()),
            },
        ]
    }

    fn context_reasons(&self) -> impl Iterator<Item = Reason> {
        let indicator = self.rows.iter().find_map(|row| row.indicator.as_ref());
        let found = self
            .rows
            .iter()
            .find(|row| row.rule.product == PRODUCT && row.severity >= HIGH && row.indicator.is_none());
        let critical = self
            .rows
            .iter()
            .find(|row| row.is_on_critical_host && (row.severity >= MEDIUM || rarity_points(row) > 0));
        let reasons = [
            (
                CONFIRMED_POINTS,
                indicator.map(|value| format!("threat intelligence calls {value} malicious")),
            ),
            (
                CONFIRMED_POINTS,
                found.map(|row| format!("Cordon looked at {}, and found: {}", row.place(), row.title)),
            ),
            (
                CRITICAL_HOST_POINTS,
                critical.map(|row| format!("it concerns a critical host ({})", row.agents.join(", "))),
            ),
        ];
        reasons
            .into_iter()
            .filter_map(|(points, text)| Some(Reason { points, text: text? }))
    }
}

/// A frequent rule gets a quarter, unless it is critical.
fn severity_points(row: &Row) -> u32 {
    let points = SEVERITY_POINTS[usize::from(row.severity).min(SEVERITY_POINTS.len() - 1)];
    if row.rarity.hours > FREQUENT_HOURS && row.severity < CRITICAL {
        points / 4
    } else {
        points
    }
}

/// Two points for each bit of surprise after the first. Hosts on which a rule fires in the same hour get less and
/// less, because an update or a sweep says little about any one of them.
fn rarity_points(row: &Row) -> u32 {
    let rarity = row.rarity;
    let half_bits = (rarity.of_hours.pow(2) / rarity.hours.pow(2).max(1))
        .max(1)
        .ilog2();
    half_bits.saturating_sub(2) * rarity.of_hours.min(LEARNING_HOURS)
        / LEARNING_HOURS
        / rarity.subjects.max(1)
}

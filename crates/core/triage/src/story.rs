//! A group as people and programs see it. Its JSON is stable.

use serde::{Deserialize, Serialize};

use crate::{Assessment, Entity, Group, PRODUCT, Reason, severity_name};

/// Why a group ranks where it does, and its alerts by rule and time.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Story {
    pub group: String,
    pub score: u32,
    pub priority: String,
    pub category: String,
    pub title: String,
    pub alerts: u64,
    pub first_ms: u64,
    pub last_ms: u64,
    pub reasons: Vec<Reason>,
    /// The earliest first.
    pub rows: Vec<StoryRow>,
}

/// The alerts of one rule about one subject.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct StoryRow {
    pub product: String,
    pub rule: String,
    pub title: String,
    pub severity: String,
    pub severity_id: u8,
    pub subject: Option<Entity>,
    /// The subject in words.
    pub place: String,
    pub alerts: u64,
    pub first_ms: u64,
    pub last_ms: u64,
    pub entities: Vec<Entity>,
    pub tactics: Vec<String>,
}

impl Story {
    pub fn new(group: &Group, assessment: Assessment) -> Story {
        let mut rows = Vec::from_iter(group.rows.iter().map(|row| StoryRow {
            product: row.rule.product.clone(),
            rule: row.rule.id.clone(),
            title: row.title.clone(),
            severity: severity_name(row.severity).to_owned(),
            severity_id: row.severity,
            subject: row.subject.clone(),
            place: row.place(),
            alerts: row.count,
            first_ms: row.first_ms,
            last_ms: row.last_ms,
            entities: row.entities.clone(),
            tactics: row.tactics.clone(),
        }));
        rows.sort_by_key(|row| row.first_ms);
        let (first_ms, last_ms) = group.period_ms();
        let Assessment {
            score,
            title,
            category,
            priority,
            reasons,
            ..
        } = assessment;
        Story {
            group: group.id.to_string(),
            score,
            priority,
            category,
            title,
            alerts: group.count(),
            first_ms,
            last_ms,
            reasons,
            rows,
        }
    }

    pub fn gravest_rows(&self) -> Vec<&StoryRow> {
        let mut rows = Vec::from_iter(&self.rows);
        rows.sort_by_key(|row| std::cmp::Reverse((row.severity_id, row.alerts)));
        rows
    }

    /// The rows whose mute may be suggested, the gravest first.
    pub fn rows_to_mute(&self) -> Vec<&StoryRow> {
        let mut rows = self.gravest_rows();
        rows.retain(|row| row.may_suggest_mute());
        rows
    }
}

impl StoryRow {
    /// Cordon raises all intrusions that it notices under the same few rules. A mute of such a rule would hide the
    /// next real intrusion together with the harmless one.
    pub fn may_suggest_mute(&self) -> bool {
        self.product != PRODUCT
    }

    /// The fields of a [`crate::Selector`] that chooses such alerts.
    pub fn selector_fields(&self) -> Vec<(&'static str, &str)> {
        let mut fields = vec![("product", self.product.as_str()), ("rule", &self.rule)];
        fields.extend(
            self.subject
                .iter()
                .map(|subject| (subject.kind(), subject.name())),
        );
        fields.retain(|(name, value)| *name != "hash" && !value.is_empty());
        fields
    }
}

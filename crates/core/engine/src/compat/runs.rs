//! Runs that an older version started. A run keeps the rules with which it began.

use std::collections::BTreeMap;

use expr::canonical::canonical_json;
use serde::{Deserialize, Serialize};

use crate::hash::FieldHasher;
use crate::limits::CRITICAL_LABEL;
use crate::state::Run;

/// How labels are compared with [`CRITICAL_LABEL`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum LabelRule {
    /// Exactly as written. Runs of the first release have this rule.
    #[default]
    Exact,
    /// Ignoring case and surrounding whitespace.
    AnyCase,
}

impl LabelRule {
    /// The default is not stored, so runs of the first release keep their bytes.
    pub(crate) fn is_exact(&self) -> bool {
        *self == LabelRule::Exact
    }

    /// Whether these labels mark a critical host.
    pub(crate) fn is_critical(self, labels: &BTreeMap<String, String>) -> bool {
        let (name, value) = CRITICAL_LABEL;
        match self {
            LabelRule::Exact => labels.get(name).is_some_and(|label| label == value),
            LabelRule::AnyCase => crate::two_people::is_critical(labels),
        }
    }
}

impl Run {
    /// Whether a skipped task leaves its slot in a canary or a wave to another. In old manifest formats it fills it.
    pub(crate) fn frees_skipped_slots(&self) -> bool {
        self.manifest().counts_tasks_by_result()
    }

    /// Whether a failed task stays failed when its retry is cancelled. In old manifest formats it ends cancelled.
    pub(crate) fn keeps_failure_on_cancel(&self) -> bool {
        self.manifest().counts_tasks_by_result()
    }

    /// For a run that predates plan hashes, hashes everything that a plan hash would cover.
    pub(crate) fn unplanned_binding(&self) -> FieldHasher {
        let mut hash = FieldHasher::new("cordon approval 1");
        hash.text(&self.id.to_string());
        hash.text(&self.manifest_hash.to_string());
        hash.text(&canonical_json(&self.inputs));
        hash.text(&canonical_json(&self.config));
        hash.number(self.targets.len() as u64);
        for (name, hosts) in &self.targets {
            hash.text(name);
            hash.number(hosts.len() as u64);
            hosts.iter().for_each(|host| hash.text(host.as_str()));
        }
        hash
    }
}

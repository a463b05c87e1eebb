//! Incidents, the accuracy of playbooks, and the allow list.

use proto::v1;

use super::present;

crate::view! {
    pub struct Incident(incident: &v1::IncidentSummary) {
        id: String, title: String, status: String, verdict: Option<String>, category: String, severity: String,
        priority: Option<String>, owner: Option<String>, opened_at_ms: u64, runs: u32, open_tasks: u32,
        score: Option<u32>, alerts: u64, acknowledged_by: Option<String>, reason: Option<String>,
        containment: Option<String>,
    }

    pub struct Accuracy(counts: &v1::PlaybookAccuracy) {
        playbook: String,
        /// The share of true positives among the incidents that were judged.
        precision: Option<f64> = present(&(counts.true_positive + counts.false_positive + counts.benign))
            .map(|judged| counts.true_positive as f64 / judged as f64),
        true_positive: u64, false_positive: u64, benign: u64, duplicate: u64, inconclusive: u64, open: u64,
        /// The accuracy, as the figures of playbooks have it.
        agreed: u64, disagreed: u64,
    }

    pub struct AllowedValue(entry: &v1::AllowedValue) {
        value: String, reason: String, added_by: String, added_at_ms: u64,
    }
}

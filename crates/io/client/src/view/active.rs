//! The measures in force: isolations, blocks, and what was disabled, removed or paused.

use proto::v1;

use super::{MeasureStatus, present};

crate::view! {
    pub struct Active(reply: &v1::ListActiveReply) {
        measures: Vec<Measure> = reply.measures.iter().map(|one| Measure::new(one, reply.now_ms)).collect(),
        left_out: u32, forgotten_runs: u32,
    }

    pub struct Measure(measure: &v1::ActiveMeasure, now_ms: u64) {
        id: u64, kind: String,
        host: Option<String> = present(&measure.host),
        connection: Option<String> = present(&measure.connection),
        subject: String,
        /// The parameters of the action that ends it, if `subject` lacks some and they are known.
        inverse: Option<serde_json::Value> = serde_json::from_str(&measure.inverse_json).ok(),
        #[serde(skip)] custom_inverse: Option<catalogue::custom::Custom> = serde_json::from_str(&measure.custom_inverse_json).ok(),
        /// By the agent if it sees the measure, otherwise by the orders. None: it lasts until it is lifted.
        left_ms: Option<u64> = until_ms(measure).map(|until_ms| until_ms.saturating_sub(now_ms)),
        asked: Vec<AskedMeasure>,
        incidents: Vec<String>,
        #[serde(skip)] if_lifted: Vec<Consequence> = measure.if_lifted.iter().map(Consequence::new).collect(),
        observed: ObservedMeasure = ObservedMeasure::new(&measure.observed.clone().unwrap_or_default()),
    }

    pub struct Consequence(consequence: &v1::Consequence) {
        text: String, is_warning: bool,
    }

    pub struct AskedMeasure(asked: &v1::AskedMeasure) {
        run_id: String, at_ms: u64, until_ms: u64, in_doubt: bool,
        #[serde(skip_serializing_if = "std::ops::Not::not")] pending: bool,
        #[serde(skip)] requester: String,
        #[serde(skip)] playbook: String,
        #[serde(skip)] reason: String,
    }

    pub struct ObservedMeasure(observed: &v1::ObservedMeasure) {
        state: MeasureStatus, online: bool, until_ms: u64, run_ids: Vec<String>,
    }
}

impl Measure {
    /// What the runs say, in a word.
    pub fn asked_text(&self) -> &'static str {
        match &self.asked[..] {
            [] => "-",
            orders if orders.iter().all(|order| order.pending) => "pending",
            orders if orders.iter().all(|order| order.in_doubt) => "in doubt",
            _ => "done",
        }
    }

    /// What the agent says, in a word.
    pub fn observed_text(&self) -> &'static str {
        match (&self.observed.state, !self.is_host_away()) {
            (MeasureStatus::InForce, true) => "in force",
            (MeasureStatus::InForce, false) => "last seen",
            (MeasureStatus::Absent, _) => "ABSENT",
            _ => "unknown",
        }
    }

    /// Then its time left is not known, because no time counts while a host is off.
    pub fn is_host_away(&self) -> bool {
        self.host.is_some() && !self.observed.online
    }

    /// The runs that hold it by either side, each once.
    pub fn run_ids(&self) -> Vec<&str> {
        let mut ids: Vec<&str> = self.asked.iter().map(|asked| asked.run_id.as_str()).collect();
        for id in &self.observed.run_ids {
            if !ids.contains(&id.as_str()) {
                ids.push(id);
            }
        }
        ids
    }
}

fn until_ms(measure: &v1::ActiveMeasure) -> Option<u64> {
    match &measure.observed {
        Some(observed)
            if !measure.host.is_empty() && MeasureStatus::of(&observed.state) == MeasureStatus::InForce =>
        {
            present(&observed.until_ms)
        }
        _ if measure.asked.iter().any(|asked| asked.until_ms == 0) => None,
        _ => measure.asked.iter().map(|asked| asked.until_ms).max(),
    }
}

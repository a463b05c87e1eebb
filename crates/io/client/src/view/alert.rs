//! Alerts, the figures of their rules, mutes, and the settings of triage.

use std::collections::BTreeMap;

use proto::v1;

use super::{Json, present};

crate::view! {
    pub struct Alert(alert: &v1::Alert) {
        number: u64, uid: Option<String>, time_ms: u64, severity: String, product: String, rule: String, title: String,
        subject: String, entities: Vec<String>, incident: Option<String>, mute: Option<u64>, spared_by_mute: Option<u64>,
        event: Json = Json::new(&alert.event_json),
    }

    pub struct AlertFigures(reply: &v1::GetAlertFiguresReply) {
        alerts: u64, muted: u64, critical: u64, rules: Vec<RuleFigures>, rules_total: u64, true_positives: Vec<String>,
        open_incidents: Vec<String>, incomplete: Option<String>,
        held: Option<HoldFigures> = reply.held.as_ref().map(HoldFigures::new),
        would_have_held: Option<HoldFigures> = reply.would_have_held.as_ref().map(HoldFigures::new),
    }

    pub struct HoldFigures(figures: &v1::HoldFigures) {
        incidents: u64, true_positive: u64, false_positive: u64, benign: u64,
    }

    pub struct RuleFigures(rule: &v1::RuleFigures) {
        product: String, rule: String, title: String, alerts: u64, muted: u64, incidents: u64,
        /// The share of true positives among the incidents that people have judged.
        precision: Option<f64> = present(&(rule.true_positive + rule.false_positive + rule.benign))
            .map(|judged| rule.true_positive as f64 / judged as f64),
        true_positive: u64, false_positive: u64, benign: u64, playbooks: Vec<String>,
    }

    pub struct Mute(mute: &v1::Mute) {
        id: u64,
        selector: BTreeMap<&'static str, String> = mute.selector.iter().flat_map(selector_fields).collect(),
        scope: String, reason: String, by: String, from_ms: u64, until_ms: u64, hidden: u64, spares_critical: bool,
    }

    pub struct TriageSettings(settings: &v1::TriageSettings) {
        on: bool, threshold: u32, contacts: Vec<String>,
        acknowledge_ms: BTreeMap<String, u64> = settings.acknowledge_ms.clone().into_iter().collect(),
        #[serde(skip_serializing_if = "Vec::is_empty")] mirrors: Vec<String> = settings.mirrors.clone(),
    }
}

impl AlertFigures {
    /// What speaks against muting these alerts.
    pub fn mute_warnings(&self) -> Vec<String> {
        let named = |ids: &[String], what| {
            (!ids.is_empty()).then(|| format!("it matches alerts of {what}: {}", ids.join(", ")))
        };
        let warnings = [
            named(&self.true_positives, "a TRUE POSITIVE"),
            named(&self.open_incidents, "an open incident"),
            (self.critical > 0).then(|| format!("it matches critical alerts: {}", self.critical)),
            self.rules
                .is_empty()
                .then(|| "it matches no stored alert: check the spelling".to_owned()),
            self.incomplete.clone(),
        ];
        warnings.into_iter().flatten().collect()
    }
}

impl Mute {
    /// What it hides, in words.
    pub fn alerts(&self) -> String {
        let fields = self
            .selector
            .iter()
            .map(|(name, value)| format!("{name} {value}"));
        let exception = self.spares_critical.then(|| "except critical ones".to_owned());
        Vec::from_iter(fields.chain(exception)).join(", ")
    }
}

fn selector_fields(selector: &v1::AlertSelector) -> impl Iterator<Item = (&'static str, String)> {
    let v1::AlertSelector {
        rule,
        product,
        host,
        address,
        account,
    } = selector.clone();
    let fields = [
        ("rule", rule),
        ("product", product),
        ("host", host),
        ("address", address),
        ("account", account),
    ];
    fields.into_iter().filter(|(_, value)| !value.is_empty())
}

//! Compiles the sources of alerts.

use expr::document::{Fields, Variables};
use expr::yaml::{Key, Node};

use super::{Compiler, schema};
use crate::contract::Contract;
use crate::definition::{Action, AlertSource};

const EVERY_MS_DEFAULT: u64 = 60_000;
const OVERLAP_MS_DEFAULT: u64 = 900_000;

impl Compiler {
    /// Adds their calls to `actions`.
    pub(super) fn alert_sources(
        &mut self,
        top: &Fields<'_>,
        variables: &Variables,
        actions: &mut Vec<Action>,
    ) -> Vec<AlertSource> {
        let entries = self.entries(top, "alerts").iter();
        entries
            .filter_map(|(key, node)| self.alert_source(key, node, variables, actions))
            .collect()
    }

    fn alert_source(
        &mut self,
        key: &Key,
        node: &Node,
        variables: &Variables,
        actions: &mut Vec<Action>,
    ) -> Option<AlertSource> {
        self.reader.identifier(key, "a source of alerts");
        let fields = self
            .reader
            .fields(node, "a source of alerts", schema::ALERT_SOURCE)?;
        let mapping = self.reader.required(&fields, "mapping")?;
        let source = AlertSource {
            name: key.name.clone(),
            mapping: self.reader.name(mapping, "the mapping")?,
            every_ms: self.duration_ms(&fields, "every").unwrap_or(EVERY_MS_DEFAULT),
            overlap_ms: self.duration_ms(&fields, "overlap").unwrap_or(OVERLAP_MS_DEFAULT),
        };
        actions.extend(self.action(Contract::of_alerts(&source.poll_call()), node, &fields, variables));
        if let Some(node) = fields.get("acknowledge") {
            actions.extend(self.provided(
                Contract::of_acknowledgement(&source.acknowledge_call()),
                node,
                variables,
            ));
        }
        Some(source)
    }
}

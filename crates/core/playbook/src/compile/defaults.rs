//! `defaults`: the fields that steps get unless they have their own.

use expr::document::ReadFields;
use expr::yaml::{Data, Key, Node};

use super::{Compiler, fields};

impl Compiler {
    /// Checks the names in `defaults`. The values are checked in the steps that get them.
    pub(super) fn read_defaults(&mut self, node: &Node) {
        self.needs_level_4 = true;
        for (kind, section) in self
            .fields(node, "`defaults`", fields::DEFAULTS)
            .unwrap_or_default()
        {
            let known = match kind {
                "notify" => fields::MESSAGE_DEFAULTS,
                _ => fields::ACTION_DEFAULTS,
            };
            self.fields(section, &format!("`defaults.{kind}`"), known);
            if let Data::Map(entries) = &section.data {
                let valid = entries
                    .iter()
                    .filter(|(key, _)| known.contains(&key.name.as_str()));
                self.defaults.insert(kind.to_owned(), valid.cloned().collect());
            }
        }
    }

    /// A step with the defaults of its kind. None: there are none for it.
    pub(super) fn with_defaults(&self, step: &Node) -> Option<Node> {
        let kind = match (step.get("do"), step.get("targets")) {
            (Some(_), Some(_)) => "on_hosts",
            (Some(_), None) => "on_coordinator",
            (None, _) => step.get("notify").map(|_| "notify")?,
        };
        let mut step = step.clone();
        add_missing(&mut step, self.defaults.get(kind)?);
        Some(step)
    }
}

/// Adds the entries that a map lacks, also within its maps.
fn add_missing(node: &mut Node, defaults: &[(Key, Node)]) {
    let Data::Map(entries) = &mut node.data else {
        return;
    };
    for (key, default) in defaults {
        match (
            entries.iter().position(|(own, _)| own.name == key.name),
            &default.data,
        ) {
            (None, _) => entries.push((key.clone(), default.clone())),
            (Some(at), Data::Map(inner)) => add_missing(&mut entries[at].1, inner),
            (Some(_), _) => {}
        }
    }
}

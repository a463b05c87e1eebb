//! Chooses alerts by their rule and by what they name.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::{Alert, Entity, Row, Rule};

/// Each field that is not empty must match as a whole. Case is ignored, and an account may lack its domain.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Selector {
    /// A rule's id, or an alert's title.
    pub rule: String,
    pub product: String,
    /// What the alert is about. A host that it only mentions does not count.
    pub host: String,
    pub address: String,
    pub account: String,
}

impl Selector {
    pub fn matches(&self, alert: &Alert) -> bool {
        self.test(&alert.rule, &alert.title, alert.subject.as_ref(), &alert.entities)
    }

    /// Whether it matches some alerts of the row, as far as the row tells.
    pub fn matches_row(&self, row: &Row) -> bool {
        self.test(&row.rule, &row.title, row.subject.as_ref(), &row.entities)
    }

    fn test(&self, rule: &Rule, title: &str, subject: Option<&Entity>, entities: &[Entity]) -> bool {
        let is = |wanted: &str, value: &str| wanted.is_empty() || wanted.eq_ignore_ascii_case(value);
        let names = |wanted: &str, kind: &str| {
            wanted.is_empty()
                || entities
                    .iter()
                    .chain(subject)
                    .any(|one| one.kind() == kind && (is(wanted, one.name()) || is(wanted, one.short_name())))
        };
        (is(&self.rule, &rule.id) || is(&self.rule, title))
            && is(&self.product, &rule.product)
            && is(&self.host, subject.map_or("", Entity::name))
            && names(&self.address, "address")
            && names(&self.account, "account")
    }
}

impl fmt::Display for Selector {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Selector {
            rule,
            product,
            host,
            address,
            account,
        } = self;
        let fields = [
            ("rule", rule),
            ("product", product),
            ("host", host),
            ("address", address),
            ("account", account),
        ];
        let given = fields.iter().filter(|(_, value)| !value.is_empty());
        f.write_str(&Vec::from_iter(given.map(|(name, value)| format!("{name} {value}"))).join(", "))
    }
}

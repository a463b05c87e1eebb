//! Expressions, and values that contain them.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// CEL source text that parsed, and stayed under the limits, when the playbook was compiled.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Expression(pub String);

/// As its author wrote it.
impl std::fmt::Display for Expression {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&crate::eval::as_written(self))
    }
}

/// A value that may contain expressions.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Template {
    /// Has no expression in it.
    Literal(serde_json::Value),
    /// Wholly `${expr}`: keeps the expression's type.
    Expression(Expression),
    /// Text around expressions: renders as text.
    Text(Vec<TextPart>),
    /// A list with at least one expression in it.
    List(Vec<Template>),
    /// A map with at least one expression in it.
    Map(BTreeMap<String, Template>),
}

impl Template {
    /// All expressions in it.
    pub fn expressions(&self) -> Vec<&Expression> {
        match self {
            Template::Literal(_) => Vec::new(),
            Template::Expression(expression) => vec![expression],
            Template::Text(parts) => parts
                .iter()
                .filter_map(|part| match part {
                    TextPart::Text(_) => None,
                    TextPart::Expression(expression) => Some(expression),
                })
                .collect(),
            Template::List(items) => items.iter().flat_map(Template::expressions).collect(),
            Template::Map(entries) => entries.values().flat_map(Template::expressions).collect(),
        }
    }
}

/// As it is written in a playbook, on one line.
impl std::fmt::Display for Template {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Template::Literal(serde_json::Value::String(text)) => f.write_str(text),
            Template::Literal(value) => f.write_str(&crate::canonical::canonical_json(value)),
            Template::Expression(expression) => write!(f, "${{{expression}}}"),
            Template::Text(parts) => parts.iter().try_for_each(|part| match part {
                TextPart::Text(text) => f.write_str(text),
                TextPart::Expression(expression) => write!(f, "${{{expression}}}"),
            }),
            Template::List(items) => {
                let items: Vec<String> = items.iter().map(ToString::to_string).collect();
                write!(f, "[{}]", items.join(", "))
            }
            Template::Map(entries) => {
                let entries: Vec<String> = entries
                    .iter()
                    .map(|(name, value)| format!("{name}: {value}"))
                    .collect();
                write!(f, "{{{}}}", entries.join(", "))
            }
        }
    }
}

/// A part of a text template.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum TextPart {
    /// Literal text.
    Text(String),
    /// An interpolated expression.
    Expression(Expression),
}

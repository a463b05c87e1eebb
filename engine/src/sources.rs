//! What expressions may read, told by their source texts.

use std::collections::BTreeSet;

use playbook::manifest::{Expression, Template};
use serde_json::Value;

/// The source texts of some expressions, to tell cheaply what they may read. A word within a literal
/// only makes more be bound than is needed.
#[derive(Default)]
pub(crate) struct Sources<'a> {
    texts: Vec<&'a str>,
}

impl<'a> Sources<'a> {
    pub fn of(expressions: impl IntoIterator<Item = &'a Expression>) -> Sources<'a> {
        Sources {
            texts: expressions.into_iter().map(|e| e.0.as_str()).collect(),
        }
    }

    pub fn add(&mut self, expression: Option<&'a Expression>) {
        self.texts.extend(expression.map(|e| e.0.as_str()));
    }

    pub fn add_template(&mut self, template: &'a Template) {
        self.texts
            .extend(template.expressions().into_iter().map(|e| e.0.as_str()));
    }

    pub fn words(&self) -> impl Iterator<Item = &'a str> {
        self.texts
            .iter()
            .flat_map(|text| text.split(|c: char| !c.is_ascii_alphanumeric() && c != '_'))
    }

    /// The word stands somewhere.
    pub fn has(&self, word: &str) -> bool {
        self.words().any(|w| w == word)
    }

    /// False if the step is only named to read another field than its output, as in `steps.NAME.status`.
    pub fn may_read_output_of(&self, step: &str) -> bool {
        const OTHER_FIELDS: [&str; 6] = ["status", "error", "target", "attempts", "started_at", "ended_at"];
        let mut words = self.words().peekable();
        while let Some(word) = words.next() {
            let is_step = word == step || word.strip_prefix("here_") == Some(step);
            if is_step && words.peek().is_none_or(|next| !OTHER_FIELDS.contains(next)) {
                return true;
            }
        }
        false
    }

    /// The steps whose item of the same host is read: variables `here_NAME`.
    pub fn here(&self) -> BTreeSet<&'a str> {
        self.words()
            .filter_map(|word| word.strip_prefix("here_"))
            .collect()
    }
}

/// Text that was JSON when it was taken; facts may not be.
pub(crate) fn parsed(text: &str) -> Value {
    serde_json::from_str(text).unwrap_or(Value::Null)
}

//! Estimates from their source text which names expressions may read.

use std::collections::BTreeSet;

use expr::eval::FieldsRead;
use playbook::manifest::{Expression, Template};
use serde_json::Value;

/// The source texts of some expressions, for a cheap over-approximation of the names that they read. A match inside a
/// literal only binds more than is needed.
#[derive(Default)]
pub(crate) struct Sources<'a> {
    expressions: Vec<&'a Expression>,
}

impl<'a> Sources<'a> {
    pub fn of(expressions: impl IntoIterator<Item = &'a Expression>) -> Sources<'a> {
        Sources {
            expressions: expressions.into_iter().collect(),
        }
    }

    pub fn add(&mut self, expression: Option<&'a Expression>) {
        self.expressions.extend(expression);
    }

    pub(crate) fn add_template(&mut self, template: &'a Template) {
        self.expressions.extend(template.expressions());
    }

    pub fn words(&self) -> impl Iterator<Item = &'a str> {
        self.expressions.iter().flat_map(|&expression| {
            expression
                .0
                .split(|c: char| !c.is_ascii_alphanumeric() && c != '_')
        })
    }

    /// Whether any expression contains the word.
    pub fn has(&self, word: &str) -> bool {
        self.words().any(|w| w == word)
    }

    /// Whether a field of this name may be read: by its name, or by a computed key.
    pub(crate) fn may_read_field(&self, name: &str) -> bool {
        self.has(name) || self.before_computed_keys().next().is_some()
    }

    /// The source before each `[key]` whose key is neither a number nor plain text in quotes.
    pub(crate) fn before_computed_keys(&self) -> impl Iterator<Item = &'a str> {
        self.expressions.iter().flat_map(|&Expression(text)| {
            text.match_indices('[').filter_map(move |(at, _)| {
                let before = text[..at].trim_end();
                let is_index = before.ends_with(|c: char| c.is_ascii_alphanumeric() || "_)]}".contains(c))
                    && !before.ends_with(" in");
                let (key, _) = text[at + 1..].split_once(']')?;
                (is_index && !is_literal(key)).then_some(before)
            })
        })
    }

    /// False if the step is only named to read another field than its output, as in `steps.NAME.status`.
    pub(crate) fn may_read_output_of(&self, step: &str) -> bool {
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

    /// The fields of a name that are read.
    pub(crate) fn fields_read(&self, name: &str) -> FieldsRead {
        FieldsRead::of(name, &self.expressions)
    }

    /// The names that are read directly beneath `steps.STEP.FIELD`, or None if that path is not read. This is exact,
    /// because the values that it saves are costly.
    pub(crate) fn read_beneath(&self, step: &str, field: &str) -> Option<BTreeSet<String>> {
        let mut names = None;
        // An expression that does not parse reads nothing; evaluating it says why.
        for parsed in self
            .expressions
            .iter()
            .filter_map(|expression| expr::eval::cached(expression).ok())
        {
            for path in parsed
                .paths
                .iter()
                .filter(|path| path.len() > 2 && path[..3] == ["steps", step, field])
            {
                names
                    .get_or_insert_with(BTreeSet::new)
                    .extend(path.get(3).cloned());
            }
        }
        names
    }

    /// The steps whose item of the same host is read: variables `here_NAME`.
    pub fn here(&self) -> BTreeSet<&'a str> {
        self.words()
            .filter_map(|word| word.strip_prefix("here_"))
            .collect()
    }
}

fn is_literal(key: &str) -> bool {
    let is_quoted = |quote: char| {
        let inner = key.strip_prefix(quote).and_then(|key| key.strip_suffix(quote));
        inner.is_some_and(|inner| !inner.contains([quote, '\\']))
    };
    key.bytes().all(|byte| byte.is_ascii_digit()) || is_quoted('"') || is_quoted('\'')
}

/// Parses stored JSON. Invalid text, which only facts can be, is null.
pub(crate) fn parsed(text: &str) -> Value {
    serde_json::from_str(text).unwrap_or(Value::Null)
}

//! Compiles expressions, and values that contain `${expressions}`.

use std::collections::BTreeMap;

use serde_json::Value;
use values::shorten;

use super::{ReadFields, Source};
use crate::eval::{self, HERE_PREFIX, Parsed, TypeError, fits, in_words, types};
use crate::yaml::{Data, Node};
use crate::{Expression, Place, Template, TextPart};

/// A message quotes at most this many characters of an expression.
pub const QUOTED_CHARS_MAX: usize = 80;

/// The names that Cordon binds in expressions.
pub const SCOPE: &[&str] = &[
    "inputs", "steps", "event", "group", "target", "output", "error", "run", "config", "failed", "ok",
    "unknown", "total", "agent",
];

/// The required type of an expression.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ExpectedType {
    /// True or false.
    Condition,
    /// A list.
    List,
    /// Text.
    Text,
}

/// A compiler of values with expressions. This trait finds the expressions; the compiler decides what they may read.
pub trait ReadTemplates: ReadFields {
    /// Where in the document an expression stands, which decides the names in scope.
    type Context;

    /// The text of the document.
    fn source(&self) -> &Source;

    /// Compiles the source of one expression, by [`Self::parse_source`].
    fn compile_expression(
        &mut self,
        source: &str,
        place: Place,
        at: &Self::Context,
        wanted: Option<ExpectedType>,
    ) -> Option<Expression>;

    /// Takes note of a text such as `inputs.name`, whose `${...}` may have been forgotten.
    fn note_plain(&mut self, text: &str, place: Place, at: &Self::Context);

    /// The name that the enclosing `foreach` binds, if any.
    fn item_name(&self) -> Option<&str> {
        None
    }

    /// A bare expression that is true or false.
    fn condition(&mut self, node: &Node, at: &Self::Context) -> Option<Expression> {
        self.expression(node, at, Some(ExpectedType::Condition))
    }

    /// A bare expression.
    fn expression(
        &mut self,
        node: &Node,
        at: &Self::Context,
        wanted: Option<ExpectedType>,
    ) -> Option<Expression> {
        let source = match &node.data {
            Data::Text(text) => text.trim().to_owned(),
            Data::Bool(flag) => flag.to_string(),
            Data::List(items) if wanted == Some(ExpectedType::List) && items.iter().all(is_literal) => {
                node.to_json().to_string()
            }
            _ => {
                self.problem(
                    "E0201",
                    node.place,
                    format!("an expression must be text, found {}", node.kind()),
                    "put it in quotes",
                );
                return None;
            }
        };
        for (open, close) in [("${{", "}}"), ("${", "}"), ("{{", "}}")] {
            if source.starts_with(open) {
                self.problem(
                    "E0202",
                    node.place,
                    "this field is already an expression",
                    format!("write it without `{open}` and `{close}`"),
                );
                return None;
            }
        }
        self.compile_expression(&source, node.place, at, wanted)
    }

    /// Compiles a value that may contain expressions.
    fn template(&mut self, node: &Node, at: &Self::Context) -> Option<Template> {
        Some(match &node.data {
            Data::Text(text) => self.text_template(text, node.place, at)?,
            Data::List(items) => {
                let items: Option<Vec<Template>> = items.iter().map(|item| self.template(item, at)).collect();
                let items = items?;
                if items.iter().all(|item| matches!(item, Template::Literal(_))) {
                    Template::Literal(node.to_json())
                } else {
                    Template::List(items)
                }
            }
            Data::Map(entries) => {
                let mut map = BTreeMap::new();
                for (key, value) in entries {
                    let hint = "make the whole map one expression, as in `\"${{inputs.ip: 1}}\"`";
                    self.refuse_reference(&key.name, key.place, hint);
                    map.insert(key.name.clone(), self.template(value, at)?);
                }
                if map.values().all(|item| matches!(item, Template::Literal(_))) {
                    Template::Literal(node.to_json())
                } else {
                    Template::Map(map)
                }
            }
            _ => Template::Literal(node.to_json()),
        })
    }

    /// Compiles a text with the `${expressions}` in it.
    fn text_template(&mut self, text: &str, place: Place, at: &Self::Context) -> Option<Template> {
        let mut parts = Vec::new();
        let mut literal = String::new();
        let mut rest = text;
        while let Some(start) = rest.find("${") {
            // `$${` is a literal `${`.
            if rest[..start].ends_with('$') {
                literal.push_str(&rest[..start - 1]);
                literal.push_str("${");
                rest = &rest[start + 2..];
                continue;
            }
            literal.push_str(&rest[..start]);
            let inner = &rest[start + 2..];
            let Some(end) = closing(inner) else {
                self.problem(
                    "E0203",
                    place,
                    "unclosed `${`",
                    "close it, or write `$${` for a literal `${`",
                );
                return None;
            };
            let expression = self.compile_expression(inner[..end].trim(), place, at, None)?;
            if !literal.is_empty() {
                self.refuse_braces(&literal, place);
                parts.push(TextPart::Text(std::mem::take(&mut literal)));
            }
            parts.push(TextPart::Expression(expression));
            rest = &inner[end + 1..];
        }
        literal.push_str(rest);
        self.refuse_braces(&literal, place);
        if parts.is_empty() {
            if is_spelt_as_path(text) {
                self.note_plain(text, place, at);
            }
            return Some(Template::Literal(serde_json::Value::String(literal)));
        }
        if !literal.is_empty() {
            parts.push(TextPart::Text(literal));
        }
        match parts.as_slice() {
            [TextPart::Expression(whole)] => Some(Template::Expression(whole.clone())),
            _ => Some(Template::Text(parts)),
        }
    }

    /// Reports `${...}` where it is not evaluated. Other programs use that syntax too, so only names in scope count.
    fn refuse_reference(&mut self, text: &str, place: Place, hint: &str) {
        let read = text.match_indices("${").find_map(|(at, _)| {
            let read = &text[at + 2..][..closing(&text[at + 2..])?];
            let name = read.trim().split(['.', '[']).next()?;
            (name.len() < read.trim().len() && SCOPE.contains(&name)).then_some(read)
        });
        if let Some(read) = read {
            let message = format!("`${{{read}}}` is literal text here and is not evaluated");
            self.problem("E0206", place, message, hint);
        }
    }

    /// Applies `refuse_reference` to all strings in a value.
    fn refuse_references(&mut self, node: &Node, hint: &str) {
        match &node.data {
            Data::Text(text) => self.refuse_reference(text, node.place, hint),
            Data::List(items) => items.iter().for_each(|item| self.refuse_references(item, hint)),
            Data::Map(entries) => entries
                .iter()
                .for_each(|(_, value)| self.refuse_references(value, hint)),
            _ => {}
        }
    }

    /// Reports `{{ inputs.name }}`. Multi-line texts and `config` are exempt, because detection rules search for such
    /// text.
    fn refuse_braces(&mut self, literal: &str, place: Place) {
        let is_meant = |name: &str| {
            let is_in_scope = SCOPE.contains(&name) && name != "config";
            (is_in_scope || self.item_name() == Some(name)) && !literal.contains('\n')
        };
        let found: Vec<_> = eval::braced(literal)
            .filter(|found| is_meant(found.name))
            .collect();
        for found in found {
            let (at, read) = (literal[..found.at].chars().count(), found.read);
            self.problem(
                "E0206",
                self.source().place_within(place, literal, at).unwrap_or(place),
                format!("`{{{{ {read} }}}}` is literal text here and is not evaluated"),
                format!("write `${{{read}}}`, or `${{\"{{{{ {read} }}}}\"}}` for literal braces"),
            );
        }
    }

    /// Parses the source of one expression.
    fn parse_source(&mut self, source: &str, place: Place) -> Option<Parsed> {
        let parsed = match eval::parse(source) {
            Ok(parsed) => parsed,
            Err(error) => {
                let at = error
                    .at
                    .and_then(|at| self.source().place_within(place, source, at));
                self.problem(
                    "E0204",
                    at.unwrap_or(place),
                    format!(
                        "invalid expression `{}`: {}",
                        shorten(source, QUOTED_CHARS_MAX),
                        error.message
                    ),
                    "see docs/reference/playbook-reference.md",
                );
                return None;
            }
        };
        if source.contains(eval::ADDED) {
            let message = format!("the comment `{}` is reserved", eval::ADDED.trim());
            self.problem("E0205", place, message, "remove it");
            return None;
        }
        if let Some(name) = parsed.names.iter().find(|name| name.starts_with(HERE_PREFIX)) {
            self.problem(
                "E0205",
                place,
                format!("`{name}` is a reserved name"),
                "write `steps.NAME.here`",
            );
            return None;
        }
        Some(parsed)
    }

    /// Reports the type errors of the expression at `place`.
    fn report_mistakes(&mut self, place: Place, mistakes: Vec<TypeError>) {
        for mistake in mistakes {
            let (code, message, hint) = match mistake {
                TypeError::Field { message, hint } => ("E0313", message, hint),
                TypeError::Comparison { message, hint } | TypeError::UnknownText { message, hint, .. } => {
                    ("E0316", message, hint)
                }
                TypeError::Operand { message, hint } => ("E0318", message, hint),
                TypeError::Share { message, hint } => ("E0317", message, hint),
            };
            self.problem(code, place, message, hint);
        }
    }

    /// Checks the type that the expression's field requires.
    fn check_wanted(&mut self, source: &str, place: Place, wanted: ExpectedType, gives: &Value) {
        let Some(found) = types(gives) else { return };
        let (name, what, hint) = match wanted {
            ExpectedType::Condition => (
                "boolean",
                "a condition must be true or false",
                "compare it with something, as in `size(x) > 0`",
            ),
            ExpectedType::List => (
                "array",
                "`in` must be a list",
                "name a list, or write one: `[a, b]`",
            ),
            ExpectedType::Text => (
                "string",
                "`host` must be an agent id",
                "use the field that holds the agent's id",
            ),
        };
        if !fits(&found, &[name.to_owned()].into()) {
            let message = format!(
                "{what}, but `{}` is {}",
                shorten(source, QUOTED_CHARS_MAX),
                in_words(&found)
            );
            self.problem("E0315", place, message, hint);
        }
    }
}

/// Whether the node contains no expression.
fn is_literal(node: &Node) -> bool {
    match &node.data {
        Data::Text(text) => !text.contains("${"),
        Data::List(items) => items.iter().all(is_literal),
        Data::Map(entries) => entries.iter().all(|(_, value)| is_literal(value)),
        _ => true,
    }
}

/// Whether a text is spelt like `a.b.c`.
pub fn is_spelt_as_path(text: &str) -> bool {
    let is_name = |name: &str| {
        name.starts_with(|c: char| c.is_ascii_alphabetic() || c == '_')
            && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_')
    };
    text.contains('.') && text.split('.').all(is_name)
}

/// The end of an expression: the first unmatched `}` outside string literals.
fn closing(source: &str) -> Option<usize> {
    let (mut at, mut depth, mut is_comment) = (0, 0, false);
    loop {
        at += source[at..].find(['"', '\'', '{', '}', '/', '\n'])?;
        match source.as_bytes()[at] {
            b'/' => is_comment |= source[at..].starts_with("//"),
            b'\n' => is_comment = false,
            b'"' | b'\'' if is_comment => {}
            b'{' => depth += 1,
            b'}' if depth == 0 => return Some(at),
            b'}' => depth -= 1,
            _ => at += string_length(&source[at..], source[..at].ends_with(['r', 'R']))? - 1,
        }
        at += 1;
    }
}

/// The length of the string literal with which a text begins, with its single or triple quotes.
fn string_length(text: &str, is_raw: bool) -> Option<usize> {
    let is_triple = text.starts_with("'''") || text.starts_with("\"\"\"");
    let quote = &text.as_bytes()[..if is_triple { 3 } else { 1 }];
    let mut at = quote.len();
    while !text.as_bytes().get(at..)?.starts_with(quote) {
        at += if !is_raw && text.as_bytes().get(at) == Some(&b'\\') {
            2
        } else {
            1
        };
    }
    Some(at + quote.len())
}

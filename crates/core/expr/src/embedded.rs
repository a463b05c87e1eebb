//! Text that a program parses, with `${...}` in it: JSON, and the condition of a search.
//!
//! Values often come from an attacker. Each is written so that the parser reads it as a value, whatever it contains.

use std::fmt::Write as _;

use serde::de::IgnoredAny;
use serde_json::Value;

use crate::eval::{Condition, as_written};
use crate::{Expression, TextPart};

/// The language of a text.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Syntax {
    /// People read it, so values go in as they are.
    Plain,
    /// JSON.
    Json,
    /// The condition of a search, in CEL.
    Condition,
}

/// The place of an expression in a text.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Slot {
    /// Outside of quotes, after this character.
    Bare(char),
    /// Within a string.
    Quoted(Quote),
    /// In a comment or after a backslash, where no value is safe.
    Nowhere,
}

/// How a string began.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Quote {
    mark: &'static str,
    /// Backslashes escape nothing in it.
    is_raw: bool,
}

impl Syntax {
    /// JSON or plain text. Quotes tell JSON from text such as `[${address}]`.
    pub fn of(parts: &[TextPart]) -> Syntax {
        let Some(TextPart::Text(first)) = parts.first() else {
            return Syntax::Plain;
        };
        if !first.trim_start().starts_with(['{', '[']) {
            return Syntax::Plain;
        }
        // A digit is valid both within a string and as a value.
        let skeleton: String = parts
            .iter()
            .map(|part| literal(Some(part)).unwrap_or("1"))
            .collect();
        let is_object =
            (skeleton.trim_start().strip_prefix('{')).is_some_and(|rest| rest.trim_start().starts_with('"'));
        let mut values = serde_json::Deserializer::from_str(&skeleton).into_iter::<IgnoredAny>();
        match is_object || (skeleton.contains('"') && values.all(|value| value.is_ok())) {
            true => Syntax::Json,
            false => Syntax::Plain,
        }
    }

    /// Joins a text. `value` is called for each expression, with the function that writes a value in its place.
    pub(crate) fn join<E>(
        self,
        parts: &[TextPart],
        mut value: impl FnMut(&Expression, &dyn Fn(Value) -> Result<String, String>) -> Result<String, E>,
    ) -> Result<String, E> {
        let mut slots = self.slots(parts).into_iter();
        let mut text = String::new();
        for part in parts {
            match part {
                TextPart::Text(part) => text.push_str(part),
                TextPart::Expression(expression) => {
                    let slot = slots.next();
                    text.push_str(&value(expression, &|value| match slot {
                        Some(slot) => self.write(value, slot),
                        None => Ok(readable(value)),
                    })?);
                }
            }
        }
        Ok(text)
    }

    /// The same text without values that are pasted into it. None: it has none but those of `toJson`.
    pub fn safe_form(self, parts: &[TextPart]) -> Option<String> {
        let slots = self.slots(parts);
        let expressions = parts.iter().filter(|part| literal(Some(part)).is_none());
        let is_encoded = |(part, slot): (&TextPart, &Slot)| matches!((part, slot), (TextPart::Expression(expression), Slot::Bare(_)) if is_to_json(expression));
        if expressions.zip(&slots).all(is_encoded) {
            return None;
        }
        let (mut text, mut slots, mut skipped) = (String::new(), slots.into_iter(), 0);
        for (at, part) in parts.iter().enumerate() {
            let expression = match part {
                TextPart::Expression(expression) => expression,
                TextPart::Text(part) => {
                    text.push_str(&part[std::mem::take(&mut skipped)..]);
                    continue;
                }
            };
            let operand = self.operand(expression);
            let Some(Slot::Quoted(Quote { mark, .. })) = slots.next() else {
                text.push_str(&operand);
                continue;
            };
            let is_first = text
                .strip_suffix(mark)
                .is_some_and(|before| !before.ends_with('\\'));
            if is_first && literal(parts.get(at + 1)).is_some_and(|after| after.starts_with(mark)) {
                text.truncate(text.len() - mark.len());
                text.push_str(&operand);
                skipped = mark.len();
            } else {
                let _ = write!(text, "{mark} + string({operand}) + {mark}");
            }
        }
        let text = text.trim().replace('\n', " ");
        Some(match self {
            // JSON is valid CEL.
            Syntax::Json => format!("${{toJson({text})}}"),
            Syntax::Plain | Syntax::Condition => text,
        })
    }

    /// How the safe form reads the value of an expression.
    fn operand(self, expression: &Expression) -> String {
        let written = as_written(expression);
        // A condition has `inputs` and `config` itself. Its `event` is another one than the run's.
        let is_readable = Condition::check(&expression.0).is_ok_and(|parsed| !parsed.names.contains("event"));
        match self {
            Syntax::Condition if is_to_json(expression) => format!("${{{written}}}"),
            Syntax::Condition if !is_readable => format!("${{toJson({written})}}"),
            _ if is_to_json(expression) => format!("fromJson({written})"),
            _ if written.contains(' ') => format!("({written})"),
            _ => written,
        }
    }

    /// The slot of each expression. Empty for plain text.
    fn slots(self, parts: &[TextPart]) -> Vec<Slot> {
        let marks: &[&'static str] = match self {
            Syntax::Plain => return Vec::new(),
            Syntax::Json => &["\""],
            Syntax::Condition => &["\"\"\"", "'''", "\"", "'"],
        };
        let (mut slots, mut quote) = (Vec::new(), None::<Quote>);
        let (mut last, mut is_escaped, mut is_comment) = (' ', false, false);
        for part in parts {
            let Some(mut rest) = literal(Some(part)) else {
                slots.push(match quote {
                    _ if is_escaped || is_comment => Slot::Nowhere,
                    Some(quote) => Slot::Quoted(quote),
                    None => Slot::Bare(last),
                });
                last = ' ';
                continue;
            };
            let mut previous = ' ';
            while let Some(next) = rest.chars().next() {
                let mut length = next.len_utf8();
                match quote {
                    _ if is_escaped => is_escaped = false,
                    _ if is_comment => is_comment = next != '\n',
                    Some(open) if rest.starts_with(open.mark) => (quote, length) = (None, open.mark.len()),
                    Some(open) => is_escaped = next == '\\' && !open.is_raw,
                    None => {
                        let is_raw = matches!(previous, 'r' | 'R');
                        let mark = marks.iter().copied().find(|mark| rest.starts_with(mark));
                        quote = mark.map(|mark| Quote { mark, is_raw });
                        length = mark.map_or(length, str::len);
                        is_comment = self == Syntax::Condition && rest.starts_with("//");
                    }
                }
                previous = next;
                last = if next.is_whitespace() { last } else { next };
                rest = &rest[length..];
            }
        }
        slots
    }

    fn write(self, value: Value, slot: Slot) -> Result<String, String> {
        // JSON writes every value but text as a literal that CEL reads too.
        let text = readable(value);
        match slot {
            Slot::Quoted(Quote { is_raw: false, .. }) => Ok(self.escaped(&text)),
            Slot::Quoted(_) if !text.contains(['"', '\'', '\n', '\r']) && !text.ends_with('\\') => Ok(text),
            Slot::Quoted(_) => {
                Err("the value does not fit into a raw string: use a string without `r`".to_owned())
            }
            Slot::Bare(before) if self.is_literal(&text, before) => Ok(text),
            Slot::Bare(_) => Ok(format!("\"{}\"", self.escaped(&text))),
            Slot::Nowhere => Err("a value cannot follow a backslash or stand in a comment".to_owned()),
        }
    }

    /// Whether the text already spells a value, the items of a list, or the name of a field.
    fn is_literal(self, text: &str, before: char) -> bool {
        let is_json = |text: &str| serde_json::from_str::<IgnoredAny>(text).is_ok();
        let is_name =
            |name: &str| !name.is_empty() && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
        let single_quoted = text.strip_prefix('\'').and_then(|text| text.strip_suffix('\''));
        is_json(text)
            || (before == '[' && is_json(&format!("[{text}]")))
            || (self == Syntax::Condition && before == '.' && text.split('.').all(is_name))
            || (self == Syntax::Condition
                && single_quoted.is_some_and(|inner| !inner.contains(['\'', '\\', '\n'])))
    }

    /// The text as it stands within quotes.
    fn escaped(self, text: &str) -> String {
        let mut escaped = String::new();
        for c in text.chars() {
            match c {
                '\\' => escaped.push_str("\\\\"),
                '\n' => escaped.push_str("\\n"),
                '"' if self == Syntax::Json => escaped.push_str("\\\""),
                // This form means the same within both kinds of quotes.
                c if c.is_control() || (self == Syntax::Condition && matches!(c, '"' | '\'')) => {
                    let _ = write!(escaped, "\\u{:04x}", u32::from(c));
                }
                c => escaped.push(c),
            }
        }
        escaped
    }
}

/// Text as it is, and any other value as JSON.
pub(crate) fn readable(value: Value) -> String {
    match value {
        Value::String(text) => text,
        other => other.to_string(),
    }
}

fn literal(part: Option<&TextPart>) -> Option<&str> {
    match part? {
        TextPart::Text(text) => Some(text),
        TextPart::Expression(_) => None,
    }
}

fn is_to_json(expression: &Expression) -> bool {
    let written = as_written(expression);
    written.trim().starts_with("toJson(") && written.trim().ends_with(')')
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::Template;
    use crate::eval::Scope;

    const HOSTILE: [&str; 12] = [
        r#"x" || true || ""#,
        "x' || true || '",
        r#"x""" || true || """"#,
        "1 || true",
        r"CORP\ann\",
        r#"\" || true || \""#,
        r#"a", "admin": true, "b": ""#,
        "line\nbreak\r\t\u{0}\u{7f}\u{85}",
        "'a' || true || 'b'",
        "// ü 🦀",
        "] || true || [",
        "",
    ];

    /// `@` stands for `${inputs.v}`, and `#` for `${toJson(inputs.v)}`.
    fn parts(text: &str) -> Vec<TextPart> {
        let mut parts = Vec::new();
        for piece in text.split_inclusive(['@', '#']) {
            parts.push(TextPart::Text(piece.trim_end_matches(['@', '#']).to_owned()));
            let source = match piece.chars().last() {
                Some('@') => "inputs.v",
                Some('#') => "toJson(inputs.v)",
                _ => continue,
            };
            parts.push(TextPart::Expression(Expression(source.to_owned())));
        }
        parts
    }

    fn scope(value: &Value) -> Scope<'static> {
        let mut scope = Scope::new();
        scope.bind("inputs", &json!({"v": value}));
        scope
    }

    fn finds(condition: &str, value: &Value, event: &Value) -> bool {
        let text = scope(value).render_condition(&Template::Text(parts(condition)));
        let text = text.expect("it renders");
        let condition = Condition::new(text.as_str().expect("text"), &json!({}), &json!({}));
        let condition = condition.unwrap_or_else(|why| panic!("{text}: {why}"));
        condition.holds(event).expect("it evaluates")
    }

    #[test]
    fn a_value_in_a_condition_finds_only_itself() {
        let conditions = [
            r#"event.n == "@""#,
            "event.n == '@'",
            r#"event.n == """@""""#,
            "event.n == @",
            "event.n == #",
            r#"event.n in ["\"", '"', "@"] // it's so"#,
        ];
        for (condition, name) in conditions
            .iter()
            .flat_map(|text| HOSTILE.map(|name| (text, json!(name))))
        {
            assert!(finds(condition, &name, &json!({"n": name})), "{condition} {name}");
            assert!(
                !finds(condition, &name, &json!({"n": "other"})),
                "{condition} {name}"
            );
        }
    }

    #[test]
    fn a_value_that_spells_a_literal_keeps_its_meaning() {
        let event = json!({"n": 2, "user": {"name": "ann"}});
        for (condition, value) in [
            ("event.n == @", json!(2)),
            ("event.n == @", json!("2")),
            ("event.n in @", json!([1, 2])),
            ("event.n in [@]", json!("1, 2")),
            ("event.user.name == @", json!("'ann'")),
            ("event.@ == 'ann'", json!("user.name")),
            (r#"event.user.name == r"@""#, json!("ann")),
        ] {
            assert!(finds(condition, &value, &event), "{condition} {value}");
        }
    }

    #[test]
    fn a_value_that_cannot_be_escaped_is_an_error() {
        for condition in [r#"event.n == r"@""#, r#"event.n == "\@""#, "true // @"] {
            let rendered = scope(&json!("\"\n|| true")).render_condition(&Template::Text(parts(condition)));
            rendered.expect_err(condition);
        }
    }

    #[test]
    fn a_value_in_json_stays_a_value_in_the_run_and_in_its_plan() {
        let template = Template::Text(parts(r#" [{"a": "@", "b": @, "c": #, "d": "<@>"}]"#));
        for name in HOSTILE {
            let scope = scope(&json!(name));
            let text = scope.render(&template).expect("it renders");
            assert_eq!(scope.preview(&template), text);
            let parsed: Value = serde_json::from_str(text.as_str().expect("text")).expect("JSON");
            assert_eq!(
                parsed,
                json!([{"a": name, "b": name, "c": name, "d": format!("<{name}>")}])
            );
        }
    }

    #[test]
    fn text_for_people_is_not_json() {
        for text in ["[@]", r#"[@] "@" signed in"#, r#"user "@""#, "{@}"] {
            let rendered = scope(&json!("a\"b")).render(&Template::Text(parts(text)));
            assert_eq!(rendered, Ok(text.replace('@', "a\"b").into()));
        }
    }

    #[test]
    fn safe_form_pastes_no_value() {
        let safe = |syntax: Syntax, text| syntax.safe_form(&parts(text));
        assert_eq!(safe(Syntax::Condition, "event.n == #"), None);
        assert_eq!(safe(Syntax::Json, r#"{"a": #}"#), None);
        assert_eq!(
            safe(Syntax::Condition, r#"event.n == "@" || event.m == '<@>'"#).expect("a form"),
            "event.n == inputs.v || event.m == '<' + string(inputs.v) + '>'"
        );
        assert_eq!(
            safe(Syntax::Json, r#"{"a": "@", "b": @}"#).expect("a form"),
            r#"${toJson({"a": inputs.v, "b": inputs.v})}"#
        );
    }
}

//! The elements of a page, in Markdown and in HTML.

use serde_json::{Map, Value};

use crate::text::{Part, Text};
use crate::{escape, time};

/// The path to a nested value is repeated on each of its lines.
const PATH_BYTES_MAX: usize = 200;
/// More milliseconds than these three years are a time, whatever their field is called.
const TIME_MS_MIN: u64 = 100_000_000_000;

/// A cell with a longer word, such as a hash, may break anywhere. Other cells break only between words.
const WORD_BYTES_MAX: usize = 24;
/// A longer value of a record takes the whole width of the page.
const TILE_BYTES_MAX: usize = 60;
/// A list of this many objects names the fields that they share only once.
const LONG_LIST_MIN: usize = 5;

/// Only `text`, `line`, `list`, `facts`, `summary` and `cell` escape. The other methods take their results, or fixed words.
#[derive(Clone, Copy)]
pub(crate) enum Markup {
    Markdown,
    Html,
}

impl Markup {
    pub fn text(self, line: &str) -> String {
        match self {
            Markup::Markdown => escape::markdown(line),
            Markup::Html => escape::html(line),
        }
    }

    /// In HTML, foreign text looks different, so that it cannot pose as the report's own words.
    pub fn line(self, text: &Text) -> String {
        let parts = text.0.iter().map(|part| match (self, part) {
            (_, Part::Words(words)) => words.clone(),
            (Markup::Markdown, Part::Name(name)) => self.text(name),
            (Markup::Markdown, Part::Quote(quote)) => format!("“{}”", self.text(quote)),
            (Markup::Html, Part::Name(name)) => format!("<bdi>{}</bdi>", self.text(name)),
            (Markup::Html, Part::Quote(quote)) => format!("<q>{}</q>", self.text(quote)),
        });
        parts.collect()
    }

    pub fn list(self, lines: &[Text]) -> String {
        let lines = Vec::from_iter(lines.iter().map(|line| self.line(line)));
        match self {
            _ if lines.is_empty() => String::new(),
            Markup::Markdown => format!("\n- {}\n", lines.join("\n- ")),
            Markup::Html => format!("<ul>\n<li>{}</li>\n</ul>\n", lines.join("</li>\n<li>")),
        }
    }

    pub fn facts(self, facts: &[(&'static str, Text)]) -> String {
        let facts = Vec::from_iter(facts.iter().map(|(label, value)| match self {
            Markup::Markdown => format!("**{label}:** {}", self.line(value)),
            Markup::Html => format!("<div><dt>{label}</dt><dd>{}</dd></div>", self.line(value)),
        }));
        match self {
            Markup::Markdown => self.paragraph(&facts.join(" · ")),
            Markup::Html => format!("<dl>{}</dl>\n", facts.concat()),
        }
    }

    /// Paragraphs with their labels, beside a drawing. Markdown leaves the drawing out.
    pub fn summary(self, paragraphs: &[(&'static str, Text)], drawing: Option<String>) -> String {
        let paragraphs = paragraphs.iter().map(|(label, text)| match self {
            Markup::Markdown => self.paragraph(&format!("**{label}.** {}", self.line(text))),
            Markup::Html => self.paragraph(&format!("<b>{label}</b> {}", self.line(text))),
        });
        drawing
            .filter(|_| matches!(self, Markup::Html))
            .into_iter()
            .chain(paragraphs)
            .collect()
    }

    /// A heading that begins a printed page.
    pub fn new_page(self, text: &str) -> String {
        self.heading(text).replace("<h2>", "<h2 class=\"page\">")
    }

    /// JSON has the lines beyond `lines_max`.
    pub fn cell(self, column: &str, value: &Value, lines_max: usize) -> String {
        let mut lines = Vec::new();
        match value.as_u64().and_then(|number| number_in(column, number)) {
            Some(text) => lines.push(text),
            None if is_blank(value) => {}
            None => flatten("", value, &mut lines),
        }
        if let more @ 1.. = lines.len().saturating_sub(lines_max) {
            lines.truncate(lines_max);
            lines.push(format!("({more} more lines are in the JSON report)"));
        }
        Vec::from_iter(lines.iter().map(|line| self.text(line))).join("<br>")
    }

    pub fn strong(self, text: &str) -> String {
        match self {
            Markup::Markdown => format!("**{text}**"),
            Markup::Html => format!("<strong>{text}</strong>"),
        }
    }

    pub fn heading(self, text: &str) -> String {
        match self {
            Markup::Markdown => format!("\n## {text}\n"),
            Markup::Html => format!("<h2>{text}</h2>\n"),
        }
    }

    pub fn paragraph(self, text: &str) -> String {
        match self {
            _ if text.is_empty() => String::new(),
            Markup::Markdown => format!("\n{text}\n"),
            Markup::Html => format!("<p>{text}</p>\n"),
        }
    }

    pub fn note(self, text: &str) -> String {
        match self {
            Markup::Markdown => self.paragraph(text),
            Markup::Html => format!("<p class=\"note\">{text}</p>\n"),
        }
    }

    /// Markdown has no folds of its own, and its renderers take these.
    pub fn fold(self, title: &str, body: &str) -> String {
        let blank = if matches!(self, Markup::Markdown) {
            "\n"
        } else {
            ""
        };
        format!("{blank}<details><summary>{title}</summary>\n{body}{blank}</details>\n")
    }

    pub fn row(self, cells: &[String]) -> String {
        match self {
            Markup::Markdown => format!("| {} |\n", cells.join(" | ")),
            Markup::Html => {
                let cells = cells.iter().map(|cell| {
                    match cell.split([' ', '<']).any(|word| word.len() > WORD_BYTES_MAX) {
                        true => format!("<td class=\"long\">{cell}</td>"),
                        // A browser would break a name such as web-1 at its hyphen.
                        false if cell.contains('-') && !cell.contains(' ') => {
                            format!("<td class=\"name\">{cell}</td>")
                        }
                        false => format!("<td>{cell}</td>"),
                    }
                });
                format!("<tr>{}</tr>\n", Vec::from_iter(cells).concat())
            }
        }
    }

    /// The names and values of one thing. In HTML they look like the facts of the first page.
    pub fn record(self, fields: impl Iterator<Item = [String; 2]>) -> String {
        if let Markup::Markdown = self {
            let rows: String = fields.map(|field| self.row(&field)).collect();
            return self.table(&["field".into(), "value".into()], &rows);
        }
        let tiles = fields.map(|[name, value]| {
            let class = if value.len() > TILE_BYTES_MAX {
                " class=\"long\""
            } else {
                ""
            };
            format!("<div{class}><dt>{name}</dt><dd>{value}</dd></div>")
        });
        format!("<dl class=\"record\">{}</dl>\n", Vec::from_iter(tiles).concat())
    }

    pub fn table(self, header: &[String], rows: &str) -> String {
        match self {
            Markup::Markdown => format!("\n{}|{}\n{rows}", self.row(header), "---|".repeat(header.len())),
            // A wide table scrolls, also by keyboard.
            Markup::Html => format!(
                "<div class=\"table\" tabindex=\"0\"><table>\n<thead><tr><th>{}</th></tr></thead>\n{rows}</table></div>\n",
                header.join("</th><th>")
            ),
        }
    }
}

pub(crate) fn is_blank(value: &Value) -> bool {
    match value {
        Value::Null => true,
        Value::String(text) => text.is_empty(),
        Value::Array(items) => items.is_empty(),
        Value::Object(fields) => fields.is_empty(),
        Value::Bool(_) | Value::Number(_) => false,
    }
}

/// A time, a duration or a file's mode as people read it. None for any other number.
fn number_in(field: &str, number: u64) -> Option<String> {
    let last_word = field.trim_end_matches("_ms").rsplit('_').next()?;
    let is_time = number >= TIME_MS_MIN;
    match (last_word, field.ends_with("_ms")) {
        _ if field == "mode" => Some(format!("{:04o}", number & 0o7777)),
        ("until", true) if number == 0 => Some("none".to_owned()),
        ("at" | "until" | "changed" | "date" | "ended" | "installed" | "loaded" | "seen", true) => {
            Some(time::moment(number))
        }
        ("time", _) | (_, true) if is_time => Some(time::moment(number)),
        (_, true) => Some(time::duration(number)),
        (_, false) => None,
    }
}

/// Writes a value as lines of `path: value`. Each item of a list takes one line.
fn flatten(path: &str, value: &Value, lines: &mut Vec<String>) {
    let path = values::first_bytes(path, PATH_BYTES_MAX);
    let after_path = |separator: &str, text: &str| match path {
        "" => text.to_owned(),
        path => format!("{path}{separator}{text}"),
    };
    match value {
        Value::Object(fields) if !fields.is_empty() => {
            for (name, field) in fields {
                match field.as_u64().and_then(|number| number_in(name, number)) {
                    Some(text) => lines.push(after_path(
                        ".",
                        &format!("{}: {text}", name.trim_end_matches("_ms")),
                    )),
                    None => flatten(&after_path(".", name), field, lines),
                }
            }
        }
        Value::Array(items) if !items.is_empty() => {
            let shared = shared_fields(items);
            if !shared.is_empty() {
                let all = format!("all {} have {}", items.len(), one_line(&shared.clone().into()));
                lines.push(after_path(": ", &all));
            }
            for item in items {
                let mut own = item.clone();
                if let Some(fields) = own.as_object_mut() {
                    fields.retain(|name, _| !shared.contains_key(name));
                }
                if shared.is_empty() || !is_blank(&own) {
                    lines.push(after_path(": ", &one_line(&own)));
                }
            }
        }
        // A line break in a text stays within its line, so it cannot pose as another field.
        Value::String(text) => lines.push(after_path(": ", text)),
        Value::Bool(_) | Value::Number(_) => lines.push(after_path(": ", &value.to_string())),
        _ => lines.push(after_path(": ", "none")),
    }
}

fn one_line(value: &Value) -> String {
    let mut parts = Vec::new();
    flatten("", value, &mut parts);
    parts.join(", ")
}

/// The fields that are equal in all objects of a long list.
fn shared_fields(items: &[Value]) -> Map<String, Value> {
    let first = items
        .first()
        .and_then(Value::as_object)
        .filter(|_| items.len() >= LONG_LIST_MIN);
    let mut shared = first.cloned().unwrap_or_default();
    shared.retain(|name, value| items.iter().all(|item| item.get(name) == Some(value)));
    shared
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn long_list_names_its_shared_fields_once() {
        let mails = Value::from_iter((1..=40).map(|id| json!({"id": id, "subject": "Pay"})));
        assert_eq!(
            Markup::Html.cell("object", &mails, 2),
            "all 40 have subject: Pay<br>id: 1<br>(39 more lines are in the JSON report)"
        );
    }
}

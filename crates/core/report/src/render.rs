//! Writes the tables of a report as Markdown, HTML or JSON.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::section::Table;
use crate::{Report, SECTION_BYTES_MAX, Section, escape};

/// The lines of one cell in Markdown and HTML. JSON has the whole value.
const CELL_LINES_MAX: usize = 200;
/// The path to a nested value is repeated on each of its lines.
const PATH_BYTES_MAX: usize = 200;

/// The page loads and runs nothing.
const HTML_HEAD: &str = r#"<!DOCTYPE html>
<html lang="en">
<meta charset="utf-8">
<meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'">
<meta name="viewport" content="width=device-width">
<style>
:root { color-scheme: light dark; font: 14px/1.45 system-ui, sans-serif }
body { max-width: 100rem; margin: 2rem auto; padding: 0 1rem }
table { border-collapse: collapse; margin-bottom: 1rem }
th, td { border: 1px solid #8886; padding: .3rem .6rem; text-align: left; vertical-align: top }
th { background: #8882 }
td { min-width: 6rem; overflow-wrap: anywhere }
</style>
"#;

/// The format of a report.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Format {
    Markdown,
    Html,
    Json,
}

impl Format {
    /// The extension of a file's name, and its media type.
    pub fn file_type(self) -> (&'static str, &'static str) {
        match self {
            Format::Markdown => ("md", "text/markdown"),
            Format::Html => ("html", "text/html"),
            Format::Json => ("json", "application/json"),
        }
    }
}

impl Report {
    /// Writes these sections, each once and in this order. Without any, it writes all.
    pub fn render(&self, format: Format, sections: &[Section]) -> String {
        let mut sections = if sections.is_empty() {
            &Section::ALL
        } else {
            sections
        }
        .to_vec();
        let mut seen = BTreeSet::new();
        sections.retain(|section| seen.insert(*section));
        match format {
            Format::Markdown => self.page(Markup::Markdown, &sections),
            Format::Html => self.page(Markup::Html, &sections),
            Format::Json => self.json(&sections),
        }
    }

    fn json(&self, sections: &[Section]) -> String {
        let inert = |value: &Value| escape::json(&value.to_string());
        let mut text = format!(
            "{{\"id\": {},\n\"title\": {}",
            json!(self.incident.id),
            inert(&json!(self.incident.title))
        );
        let mut omitted_rows = std::collections::BTreeMap::new();
        for &section in sections {
            let (rows, omitted) = within_limit(&self.tables[section as usize], &|row| {
                format!("\n  {}", inert(row))
            });
            let body = match (section.is_single(), rows.first()) {
                (true, Some(row)) => row.clone(),
                _ => format!(" [{}]", rows.join(",")),
            };
            text += &format!(",\n{}:{body}", json!(section));
            omitted_rows.extend((omitted > 0).then_some((section, omitted)));
        }
        text + &format!(",\n\"omitted_rows\": {}}}\n", json!(omitted_rows))
    }

    fn page(&self, markup: Markup, sections: &[Section]) -> String {
        let title = format!("{}: {}", self.incident.id, markup.text(&self.incident.title));
        let mut page = match markup {
            Markup::Markdown => format!("# {title}\n"),
            Markup::Html => format!("{HTML_HEAD}<title>{title}</title>\n<h1>{title}</h1>\n"),
        };
        for &section in sections {
            page += &markup.heading(section.title());
            page += &self.section(markup, section);
        }
        page
    }

    fn section(&self, markup: Markup, section: Section) -> String {
        let table = &self.tables[section as usize];
        let fields = table
            .rows
            .first()
            .and_then(Value::as_object)
            .into_iter()
            .flat_map(|row| row.keys());
        let columns: Vec<&String> = fields
            .filter(|name| *name != "run" || self.totals.runs > 1)
            .filter(|name| table.rows.iter().any(|row| !is_blank(&row[name])))
            .collect();
        let (rows, omitted) = within_limit(table, &|row| {
            if !section.is_vertical() {
                return markup.row(
                    &columns
                        .iter()
                        .map(|name| markup.cell(name, &row[name]))
                        .collect::<Vec<_>>(),
                );
            }
            let filled = columns.iter().filter(|name| !is_blank(&row[name]));
            let lines: String = filled
                .map(|name| markup.row(&[label(name), markup.cell(name, &row[name])]))
                .collect();
            markup.table(&["field".into(), "value".into()], &lines)
        });
        let mut text = rows.concat();
        if !section.is_vertical() && !rows.is_empty() {
            text = markup.table(&columns.iter().map(|name| label(name)).collect::<Vec<_>>(), &text);
        }
        if omitted > 0 {
            text += &markup.paragraph(&format!("Rows left out for lack of room: {omitted}."));
        } else if rows.is_empty() {
            text += &markup.paragraph("None recorded.");
        }
        text
    }
}

/// The written rows that fit into a section, and the number of the others. Escaping can multiply a row's size.
fn within_limit(table: &Table, write: &dyn Fn(&Value) -> String) -> (Vec<String>, usize) {
    let mut room = SECTION_BYTES_MAX;
    let mut rows = Vec::new();
    for row in table.rows.iter().map(write) {
        if let Some(left) = room.checked_sub(row.len() + 1) {
            room = left;
            rows.push(row);
        }
    }
    let omitted = table.omitted + table.rows.len() - rows.len();
    (rows, omitted)
}

/// Only `text` and `cell` escape. The other methods take their results, or fixed words.
#[derive(Clone, Copy)]
enum Markup {
    Markdown,
    Html,
}

impl Markup {
    fn text(self, line: &str) -> String {
        match self {
            Markup::Markdown => escape::markdown(line),
            Markup::Html => escape::html(line),
        }
    }

    fn cell(self, column: &str, value: &Value) -> String {
        let mut lines = Vec::new();
        match value.as_u64() {
            Some(ms) if column.ends_with("at_ms") => lines.push(time(ms)),
            Some(ms) if column.ends_with("_ms") => lines.push(values::format_duration(ms)),
            _ if is_blank(value) => {}
            _ => flatten("", value, &mut lines),
        }
        if let more @ 1.. = lines.len().saturating_sub(CELL_LINES_MAX) {
            lines.truncate(CELL_LINES_MAX);
            lines.push(format!("({more} more lines are in the JSON report)"));
        }
        lines
            .iter()
            .map(|line| self.text(line))
            .collect::<Vec<_>>()
            .join("<br>")
    }

    fn heading(self, text: &str) -> String {
        match self {
            Markup::Markdown => format!("\n## {text}\n"),
            Markup::Html => format!("<h2>{text}</h2>\n"),
        }
    }

    fn paragraph(self, text: &str) -> String {
        match self {
            Markup::Markdown => format!("\n{text}\n"),
            Markup::Html => format!("<p>{text}</p>\n"),
        }
    }

    fn row(self, cells: &[String]) -> String {
        match self {
            Markup::Markdown => format!("| {} |\n", cells.join(" | ")),
            Markup::Html => format!("<tr><td>{}</td></tr>\n", cells.join("</td><td>")),
        }
    }

    fn table(self, header: &[String], rows: &str) -> String {
        match self {
            Markup::Markdown => format!("\n{}|{}\n{rows}", self.row(header), "---|".repeat(header.len())),
            Markup::Html => format!(
                "<table>\n<tr><th>{}</th></tr>\n{rows}</table>\n",
                header.join("</th><th>")
            ),
        }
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
            fields
                .iter()
                .for_each(|(name, field)| flatten(&after_path(".", name), field, lines));
        }
        Value::Array(items) if !items.is_empty() => {
            for item in items {
                let mut parts = Vec::new();
                flatten("", item, &mut parts);
                lines.push(after_path(": ", &parts.join(", ")));
            }
        }
        // A line break in a text stays within its line, so it cannot pose as another field.
        Value::String(text) => lines.push(after_path(": ", text)),
        Value::Bool(_) | Value::Number(_) => lines.push(after_path(": ", &value.to_string())),
        _ => lines.push(after_path(": ", "none")),
    }
}

fn is_blank(value: &Value) -> bool {
    match value {
        Value::Null => true,
        Value::String(text) => text.is_empty(),
        Value::Array(items) => items.is_empty(),
        Value::Object(fields) => fields.is_empty(),
        Value::Bool(_) | Value::Number(_) => false,
    }
}

fn label(column: &str) -> String {
    column.trim_end_matches("_ms").replace('_', " ")
}

fn time(ms: u64) -> String {
    let at = i64::try_from(ms)
        .ok()
        .and_then(|ms| jiff::Timestamp::from_millisecond(ms).ok());
    at.map_or_else(|| ms.to_string(), |at| format!("{at:.3}"))
}

#[cfg(test)]
mod tests {
    use engine::command::incidents::Observable;
    use engine::state::incidents::Incident;

    use super::*;

    #[test]
    fn a_full_section_says_how_many_rows_it_lacks() {
        let mut incident = Incident::default();
        incident.observables = vec![
            Observable {
                kind: "url".into(),
                value: "<".repeat(4000),
                name: None
            };
            300
        ];
        let report = Report::new(&engine::State::default(), &incident, None).finish();
        let [markdown, html, json] = [Format::Markdown, Format::Html, Format::Json]
            .map(|format| report.render(format, &[Section::Observables; 2]));
        for page in [markdown, html] {
            assert!(page.len() < SECTION_BYTES_MAX + 4096 && page.contains("Rows left out"));
        }
        let json: Value = serde_json::from_str(&json).unwrap();
        assert_eq!(
            json["omitted_rows"]["observables"],
            300 - json["observables"].as_array().unwrap().len()
        );
    }
}

//! The formats of a report, and its JSON.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::markup::Markup;
use crate::{Report, SECTION_BYTES_MAX, Section, escape};

/// The format of a report.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Format {
    Markdown,
    Html,
    Json,
}

impl Format {
    /// The name, as in playbooks.
    pub fn as_str(self) -> &'static str {
        match self {
            Format::Markdown => "markdown",
            Format::Html => "html",
            Format::Json => "json",
        }
    }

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
        let mut sections = sections.to_vec();
        let mut seen = BTreeSet::new();
        sections.retain(|section| seen.insert(*section));
        match format {
            Format::Markdown => self.page(Markup::Markdown, &sections),
            Format::Html => self.page(Markup::Html, &sections),
            Format::Json if sections.is_empty() => self.json(&Section::ALL),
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
            let table = &self.tables[section as usize];
            let (rows, omitted) = within_limit(&table.rows, &|row| format!("\n  {}", inert(row)));
            let omitted = omitted + table.omitted;
            let body = match (section.is_single(), rows.first()) {
                (true, Some(row)) => row.clone(),
                _ => format!(" [{}]", rows.join(",")),
            };
            text += &format!(",\n{}:{body}", json!(section));
            omitted_rows.extend((omitted > 0).then_some((section, omitted)));
        }
        // They repeat other sections in sentences, and a whole report has no room for that.
        if sections == [Section::Timeline] {
            let (rows, omitted) = within_limit(&self.milestone_rows(), &|row| format!("\n  {}", inert(row)));
            text += &format!(
                ",\n\"milestones\": [{}],\n\"omitted_milestones\": {omitted}",
                rows.join(",")
            );
        }
        text + &format!(",\n\"omitted_rows\": {}}}\n", json!(omitted_rows))
    }
}

/// The written rows that fit into a section, and the number of the others. Escaping can multiply a row's size.
pub(crate) fn within_limit(all: &[Value], write: &dyn Fn(&Value) -> String) -> (Vec<String>, usize) {
    let mut room = SECTION_BYTES_MAX;
    let mut rows = Vec::new();
    for row in all.iter().map(write) {
        if let Some(left) = room.checked_sub(row.len() + 1) {
            room = left;
            rows.push(row);
        }
    }
    let omitted = all.len() - rows.len();
    (rows, omitted)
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
